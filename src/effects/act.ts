import type { Due } from '../machines/engine/child.ts';
import { apply } from './apply.ts';
import { create } from './create.ts';
import { generate } from './generate.ts';
import type { EffectResult, Hands } from './ports.ts';
import { reclaim } from './reclaim.ts';
import { remove } from './remove.ts';
import { rotate } from './rotate.ts';

/**
 * Executes one action. It is idempotent. Throws an ApiError, or a TerminalError if manual intervention is required.
 * Resolves to `'skipped'` if the action was based on a stale cache and was not needed.
 */
export function act(due: Due, hands: Hands): Promise<EffectResult> {
  switch (due.verb) {
    case 'create':
      return create(due, hands);
    case 'apply':
      return apply(due, hands).then(toDone);
    case 'generate':
      return generate(due, hands);
    case 'reclaim':
      return reclaim(due, hands).then(toDone);
    case 'rotate':
      return rotate(due, hands);
    case 'delete':
      return remove(due, hands);
    case 'patch':
      return patch(due, hands).then(toDone);
  }
}

const toDone = (): EffectResult => 'done';

async function patch(due: Extract<Due, { verb: 'patch' }>, { client, remember, signal }: Hands): Promise<void> {
  remember(due.type, await client.mergePatch(due.type, due.ref, due.patch, { signal }));
}
