import { ApiError, isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import type { Due, Generators } from '../machines/engine/child.ts';
import { fresh, othersFor, type Others } from './material.ts';
import type { EffectResult, Hands } from './ports.ts';
import { takeBack } from './reclaim.ts';

/**
 * Creates a Secret with fresh random data. Never replaces: where the name is taken, the one that is there stays, and is
 * ours or a stranger's. Before something that was there once is made anew, the API itself is asked whether it is gone.
 */
export async function generate(due: Extract<Due, { verb: 'generate' }>, hands: Hands): Promise<EffectResult> {
  const { client, remember, signal } = hands;
  if (due.again && (await takeBack(Builtin.Secret, due.object, hands))) return 'skipped';
  const others = await othersOf(due.keys, due.object.metadata.namespace, hands);
  const object = { ...due.object, type: 'Opaque', data: await fresh(due.keys, hands.random, others) };
  try {
    remember(Builtin.Secret, await client.create(Builtin.Secret, object, { signal }));
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists', 'Conflict') || !(await takeBack(Builtin.Secret, due.object, hands)))
      throw error;
    return 'skipped';
  }
}

/** The Secrets by which something is made, read now and kept nowhere. */
export async function othersOf(
  keys: Generators,
  namespace = '',
  { client, signal }: Pick<Hands, 'client' | 'signal'>,
): Promise<Others> {
  const read = othersFor(keys).map(async ({ name, resourceVersion }) => {
    const { metadata, data = {} } = await client.get<KubeObject & { data?: Record<string, string> }>(
      Builtin.Secret,
      { namespace, name },
      { signal },
    );
    if (metadata.resourceVersion !== resourceVersion)
      throw new ApiError('Conflict', `Secret/${name} changed during reconciliation`);
    return [name, data] as const;
  });
  return Object.fromEntries(await Promise.all(read));
}
