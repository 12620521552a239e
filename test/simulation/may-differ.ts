import { Annotation } from '../../src/machines/engine/annotations.ts';

/**
 * Helpers that build entries for `SimulationWorkload.mayDiffer`, the list of allowed differences between a run with
 * faults and the fault-free run. Objects are given as `Kind/name` and are in the namespace `cloud`.
 */

const keyOf = (object: string): string => object.replace('/', '/cloud/');

/**
 * Returns `mayDiffer` entries that allow the objects to be created and deleted a different number of times than in the
 * fault-free run.
 */
export function recreationDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => [`created ${keyOf(object)}`, `deleted ${keyOf(object)}`]);
}

/**
 * Returns `mayDiffer` entries that allow the named Jobs to run a different number of times than in the fault-free run.
 */
export function jobRunDiffIds(...names: readonly string[]): string[] {
  return names.flatMap((name) => [
    ...recreationDiffIds(`Job/${name}`),
    `created a Pod of Job/${name}`,
    `deleted a Pod of Job/${name}`,
  ]);
}

/**
 * Returns `mayDiffer` entries that allow the objects to exist at the end of only one of the two compared runs. An
 * object that exists in both runs must be equal in both.
 */
export function existenceDiffIds(...objects: readonly string[]): string[] {
  return objects.map((object) => `${keyOf(object)} exists`);
}

/**
 * Returns `mayDiffer` entries for a Job whose input is changed and then reverted. The Job may run any number of times
 * and may be missing at the end. It is missing if the operator observes the revert between deleting the old Job and
 * creating the new one, because the recorded success of the old Job is then still valid.
 */
export function revertedJobDiffIds(name: string): string[] {
  return [...jobRunDiffIds(name), ...existenceDiffIds(`Job/${name}`)];
}

/**
 * Returns `mayDiffer` entries that allow the given fields of an object, and their subfields, to differ from the
 * fault-free run.
 */
export function fieldDiffIds(object: string, ...paths: readonly string[]): string[] {
  return paths.map((path) => `${keyOf(object)} ${path}`);
}

/**
 * Returns `mayDiffer` entries that allow fields of a service's checkpoint (its persisted record of completed Jobs) to
 * differ from the fault-free run. They cover both copies: in the status and on the database password Secret.
 */
export function checkpointFieldDiffIds(kind: string, name: string, ...paths: readonly string[]): string[] {
  return paths.flatMap((path) => [
    ...fieldDiffIds(`${kind}/${name}`, `status.machine.checkpoint.${path}`),
    ...fieldDiffIds(`Secret/${name}-db-password`, `metadata.annotations.${Annotation.record}.${path}`),
  ]);
}

/**
 * Returns `mayDiffer` entries that allow one annotation of the objects to differ from the fault-free run: the one that
 * records the operator's drift corrections.
 */
export function revertCounterDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => fieldDiffIds(object, `metadata.annotations.${Annotation.restored}`));
}
