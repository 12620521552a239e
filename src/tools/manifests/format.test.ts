import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { formatYaml } from './format.ts';

it.each(['\u009b', '\u202e', '\u0085', '\u2028', '\u001b', '\u007f', '\t', '\r'])(
  'escapes %j in keys, values and multi-line text, and keeps the value',
  (character) => {
    const value = { [`a${character}b`]: [`c${character}d`, `e\nf${character}\n`, `"\\${character}`] };
    const text = formatYaml(value);
    expect(text).toMatch(/^[ -~\n]+$/);
    expect(parse(text, { version: '1.1' })).toEqual(value);
  },
);

it('keeps other text readable, and quotes what kubectl would not read as a string', () => {
  expect(formatYaml({ name: 'Zürich', text: 'a\nb\n', flag: 'no' })).toBe(
    'name: Zürich\ntext: |\n  a\n  b\nflag: "no"\n',
  );
});

it.each(['on', 'y', '0644', '0o7', '1e3', '1_0', '0X1', '22:00', '2026-01-06', '', '<<'])(
  'writes %j in quotes',
  (text) => {
    expect(formatYaml({ [text]: text })).toBe(`"${text}": "${text}"\n`);
  },
);

it('writes ordinary values without quotes, and escapes invisible characters', () => {
  const list = ['10Gi', '10.0.0.1', 'a\nb\n', 'a\u2028\u0085'];
  expect(formatYaml(list)).toBe('- 10Gi\n- 10.0.0.1\n- |\n  a\n  b\n- "a\\u2028\\u0085"\n');
});
