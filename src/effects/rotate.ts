import { ApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Due } from '../machines/engine/child.ts';
import { othersOf } from './generate.ts';
import { rotated } from './material.ts';
import type { EffectResult, Hands } from './ports.ts';

/**
 * Replaces generated data by an update that names the version it read: of two that rotate at once, one fails with
 * Conflict. The time is written with it, so one rotation is never done twice.
 */
export async function rotate(due: Extract<Due, { verb: 'rotate' }>, hands: Hands): Promise<EffectResult> {
  const { client, remember, random, signal } = hands;
  const live: KubeObject = await client.get(Builtin.Secret, due.ref, { signal });
  if (live.metadata.uid !== due.uid) {
    throw new ApiError('Conflict', `Secret/${due.ref.name} was replaced by another object with the same name`);
  }
  // Timestamps are compared for equality only: the stored one may come from a clock that is ahead.
  if (live.metadata.annotations?.[Annotation.rotatedAt] !== due.previous) {
    remember(Builtin.Secret, live);
    return 'skipped';
  }
  const nonce = due.nonce === undefined ? {} : { [Annotation.rotatedFor]: due.nonce };
  const { uid, resourceVersion } = live.metadata;
  const others = await othersOf(due.keys, due.ref.namespace, hands);
  const patch = {
    metadata: { uid, resourceVersion, annotations: { [Annotation.rotatedAt]: due.at, ...nonce } },
    data: await rotated(due.keys, (live['data'] ?? {}) as Record<string, string>, random, others),
  };
  remember(Builtin.Secret, await client.mergePatch(Builtin.Secret, due.ref, patch, { signal }));
  return 'done';
}
