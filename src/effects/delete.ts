import { isApiError } from '../kube/errors.ts';
import type { Action } from '../machines/engine/managed-resource.ts';
import type { EffectResult, EffectContext } from './context.ts';

/** Deletes an object with a UID precondition. Resolves to `'skipped'` if the object no longer exists. */
export async function deleteObject(
  action: Extract<Action, { verb: 'delete' }>,
  { client, signal }: EffectContext,
): Promise<EffectResult> {
  try {
    const { type, ref, uid, resourceVersion, propagation: propagationPolicy } = action;
    const preconditions = { uid, ...(resourceVersion === undefined ? {} : { resourceVersion }) };
    await client.delete(type, ref, { preconditions, propagationPolicy, signal });
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return 'skipped';
  }
}
