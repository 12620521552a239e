import { isApiError, NameConflictError } from '../kube/errors.ts';
import { refOf, type KubeObject } from '../kube/object.ts';
import type { Action } from '../machines/engine/managed-resource.ts';
import { getControllerRef, isOwned, unownedObjectMessage } from '../machines/engine/ownership.ts';
import type { EffectResult, EffectContext } from './context.ts';
import { patchOwnershipMetadata } from './readopt.ts';
import { renderObjectFiles } from './render.ts';

/**
 * This resourceVersion makes a server-side apply create-only, because no real object has it. The apply creates a
 * missing object, and fails with Conflict for an existing one.
 */
const unusedResourceVersion = '1';

/**
 * Creates an object by server-side apply. If the operator already owns an object with that name, re-adopts it and
 * returns `'skipped'`. The cache can miss such an object, for example after its labels were removed.
 * @throws NameConflictError if the name belongs to an object that the operator does not own. That object is not
 * modified.
 */
export async function createObject(
  action: Extract<Action, { verb: 'create' }>,
  ctx: EffectContext,
): Promise<EffectResult> {
  const { client, updateCache, signal } = ctx;
  const object = await renderObjectFiles(action, ctx);
  const metadata = { ...object.metadata, resourceVersion: unusedResourceVersion };
  try {
    updateCache(action.type, await client.apply(action.type, { ...object, metadata }, { signal }));
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'Conflict', 'AlreadyExists')) throw error;
    const live = await client.get(action.type, refOf(object), { signal });
    if (!isOwned(ctx.operator, live, object))
      throw new NameConflictError(unownedObjectMessage(ctx.operator, live, object), live, { cause: error });
    if (live.metadata.deletionTimestamp !== undefined) throw error;
    // For an existing Job, restore only the ownership metadata. Its spec is immutable, so the annotation that records
    // the Job's inputs must not change either.
    if (action.type.kind === 'Job') {
      await patchOwnershipMetadata(action.type, live, withOnlyOwnershipAnnotations(object, ctx), ctx);
      return 'skipped';
    }
    // Confirm that the cached custom resource is current before restoring a missing owner reference. A user may have
    // deleted the resource with `--cascade=orphan`. A restored reference would then make the garbage collector delete
    // the object.
    const isOrphaned = getControllerRef(live) === undefined && object.metadata.ownerReferences !== undefined;
    if (isOrphaned && (await ctx.isOwnerUpToDate?.()) === false) throw error;
    const uid = live.metadata.uid ?? '';
    updateCache(
      action.type,
      await client.apply(action.type, { ...object, metadata: { ...object.metadata, uid } }, { signal }),
    );
    return 'skipped';
  }
}

/** Returns a copy of the object that keeps only two annotations: the owner and the ownership signature. */
function withOnlyOwnershipAnnotations({ metadata, ...object }: KubeObject, { operator }: EffectContext): KubeObject {
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(
      ([name]) => name === operator.annotations.owner || name === operator.annotations.signature,
    ),
  );
  return { ...object, metadata: { ...metadata, annotations } };
}
