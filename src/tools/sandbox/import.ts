import { Builtin, ofType, type KubeObject } from '../../kube/object.ts';
import type { SandboxApi } from './api/api.ts';
import { TEMPLATE_GENERATION_ANNOTATION } from './api/defaults.ts';
import { daemonSetRevisionHash, REVISION_HASH_LABEL } from './controllers/daemonset-placement.ts';
import { revisionOf } from './controllers/statefulset.ts';
import { mergePatch } from './json.ts';
import type { Kubelet } from './nodes/kubelet.ts';

/**
 * Adds the objects of another cluster, so that the simulated controllers continue where the real ones are. No Pod
 * restarts because of the import. Objects of unknown kinds are skipped.
 */
export function importObjects(api: SandboxApi, kubelet: Kubelet, objects: readonly KubeObject[]): void {
  const byUid = new Map(objects.map((object) => [object.metadata.uid, object]));
  for (const object of objects) {
    const type = api.registry.byKind(object.apiVersion, object.kind);
    if (type === undefined) continue;
    const patch = translateRevision(object, byUid.get(object.metadata.ownerReferences?.[0]?.uid ?? ''));
    const stored = api.import(type, patch === undefined ? object : (mergePatch(object, patch) as KubeObject));
    if (type === Builtin.Pod) kubelet.adopt(stored);
    const conditions = ofType(Builtin.Node, stored)?.status?.conditions ?? [];
    if (conditions.some((condition) => condition.type === 'Ready' && condition.status === 'Unknown'))
      kubelet.disconnectNode(stored.metadata.name);
  }
}

/** The sandbox hashes Pod templates differently. Returns a patch that gives the current revision its simulated name. */
function translateRevision(object: KubeObject, owner: KubeObject | undefined): object | undefined {
  const status = ofType(Builtin.StatefulSet, object)?.status;
  if (status !== undefined) {
    const updateRevision = revisionOf(object);
    const isRolledOut = status.currentRevision === status.updateRevision;
    return { status: { updateRevision, ...(isRolledOut && { currentRevision: updateRevision }) } };
  }
  const revision = owner && findCurrentRevision(object, owner);
  return revision === undefined ? undefined : { metadata: { labels: { [REVISION_HASH_LABEL]: revision } } };
}

/** Returns the simulated revision of a Pod that has the current template of its StatefulSet or DaemonSet. */
function findCurrentRevision({ metadata: { labels = {} } }: KubeObject, owner: KubeObject): string | undefined {
  const statefulSet = ofType(Builtin.StatefulSet, owner)?.status;
  const daemonSet = ofType(Builtin.DaemonSet, owner)?.status;
  if ((statefulSet ?? daemonSet)?.observedGeneration !== owner.metadata.generation) return undefined;
  if (statefulSet) return labels[REVISION_HASH_LABEL] === statefulSet.updateRevision ? revisionOf(owner) : undefined;
  const isCurrent =
    daemonSet !== undefined &&
    (daemonSet.updatedNumberScheduled === daemonSet.currentNumberScheduled ||
      labels['pod-template-generation'] === owner.metadata.annotations?.[TEMPLATE_GENERATION_ANNOTATION]);
  return isCurrent ? daemonSetRevisionHash(owner) : undefined;
}
