import { isApiError, NameConflictError } from '../kube/errors.ts';
import { refOf, type KubeObject } from '../kube/object.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Action } from '../machines/engine/child.ts';
import { getControllerRef, isOwned, unownedObjectMessage } from '../machines/engine/ownership.ts';
import type { EffectResult, EffectContext } from './ports.ts';
import { patchOwnershipMetadata } from './reclaim.ts';
import { renderObjectFiles } from './render.ts';

/** A version that no object has: an apply with it creates, and conflicts where the name is taken. */
const unusedResourceVersion = '1';

/**
 * Creates the object, unless the name is taken. An object of ours that the cache could not see, because its labels were
 * taken away, is brought back; a stranger's is left alone: TerminalError.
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
    if (!isOwned(live, object)) throw new NameConflictError(unownedObjectMessage(live, object), live, { cause: error });
    if (live.metadata.deletionTimestamp !== undefined) throw error;
    // What a Job that is there already does cannot be changed, nor what it does it for.
    if (action.type.kind === 'Job') {
      await patchOwnershipMetadata(action.type, live, withOnlyOwnershipAnnotations(object), ctx);
      return 'skipped';
    }
    // Without its owner it may have been orphaned, by a deletion that is not seen yet: it would go with that.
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

/** The metadata by which an object is ours, without what else is said there. */
function withOnlyOwnershipAnnotations({ metadata, ...object }: KubeObject): KubeObject {
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(
      ([name]) => name === Annotation.owner || name === Annotation.proof,
    ),
  );
  return { ...object, metadata: { ...metadata, annotations } } as KubeObject;
}
