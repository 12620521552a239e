import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { isJsonEqual, type JsonObject, recordAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import {
  claimObjects,
  SimulatedController,
  enqueueOwner,
  newControllerRef,
  createObjectController,
  type Requeue,
} from './controller.ts';
import { writeDeploymentStatus } from './deployment-status.ts';
import { isPodFinished, hashPodTemplate, listOwnedPods } from './pods.ts';
import { availableReplicasOf, rollingUpdateLimits, desiredReplicasOf, sumBy } from './replicas.ts';

const REVISION_ANNOTATION = 'deployment.kubernetes.io/revision';
const TEMPLATE_HASH_LABEL = 'pod-template-hash';

/** Starts the controller that rolls out Deployments, using one ReplicaSet per Pod template. */
export function startDeploymentController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.Deployment, delayMs, reconcile)
    .on(Builtin.ReplicaSet, enqueueOwner('Deployment'))
    .on(Builtin.Pod, ({ type, object }) => (type === 'DELETED' ? deploymentKeysForPod(api, object) : []));
}

function reconcile(api: SandboxApi, deployment: KubeObject, requeue: Requeue): void {
  const spec = recordAt(deployment, 'spec');
  const claimReplicaSets = (): KubeObject[] =>
    claimObjects(api, Builtin.ReplicaSet, Builtin.Deployment, deployment, (replicaSet) =>
      matchesLabelSelector(replicaSet, spec['selector']),
    );
  const replicaSets = claimReplicaSets();
  const current = replicaSets.find((replicaSet) => matchesTemplate(replicaSet, spec));
  if (deployment.metadata.deletionTimestamp !== undefined) {
    writeDeploymentStatus(api, deployment, replicaSets, current, undefined, requeue);
    return;
  }
  const old = replicaSets.filter((replicaSet) => replicaSet !== current);
  const isNew = current === undefined;
  let next = current;
  if (recordAt(spec, 'strategy')['type'] === 'Recreate') {
    for (const replicaSet of old) setReplicas(api, replicaSet, 0);
    if (!old.some((replicaSet) => listOwnedPods(api, replicaSet).some((pod) => !isPodFinished(pod)))) {
      next = current ?? createReplicaSet(api, deployment, replicaSets, Number(spec['replicas']));
      setReplicas(api, next, Number(spec['replicas']));
    }
  } else {
    next = stepRollingUpdate(api, deployment, current, old);
  }
  if (next !== undefined) syncRevision(api, deployment, next, old);
  if (recordAt(deployment, 'status')['replicas'] === recordAt(deployment, 'status')['updatedReplicas']) {
    pruneOldReplicaSets(api, old, Number(spec['revisionHistoryLimit']));
  }
  writeDeploymentStatus(
    api,
    api.get(Builtin.Deployment, deployment.metadata),
    claimReplicaSets(),
    next,
    isNew,
    requeue,
  );
}

/**
 * Performs one step of a rolling update. Scales the new ReplicaSet up within `maxSurge` and the old ones down within
 * `maxUnavailable`.
 */
function stepRollingUpdate(
  api: SandboxApi,
  deployment: KubeObject,
  current: KubeObject | undefined,
  old: KubeObject[],
): KubeObject {
  const spec = recordAt(deployment, 'spec');
  const desired = Number(spec['replicas']);
  const { maxSurge, maxUnavailable } = rollingUpdateLimits(spec);
  const total = sumBy(old, desiredReplicasOf) + (current === undefined ? 0 : desiredReplicasOf(current));
  const currentReplicas = current === undefined ? 0 : desiredReplicasOf(current);
  const active = old.filter((replicaSet) => desiredReplicasOf(replicaSet) > 0);
  const surgeCapacity = Math.max(0, desired + maxSurge - total);
  const target =
    currentReplicas > desired || active.length === 0 ? desired : Math.min(desired, currentReplicas + surgeCapacity);
  const next =
    current === undefined ? createReplicaSet(api, deployment, old, target) : setReplicas(api, current, target);
  const available = sumBy([...old, next], availableReplicasOf);
  const minimum = desired - maxUnavailable;
  // Compute how many old Pods can be removed while the minimum number of Pods stays available. A new Pod counts toward
  // that minimum only once it is available.
  let scaleDownBudget =
    sumBy([...old, next], desiredReplicasOf) - minimum - (desiredReplicasOf(next) - availableReplicasOf(next));
  for (const replicaSet of active) {
    const unavailable = Math.max(
      0,
      Math.min(scaleDownBudget, desiredReplicasOf(replicaSet) - availableReplicasOf(replicaSet)),
    );
    if (unavailable > 0) setReplicas(api, replicaSet, desiredReplicasOf(replicaSet) - unavailable);
    scaleDownBudget -= unavailable;
  }
  let surplus = Math.min(Math.max(0, scaleDownBudget), available - minimum);
  for (const replicaSet of active) {
    const live = api.get(Builtin.ReplicaSet, replicaSet.metadata);
    const scaleDownBy = Math.min(Math.max(0, surplus), desiredReplicasOf(live));
    if (scaleDownBy > 0) setReplicas(api, live, desiredReplicasOf(live) - scaleDownBy);
    surplus -= scaleDownBy;
  }
  return next;
}

