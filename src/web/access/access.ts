import type { Request } from 'express';
import type { KubeClient } from '../../kube/client.ts';
import { validateLoopbackHeaders } from '../../kube/loopback.ts';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { HttpProblemError } from '../api/problem.ts';

/**
 * The read permissions of one user. A resource that the user may not view must not appear in any list, count, stream or
 * error.
 */
export interface Authorizer {
  /** Returns true if the user may list custom resources of this kind in the namespace. */
  canView(kind: string, namespace: string): boolean;
  /**
   * Returns true if the user may list a built-in type, such as Pods, Secrets or Events. If not, a response omits those
   * objects and reports which kinds it omitted.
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
 * Sends a merge patch as a server-side dry run with the user's permissions, and returns the object that would be
 * stored.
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

/** Returns the built-in kinds in `kinds` that the user may not list in the namespace, sorted by name. */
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
