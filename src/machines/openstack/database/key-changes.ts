/** The backups of an external server contain no encryption keys, so each changed key needs an OpenStackBackup. */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { Annotation } from '../operator.ts';
import { dbSyncJobId } from './db-sync.ts';
import { getExternalServer } from '../clients/external-server.ts';
import { withReport } from '../../resources/refinement.ts';

/**
 * The time from which a backup contains the current keys of a service, in milliseconds since the epoch. A backup omits a
 * service until its first migration has succeeded. The entry exists only with an external server.
 */
export const keyChangeEntry = defineEntry('key-change', 'data', z.number());

/** Returns when the keys in a Secret were generated or changed, in milliseconds since the epoch, or NaN if it is missing. */
function getKeyChangeTime({ lookup, namespace }: RenderContext<unknown>, name: string): number {
  const { annotations, creationTimestamp } = lookup.get(Builtin.Secret, { namespace, name })?.metadata ?? {};
  return Date.parse(annotations?.[Annotation.rotatedAt] ?? creationTimestamp ?? '');
}

/** Makes a Secret save `keyChangeEntry`. `keys` are all Secrets of the service that encrypt data. */
export function recordKeyChange<Spec>(
  secret: ManagedResource<Spec>,
  keys: readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  return withReport(secret, (scope) => {
    if (getExternalServer(scope) === undefined || !(dbSyncJobId in scope.checkpoint.jobs)) return undefined;
    const times = keys.map((each) => getKeyChangeTime(scope, each.name(scope))).filter(Number.isFinite);
    if (times.length === 0) return undefined;
    // The time of a backup has whole seconds.
    const recorded = keyChangeEntry.read(scope.checkpoint) ?? scope.now - (scope.now % 1000);
    return { checkpointPatch: { entries: keyChangeEntry.write(Math.max(recorded, ...times)) } };
  });
}
