import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt, recordsAt, valueAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { claimObjects, SimulatedController, enqueueOwner, createObjectController, type Requeue } from './controller.ts';
import {
  createPodFromTemplate,
  isPodFinished,
  isPodReady,
  isTerminating,
  getPodPhase,
  hashPodTemplate,
  omitZeroValues,
  listOwnedPods,
} from './pods.ts';
import { REVISION_HASH_LABEL } from './daemonset-placement.ts';

/**
 * Starts the StatefulSet controller. It manages Pods one at a time with `OrderedReady`, or concurrently with
 * `Parallel`. As in a real cluster, an unready Pod blocks the rollout, even if a newer template would fix the Pod.
 * Deleting the Pod unblocks the rollout.
 */
export function startStatefulSetController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.StatefulSet, delayMs, reconcile).on(
    Builtin.Pod,
    enqueueOwner('StatefulSet'),
  );
}

function reconcile(api: SandboxApi, statefulSet: KubeObject, requeue: Requeue): void {
  const spec = recordAt(statefulSet, 'spec');
  const isMember = (pod: KubeObject): boolean =>
    matchesLabelSelector(pod, spec['selector']) && ordinalOf(statefulSet, pod) >= 0;
  const pods = claimObjects(api, Builtin.Pod, Builtin.StatefulSet, statefulSet, isMember);
  try {
    if (!isTerminating(statefulSet)) syncPods(api, statefulSet, pods, requeue);
  } finally {
    writeStatus(api, statefulSet);
  }
}

function syncPods(api: SandboxApi, statefulSet: KubeObject, pods: readonly KubeObject[], requeue: Requeue): void {
  const { replicas, podManagementPolicy: policy } = recordAt(statefulSet, 'spec');
  const [desired, isParallel] = [Number(replicas), policy === 'Parallel'];
  const byOrdinal = new Map(pods.map((pod) => [ordinalOf(statefulSet, pod), pod]));
  for (let ordinal = 0; ordinal < desired; ordinal++) {
    const pod = byOrdinal.get(ordinal);
    if (pod === undefined) {
      if (ensureClaims(api, statefulSet, ordinal)) createStatefulPod(api, statefulSet, ordinal);
      else requeue(1000);
    } else if (isPodFinished(pod) && !isTerminating(pod)) api.delete(Builtin.Pod, pod.metadata);
    else {
      if (getPodPhase(pod) === 'Pending') ensureClaims(api, statefulSet, ordinal);
      if (!isTerminating(pod) && isRunningAndReady(pod)) continue;
    }
    if (!isParallel) return;
  }
  const toDelete = [...byOrdinal.entries()].filter(([ordinal]) => ordinal >= desired).sort(([a], [b]) => b - a);
  for (const [, pod] of toDelete) {
    if (!isTerminating(pod)) api.delete(Builtin.Pod, pod.metadata);
    if (!isParallel) return;
  }
  if (recordAt(statefulSet, 'spec', 'updateStrategy')['type'] === 'OnDelete') return;
  const revision = revisionOf(statefulSet);
  for (let ordinal = desired - 1; ordinal >= 0; ordinal--) {
    const pod = byOrdinal.get(ordinal);
    if (pod === undefined || pod.metadata.labels?.[REVISION_HASH_LABEL] === revision) continue;
    api.delete(Builtin.Pod, pod.metadata);
    return;
  }
}

function createStatefulPod(api: SandboxApi, statefulSet: KubeObject, ordinal: number): void {
  const name = `${statefulSet.metadata.name}-${ordinal}`;
  const claims = claimTemplates(statefulSet).map(({ metadata: { name: volume } }) => ({
    name: volume,
    persistentVolumeClaim: { claimName: claimName(statefulSet, volume, ordinal) },
  }));
  const volumes = recordsAt(statefulSet, 'spec', 'template', 'spec', 'volumes').filter(
    (volume) => !claims.some((claim) => claim.name === volume['name']),
  );
  const labels = {
    [REVISION_HASH_LABEL]: revisionOf(statefulSet),
    'statefulset.kubernetes.io/pod-name': name,
    'apps.kubernetes.io/pod-index': String(ordinal),
  };
  const spec = {
    hostname: name,
    subdomain: valueAt(statefulSet, 'spec.serviceName'),
    volumes: [...volumes, ...claims],
  };
  createPodFromTemplate(api, Builtin.StatefulSet, statefulSet, { metadata: { name, labels }, spec });
}

