import { refOf, Builtin, type KubeObject } from '../kube/object.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { EffectContext } from './ports.ts';

/**
 * Writes the record, with its proof, to its durable place, an annotation of a Secret of ours. NotFound when that is gone;
 * Conflict when it is another by now, or has changed since it was seen: a record that arrives late undoes no later one.
 */
export async function writeCheckpointToSecret(
  checkpointSecret: KubeObject,
  signedCheckpoint: string,
  { client, updateCache, signal }: Pick<EffectContext, 'client' | 'updateCache' | 'signal'>,
): Promise<void> {
  const { uid, resourceVersion } = checkpointSecret.metadata;
  const patch = { metadata: { uid, resourceVersion, annotations: { [Annotation.record]: signedCheckpoint } } };
  updateCache(Builtin.Secret, await client.mergePatch(Builtin.Secret, refOf(checkpointSecret), patch, { signal }));
}
