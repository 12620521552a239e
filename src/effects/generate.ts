import { ApiError, isApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import type { Action, SecretGenerators } from '../machines/engine/managed-resource.ts';
import { generateSecretData, listSourceSecrets, type SourceSecretData } from './secret-generators.ts';
import type { EffectResult, EffectContext } from './context.ts';
import { readoptObject } from './readopt.ts';

/**
 * Creates a Secret with newly generated data. An existing Secret is never replaced: it is re-adopted if the operator
 * owns it. Before regenerating a Secret that existed earlier, the function confirms with the API server that it was
 * deleted.
 * @throws NameConflictError if the name belongs to a Secret that the operator does not own.
 */
export async function createGeneratedSecret(
  action: Extract<Action, { verb: 'generate' }>,
  ctx: EffectContext,
): Promise<EffectResult> {
  const { client, updateCache, signal } = ctx;
  if (action.isRecreation && (await readoptObject(Builtin.Secret, action.object, ctx))) return 'skipped';
  const sources = await readSourceSecrets(action.keys, action.object.metadata.namespace, ctx);
  const object = { ...action.object, type: 'Opaque', data: await generateSecretData(action.keys, ctx.random, sources) };
  try {
    updateCache(Builtin.Secret, await client.create(Builtin.Secret, object, { signal }));
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists', 'Conflict') || !(await readoptObject(Builtin.Secret, action.object, ctx)))
      throw error;
    return 'skipped';
  }
}

/**
 * Reads the Secrets that a generated Secret depends on, such as its signing CA. The cache holds no Secret data, so the
 * reads go to the API server.
 * @throws ApiError `Conflict` if one of the Secrets changed after the action was planned.
 */
export async function readSourceSecrets(
  keys: SecretGenerators,
  namespace = '',
  { client, signal }: Pick<EffectContext, 'client' | 'signal'>,
): Promise<SourceSecretData> {
  const pendingReads = listSourceSecrets(keys).map(async ({ name, resourceVersion }) => {
    const { metadata, data = {} } = await client.get(Builtin.Secret, { namespace, name }, { signal });
    if (metadata.resourceVersion !== resourceVersion)
      throw new ApiError('Conflict', `Secret/${name} changed during reconciliation`);
    return [name, data] as const;
  });
  return Object.fromEntries(await Promise.all(pendingReads));
}
