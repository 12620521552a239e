import { ApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import type { Action } from '../machines/engine/managed-resource.ts';
import { readSourceSecrets } from './generate.ts';
import { buildSecretRotationPatch } from './secret-generators.ts';
import type { EffectResult, EffectContext } from './context.ts';

/**
 * Rotates the generated data of a Secret. The patch has a resourceVersion precondition, so one of two concurrent
 * rotations fails with Conflict. The same patch stores the rotation time, so a retried action is skipped.
 */
export async function rotateSecret(
  action: Extract<Action, { verb: 'rotate' }>,
  ctx: EffectContext,
): Promise<EffectResult> {
  const { client, updateCache, random, signal } = ctx;
  const live = await client.get(Builtin.Secret, action.ref, { signal });
  if (live.metadata.uid !== action.uid) {
    throw new ApiError(
      'Conflict',
      `Secret/${action.ref.name} was deleted and recreated during reconciliation, so the operator skipped this attempt to rotate its values`,
    );
  }
  // Skip the rotation if the Secret's rotation time has changed since the action was planned. Compare the times only
  // for equality, because the stored time may come from a fast clock.
  if (live.metadata.annotations?.[ctx.operator.annotations.rotatedAt] !== action.previous) {
    updateCache(Builtin.Secret, live);
    return 'skipped';
  }
  const nonce = action.nonce === undefined ? {} : { [ctx.operator.annotations.rotatedFor]: action.nonce };
  const { uid, resourceVersion } = live.metadata;
  const sources = await readSourceSecrets(action.keys, action.ref.namespace, ctx);
  const patch = {
    metadata: { uid, resourceVersion, annotations: { [ctx.operator.annotations.rotatedAt]: action.at, ...nonce } },
    data: await buildSecretRotationPatch(action.keys, live.data ?? {}, random, sources),
  };
  updateCache(Builtin.Secret, await client.mergePatch(Builtin.Secret, action.ref, patch, { signal }));
  return 'done';
}