/**
 * Creates the missing PVCs for one Pod of the StatefulSet. Returns false if one of the Pod's PVCs is terminating. The
 * caller must then wait before it creates the Pod.
 */
function ensureClaims(api: SandboxApi, statefulSet: KubeObject, ordinal: number): boolean {
  const { namespace = '' } = statefulSet.metadata;
  return claimTemplates(statefulSet).every((template) => {
    const name = claimName(statefulSet, template.metadata.name, ordinal);
    const existing = api.find(Builtin.PersistentVolumeClaim, { namespace, name });
    if (existing !== undefined) return !isTerminating(existing);
    const matchLabels = recordAt(statefulSet, 'spec', 'selector', 'matchLabels') as Record<string, string>;
    api.create(Builtin.PersistentVolumeClaim, {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { ...template.metadata, name, namespace, labels: { ...template.metadata.labels, ...matchLabels } },
      spec: template['spec'],
    });
    return true;
  });
}

function writeStatus(api: SandboxApi, statefulSet: KubeObject): void {
  const pods = listOwnedPods(api, statefulSet);
  const updateRevision = revisionOf(statefulSet);
  let currentRevision = String(recordAt(statefulSet, 'status')['currentRevision'] ?? updateRevision);
  const nonTerminating = pods.filter((pod) => !isTerminating(pod));
  const ready = pods.filter(isRunningAndReady).length;
  const updated = nonTerminating.filter((pod) => pod.metadata.labels?.[REVISION_HASH_LABEL] === updateRevision).length;
  let current = nonTerminating.filter((pod) => pod.metadata.labels?.[REVISION_HASH_LABEL] === currentRevision).length;
  const usesOnDeleteStrategy = recordAt(statefulSet, 'spec', 'updateStrategy')['type'] === 'OnDelete';
  if (!usesOnDeleteStrategy && updated === pods.length && ready === pods.length) {
    currentRevision = updateRevision;
    current = updated;
  }
  const counts = { readyReplicas: ready, currentReplicas: current, updatedReplicas: updated };
  const status = {
    replicas: pods.length,
    availableReplicas: ready,
    collisionCount: 0,
    currentRevision,
    updateRevision,
    ...omitZeroValues({ ...counts, observedGeneration: statefulSet.metadata.generation }),
  };
  api.setStatus(Builtin.StatefulSet, statefulSet.metadata, status);
}

/** Returns the revision label of the Pods that have the current template. */
export function revisionOf(statefulSet: KubeObject): string {
  return `${statefulSet.metadata.name}-${hashPodTemplate(recordAt(statefulSet, 'spec', 'template'))}`;
}

function isRunningAndReady(pod: KubeObject): boolean {
  return getPodPhase(pod) === 'Running' && isPodReady(pod);
}

function claimTemplates(statefulSet: KubeObject): readonly KubeObject[] {
  return recordsAt(statefulSet, 'spec', 'volumeClaimTemplates') as unknown as KubeObject[];
}

function claimName(statefulSet: KubeObject, template: string, ordinal: number): string {
  return `${template}-${statefulSet.metadata.name}-${ordinal}`;
}

/** Returns the Pod's ordinal, or -1 if its name does not belong to this StatefulSet. */
function ordinalOf(statefulSet: KubeObject, pod: KubeObject): number {
  const prefix = `${statefulSet.metadata.name}-`;
  const rest = pod.metadata.name.slice(prefix.length);
  return pod.metadata.name.startsWith(prefix) && /^\d+$/.test(rest) ? Number(rest) : -1;
}
