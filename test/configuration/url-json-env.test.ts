import { expect, it } from 'vitest';
import type { SecretValueRef, SecretTemplate } from '../../src/machines/engine/secret-template.ts';
import { hostileValues, isRejectedByEncoding, randomUnicodeValues } from './hostile-values.ts';
import { parseWithPython } from '../programs/subprocess.ts';
import { renderTemplate } from '../support/secret-template.ts';

/** These tests cover values in URLs, JSON strings and environment variables. */
const encodableValues = (as: SecretValueRef['encoding']): string[] => [
  ...hostileValues.filter((row) => !isRejectedByEncoding(row, as)).map(({ value }) => value),
  ...randomUnicodeValues,
];
const embedValue = (as: SecretValueRef['encoding'], before: string, after: string, value: string): string => {
  const text: SecretTemplate = [before, { secret: 's', key: 'k', encoding: as }, after];
  return renderTemplate(text, () => value);
};

it('SQLAlchemy and oslo.messaging read a password in a URL unchanged, including line breaks', async () => {
  const values = encodableValues('url');
  const urls = values.map((value) => [embedValue('url', 'rabbit://user:', '@host.ns.svc:5672/home', value)]);
  const results = await parseWithPython<{ sqlalchemy: unknown; messaging: unknown }>('url', urls);
  for (const [index, value] of values.entries()) {
    const parts = ['user', value, 'host.ns.svc', 5672, 'home'];
    expect(results[index], JSON.stringify(value)).toEqual({ sqlalchemy: parts, messaging: parts });
  }
});

it('JSON parsers read a value in a JSON string unchanged, including line breaks', async () => {
  const values = encodableValues('json');
  const texts = values.map((value) => embedValue('json', '{"users":[{"password":"', '","tags":[]}]}', value));
  const expected = values.map((password) => ({ users: [{ password, tags: [] }] }));
  expect(texts.map((text) => JSON.parse(text) as unknown)).toEqual(expected);
  expect(
    await parseWithPython(
      'json',
      texts.map((text) => [text]),
    ),
  ).toEqual(expected);
});

it('Python reads the admin password from the environment unchanged, even without a locale', async () => {
  const values = encodableValues('json').filter((value) => !value.includes('\0'));
  const env = Object.fromEntries(values.map((value, index) => [`OS_BOOTSTRAP_PASSWORD_${index}`, value]));
  expect(
    await parseWithPython(
      'environment',
      Object.keys(env).map((name) => [name]),
      env,
    ),
  ).toEqual(values);
});
