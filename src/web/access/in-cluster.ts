import { randomBytes } from 'node:crypto';
import type { Request } from 'express';
import type { HttpKubeClient } from '../../runtime/client/client.ts';
import type { WebUiOptions } from '../../runtime/main.ts';
import { systemClock } from '../../runtime/system.ts';
import { findDiagramDirectory } from '../diagrams.ts';
import { mountWebUiAndApi } from '../web.ts';
import { createDryRunPatch, getBearerToken, type DryRunPatch } from './access.ts';
import { createClusterAuthenticator } from './cluster-access.ts';

/** With the token of the request, and nothing of the operator's own. */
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

/** The pages of an operator in a cluster: for those whom the API server knows, as far as they may list the resources. */
export function createInClusterWebUi(at: { readonly host: string; readonly port: number }): WebUiOptions {
  return {
    address: at,
    mount: (app, view, client) =>
      mountWebUiAndApi(app, {
        view,
        clock: systemClock,
        authenticate: createClusterAuthenticator({ client, clock: systemClock, view }),
        dryRunFor: dryRunAsRequestUser(client),
        requiresSignIn: true,
        epoch: randomBytes(6).toString('hex'),
        folder: findDiagramDirectory(),
      }),
  };
}
