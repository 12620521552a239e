import { Annotation } from '../../src/machines/engine/annotations.ts';

/** Builds entries for `Workload.mayDiffer`. Objects are given as `Kind/name` and are in the namespace `cloud`. */

const keyOf = (object: string): string => object.replace('/', '/cloud/');

/** The number of times that the objects were created and deleted. */
export function recreationDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => [`created ${keyOf(object)}`, `deleted ${keyOf(object)}`]);
}

/** The number of times that the Jobs with these names ran. */
export function jobRunDiffIds(...names: readonly string[]): string[] {
  return names.flatMap((name) => [
    ...recreationDiffIds(`Job/${name}`),
    `created a Pod of Job/${name}`,
    `deleted a Pod of Job/${name}`,
  ]);
}

/** Whether the objects exist at the end. If they exist in both runs, their content is still compared. */
export function existenceDiffIds(...objects: readonly string[]): string[] {
  return objects.map((object) => `${keyOf(object)} exists`);
}

/**
 * The runs and the existence of a Job whose input is changed and then reverted. If the operator observes the revert
 * after deleting the old Job and before creating the new one, the checkpoint is still valid and no Job is created.
 */
export function revertedJobDiffIds(name: string): string[] {
  return [...jobRunDiffIds(name), ...existenceDiffIds(`Job/${name}`)];
}

/** These fields of an object, including their subfields. */
export function fieldDiffIds(object: string, ...paths: readonly string[]): string[] {
  return paths.map((path) => `${keyOf(object)} ${path}`);
}

/** These fields of the checkpoint of a service, which is stored in its status and on its database password Secret. */
export function checkpointFieldDiffIds(kind: string, name: string, ...paths: readonly string[]): string[] {
  return paths.flatMap((path) => [
    ...fieldDiffIds(`${kind}/${name}`, `status.machine.checkpoint.${path}`),
    ...fieldDiffIds(`Secret/${name}-db-password`, `metadata.annotations.${Annotation.record}.${path}`),
  ]);
}

/** The annotation in which the operator counts how often it reverted a change to the objects. */
export function revertCounterDiffIds(...objects: readonly string[]): string[] {
  return objects.flatMap((object) => fieldDiffIds(object, `metadata.annotations.${Annotation.restored}`));
}
