import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../tools/sandbox/test-fixtures.ts';
import { generateSecretData, buildSecretRotationPatch } from './secret-generators.ts';

const createRandom = seededRandom();

const decodeBase64 = (base64: string | null | undefined): string => Buffer.from(base64 ?? '', 'base64').toString();
const password = (length: number) => ({ password: { generate: 'password', length } as const });
const fernet = (keep: number) => ({ '0': { generate: 'fernet', keep } as const });

/** Applies a merge patch to the data of a Secret. */
function applyDataPatch(data: Record<string, string>, change: Record<string, string | null>): Record<string, string> {
  const entries = Object.entries({ ...data, ...change });
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null));
}

describe('generated passwords', () => {
  it('have the requested length, are alphanumeric and do not repeat', async () => {
    const generated = await Promise.all(
      Array.from({ length: 500 }, async () =>
        decodeBase64((await generateSecretData(password(32), createRandom))['password']),
      ),
    );
    for (const value of generated) expect(value).toMatch(/^[A-Za-z0-9]{32}$/);
    expect(new Set(generated).size).toBe(500);
  });

  it('have at least 128 bits of entropy at 32 characters', () => {
    expect(32 * Math.log2(62)).toBeGreaterThan(128);
  });

  it('use all 62 characters with equal probability', async () => {
    // Supply each of the 256 byte values once as the random input. The generator must discard eight of them and map the
    // other 248 to the 62 characters, four each.
    const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const [generated] = Object.values(
      await generateSecretData(password(248), { fraction: () => 0, bytes: () => bytes }),
    );
    const counts = new Map<string, number>();
    for (const character of decodeBase64(generated)) counts.set(character, (counts.get(character) ?? 0) + 1);
    expect([counts.size, ...new Set(counts.values())]).toEqual([62, 4]);
  });

  it('draw more random bytes if too many were discarded', async () => {
    let callCount = 0;
    const random = {
      fraction: () => 0,
      bytes: (count: number) => new Uint8Array(count).fill(callCount++ === 0 ? 255 : 1),
    };
    expect(decodeBase64((await generateSecretData(password(3), random))['password'])).toBe('BBB');
  });
});

describe('generated keys', () => {
  it('have the requested number of bytes, in URL-safe base64 with padding', async () => {
    for (const bytes of [16, 31, 32, 64]) {
      const [generated] = Object.values(await generateSecretData({ kek: { generate: 'key', bytes } }, createRandom));
      expect(decodeBase64(generated)).toMatch(/^[A-Za-z0-9_-]+={0,2}$/);
      expect(decodeBase64(generated).length % 4).toBe(0);
      expect(Buffer.from(decodeBase64(generated), 'base64url')).toHaveLength(bytes);
    }
  });
});

describe('Fernet keys', () => {
  it('are 32 bytes each in URL-safe base64, 0 staged and 1 primary', async () => {
    const data = await generateSecretData(fernet(3), createRandom);
    expect(Object.keys(data).sort()).toEqual(['0', '1']);
    for (const key of Object.values(data)) {
      expect(decodeBase64(key)).toMatch(/^[A-Za-z0-9_-]{43}=$/);
      expect(Buffer.from(decodeBase64(key), 'base64url')).toHaveLength(32);
    }
    expect(data['0']).not.toBe(data['1']);
  });

  it('rotate like keystone-manage: promote the staged key, stage a new key and delete the oldest', async () => {
    const before = { '0': 'staged', '1': 'old', '2': 'older', '3': 'primary' };
    const change = await buildSecretRotationPatch(fernet(4), before, seededRandom(1));
    expect(change).toEqual({ '0': expect.any(String), '4': 'staged', '1': null });
    expect(change['0']).not.toBe('staged');
  });

  it('stay within the configured count, keep the newest keys and keep the previous primary key', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 2, max: 8 }),
        fc.integer({ min: 1, max: 20 }),
        fc.nat(),
        async (keep, rounds, seed) => {
          const random = seededRandom(seed);
          let data = await generateSecretData(fernet(keep), random);
          for (let round = 1; round <= rounds; round++) {
            const before = data;
            data = applyDataPatch(data, await buildSecretRotationPatch(fernet(keep), data, random));
            const numbers = Object.keys(data)
              .map(Number)
              .sort((a, b) => a - b);
            const primary = String(round + 1);
            expect(numbers).toHaveLength(Math.min(keep, round + 2));
            expect(numbers.at(-1)).toBe(round + 1);
            expect(data[primary]).toBe(before['0']);
            // The previous primary key must survive the rotation. Keystone Pods encrypt with it until they receive the
            // new keys.
            if (keep > 2) expect(Object.values(data)).toContain(before[String(round)]);
            expect(new Set(Object.values(data)).size).toBe(numbers.length);
          }
        },
      ),
    );
  });

  it('are pruned when the configured count shrinks, without affecting other entries', async () => {
    const before = { '0': 's', '1': 'a', '2': 'b', '10': 'c', README: 'x' };
    expect(await buildSecretRotationPatch(fernet(3), before, seededRandom(1))).toEqual({
      '0': expect.any(String),
      '11': 's',
      '1': null,
      '2': null,
    });
  });

  it('get a new staged key, but no new primary key, if the staged key is missing', async () => {
    expect(Object.keys(await buildSecretRotationPatch(fernet(3), { '1': 'a' }, seededRandom(1)))).toEqual(['0']);
  });
});

describe('buildSecretRotationPatch', () => {
  it.each([password(32), { key: { generate: 'key', bytes: 32 } as const }])(
    'generates a new value for %j',
    async (keys) => {
      const data = await generateSecretData(keys, createRandom);
      const next = await buildSecretRotationPatch(keys, data, createRandom);
      expect(Object.keys(next)).toEqual(Object.keys(data));
      expect(Object.values(next)).not.toEqual(Object.values(data));
    },
  );
});
