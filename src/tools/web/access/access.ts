import type { Request } from 'express';
import type { KubeClient } from '../../../kube/client.ts';
import { validateLoopbackHeaders } from '../../../kube/loopback.ts';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../../kube/object.ts';
import { HttpProblemError } from '../api/problem.ts';

/**
 * The read permissions of one user. Every list, count, stream and error must hide the resources that the user cannot
 * view.
 */
export interface Authorizer {
  /** Returns true if the user may list custom resources of this kind in the namespace. */
  canView(kind: string, namespace: string): boolean;
  /**
   * Returns true if the user may list a built-in type, such as Pods, Secrets or Events. Responses omit the objects of a
   * forbidden type and name the omitted kinds.
   */
  canList(type: ResourceType, namespace: string): Promise<boolean>;
  /** The username. Undefined if authentication is disabled. */
  readonly name?: string;
  /** Time after which the permissions must be checked again. Undefined if they never expire. */
  readonly validForMs?: number;
}

/**
 * Returns the bearer token from the request's Authorization header. For a browser session, the sign-in middleware has
 * already set that header from the session cookie.
 */
export function getBearerToken(request: Request): string | undefined {
  return /^Bearer +(\S+)$/i.exec(request.get('Authorization') ?? '')?.[1];
}

/**
 * Authenticates a request and returns the user's permissions. Rejects with a `HttpProblemError` if authentication
 * fails.
 */
export type RequestAuthenticator = (request: Request) => Promise<Authorizer>;

/**
 * Dry-runs a merge patch on the API server with the user's permissions. Returns the object that the server would store.
 */
export type DryRunPatch = (
  type: ResourceType,
  ref: ObjectRef,
  patch: object,
  signal: AbortSignal,
) => Promise<KubeObject>;

export function createDryRunPatch(client: KubeClient): DryRunPatch {
  return (type, ref, patch, signal) => client.mergePatch(type, ref, patch, { dryRun: true, signal });
}

export const allowAllAuthorizer: Authorizer = { canView: () => true, canList: () => Promise.resolve(true) };

/**
 * Grants full access to any request that passes the loopback header checks. Use it only for a server that listens on
 * loopback, such as the sandbox.
 */
export const loopbackAuthenticator: RequestAuthenticator = (request) => {
  const rejection = validateLoopbackHeaders(request.headers);
  return rejection === undefined
    ? Promise.resolve(allowAllAuthorizer)
    : Promise.reject(new HttpProblemError(403, 'Forbidden', rejection));
};

/** The core/v1 Event type. `kubectl get events` and most Roles use the core API group instead of events.k8s.io. */
const coreEvent: ResourceType = { ...Builtin.Event, group: '', version: 'v1' };

/**
 * Returns the forbidden built-in kinds among `kinds`, sorted by name. A kind is forbidden if the user may not list it
 * in the namespace.
 */
export async function findForbiddenKinds(
  authorizer: Authorizer,
  kinds: Iterable<string>,
  namespace: string,
): Promise<string[]> {
  const checks = [...new Set(kinds)].toSorted().map(async (kind) => {
    const type = kind === 'Event' ? coreEvent : Object.values(Builtin).find((candidate) => candidate.kind === kind);
    return type !== undefined && (await authorizer.canList(type, namespace)) ? [] : [kind];
  });
  return (await Promise.all(checks)).flat();
}
