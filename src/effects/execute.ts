import type { Action } from '../machines/engine/managed-resource.ts';
import { applyObject } from './apply.ts';
import { createObject } from './create.ts';
import { createGeneratedSecret } from './generate.ts';
import type { EffectResult, EffectContext } from './context.ts';
import { relabelObject } from './readopt.ts';
import { deleteObject } from './delete.ts';
import { rotateSecret } from './rotate.ts';

/**
 * Executes one action. It is idempotent. Throws an ApiError, or a TerminalError if manual intervention is required.
 * Resolves to `'skipped'` if the action was based on a stale cache and was not needed.
 */
export function executeEffect(action: Action, ctx: EffectContext): Promise<EffectResult> {
  switch (action.verb) {
    case 'create':
      return createObject(action, ctx);
    case 'apply':
      return applyObject(action, ctx).then(toDone);
    case 'generate':
      return createGeneratedSecret(action, ctx);
    case 'reclaim':
      return relabelObject(action, ctx).then(toDone);
    case 'rotate':
      return rotateSecret(action, ctx);
    case 'delete':
      return deleteObject(action, ctx);
    case 'patch':
      return patchObject(action, ctx).then(toDone);
  }
}

const toDone = (): EffectResult => 'done';

async function patchObject(
  action: Extract<Action, { verb: 'patch' }>,
  { client, updateCache, signal }: EffectContext,
): Promise<void> {
  updateCache(action.type, await client.mergePatch(action.type, action.ref, action.patch, { signal }));
}
