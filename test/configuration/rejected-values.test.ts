import { expect, it } from 'vitest';
import { createObject } from '../../src/effects/create.ts';
import { TerminalError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { SecretValueRef } from '../../src/machines/engine/secret-template.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { createTestEffectContext, ownedObject, defaultNamespaceRef } from '../support/effect-context.ts';
import { hostileValues } from './hostile-values.ts';
import { escapeIniValue } from '../../src/machines/openstack/config/secret-encodings.ts';

/**
 * Test cases that pair a value with an encoding that cannot represent it. Rendering must fail with an error that names
 * the Secret. No file may be written, not even a valid one.
 */
const rows = hostileValues.flatMap(({ description, value, rejected }) =>
  (rejected?.as ?? []).map((as) => ({ description, value, as })),
);

it.each(rows.filter(({ value }) => value.isWellFormed()))(
  'the $as encoding rejects $description',
  async ({ value, as }) => {
    await expectRejected(as, Buffer.from(value));
  },
);

it.each([
  { description: 'an unpaired surrogate', bytes: Buffer.from([0xed, 0xa0, 0xbd]) },
  { description: 'Latin-1', bytes: Buffer.from('pässwort', 'latin1') },
  { description: 'binary data', bytes: Buffer.from([0x00, 0xff, 0xfe, 0x80]) },
])('every encoding rejects $description in a Secret', async ({ bytes }) => {
  for (const as of ['url', 'ini', 'sql', 'option', 'json'] as const) await expectRejected(as, bytes);
});

it.each(hostileValues.filter(({ rejected }) => rejected?.as.includes('ini')))(
  'extraConfig rejects $description as a value',
  ({ value }) => {
    const extraConfig = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'x', value }];
    // Skip the spec validation for a value with an unpaired surrogate. Such a value never reaches the operator, because
    // the API server replaces invalid Unicode in JSON.
    if (value.isWellFormed())
      expect(keystone.declaration.spec.safeParse({ extraConfig }).error?.issues).toMatchObject([
        { path: ['extraConfig', 0, 'value'] },
      ]);
    expect(() => escapeIniValue(value)).toThrow(TerminalError);
  },
);

async function expectRejected(as: SecretValueRef['encoding'], value: Uint8Array): Promise<void> {
  const ctx = createTestEffectContext();
  const secret = { data: { password: Buffer.from(value).toString('base64') } };
  await ctx.admin.apply(Builtin.Secret, { ...ownedObject(Builtin.Secret, 'given', secret) });
  const files = {
    first: ['written before\n'],
    second: ['x = "', { secret: 'given', key: 'password', encoding: as }, '"\n'],
  };
  const action = {
    verb: 'create',
    type: Builtin.Secret,
    object: ownedObject(Builtin.Secret, 'config'),
    files,
  } as const;
  const rejection: unknown = await createObject(action, ctx).catch((error: unknown) => error);
  expect(rejection).toBeInstanceOf(TerminalError);
  for (const part of ['Secret/given', 'password']) expect((rejection as Error).message).toContain(part);
  expect(ctx.calls).toEqual(['get Secret']);
  await expect(ctx.admin.get(Builtin.Secret, defaultNamespaceRef('config'))).rejects.toMatchObject({
    reason: 'NotFound',
  });
}
