import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentions } from '../../test/support/messages.ts';
import { ApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import { isSameInputValue } from '../machines/engine/checkpoint.ts';
import { createSandboxClient } from '../tools/sandbox/api/client.ts';
import { buildObject, seededRandom, createTestApi } from '../tools/sandbox/test-fixtures.ts';
import { createDigestFunction, watchAndRestoreDigestKey, loadDigestFunction } from './digest.ts';
import { openStackOperator } from '../machines/openstack/operator.ts';

const key = (byte: number) => new Uint8Array(32).fill(byte);
const { signal } = new AbortController();
const ref = { namespace: 'default', name: 'openstack-operator-digest-key' };

describe('createDigestFunction', () => {
  it('returns equal digests only for equal texts', async () => {
    const digest = createDigestFunction(key(1));
    await fc.assert(
      fc.property(fc.string(), fc.string(), (a, b) => {
        expect(digest(a) === digest(b)).toBe(a === b);
        expect(createDigestFunction(key(1))(a)).toBe(digest(a));
      }),
    );
  });

  it('prefixes digests with an ID that identifies the key without revealing it', () => {
    const [one, other] = [createDigestFunction(key(1)), createDigestFunction(key(2))];
    expect(one('x')).toMatch(/^[0-9a-f]{8}:[0-9a-f]{32}$/);
    expect(one('x').slice(0, 8)).toBe(one('y').slice(0, 8));
    expect(one('x').slice(0, 8)).not.toBe(other('x').slice(0, 8));
    expect(one('x').slice(9)).not.toBe(other('x').slice(9));
    expect(one('x')).not.toContain(Buffer.from(key(1)).toString('hex').slice(0, 8));
  });

  it('produces the digest format that the checkpoint recognizes', () => {
    expect(isSameInputValue(createDigestFunction(key(1))('a'), createDigestFunction(key(2))('b'))).toBe(true);
  });
});

describe('loadDigestFunction', () => {
  it('generates the key once and reuses it', async () => {
    const { api } = createTestApi();
    const client = createSandboxClient(api);
    const first = await loadDigestFunction(openStackOperator, client, 'default', seededRandom(1), signal);
    const stored = api.get(Builtin.Secret, ref)['data'] as { key: string };
    expect(Buffer.from(stored.key, 'base64')).toHaveLength(32);
    const second = await loadDigestFunction(openStackOperator, client, 'default', seededRandom(2), signal);
    expect(second('x')).toBe(first('x'));
    expect(api.get(Builtin.Secret, ref)['data']).toEqual(stored);
  });

  it('uses the key of the replica that created the Secret first', async () => {
    const { api } = createTestApi();
    const [a, b] = await Promise.all([
      loadDigestFunction(openStackOperator, createSandboxClient(api), 'default', seededRandom(1), signal),
      loadDigestFunction(openStackOperator, createSandboxClient(api), 'default', seededRandom(2), signal),
    ]);
    expect(a('x')).toBe(b('x'));
  });

  it.each([{}, { key: '' }, { key: Buffer.from('short').toString('base64') }])(
    'rejects the Secret data %j',
    async (data) => {
      const { api } = createTestApi();
      const client = createSandboxClient(api);
      await client.create(Builtin.Secret, buildObject(Builtin.Secret, ref.name, { data }));
      await expect(loadDigestFunction(openStackOperator, client, 'default', seededRandom(1), signal)).rejects.toThrow(
        mentions(ref.name, 32),
      );
    },
  );

  it('rethrows an error from creating the Secret', async () => {
    await expect(
      loadDigestFunction(
        openStackOperator,
        createSandboxClient(createTestApi().api),
        'nowhere',
        seededRandom(1),
        signal,
      ),
    ).rejects.toThrow('nowhere');
  });

  describe('with retries', () => {
    const loadWithFailures = (reason: ApiError['reason'], times: number) => {
      const { api, clock } = createTestApi();
      const client = createSandboxClient(api);
      const retriedErrors: unknown[] = [];
      let failuresLeft = times;
      const get: typeof client.get = (type, ref, options) =>
        failuresLeft-- > 0 ? Promise.reject(new ApiError(reason, 'not now')) : client.get(type, ref, options);
      const retry = { clock, onRetry: (error: unknown) => void retriedErrors.push(error) };
      const loading = loadDigestFunction(
        openStackOperator,
        { ...client, get },
        'default',
        seededRandom(1),
        signal,
        retry,
      );
      const result: { digest?: unknown; error?: unknown } = {};
      loading.then(
        (digest) => (result.digest = digest),
        (error: unknown) => (result.error = error),
      );
      return { clock, retriedErrors, result };
    };

    it.each(['TooManyRequests', 'ServerError', 'Timeout', 'Conflict'] as const)(
      'retries indefinitely after %s errors',
      async (reason) => {
        const { clock, retriedErrors, result } = loadWithFailures(reason, 60);
        await clock.advanceUntil(() => result.digest !== undefined, 900_000);
        expect(retriedErrors).toHaveLength(60);
      },
    );

    it('retries only the failed request, not the preceding one', async () => {
      const { api, clock } = createTestApi();
      const client = createSandboxClient(api);
      let gets = 0;
      let creates = 0;
      const flaky: typeof client = {
        ...client,
        get: (type, ref, options) => ((gets += 1), client.get(type, ref, options)),
        create: (type, secret, options) =>
          (creates += 1) < 4
            ? Promise.reject(new ApiError('ServerError', 'not now'))
            : client.create(type, secret, options),
      };
      let loaded: unknown;
      const retry = { clock, onRetry: () => undefined };
      void loadDigestFunction(openStackOperator, flaky, 'default', seededRandom(1), signal, retry).then(
        (digest) => (loaded = digest),
      );
      await clock.advanceUntil(() => loaded !== undefined, 60_000);
      expect({ gets, creates }).toEqual({ gets: 2, creates: 4 });
    });

    it('gives up if the API server stays unreachable', async () => {
      const { clock, result } = loadWithFailures('Network', Number.POSITIVE_INFINITY);
      await clock.advanceUntil(() => result.error !== undefined, 120_000);
      expect(result.error).toMatchObject({ reason: 'Network' });
    });

    it('does not retry a permanent error', async () => {
      const { clock, retriedErrors, result } = loadWithFailures('Forbidden', 1);
      await clock.advanceUntil(() => result.error !== undefined, 1_000);
      expect(retriedErrors).toHaveLength(0);
    });
  });
});

describe('watchAndRestoreDigestKey', () => {
  const startWatching = async () => {
    const { api, clock } = createTestApi();
    const client = createSandboxClient(api);
    const warnings: string[] = [];
    const abortController = new AbortController();
    await loadDigestFunction(openStackOperator, client, 'default', seededRandom(1), signal);
    const synced = watchAndRestoreDigestKey({
      operator: openStackOperator,
      client,
      clock,
      random: seededRandom(1),
      namespace: 'default',
      signal: abortController.signal,
      onWarning: (message) => void warnings.push(message),
      onError: (error) => void warnings.push(String(error)),
    });
    let isSynced = false;
    void synced.then(() => (isSynced = true));
    await clock.advanceUntil(() => isSynced);
    return { api, client, clock, warnings, stop: () => abortController.abort() };
  };
  const dataOf = (api: ReturnType<typeof createTestApi>['api']) =>
    api.list(Builtin.Secret, { namespace: 'default' }).items.find(({ metadata }) => metadata.name === ref.name)?.[
      'data'
    ];

  it('restores the key after each deletion and logs a warning', async () => {
    const { api, client, clock, warnings, stop } = await startWatching();
    const before = dataOf(api);
    for (const times of [1, 2]) {
      await client.delete(Builtin.Secret, ref);
      await clock.advanceUntil(() => dataOf(api) !== undefined && warnings.length === times, 5_000);
      expect(dataOf(api)).toEqual(before);
    }
    expect(warnings).toEqual([expect.stringContaining(ref.name), warnings[0]]);
    expect(warnings[0]).toMatchSnapshot();
    stop();
  });

  it('keeps a replaced key and logs a warning with instructions', async () => {
    const { api, client, clock, warnings, stop } = await startWatching();
    const data = { key: Buffer.from(key(7)).toString('base64') };
    await client.mergePatch(Builtin.Secret, ref, { data });
    await clock.advanceUntil(() => warnings.length === 1, 5_000);
    expect(warnings[0]).toContain(ref.name);
    expect(warnings[0]).toMatchSnapshot();
    expect(dataOf(api)).toEqual(data);
    stop();
  });
});
