/** Prevents a spec change from silently disconnecting a service from the location of its data. */

import * as z from 'zod';
import type { CheckpointPatch } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { Annotation } from '../operator.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';

/** Describes where a service stores the data of its users. */
export interface StorageLocations<Spec> {
  /** The noun that status messages use for the stored data, such as `images`. */
  readonly contents: string;
  /** Returns the IDs of the storage locations in the spec, such as `rbd://<fsid>/<pool>`. */
  readonly list: (spec: Spec) => readonly string[];
  /** The storage location to assume for a deployed service that has none recorded, such as `pvc` for Glance. */
  readonly initial?: string;
  /** Returns false if a location of the spec cannot hold data yet. */
  readonly exists?: (scope: RenderContext<Spec>, location: string) => boolean;
}

const locationsEntry = defineEntry('storage-locations', 'data', z.array(z.string()));

/** Returns the identifier of a Ceph pool. */
export const rbdLocation = (fsid: string, pool: string): string => `rbd://${fsid}/${pool}`;

export const s3Location = ({ endpoint, bucket }: { endpoint: string; bucket: string }): string =>
  `s3://${endpoint.replace(/^https?:\/\//, '')}/${bucket}`;

/** Returns the storage locations that the service has used, according to its checkpoint. They can hold data. */
export function listUsedLocations<Spec>(
  { checkpoint }: RenderContext<Spec>,
  { initial }: StorageLocations<Spec>,
): string[] {
  return locationsEntry.read(checkpoint) ?? (checkpoint.provisioned && initial ? [initial] : []);
}

/**
 * Returns the storage locations, such as Ceph pools, that can hold data but are no longer in the spec. The list is
 * empty if a user has confirmed the change with the `accept-storage-change` annotation.
 */
function findUnconfirmed<Spec>(scope: RenderContext<Spec>, locations: StorageLocations<Spec>): string[] {
  // The annotation must equal `metadata.generation`, so that a leftover annotation cannot confirm a later change.
  const { annotations = {}, generation } = scope.cr.metadata;
  if (annotations[Annotation.acceptStorageChange] === String(generation)) return [];
  const desired = locations.list(scope.cr.spec);
  return listUsedLocations(scope, locations).filter((location) => !desired.includes(location));
}

/**
 * Returns an error that blocks configuration updates if the spec drops a storage location that can still hold data.
 * The service then keeps its accepted revision. Returns undefined if the spec drops none, or if a user has confirmed
 * the change.
 */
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
  return {
    unknown: {
      reason: 'StorageChangeUnconfirmed',
      message,
      involvedObject,
      stalled: true,
      impact: { refusesSpec: true },
    },
  };
}

/**
 * Returns a checkpoint patch that records the storage locations in use. A new location is recorded only once `isUsable`
 * is true. A mistyped pool name or FSID is therefore not recorded, and a user can correct it without confirming a
 * storage change.
 */
export function recordStorageLocations<Spec>(
  scope: RenderContext<Spec>,
  locations: StorageLocations<Spec>,
  isUsable: boolean,
): CheckpointPatch {
  if (findUnconfirmed(scope, locations).length > 0) return {};
  const recorded = listUsedLocations(scope, locations);
  const next = locations
    .list(scope.cr.spec)
    .filter((location) => recorded.includes(location) || (isUsable && locations.exists?.(scope, location) !== false));
  const isImplied = locationsEntry.read(scope.checkpoint) === undefined && next.join(' ') === locations.initial;
  return isImplied ? {} : { entries: locationsEntry.write(next) };
}
