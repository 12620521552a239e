import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { SecretTemplate } from '../../src/machines/engine/secret-template.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { hostileValues, isRejectedByEncoding, randomUnicodeValues } from './hostile-values.ts';
import { parseWithPython } from '../programs/subprocess.ts';
import { renderConfigFiles } from '../programs/render.ts';
import { iniTemplate } from '../../src/machines/openstack/config/secret-encodings.ts';
import { renderTemplate } from '../support/secret-template.ts';

/** These tests check that oslo.config reads values from an INI file unchanged. */
const folder = mkdtempSync(join(tmpdir(), 'values-'));
const encodable = hostileValues.filter((row) => !isRejectedByEncoding(row, 'ini'));
const values = [...encodable.map(({ value }) => value), ...randomUnicodeValues];
const secret: SecretTemplate = [{ secret: 's', key: 'k', encoding: 'ini' }];
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  {
    description: 'a plain value',
    sections: (value: string) => iniTemplate({ DEFAULT: { x: value } }),
    options: [['DEFAULT', 'x']],
  },
  {
    description: 'the password of a service user',
    sections: () => iniTemplate({ keystone_authtoken: { before: 1, password: secret, after: true } }),
    options: [
      ['keystone_authtoken', 'password'],
      ['keystone_authtoken', 'before'],
      ['keystone_authtoken', 'after'],
    ],
    neighborValues: ['1', 'true'],
  },
  {
    description: 'a transport_url from a Secret',
    sections: () => iniTemplate({ DEFAULT: { transport_url: secret }, other: { x: 'y' } }),
    options: [
      ['DEFAULT', 'transport_url'],
      ['other', 'x'],
    ],
    neighborValues: ['y'],
  },
])('$description and the adjacent options are read unchanged', async ({ sections, options, neighborValues = [] }) => {
  const files = values.map((value, index) => [
    writeConfigFile(
      `${index}.conf`,
      renderTemplate(sections(value), () => value),
    ),
    options,
  ]);
  const results = await parseWithPython<unknown>('option', files);
  for (const [index, value] of values.entries())
    expect(results[index], JSON.stringify(value)).toEqual([value, ...neighborValues]);
});

it('every extraConfig value that the API accepts is read unchanged', async () => {
  const setting = (value: string) => ({ file: 'keystone.conf', section: 'cors', key: 'x', value });
  const accepted = values.filter((value) => value.length <= 1024);
  const rendered = await Promise.all(accepted.map((value) => renderKeystoneConfig([setting(value)])));
  const files = rendered.map((text, index) => [
    writeConfigFile(`extra-${index}.conf`, text),
    [
      ['cors', 'x'],
      ['token', 'provider'],
    ],
  ]);
  const results = await parseWithPython<unknown>('option', files);
  for (const [index, value] of accepted.entries())
    expect(results[index], JSON.stringify(value)).toEqual([value, 'fernet']);
});

const nameOfLength = (rest: string, length: number): string => `Z${rest.repeat(length)}`.slice(0, length);
it('a multi-valued option keeps all its values in order', async () => {
  const options = [
    { section: 'pci', key: 'alias', values: ['{ "name": "a" }', "'$x'", '{ "name": "b" }'] },
    { section: 'oslo_messaging_notifications', key: 'driver', values: ['log', 'messagingv2'] },
  ];
  const path = writeConfigFile(
    'several.conf',
    await renderKeystoneConfig(options.map((each) => ({ file: 'keystone.conf', ...each }))),
  );
  const [results] = await parseWithPython<unknown>('option', [
    [path, options.map(({ section, key }) => [section, key, 'all'])],
  ]);
  expect(results).toEqual(options.map(({ values: expected }) => expected));
});

const sections = ['s', 'DEFAULT', 'cors.x', 'cinder:one', 'a-b_c.d:e', nameOfLength('.:-_9z', 64), 's'.repeat(64)];
const keys = ['a', 'a_b', 'a.b', 'Ab9', nameOfLength('._9z', 64), 'x'.repeat(64)];

it('extraConfig supports the longest and most unusual section and option names that the API accepts', async () => {
  const all = sections.flatMap((section) => keys.map((key) => ({ section, key })));
  const extraConfig = all.map((each, index) => ({ file: 'keystone.conf', ...each, value: `${index}` }));
  const path = writeConfigFile('names.conf', await renderKeystoneConfig(extraConfig));
  const [results] = await parseWithPython<unknown>('option', [[path, all.map(({ section, key }) => [section, key])]]);
  expect(results).toEqual(all.map((_, index) => `${index}`));
});

it.each([
  {
    description: 'section names are case-insensitive',
    section: 'Fernet_Tokens',
    key: 'x_y',
    read: ['fernet_tokens', 'x_y'],
  },
  {
    description: 'the last value of a repeated option wins',
    section: 'Token',
    key: 'provider',
    read: ['token', 'provider'],
  },
])('$description in oslo.config, as extraConfig validation assumes', async ({ section, key, read }) => {
  const path = writeConfigFile('capitals.conf', `[token]\nprovider = fernet\n[${section}]\n${key} = theirs\n`);
  expect(await parseWithPython<unknown>('option', [[path, [read]]])).toEqual([['theirs']]);
});

it('the API rejects an option name with a hyphen, because oslo.config ignores it', async () => {
  const path = writeConfigFile('dash.conf', '[DEFAULT]\nlog-file = x\n');
  const [result] = await parseWithPython<unknown>('option', [[path, [['DEFAULT', 'log_file']]]]);
  expect(result).toEqual([null]);
  await expect(
    renderKeystoneConfig([{ file: 'keystone.conf', section: 'DEFAULT', key: 'log-file', value: 'x' }]),
  ).rejects.toMatchObject({ issues: [{ path: ['extraConfig', 0, 'key'] }] });
});

function writeConfigFile(file: string, text: string): string {
  const path = join(folder, file);
  writeFileSync(path, text);
  return path;
}

async function renderKeystoneConfig(extraConfig: readonly object[]): Promise<string> {
  const secrets = { 'a-db-password': { password: 'x' }, 'a-admin-password': { password: 'x' } };
  return (
    (await renderConfigFiles({ kind: keystone, name: 'a', spec: { extraConfig }, secrets }))['keystone.conf'] ?? ''
  );
}
