/**
 * Server-side apply cannot remove the last key of a map that the applied object keeps as `{}`. The API server sets the
 * map to null, and then rejects the custom resource. The operator therefore removes such keys with a merge patch first.
 */

import { isObject, isSemanticallyEqual } from '../../../../kube/difference.ts';
import { refOf, type KubeObject } from '../../../../kube/object.ts';
import type { KindDefinition } from '../../../engine/kind.ts';
import type { Action } from '../../../engine/managed-resource.ts';

/** Returns the patch that must precede the apply of `desired`, or undefined if the apply empties no map. */
export function clearEmptiedMaps(kind: KindDefinition, live: KubeObject, desired: KubeObject): Action | undefined {
  const defaulted: unknown = kind.declaration.spec.safeParse(desired['spec']).data;
  const spec = findRemovals(live['spec'], desired['spec'], defaulted);
  if (spec === undefined) return undefined;
  const { uid, resourceVersion } = live.metadata;
  return {
    verb: 'patch',
    type: kind.type,
    ref: refOf(live),
    patch: { metadata: { uid, resourceVersion }, spec },
    cause: 'desiredState',
    why: 'removing the settings that were removed from the OpenStackControlPlane spec',
  };
}

/**
 * Returns a merge patch that removes the live keys of each map that is empty in `desired`. The patch skips a key that
 * has its default value, because the API server would add that key again.
 */
function findRemovals(live: unknown, desired: unknown, defaulted: unknown): object | undefined {
  if (!isObject(live) || !isObject(desired) || !isObject(defaulted)) return undefined;
  const isEmptied = Object.keys(desired).length === 0;
  const removals = Object.entries(live).flatMap(([key, value]): [string, object | null][] => {
    if (isEmptied) return key in defaulted && isSemanticallyEqual(value, defaulted[key]) ? [] : [[key, null]];
    const nested = findRemovals(value, desired[key], defaulted[key]);
    return nested === undefined ? [] : [[key, nested]];
  });
  return removals.length === 0 ? undefined : Object.fromEntries(removals);
}
