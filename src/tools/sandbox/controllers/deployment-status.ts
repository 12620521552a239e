import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import type { Requeue } from './controller.ts';
import { upsertCondition, omitZeroValues } from './pods.ts';
import { rollingUpdateLimits, desiredReplicasOf, sumBy } from './replicas.ts';
import { REPLICA_FAILURE_CONDITION } from './replicaset.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/** Writes a Deployment's replica counts and conditions, following the rules of the real controller. */
export function writeDeploymentStatus(
  api: SandboxApi,
  deployment: KubeObject,
  replicaSets: readonly KubeObject[],
  current: KubeObject | undefined,
  isNew: boolean | undefined,
  requeue: Requeue,
): void {
  const statusCount = (field: string) => (replicaSet: KubeObject) => Number(recordAt(replicaSet, 'status')[field] ?? 0);
  const live = replicaSets.find((replicaSet) => replicaSet.metadata.uid === current?.metadata.uid);
  const available = sumBy(replicaSets, statusCount('availableReplicas'));
  const counts = {
    replicas: sumBy(replicaSets, statusCount('replicas')),
    updatedReplicas: live === undefined ? 0 : statusCount('replicas')(live),
    readyReplicas: sumBy(replicaSets, statusCount('readyReplicas')),
    availableReplicas: available,
    unavailableReplicas: Math.max(0, sumBy(replicaSets, desiredReplicasOf) - available),
  };
  const { observedGeneration: _, conditions: __, ...old } = recordAt(deployment, 'status');
  let conditions: readonly JsonObject[] = recordsAt(deployment, 'status', 'conditions');
  const now = toKubernetesTime(api.clock.now());
  const setCondition = (type: string, status: string, reason: string, message: string): void => {
    const next = { type, status, reason, message };
    const isUnchanged = conditions.some((old) => Object.entries(next).every(([key, value]) => old[key] === value));
    if (isUnchanged && reason !== 'ReplicaSetUpdated') return;
    conditions = upsertCondition(conditions, { ...next, lastUpdateTime: now, lastTransitionTime: now });
  };
  const spec = recordAt(deployment, 'spec');
  const desired = Number(spec['replicas']);
  const name = live?.metadata.name ?? '';
  if (isNew === true && live !== undefined) {
    setCondition('Progressing', 'True', 'NewReplicaSetCreated', `Created new replica set "${name}"`);
  } else if (live !== undefined && findProgressingCondition(conditions) === undefined) {
    setCondition('Progressing', 'True', 'FoundNewReplicaSet', `Found new replica set "${name}"`);
  }
  if (available >= desired - rollingUpdateLimits(spec).maxUnavailable) {
    setCondition('Available', 'True', 'MinimumReplicasAvailable', 'Deployment has minimum availability.');
  } else {
    setCondition('Available', 'False', 'MinimumReplicasUnavailable', 'Deployment does not have minimum availability.');
  }
  const reason = findProgressingCondition(conditions)?.['reason'];
  const isComplete = counts.replicas === counts.updatedReplicas && reason === 'NewReplicaSetAvailable';
  if (isNew !== undefined && !isComplete) {
    const subject = live === undefined ? `Deployment "${deployment.metadata.name}"` : `ReplicaSet "${name}"`;
    if (
      live !== undefined &&
      [counts.updatedReplicas, counts.replicas, available].every((count) => count === desired)
    ) {
      setCondition('Progressing', 'True', 'NewReplicaSetAvailable', `${subject} has successfully progressed.`);
    } else if (hasProgressed(old, counts)) {
      setCondition('Progressing', 'True', 'ReplicaSetUpdated', `${subject} is progressing.`);
    } else if (
      hasTimedOut(api, findProgressingCondition(conditions), Number(spec['progressDeadlineSeconds']), requeue)
    ) {
      setCondition('Progressing', 'False', 'ProgressDeadlineExceeded', `${subject} has timed out progressing.`);
    }
  }
  const failure = [...(live === undefined ? [] : [live]), ...replicaSets]
    .flatMap((replicaSet) => recordsAt(replicaSet, 'status', 'conditions'))
    .find(({ type }) => type === REPLICA_FAILURE_CONDITION);
  conditions = conditions.filter(({ type }) => type !== REPLICA_FAILURE_CONDITION);
  if (failure !== undefined)
    conditions = [...conditions, { ...failure, lastUpdateTime: failure['lastTransitionTime'] }];
  const status = omitZeroValues({ ...counts, observedGeneration: deployment.metadata.generation, conditions });
  api.setStatus(Builtin.Deployment, deployment.metadata, status);
}

function findProgressingCondition(conditions: readonly JsonObject[]): JsonObject | undefined {
  return conditions.find(({ type }) => type === 'Progressing');
}

function hasProgressed(old: JsonObject, current: JsonObject): boolean {
  const count = (record: JsonObject, field: string): number => Number(record[field] ?? 0);
  const outdated = (record: JsonObject): number => count(record, 'replicas') - count(record, 'updatedReplicas');
  return (
    ['updatedReplicas', 'readyReplicas', 'availableReplicas'].some(
      (field) => count(current, field) > count(old, field),
    ) || outdated(current) < outdated(old)
  );
}

/**
 * Returns true if the Deployment's progress deadline has passed. For a future deadline, it schedules a reconcile just
 * after that deadline.
 */
function hasTimedOut(
  api: SandboxApi,
  condition: JsonObject | undefined,
  deadlineSeconds: number,
  requeue: Requeue,
): boolean {
  if (condition === undefined || condition['reason'] === 'NewReplicaSetAvailable') return false;
  if (condition['reason'] === 'ProgressDeadlineExceeded') return true;
  const remainingMs = Date.parse(String(condition['lastUpdateTime'])) + deadlineSeconds * 1000 - api.clock.now();
  if (remainingMs < 0) return true;
  requeue(remainingMs + 1000);
  return false;
}
