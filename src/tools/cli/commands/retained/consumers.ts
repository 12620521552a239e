import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin, type KubeObject, ofType } from '../../../../kube/object.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { listPaginated } from '../../pagination.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { isJobFinished } from '../../../../machines/resources/jobs/live-job.ts';

/** A custom resource, workload or Pod that may reference Secrets and PVCs. */
export interface DataConsumer {
  /** The consumer as `Kind/name`, such as `Pod/backup`. */
  readonly name: string;
  readonly usesObject: (object: KubeObject) => boolean;
}

/**
 * Lists everything in a namespace that may use a Secret or PVC: custom resources, unfinished workloads and unfinished
 * Pods. The list is not limited to operator-managed objects. To be safe, an object counts as used if any string in a
 * spec equals its name.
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

/** Returns true for a Pod or Job that has succeeded or failed permanently. */
function isFinished(object: KubeObject): boolean {
  const phase = ofType(Builtin.Pod, object)?.status?.phase;
  return phase === 'Succeeded' || phase === 'Failed' || (object.kind === 'Job' && isJobFinished(object));
}

function* allStrings(value: unknown): Generator<string> {
  if (typeof value === 'string') yield value;
  else if (typeof value === 'object' && value !== null)
    for (const item of Object.values(value)) yield* allStrings(item);
}

/**
 * Returns patterns that match the names of a StatefulSet's PVCs. Matching PVCs count as in use even while the
 * StatefulSet has no Pods.
 */
function claimNamePatterns(object: KubeObject): RegExp[] {
  const { volumeClaimTemplates = [] } = ofType(Builtin.StatefulSet, object)?.spec ?? {};
  return volumeClaimTemplates.map(
    (template) => new RegExp(`^${template.metadata?.name}-${object.metadata.name}-\\d+$`),
  );
}
