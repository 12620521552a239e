/** The backups of an external server contain no encryption keys, so each changed key needs an OpenStackBackup. */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { defineEntry, withEntries } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { Annotation } from '../operator.ts';
import { getExternalServer } from './external-server.ts';

/** The time of the latest change of a service's keys, in milliseconds since the epoch. Only with an external server. */
export const keyChangeEntry = defineEntry('key-change', 'data', z.number());

/** Returns when the keys in a Secret were generated or changed, in milliseconds since the epoch, or NaN if it is missing. */
export function getKeyChangeTime({ lookup, namespace }: RenderContext<unknown>, name: string): number {
  const { annotations, creationTimestamp } = lookup.get(Builtin.Secret, { namespace, name })?.metadata ?? {};
  return Date.parse(annotations?.[Annotation.rotatedAt] ?? creationTimestamp ?? '');
}

/** Makes a Secret save `keyChangeEntry`. `keys` are all Secrets of the service that encrypt data. */
export function recordKeyChange<Spec>(
  secret: ManagedResource<Spec>,
  keys: readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>) => {
    const observation = secret.observe(scope);
    if (getExternalServer(scope) === undefined) return observation;
    const times = keys.map((each) => getKeyChangeTime(scope, each.name(scope))).filter(Number.isFinite);
    return times.length === 0 ? observation : withEntries(observation, keyChangeEntry.write(Math.max(...times)));
  };
  return { ...secret, observe };
}
