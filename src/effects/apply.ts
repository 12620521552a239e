import { ApiError, isApiError } from '../kube/errors.ts';
import type { Action } from '../machines/engine/managed-resource.ts';
import type { EffectContext } from './context.ts';
import { renderObjectFiles } from './render.ts';

/**
 * Updates an existing object by server-side apply, with its UID as a precondition.
 * @throws ApiError `Conflict` if the object was deleted or replaced by another object with the same name, or if
 * it no longer has `action.resourceVersion`.
 */
export async function applyObject(action: Extract<Action, { verb: 'apply' }>, ctx: EffectContext): Promise<void> {
  const { client, updateCache, signal } = ctx;
  const object = await renderObjectFiles(action, ctx);
  try {
    const { uid, resourceVersion } = action;
    const metadata = { ...object.metadata, uid, ...(resourceVersion !== undefined && { resourceVersion }) };
    updateCache(action.type, await client.apply(action.type, { ...object, metadata }, { signal }));
  } catch (error) {
    // If the object was replaced, the API server rejects the UID as `Invalid` ("field is immutable").
    if (isApiError(error, 'Invalid') && error.causes.some((cause) => cause.field === 'metadata.uid')) {
      throw new ApiError(
        'Conflict',
        `${object.kind}/${object.metadata.name} was deleted and recreated while the operator was updating it`,
        { cause: error },
      );
    }
    throw error;
  }
}
