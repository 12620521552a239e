import { Annotation } from '../../src/machines/openstack/operator.ts';

/**
 * Helpers that build entries for `SimulationWorkload.mayDiffer`. That list names the allowed differences between a run
 * with faults and the fault-free run. The helpers take objects as `Kind/name` and assume the namespace `cloud`.
 */

const keyOf = (object: string): string => object.replace('/', '/cloud/');

/**
 * Returns `mayDiffer` entries for the creation and deletion counts of the objects. These counts may then differ from
 * the fault-free run.
 */
export function recreationDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => [`created ${keyOf(object)}`, `deleted ${keyOf(object)}`]);
}

/** Returns `mayDiffer` entries for the named Jobs. Their number of runs may then differ from the fault-free run. */
export function jobRunDiffIds(...names: readonly string[]): string[] {
  return names.flatMap((name) => [
    ...recreationDiffIds(`Job/${name}`),
    `created a Pod of Job/${name}`,
    `deleted a Pod of Job/${name}`,
  ]);
}

/**
 * Returns `mayDiffer` entries that allow each object to be missing from one of the two compared runs. If both runs end
 * with the object, the two copies must be equal.
 */
export function existenceDiffIds(...objects: readonly string[]): string[] {
  return objects.map((object) => `${keyOf(object)} exists`);
}

/**
 * Returns `mayDiffer` entries for a Job whose input is changed and then reverted. The Job may run any number of times.
 * It may also be missing at the end: the operator can delete the old Job and then observe the revert. The old Job's
 * recorded success is then valid, so no new Job is created.
 */
export function revertedJobDiffIds(name: string): string[] {
  return [...jobRunDiffIds(name), ...existenceDiffIds(`Job/${name}`)];
}

/**
 * Returns `mayDiffer` entries for fields of an object. These fields and their subfields may then differ from the
 * fault-free run.
 */
export function fieldDiffIds(object: string, ...paths: readonly string[]): string[] {
  return paths.map((path) => `${keyOf(object)} ${path}`);
}

/**
 * Returns `mayDiffer` entries for fields of a service's checkpoint (its persisted record of completed Jobs). The fields
 * may then differ from the fault-free run. The entries cover the checkpoint in the status and its copy on the database
 * password Secret.
 */
export function checkpointFieldDiffIds(kind: string, name: string, ...paths: readonly string[]): string[] {
  return paths.flatMap((path) => [
    ...fieldDiffIds(`${kind}/${name}`, `status.machine.checkpoint.${path}`),
    ...fieldDiffIds(`Secret/${name}-db-password`, `metadata.annotations.${Annotation.record}.${path}`),
  ]);
}

/**
 * Returns `mayDiffer` entries for the annotation that records drift corrections. That annotation may then differ from
 * the fault-free run.
 */
export function revertCounterDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => fieldDiffIds(object, `metadata.annotations.${Annotation.restored}`));
}

/**
 * The differences that every scenario allows outside the gate. No change waits for the rollout of the monitor, so it can skip or repeat
 * an intermediate version. Its final objects must still be equal.
 */
export const monitorDiffIds = [
  ...jobRunDiffIds('cloud-monitor-account'),
  ...fieldDiffIds(
    'Deployment/cloud-monitor',
    'metadata.generation',
    'metadata.annotations.deployment.kubernetes.io/revision',
    'status.observedGeneration',
  ),
];
