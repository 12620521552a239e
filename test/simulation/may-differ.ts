import { Annotation } from '../../src/machines/engine/annotations.ts';

/**
 * Builds entries for `SimulationWorkload.mayDiffer`. Objects are given as `Kind/name` and are in the namespace `cloud`.
 */

const keyOf = (object: string): string => object.replace('/', '/cloud/');

/** Returns the difference IDs for the number of times that the objects were created and deleted. */
export function recreationDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => [`created ${keyOf(object)}`, `deleted ${keyOf(object)}`]);
}

/** Returns the difference IDs for the number of times that the named Jobs ran. */
export function jobRunDiffIds(...names: readonly string[]): string[] {
  return names.flatMap((name) => [
    ...recreationDiffIds(`Job/${name}`),
    `created a Pod of Job/${name}`,
    `deleted a Pod of Job/${name}`,
  ]);
}

/**
 * Returns the difference IDs for whether the objects exist at the end. Objects that exist in both runs are still
 * compared.
 */
export function existenceDiffIds(...objects: readonly string[]): string[] {
  return objects.map((object) => `${keyOf(object)} exists`);
}

/**
 * Returns the difference IDs for the runs and the existence of a Job whose input is changed and then reverted. If the
 * operator observes the revert after deleting the old Job and before creating the new one, the checkpoint is still
 * valid and no Job is created.
 */
export function revertedJobDiffIds(name: string): string[] {
  return [...jobRunDiffIds(name), ...existenceDiffIds(`Job/${name}`)];
}

/** Returns the difference IDs for the given fields of an object. Each ID also covers subfields. */
export function fieldDiffIds(object: string, ...paths: readonly string[]): string[] {
  return paths.map((path) => `${keyOf(object)} ${path}`);
}

/**
 * Returns the difference IDs for checkpoint fields of a service, in both its status and its database password Secret.
 */
export function checkpointFieldDiffIds(kind: string, name: string, ...paths: readonly string[]): string[] {
  return paths.flatMap((path) => [
    ...fieldDiffIds(`${kind}/${name}`, `status.machine.checkpoint.${path}`),
    ...fieldDiffIds(`Secret/${name}-db-password`, `metadata.annotations.${Annotation.record}.${path}`),
  ]);
}

/** Returns the difference IDs for the annotation that counts how often the operator reverted drift on the objects. */
export function revertCounterDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => fieldDiffIds(object, `metadata.annotations.${Annotation.restored}`));
}
