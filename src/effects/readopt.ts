import { isApiError, NameConflictError } from '../kube/errors.ts';
import { refOf, type KubeObject, type ResourceType } from '../kube/object.ts';
import { isOwned, metadataPatch, unownedObjectMessage } from '../machines/engine/ownership.ts';
import type { EffectContext } from './context.ts';

/**
 * Reads an object from the API server and restores its ownership metadata, so that the cache includes it again. Returns
 * false if the object does not exist or is terminating.
 * @throws NameConflictError if the object is not owned by the operator.
 */
export async function readoptObject(type: ResourceType, desired: KubeObject, ctx: EffectContext): Promise<boolean> {
  const { client, signal } = ctx;
  try {
    const live = await client.get(type, refOf(desired), { signal });
    if (!isOwned(ctx.operator, live, desired))
      throw new NameConflictError(unownedObjectMessage(ctx.operator, live, desired), live);
    if (live.metadata.deletionTimestamp !== undefined) return false;
    await patchOwnershipMetadata(type, live, desired, ctx);
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}

/** Patches a live object with the labels, annotations and owner references that mark it as operator-managed. */
export async function patchOwnershipMetadata(
  type: ResourceType,
  live: KubeObject,
  desired: KubeObject,
  ctx: EffectContext,
): Promise<void> {
  const { client, updateCache, signal } = ctx;
  updateCache(type, await client.mergePatch(type, refOf(live), metadataPatch(live, desired), { signal }));
}
