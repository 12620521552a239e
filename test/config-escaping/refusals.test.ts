import { expect, it } from 'vitest';
import { createObject } from '../../src/effects/create.ts';
import { TerminalError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { escapeIniValue, type SecretValueRef } from '../../src/machines/engine/text.ts';
import { keystone } from '../../src/machines/keystone.ts';
import { createTestEffectContext, ownedObject, defaultNamespaceRef } from '../support/hands.ts';
import { hostileValues } from './hostile.ts';

/** What cannot be carried: said with the name of the Secret, and nothing is written, not even the file before it. */
const rows = hostileValues.flatMap(({ description, value, rejected }) =>
  (rejected?.as ?? []).map((as) => ({ what: description, value, as })),
);

it.each(rows.filter(({ value }) => value.isWellFormed()))('$what is refused as $encoding', async ({ value, as }) => {
  await expectRejected(as, Buffer.from(value));
});

it.each([
  { what: 'half a character', bytes: Buffer.from([0xed, 0xa0, 0xbd]) },
  { what: 'Latin-1', bytes: Buffer.from('pässwort', 'latin1') },
  { what: 'bytes of no text', bytes: Buffer.from([0x00, 0xff, 0xfe, 0x80]) },
])('$what in a Secret is refused wherever it would stand', async ({ bytes }) => {
  for (const as of ['url', 'ini', 'sql', 'option', 'json'] as const) await expectRejected(as, bytes);
});

it.each(hostileValues.filter(({ rejected }) => rejected?.as.includes('ini')))(
  '$what is refused as a value of extraConfig',
  ({ value }) => {
    const extraConfig = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'x', value }];
    // No half of a character can come from an API server: what is no text in JSON is replaced there.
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
