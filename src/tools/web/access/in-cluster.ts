import { randomBytes } from 'node:crypto';
import type { Express, Request } from 'express';
import type { LogReader } from '../../../kube/pod-log.ts';
import type { HttpKubeClient } from '../../../runtime/client/client.ts';
import { createLogReader } from '../../../runtime/client/pod-log.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import { systemClock } from '../../../runtime/system.ts';
import { createProcessPlanner } from '../plan-process.ts';
import { mountWebUiAndApi } from '../web.ts';
import { createDryRunPatch, getBearerToken, type DryRunPatch } from './access.ts';
import { createClusterAuthenticator } from './cluster-access.ts';

/**
 * Returns a factory that creates one `DryRunPatch` function per HTTP request. The dry run authenticates with that
 * request's bearer token, never with the operator's credentials.
 */
export function dryRunAsRequestUser(client: HttpKubeClient): (request: Request) => DryRunPatch {
  return (request) =>
    async (...args) => {
      const userClient = client.withToken(getBearerToken(request) ?? '');
      try {
        return await createDryRunPatch(userClient)(...args);
      } finally {
        await userClient.close();
      }
    };
}

/** Returns a factory for log readers that authenticate only with the bearer token of an HTTP request. */
export function readLogsAsRequestUser({ access }: HttpKubeClient): (request: Request) => LogReader {
  return (request) =>
    createLogReader({ ...access, credentials: access.credentials.withToken(getBearerToken(request) ?? '') });
}

/**
 * Mounts the web UI for an operator in a cluster. The API server authenticates users, and RBAC determines which
 * resources they see.
 */
export function mountInClusterWebUi(
  app: Express,
  view: OperatorView,
  client: HttpKubeClient,
  planEntry: string | readonly string[],
): { close: () => void } {
  return mountWebUiAndApi(app, {
    view,
    clock: systemClock,
    authenticate: createClusterAuthenticator({ client, clock: systemClock, view }),
    dryRunFor: dryRunAsRequestUser(client),
    logReaderFor: readLogsAsRequestUser(client),
    planner: createProcessPlanner(planEntry),
    requiresSignIn: true,
    epoch: randomBytes(6).toString('hex'),
  });
}
