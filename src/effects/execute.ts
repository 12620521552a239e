import type { Action } from '../machines/engine/managed-resource.ts';
import { applyObject } from './apply.ts';
import { createObject } from './create.ts';
import { createGeneratedSecret } from './generate.ts';
import type { EffectResult, EffectContext } from './context.ts';
import { readoptObject } from './readopt.ts';
import { deleteObject } from './delete.ts';
import { rotateSecret } from './rotate.ts';

type ActionByVerb = { [A in Action as A['verb']]: A };

const operations: {
  readonly [Verb in Action['verb']]: (action: ActionByVerb[Verb], ctx: EffectContext) => Promise<unknown>;
} = {
  create: createObject,
  apply: applyObject,
  generate: createGeneratedSecret,
  relabel: ({ type, object }, ctx) => readoptObject(type, object, ctx),
  rotate: rotateSecret,
  delete: deleteObject,
  patch: async ({ type, ref, patch }, { client, updateCache, signal }) =>
    updateCache(type, await client.mergePatch(type, ref, patch, { signal })),
};

/**
 * Executes one action. It is idempotent. Throws an ApiError, or a TerminalError if manual intervention is required.
 * Resolves to `'skipped'` if the action was based on a stale cache and was not needed.
 */
export async function executeAction<Verb extends Action['verb']>(
  action: ActionByVerb[Verb] & { readonly verb: Verb },
  ctx: EffectContext,
): Promise<EffectResult> {
  return (await operations[action.verb](action, ctx)) === 'skipped' ? 'skipped' : 'done';
}
