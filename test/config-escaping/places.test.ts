import { expect, it } from 'vitest';
import { renderTemplate, type SecretValueRef, type SecretTemplate } from '../../src/machines/engine/text.ts';
import { hostileValues, isRejectedByEncoding, randomUnicodeValues } from './hostile.ts';
import { parseWithPython } from './program.ts';

/** Values inside URLs and JSON, and in the environment. */
const encodableValues = (as: SecretValueRef['encoding']): string[] => [
  ...hostileValues.filter((row) => !isRejectedByEncoding(row, as)).map(({ value }) => value),
  ...randomUnicodeValues,
];
const embedValue = (as: SecretValueRef['encoding'], before: string, after: string, value: string): string => {
  const text: SecretTemplate = [before, { secret: 's', key: 'k', encoding: as }, after];
  return renderTemplate(text, () => value);
};

it('a password in a URL is read by SQLAlchemy and by oslo.messaging as it is, line breaks and all', async () => {
  const values = encodableValues('url');
  const urls = values.map((value) => [embedValue('url', 'rabbit://user:', '@host.ns.svc:5672/home', value)]);
  const results = await parseWithPython<{ sqlalchemy: unknown; messaging: unknown }>('url', urls);
  for (const [index, value] of values.entries()) {
    const parts = ['user', value, 'host.ns.svc', 5672, 'home'];
    expect(results[index], JSON.stringify(value)).toEqual({ sqlalchemy: parts, messaging: parts });
  }
});

it('a value between double quotes of JSON is read by a JSON parser as it is, line breaks and all', async () => {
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

it('the password of admin in the environment is read by Python as it is, even where no locale is set', async () => {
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
