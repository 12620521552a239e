import { isApiError } from '../kube/errors.ts';
import type { Due } from '../machines/engine/child.ts';
import type { EffectResult, Hands } from './ports.ts';

/** Deletes the object with this uid and no other. That it is gone already is as good. */
export async function remove(due: Extract<Due, { verb: 'delete' }>, { client, signal }: Hands): Promise<EffectResult> {
  try {
    const { type, ref, uid, resourceVersion, propagation: propagationPolicy } = due;
    const preconditions = { uid, ...(resourceVersion === undefined ? {} : { resourceVersion }) };
    await client.delete(type, ref, { preconditions, propagationPolicy, signal });
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return 'skipped';
  }
}
