import { isApiError, NameConflictError } from '../kube/errors.ts';
import { refOf, type KubeObject, type ResourceType } from '../kube/object.ts';
import { isOwned, metadataPatch, unownedObjectMessage } from '../machines/engine/ownership.ts';
import type { EffectContext } from './ports.ts';

/**
 * Looks for an object of ours that the cache cannot see, because its labels were taken away, and gives them back; its
 * content is not touched. That it is really gone is an answer too. A stranger's is left alone: TerminalError.
 */
export async function relabelObject(
  action: { type: ResourceType; object: KubeObject },
  ctx: EffectContext,
): Promise<void> {
  await readoptObject(action.type, action.object, ctx);
}

/** True when the object is there and ours. */
export async function readoptObject(type: ResourceType, desired: KubeObject, ctx: EffectContext): Promise<boolean> {
  const { client, signal } = ctx;
  try {
    const live = await client.get(type, refOf(desired), { signal });
    if (!isOwned(live, desired)) throw new NameConflictError(unownedObjectMessage(live, desired), live);
    if (live.metadata.deletionTimestamp !== undefined) return false;
    await patchOwnershipMetadata(type, live, desired, ctx);
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}

/** Gives an object that is there the metadata by which it is ours. */
export async function patchOwnershipMetadata(
  type: ResourceType,
  live: KubeObject,
  desired: KubeObject,
  ctx: EffectContext,
): Promise<void> {
  const { client, updateCache, signal } = ctx;
  updateCache(type, await client.mergePatch(type, refOf(live), metadataPatch(live, desired), { signal }));
}
