import type { Request } from 'express';
import type { KubeClient } from '../../kube/client.ts';
import { validateLoopbackHeaders } from '../../kube/loopback.ts';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { HttpProblemError } from '../api/problem.ts';

/** What somebody may see. Whatever they may not see does not exist for them: not in a list, a count, a stream or an error. */
export interface Authorizer {
  /** Resources of ours. */
  canView(kind: string, namespace: string): boolean;
  /** Of what belongs to them, Pods, Secrets and Events for instance; of that it is told which kinds are left out. */
  canList(type: ResourceType, namespace: string): Promise<boolean>;
  /** Who it is, where that is asked. */
  readonly name?: string;
  /** Ask again after so long; undefined: it stays so. */
  readonly validForMs?: number;
}

/** The bearer token of a request. That of a browser is put there when its session is known. */
export function getBearerToken(request: Request): string | undefined {
  return /^Bearer +(\S+)$/i.exec(request.get('Authorization') ?? '')?.[1];
}

/** Who asks; rejects with a `Problem` where that is not known. */
export type RequestAuthenticator = (request: Request) => Promise<Authorizer>;

/** What the API server would make of a patch, by the rules and with the rights that hold for who asks. Nothing is stored. */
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

/** Where nobody else can come: the sandbox, on loopback. */
export const loopbackAuthenticator: RequestAuthenticator = (request) => {
  const rejection = validateLoopbackHeaders(request.headers);
  return rejection === undefined
    ? Promise.resolve(allowAllAuthorizer)
    : Promise.reject(new HttpProblemError(403, 'Forbidden', rejection));
};

/** The same objects under their older name: what `kubectl get events` asks for, and what roles speak of. */
const coreEvent: ResourceType = { ...Builtin.Event, group: '', version: 'v1' };

/** Of these kinds, built-in ones, those that somebody may not list. */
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
