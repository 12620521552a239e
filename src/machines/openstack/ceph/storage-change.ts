/** Prevents a spec change from silently disconnecting a service from the location of its data. */

import { Annotation } from '../../engine/annotations.ts';
import type { CheckpointPatch } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';

/** Describes where a service stores the data of its users. */
export interface StorageLocations<Spec> {
  /** The data in messages, such as `images`. */
  readonly contents: string;
  /** Returns an identifier without spaces for each location that the spec uses. */
  readonly list: (spec: Spec) => readonly string[];
  /** The location of a service that has never used Ceph. */
  readonly initial?: string;
}

const checkpointKey = 'storage-locations';

/** Returns the identifier of a Ceph pool. */
export const rbdLocation = (fsid: string, pool: string): string => `rbd://${fsid}/${pool}`;

/** Returns the storage locations that the service has used, according to its checkpoint. They can hold data. */
function readRecorded<Spec>({ checkpoint }: RenderContext<Spec>, { initial }: StorageLocations<Spec>): string[] {
  const recorded = checkpoint.jobOutputs[checkpointKey] ?? (checkpoint.provisioned && initial);
  return recorded?.match(/\S+/g) ?? [];
}

/**
 * Returns the storage locations, such as Ceph pools, that can hold data but are no longer in the spec. The list is empty
 * if a user has confirmed the change with the `accept-storage-change` annotation.
 */
function findUnconfirmed<Spec>(scope: RenderContext<Spec>, locations: StorageLocations<Spec>): string[] {
  // The value is the generation, so that an annotation that stays on the resource cannot confirm a later change.
  const { annotations = {}, generation } = scope.cr.metadata;
  if (annotations[Annotation.acceptStorageChange] === String(generation)) return [];
  const desired = locations.list(scope.cr.spec);
  return readRecorded(scope, locations).filter((location) => !desired.includes(location));
}

/** Returns the reason why the configuration must stay unchanged, or undefined if no data would be orphaned. */
export function checkStorageChange<Spec>(
  scope: RenderContext<Spec>,
  locations: StorageLocations<Spec>,
): UndeterminedState | undefined {
  const dropped = findUnconfirmed(scope, locations);
  if (dropped.length === 0) return undefined;
  const { kind, name, cr } = scope;
  const message =
    `The spec no longer uses the storage location ${dropped.join(', ')}, so any ${locations.contents} there would become unusable. The operator keeps the previous configuration. ` +
    `Revert the spec, or move the ${locations.contents} and then annotate ${kind}/${name} with ${Annotation.acceptStorageChange}=${cr.metadata.generation}`;
  const involvedObject = { kind, name };
  return { unknown: { reason: 'StorageChangeUnconfirmed', message, involvedObject, stalled: true } };
}

/**
 * Returns the update to the recorded locations. A new location is added only once `isUsable` is true, so correcting a
 * wrong pool name or FSID needs no confirmation.
 */
export function recordStorageLocations<Spec>(
  scope: RenderContext<Spec>,
  locations: StorageLocations<Spec>,
  isUsable: boolean,
): CheckpointPatch {
  if (findUnconfirmed(scope, locations).length > 0) return {};
  const recorded = readRecorded(scope, locations);
  const next = locations.list(scope.cr.spec).filter((location) => isUsable || recorded.includes(location));
  const isImplied = !(checkpointKey in scope.checkpoint.jobOutputs) && next.join(' ') === locations.initial;
  return isImplied ? {} : { jobOutputs: { [checkpointKey]: next.join(' ') } };
}
