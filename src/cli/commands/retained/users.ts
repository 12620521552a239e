import type { KubeClient } from '../../../kube/client.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../../machines/engine/annotations.ts';
import { hasFinished } from '../../../machines/parts/pods/job.ts';
import type { Entry } from '../../cloud.ts';
import { pageByPage } from '../../held.ts';

/** Something that lives and names Secrets and claims. */
export interface User {
  /** `Pod/keystone-api-…` */
  readonly name: string;
  readonly has: (object: KubeObject) => boolean;
}

/**
 * Who may have Secrets and claims of a namespace in use: its resources, and whatever has Pods there, of ours or not. Rather
 * one too many: a text in a spec that is the name of the object counts.
 */
export async function usersIn(client: KubeClient, namespace: string, entries: readonly Entry[]): Promise<User[]> {
  const users: User[] = [];
  const add = (object: KubeObject, kind: string): void => {
    const { metadata } = object;
    if (isOver(object)) return;
    const adopted = metadata.annotations?.[Annotation.adopt] ?? '';
    const words = new Set([...textsIn(object['spec']), ...adopted.split(/[=,]/)]);
    const claims = claimsOf(object);
    users.push({
      name: `${kind}/${metadata.name}`,
      has: ({ metadata: { name, uid = '' } }) =>
        words.has(name) || words.has(uid) || claims.some((one) => one.test(name)),
    });
  };
  for (const { cr, summary } of entries) if (summary.namespace === namespace) add(cr, summary.kind);
  for (const type of [Builtin.StatefulSet, Builtin.Deployment, Builtin.DaemonSet, Builtin.Job, Builtin.Pod]) {
    for await (const object of pageByPage(client, type, { namespace, limit: 500 })) add(object, type.kind);
  }
  return users;
}

/** A Pod or a Job that has ended for good. */
function isOver(object: KubeObject): boolean {
  const { phase } = (object['status'] ?? {}) as { phase?: string };
  return phase === 'Succeeded' || phase === 'Failed' || (object.kind === 'Job' && hasFinished(object));
}

function* textsIn(value: unknown): Generator<string> {
  if (typeof value === 'string') yield value;
  else if (typeof value === 'object' && value !== null) for (const item of Object.values(value)) yield* textsIn(item);
}

/** The claims that a StatefulSet makes, or takes where they are there: also while it has no Pods. */
function claimsOf({ metadata, spec }: KubeObject & { spec?: unknown }): RegExp[] {
  const { volumeClaimTemplates = [] } = (spec ?? {}) as { volumeClaimTemplates?: readonly KubeObject[] };
  return volumeClaimTemplates.map((template) => new RegExp(`^${template.metadata.name}-${metadata.name}-\\d+$`));
}