function createReplicaSet(
  api: SandboxApi,
  deployment: KubeObject,
  others: readonly KubeObject[],
  replicas: number,
): KubeObject {
  const { name, namespace = '' } = deployment.metadata;
  const spec = recordAt(deployment, 'spec');
  const template = recordAt(spec, 'template');
  const hash = hashPodTemplate(template);
  const labels = { ...recordAt(template, 'metadata', 'labels'), [TEMPLATE_HASH_LABEL]: hash };
  const selector = recordAt(spec, 'selector');
  return api.create(Builtin.ReplicaSet, {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name: `${name}-${hash}`,
      namespace,
      labels: labels as Record<string, string>,
      annotations: { [REVISION_ANNOTATION]: String(highestRevision(others) + 1) },
      ownerReferences: [newControllerRef(Builtin.Deployment, deployment)],
    },
    spec: {
      replicas,
      selector: { ...selector, matchLabels: { ...recordAt(selector, 'matchLabels'), [TEMPLATE_HASH_LABEL]: hash } },
      template: { ...template, metadata: { ...recordAt(template, 'metadata'), labels } },
    },
  });
}

function setReplicas(api: SandboxApi, replicaSet: KubeObject, replicas: number): KubeObject {
  if (desiredReplicasOf(replicaSet) === replicas) return replicaSet;
  return api.mergePatch(Builtin.ReplicaSet, replicaSet.metadata, { spec: { replicas } });
}

/**
 * Gives the highest revision number to the current ReplicaSet, and copies that number to the Deployment. A rollback
 * therefore gives an old ReplicaSet a new revision.
 */
function syncRevision(
  api: SandboxApi,
  deployment: KubeObject,
  replicaSet: KubeObject,
  old: readonly KubeObject[],
): void {
  const currentRevision = Number(replicaSet.metadata.annotations?.[REVISION_ANNOTATION] ?? 0);
  const revision = String(Math.max(currentRevision, highestRevision(old) + 1));
  const patch = { metadata: { annotations: { [REVISION_ANNOTATION]: revision } } };
  if (String(currentRevision) !== revision) api.mergePatch(Builtin.ReplicaSet, replicaSet.metadata, patch);
  if (deployment.metadata.annotations?.[REVISION_ANNOTATION] !== revision)
    api.mergePatch(Builtin.Deployment, deployment.metadata, patch);
}

function highestRevision(replicaSets: readonly KubeObject[]): number {
  return Math.max(
    0,
    ...replicaSets.map((replicaSet) => Number(replicaSet.metadata.annotations?.[REVISION_ANNOTATION] ?? 0)),
  );
}

function pruneOldReplicaSets(api: SandboxApi, old: readonly KubeObject[], limit: number): void {
  const idle = old.filter(
    (replicaSet) =>
      desiredReplicasOf(replicaSet) === 0 && Number(recordAt(replicaSet, 'status')['replicas'] ?? 0) === 0,
  );
  for (const replicaSet of idle.slice(0, Math.max(0, idle.length - limit))) {
    if (replicaSet.metadata.deletionTimestamp === undefined) api.delete(Builtin.ReplicaSet, replicaSet.metadata);
  }
}

function matchesTemplate(replicaSet: KubeObject, spec: JsonObject): boolean {
  const template = recordAt(replicaSet, 'spec', 'template');
  const { [TEMPLATE_HASH_LABEL]: _, ...labels } = recordAt(template, 'metadata', 'labels');
  return isJsonEqual(recordAt(spec, 'template'), {
    ...template,
    metadata: { ...recordAt(template, 'metadata'), labels },
  });
}

function deploymentKeysForPod(api: SandboxApi, pod: KubeObject): string[] {
  const replicaSet = pod.metadata.ownerReferences?.find(({ kind }) => kind === 'ReplicaSet');
  const owner = api.store
    .byUid(replicaSet?.uid ?? '')
    ?.metadata.ownerReferences?.find(({ kind }) => kind === 'Deployment');
  return owner === undefined ? [] : [`${pod.metadata.namespace ?? ''}/${owner.name}`];
}
