import { createHmac, createSecretKey } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../kube/client.ts';
import { ignoreApiError, isApiError, isNamespaceTerminatingError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { type Clock, type Random, sleep } from '../kube/clock.ts';
import { Reflector } from './cache/reflector.ts';
import { Store } from './cache/store.ts';
import type { OperatorDefinition } from '../machines/engine/operator-definition.ts';

/** Runs a request and may retry it after a transient error. */
type RequestRunner = <T>(request: () => Promise<T>) => Promise<T>;

/**
 * Returns a function that computes keyed digests of the form `<key id>:<32 hex digits>`.
 *
 * The key is stored in a Secret in the operator's namespace. It is generated once, shared by all replicas and never
 * rotated, because digests from different keys cannot be compared. If `retry` is set, transient API errors are retried
 * indefinitely and network errors for one minute.
 */
export async function loadDigestFunction(
  operator: OperatorDefinition,
  client: KubeClient,
  namespace: string,
  random: Random,
  signal: AbortSignal,
  retry?: { readonly clock: Clock; readonly onRetry: (error: unknown) => void },
): Promise<(text: string) => string> {
  const send: RequestRunner = retry === undefined ? (request) => request() : createRetryingRunner({ ...retry, signal });
  const ref = { namespace, name: operator.digestKeySecret };
  for (;;) {
    const secret = await ignoreApiError(
      send(() => client.get(Builtin.Secret, ref, { signal })),
      'NotFound',
    );
    if (secret !== undefined) {
      const key = Buffer.from(secret.data?.['key'] ?? '', 'base64');
      if (key.length >= 32) return createDigestFunction(key);
      throw new Error(
        `Secret ${namespace}/${operator.digestKeySecret} does not contain a key of at least 32 bytes. The operator needs this key to recognize the objects that it created. Restore the Secret from a backup, or delete the Secret to generate a new key`,
      );
    }
    const key = Buffer.from(random.bytes(32)).toString('base64');
    const metadata = { ...ref, labels: { 'app.kubernetes.io/part-of': operator.name } };
    const newSecret = { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data: { key } };
    // If another replica has created the Secret first, the next iteration reads its key.
    const creation = send(() => client.create(Builtin.Secret, newSecret, { signal }));
    await ignoreApiError(creation, 'AlreadyExists');
  }
}

const networkRetryTimeoutMs = 60_000;
/** Error reasons that occur while the API server is overloaded or starting. */
const TRANSIENT_REASONS = ['Conflict', 'TooManyRequests', 'ServerError', 'Timeout'] as const;

/**
 * Returns a function that retries one request after transient errors. Requests are retried individually, because a
 * whole sequence would rarely succeed when half of all requests fail.
 */
function createRetryingRunner(options: {
  readonly clock: Clock;
  readonly onRetry: (error: unknown) => void;
  readonly signal: AbortSignal;
}): RequestRunner {
  const { clock, onRetry, signal } = options;
  const deadline = clock.monotonic() + networkRetryTimeoutMs;
  return async (request) => {
    for (let delayMs = 500; ; delayMs = Math.min(delayMs * 2, 10_000)) {
      try {
        return await request();
      } catch (error) {
        const isTransient =
          isApiError(error, ...TRANSIENT_REASONS) || (isApiError(error, 'Network') && clock.monotonic() < deadline);
        if (!isTransient) throw error;
        onRetry(error);
        await sleep(clock, delayMs, signal);
        signal.throwIfAborted();
      }
    }
  };
}

/**
 * Watches the Secret that holds the operator's HMAC key, and recreates it if it is deleted. An operator that starts
 * without that key cannot verify the signatures of its objects. Resolves when the watch is synced. The watch runs until
 * the signal aborts.
 */
export async function watchAndRestoreDigestKey(options: {
  readonly operator: OperatorDefinition;
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly namespace: string;
  readonly signal: AbortSignal;
  readonly onWarning: (message: string) => void;
  readonly onError: (error: unknown) => void;
}): Promise<void> {
  const { operator, client, namespace, signal, onWarning, onError } = options;
  const secretLabel = `Secret ${namespace}/${operator.digestKeySecret}`;
  const store = new Store();
  let original: KubeObject | undefined;
  const restore = async (secret: KubeObject): Promise<void> => {
    const metadata = { namespace, name: operator.digestKeySecret, labels: secret.metadata.labels ?? {} };
    try {
      await client.create(Builtin.Secret, { ...secret, metadata }, { signal });
      onWarning(
        `${secretLabel} was deleted, and the operator restored it. Include this Secret in your backups. The operator needs the key in this Secret to recognize the objects that it created`,
      );
    } catch (error) {
      // Ignore the error if another replica restored the Secret first, or if the operator's namespace is being deleted.
      if (!isApiError(error, 'AlreadyExists') && !isNamespaceTerminatingError(error)) onError(error);
    }
  };
  store.onChange(({ new: live }) => {
    if (live === undefined) {
      if (original !== undefined) void restore(original);
      return;
    }
    original ??= live;
    if (!isDeepStrictEqual(live['data'], original['data']))
      onWarning(
        `The key in ${secretLabel} has changed. The operator reads this signing key only at startup, so it still uses the previous key. To switch to the new key, restart all operator Pods`,
      );
  });
  const fieldSelector = `metadata.name=${operator.digestKeySecret}`;
  const reflector = new Reflector({ ...options, type: Builtin.Secret, fieldSelector, store });
  void reflector.start(signal);
  await reflector.synced;
}

/**
 * Returns an HMAC-SHA-256 function whose output is truncated to 128 bits. The ID prefix identifies the key without
 * revealing it.
 */
export function createDigestFunction(key: Uint8Array): (text: string) => string {
  // Create the key object once, because that costs more than computing a digest.
  const secret = createSecretKey(key);
  const hmac = (text: string): string => createHmac('sha256', secret).update(text).digest('hex');
  const id = hmac('key-id').slice(0, 8);
  return (text) => `${id}:${hmac(text).slice(0, 32)}`;
}
