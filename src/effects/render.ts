import { ignoreApiError, ApiError, TerminalError } from '../kube/errors.ts';
import { withAnnotations, Builtin, getBase64Data, type KubeObject } from '../kube/object.ts';
import type { ExternalRef, SecretValueDigests, ObjectContent } from '../machines/engine/managed-resource.ts';
import { namespacedDigest } from '../machines/engine/digest.ts';
import { renderTemplate, listSecretRefs, type SecretValueRef } from '../machines/engine/secret-template.ts';
import type { EffectContext } from './context.ts';
import { secretContentDigest } from '../machines/engine/render-context.ts';

/**
 * Returns the object with its file templates rendered into `data`. Passwords are read from their Secrets on every call
 * and are not cached. An annotation stores a keyed digest of the data for drift detection.
 * @throws ApiError `Conflict` if a password changed after the action was planned, so that the action is planned again.
 * @throws TerminalError if a Secret or key is missing, or a value is not UTF-8.
 */
export async function renderObjectFiles(action: Omit<ObjectContent, 'type'>, ctx: EffectContext): Promise<KubeObject> {
  const { object, files, secretDigests = {}, dataSource } = action;
  if (dataSource !== undefined) return { ...object, data: await readSourceData(dataSource, ctx) };
  if (files === undefined) return object;
  const refs = Object.values(files).flatMap(listSecretRefs);
  const { namespace = '' } = object.metadata;
  const digest = namespacedDigest(ctx.digest, namespace);
  const values = await readSecretValues(refs, namespace, secretDigests, { ...ctx, digest });
  const data: Record<string, string> = {};
  const digests: Record<string, string> = {};
  for (const [name, template] of Object.entries(files)) {
    const content = renderTemplate(
      template,
      (ref) => values.get(`${ref.secret}/${ref.key}`) ?? '',
      ctx.operator.secretEncodings,
    );
    data[name] = Buffer.from(content).toString('base64');
    digests[name] = digest(data[name]);
  }
  ctx.onRender?.(object, files);
  const content = secretContentDigest({ digest }, { digests });
  return { ...withAnnotations(object, { [ctx.operator.annotations.content]: content }), data };
}

/** @throws ApiError `Conflict` if the source was deleted after the action was planned. */
async function readSourceData({ type, ref }: ExternalRef, { client, signal, updateCache }: EffectContext) {
  const source = await ignoreApiError(client.get(type, ref, { signal }), 'NotFound');
  if (source === undefined)
    throw new ApiError('Conflict', `${type.kind}/${ref.name} was deleted during reconciliation`);
  // The copy would otherwise look edited until the watch delivers a newer source.
  updateCache(type, source);
  return getBase64Data(source);
}

async function readSecretValues(
  refs: readonly SecretValueRef[],
  namespace: string,
  reads: SecretValueDigests,
  ctx: EffectContext,
): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  for (const name of new Set(refs.map((ref) => ref.secret))) {
    // The cache does not store Secret data.
    const request = ctx.client.get(Builtin.Secret, { namespace, name }, { signal: ctx.signal });
    const secret = await ignoreApiError(request, 'NotFound');
    if (secret === undefined) throw new TerminalError(`Secret/${name} does not exist. Create the Secret`);
    const data = secret.data ?? {};
    for (const { key } of refs.filter((ref) => ref.secret === name)) {
      const value = data[key];
      if (value === undefined) throw new TerminalError(`Secret/${name} has no key '${key}'. Add the key to the Secret`);
      const observedDigest = reads[`${name}/${key}`];
      if (observedDigest !== undefined && observedDigest !== ctx.digest(value)) {
        ctx.updateCache(Builtin.Secret, secret);
        throw new ApiError(
          'Conflict',
          `The key '${key}' of Secret/${name} changed during reconciliation. The operator retries with the new value`,
        );
      }
      values.set(`${name}/${key}`, decodeUtf8(value, `Secret/${name}`, key));
    }
  }
  return values;
}

function decodeUtf8(base64: string, secret: string, key: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(Buffer.from(base64, 'base64'));
  } catch (error) {
    throw new TerminalError(`The key '${key}' of ${secret} is not valid UTF-8. Store the value as UTF-8 text`, {
      cause: error,
    });
  }
}
