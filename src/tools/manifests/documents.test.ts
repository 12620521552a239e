import { expect, it } from 'vitest';
import { parseDocuments, parseValue } from './documents.ts';
import { maxDepth, maxDocumentTokens } from './limits.ts';

// `test/kubectl/manifest-reader.test.ts` compares the same forms with the real kubectl.

const nest = (levels: number, value = ''): string => `${'['.repeat(levels)}${value}${']'.repeat(levels)}`;
const readAll = (text: string) => parseDocuments(text, 'a.yaml').toArray();

function readError(text: string): unknown {
  try {
    return readAll(text).find((document) => document instanceof Error);
  } catch (error) {
    return error;
  }
}

it.each(['e1', 'E3', '.', '22:00', '52:54:00:12:34:56', '2026-01-06', '12e4567', '0x', '1.2.3', '_1', 'oN', '<<', '='])(
  'reads %s as a string',
  (text) => expect(parseValue(`a: ${text}`, 'a.yaml')).toEqual({ a: text }),
);

it.each<[string, unknown]>([
  [
    '[0644, 0o644, 089, 0x1F, 0b11, 1_000, 1e3, .5, +1., 9007199254740991]',
    [420, 420, 89, 31, 3, 1000, 1000, 0.5, 1, 2 ** 53 - 1],
  ],
  ['[on, no, Y, n, ~, Null, "on", !!str 1, !!int "1"]', [true, false, true, false, null, null, 'on', '1', 1]],
  ['{ on: a, 0x10: b, 2026.1: c, 1.0: d }', { true: 'a', 16: 'b', '2026.1': 'c', 1: 'd' }],
  ['{ a: 1, a: 2 }', { a: 2 }],
  ['{ a: 3, b: 3, <<: { a: 1, b: 1 }, b: 2 }', { a: 1, b: 2 }],
  ['<<: [{ a: 1 }, { a: 2, b: 2 }]', { a: 1, b: 2 }],
  ['{ !!merge <<: { b: 2 }, "<<": { a: 1 } }', { '<<': { a: 1 }, b: 2 }],
  ['[&a 1, *a, &a 2, *a]', [1, 1, 2, 2]],
  ['__proto__: { a: 1 }', JSON.parse('{"__proto__": {"a": 1}}')],
  ['# comment\ra: |\r  b\r  c\r', { a: 'b\nc\n' }],
  ['a: |\r\n  b\r\n  c', { a: 'b\nc\n' }],
  ['a: [\n  b,\n]', { a: ['b'] }],
  ['---\n{"a": 1,}', { a: 1 }],
  ['# nothing\n---\n', null],
])('reads %j', (text, value) => expect(parseValue(text, 'a.yaml')).toEqual(value));

it.each([
  ['a: 1\n--- # comment\n\uFEFFa: 2\n---\n---\na: 3\n...\n', [1, 3, 5]],
  ['{"a": 1}\n{\n"a": 2}{"a": 3}\n', [1, 2, 3]],
  ['\uFEFF{"a": 1} {"a": 2}\r\n---\r\na: 3\r\n', [1, 1, 3]],
])('reads the three documents in %j', (text, lines) => {
  expect(readAll(text)).toEqual(lines.map((line, index) => ({ value: { a: index + 1 }, line })));
});

it.each(['"', '\\'])('reads a JSON string with millions of escaped %j', (character) => {
  const value = { a: character.repeat(6_000_000), b: '}' };
  expect(JSON.stringify(parseValue(JSON.stringify(value), 'a.json')) === JSON.stringify(value)).toBe(true);
});

it('gives each alias its own copy', () => {
  const { a, b, c } = parseValue('{ a: &a { list: [] }, b: *a, c: { <<: *a } }', 'a.yaml') as Record<
    string,
    { list: [] }
  >;
  expect(new Set([a?.list, b?.list, c?.list]).size).toBe(3);
});

it('reads thousands of aliases', () => {
  const text = `- &a { vcpus: 1 }\n${'- { <<: *a, name: b }\n'.repeat(2_000)}`;
  expect((parseValue(text, 'a.yaml') as unknown[]).slice(1)).toEqual(
    Array.from({ length: 2_000 }, () => ({ vcpus: 1, name: 'b' })),
  );
});

