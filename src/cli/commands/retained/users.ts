import type { KubeClient } from '../../../kube/client.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../../machines/engine/annotations.ts';
import { isJobFinished } from '../../../machines/parts/pods/job.ts';
import type { ResourceEntry } from '../../cloud.ts';
import { listPaginated } from '../../held.ts';

/** Something that lives and names Secrets and claims. */
export interface DataConsumer {
  /** `Pod/keystone-api-…` */
  readonly name: string;
  readonly usesObject: (object: KubeObject) => boolean;
}

/**
 * Who may have Secrets and claims of a namespace in use: its resources, and whatever has Pods there, of ours or not. Rather
 * one too many: a text in a spec that is the name of the object counts.
 */
export async function listDataConsumers(
  client: KubeClient,
  namespace: string,
  entries: readonly ResourceEntry[],
): Promise<DataConsumer[]> {
  const consumers: DataConsumer[] = [];
  const addConsumer = (object: KubeObject, kind: string): void => {
    const { metadata } = object;
    if (isFinished(object)) return;
    const adopted = metadata.annotations?.[Annotation.adopt] ?? '';
    const referencedStrings = new Set([...allStrings(object['spec']), ...adopted.split(/[=,]/)]);
    const claimPatterns = claimNamePatterns(object);
    consumers.push({
      name: `${kind}/${metadata.name}`,
      usesObject: ({ metadata: { name, uid = '' } }) =>
        referencedStrings.has(name) ||
        referencedStrings.has(uid) ||
        claimPatterns.some((pattern) => pattern.test(name)),
    });
  };
  for (const { cr, summary } of entries) if (summary.namespace === namespace) addConsumer(cr, summary.kind);
  for (const type of [Builtin.StatefulSet, Builtin.Deployment, Builtin.DaemonSet, Builtin.Job, Builtin.Pod]) {
    for await (const object of listPaginated(client, type, { namespace, limit: 500 })) addConsumer(object, type.kind);
  }
  return consumers;
}

/** A Pod or a Job that has ended for good. */
function isFinished(object: KubeObject): boolean {
  const { phase } = (object['status'] ?? {}) as { phase?: string };
  return phase === 'Succeeded' || phase === 'Failed' || (object.kind === 'Job' && isJobFinished(object));
}

function* allStrings(value: unknown): Generator<string> {
  if (typeof value === 'string') yield value;
  else if (typeof value === 'object' && value !== null)
    for (const item of Object.values(value)) yield* allStrings(item);
}

/** The claims that a StatefulSet makes, or takes where they are there: also while it has no Pods. */
function claimNamePatterns({ metadata, spec }: KubeObject & { spec?: unknown }): RegExp[] {
  const { volumeClaimTemplates = [] } = (spec ?? {}) as { volumeClaimTemplates?: readonly KubeObject[] };
  return volumeClaimTemplates.map((template) => new RegExp(`^${template.metadata.name}-${metadata.name}-\\d+$`));
}
