import { refOf, Builtin, type KubeObject } from '../kube/object.ts';
import type { EffectContext } from './context.ts';

/**
 * Stores the signed checkpoint in an annotation of an operator-managed Secret.
 * @throws ApiError `NotFound` if the Secret was deleted, or `Conflict` if it was replaced or modified after it was
 * read. A delayed write therefore cannot overwrite a newer checkpoint.
 */
export async function writeCheckpointToSecret(
  checkpointSecret: KubeObject,
  signedCheckpoint: string,
  { operator, client, updateCache, signal }: Pick<EffectContext, 'operator' | 'client' | 'updateCache' | 'signal'>,
): Promise<void> {
  const { uid, resourceVersion } = checkpointSecret.metadata;
  const patch = {
    metadata: { uid, resourceVersion, annotations: { [operator.annotations.record]: signedCheckpoint } },
  };
  updateCache(Builtin.Secret, await client.mergePatch(Builtin.Secret, refOf(checkpointSecret), patch, { signal }));
}