it.each([
  ['a: [\nhunter2]', 'BAD_INDENT', 2],
  ['a: 1\nb: "hunter2\nc"', 'MISSING_CHAR', 2],
  ['a:\n\tb: hunter2', 'TAB_AS_INDENT', 2],
  ['a: 1\n---\nb: 1\nc: hunter2: d', 'BLOCK_AS_IMPLICIT_KEY', 4],
  ['a: 1\rb: *hunter2', 'BAD_ALIAS', 2],
  ['a: &hunter2 [*hunter2]', 'BAD_ALIAS', 1],
  ['a: &hunter2:b c', 'BAD_ALIAS', 1],
  ['a: 1\nb:\u00a0hunter2\nc: 1', 'NO_BREAK_SPACE', 2],
  ['a: !hunter2', 'TAG_RESOLVE_FAILED', 1],
  ['a: "\\hunter2"', 'BAD_DQ_ESCAPE', 1],
  ['a: [hunter2?]', 'FLOW_VALUE', 1],
  ['a: {hunter2:}', 'FLOW_VALUE', 1],
  ['a: "hunter2\\\n\n  b"', 'BLANK_LINE', 1],
  ['a: |2\n   hunter2\n   \n', 'BLANK_LINE', 1],
  ['a: 1\n<<: hunter2', 'MERGE', 2],
  ['a: {{ hunter2 }}', 'NON_STRING_KEY', 1],
  ['~: hunter2', 'NON_STRING_KEY', 1],
  ['1e7: hunter2', 'NON_STRING_KEY', 1],
  ['a: .inf', 'NUMBER', 1],
  ['a: 9007199254740993', 'NUMBER', 1],
  ['{"a":\n9007199254740993}', 'NUMBER', 2],
  ['a: 1\nb: hunter2\u2028c', 'CHARACTER', 2],
  ['a: 1\n\uFEFF---\nb: hunter2', 'CHARACTER', 2],
  ['a: 1\r---\rb: hunter2\r', 'CARRIAGE_RETURN', 2],
  ['a: 1\n--- hunter2', 'SEPARATOR', 2],
  ['a: 1\n...\nb: hunter2', 'MULTIPLE_DOCS', 3],
  ['%YAML 1.1\n---\na: 1', 'BAD_DIRECTIVE', 1],
  ['{"a": 1}\n{"a":\nhunter2}', 'JSON', 3],
  ['{"a": 1}\n{"a": "hunter2"\n"b": 1}', 'JSON', 3],
  ['{"a": [\n"hunter2",\n]}', 'JSON', 2],
  ['{"a": 1,\n"b": "hunter2"', 'JSON', 2],
  ['{"a": 1}\n"hunter2"', 'JSON', 2],
])('refuses %j with the cause and the line, and does not quote it', (text, code, line) => {
  const error = readError(text);
  expect(error).toMatchObject({ code, line, message: expect.stringContaining(`a.yaml:${line}: `) });
  expect(String(error)).not.toContain('hunter2');
});

it.each([
  ['YAML', (levels: number) => `a: ${nest(levels - 1, 'b')}`],
  ['YAML blocks', (levels: number) => `${'- '.repeat(levels)}b`],
  ['JSON', (levels: number) => `{"a": ${nest(levels - 1)}}`],
  ['aliases', (levels: number) => `a: &a ${nest(50)}\nb: ${nest(levels - 51, '*a')}`],
])('limits the nesting of %s', (_, create) => {
  expect(readAll(create(maxDepth))).toMatchObject([{ value: expect.anything() }]);
  for (const levels of [maxDepth + 1, 20_000]) expect(readError(create(levels))).toMatchObject({ code: 'DEPTH' });
});

it('limits what aliases add', () => {
  const lines = [1, 2, 3, 4].map((level) => `- &a${level} [${`*a${level - 1},`.repeat(9)}]`);
  expect(readError(['- &a0 [a, b, c]', ...lines].join('\n'))).toMatchObject({ code: 'ALIAS_GROWTH', line: 5 });
});

it('limits the size of a YAML document', () => {
  expect(readError(`a: 1\n---\n${'\n'.repeat(maxDocumentTokens)}a: 2`)).toMatchObject({ code: 'TOKENS', line: 3 });
});

it.each(['a: 1\nb: 2\na: 3', '{"a": 1,\n"b": 2,\n"a": 3}'])('can refuse the equal keys in %j', (text) => {
  expect(() => parseValue(text, 'a.yaml', { uniqueKeys: true })).toThrow(
    expect.objectContaining({ code: 'DUPLICATE_KEY', line: 3 }),
  );
});

it('refuses a second document where one value is expected', () => {
  expect(() => parseValue('a: 1\n---\nb: 2', 'a.yaml')).toThrow(expect.objectContaining({ code: 'SECOND_DOCUMENT' }));
});
