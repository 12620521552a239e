import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { toYaml } from './yaml.ts';

it.each(['\u009b', '\u202e', '\u0085', '\u2028', '\u001b', '\u007f', '\t', '\r'])(
  'escapes %j in keys, values and multi-line text, and keeps the value',
  (character) => {
    const value = { [`a${character}b`]: [`c${character}d`, `e\nf${character}\n`, `"\\${character}`] };
    const text = toYaml(value);
    expect(text).toMatch(/^[ -~\n]+$/);
    expect(parse(text, { version: '1.1' })).toEqual(value);
  },
);

it('keeps other text readable, and quotes what kubectl would not read as a string', () => {
  expect(toYaml({ name: 'Zürich', text: 'a\nb\n', flag: 'no' })).toBe('name: Zürich\ntext: |\n  a\n  b\nflag: "no"\n');
});
