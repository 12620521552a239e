/** Generates manifest files in the forms in which people write and save them. */
import * as fc from 'fast-check';

const oneOf = fc.constantFrom;
const joined = (unit: fc.Arbitrary<string>, maxLength: number, separator = ''): fc.Arbitrary<string> =>
  fc.array(unit, { minLength: 1, maxLength, size: 'max' }).map((parts) => parts.join(separator));

const words = `e1 E3 . 22:00 190:20:30.15 52:54:00:12:34:56 0644 0o644 089 -0 0x1F 0X1f 0b101 0b-1 1_000 1e3 1E+3 12e4567 .5
  .5_0 +1. 2026.1 1.10 10.0.0.1 10Gi 500m 2026-01-06 2026-01-06T14:01:00Z on On oN OFF no y N yes true tRUE ~ null Null =
  9007199254740991 9007199254740993 18446744073709551616 1e21 0xFFFFFFFFFFFFFFFFF .inf .NaN a#b a:b http://a/b?c größe 😀`;

/** Text that may be a number, a boolean, a time or a string. */
const word = fc.oneof(oneOf(...words.split(/\s+/)), joined(oneOf(...'0011789_.eE+xbo'.split('')), 6));

const scalar = fc.oneof(
  { weight: 10, arbitrary: word },
  fc.tuple(oneOf('"', "'"), word).map(([quote, text]) => quote + text + quote),
  word.map((text) => `!!str ${text}`),
  oneOf('*map', '*text', '"a\\tb\\u00e9\\x41\\N"', "'it''s'", 'two words', '!!float 1', '!!int "7"'),
);

/** Strings that a writer must quote, escape or indent. */
export const awkwardText: fc.Arbitrary<string> = fc.oneof(
  word,
  joined(oneOf('a', '---', '<<', ': ', ...' \n\n\t\r#"\'\\-?*&!|>[{%\0\x7f\x85\xa0\u2028\ufeff'.split('')), 6),
);

/** Lines that continue a value, with blank lines and varying indentation. */
const lines = joined(oneOf('    a', '    b c ', '      d', '    # e', '    f\\', '', '    ', '      '), 4, '\n');

const flowMap = joined(
  oneOf('<<: *map', '<<: [*other, *map]', '<<: {a: 5}', '"<<": 6', 'a: 7', 'b: 8', 'c: 9'),
  4,
  ', ',
);

/** The text after a key that is indented by two spaces. */
const value = fc.oneof(
  { weight: 6, arbitrary: scalar },
  fc.tuple(joined(scalar, 3, ', '), oneOf('', '\n    ', '\n    ', '\n  ')).map(([items, gap]) => `[${gap}${items}]`),
  joined(scalar, 3, '\n  - ').map((items) => `\n  - ${items}`),
  flowMap.map((pairs) => `{${pairs}}`),
  fc.tuple(word, scalar).map(([key, item]) => `\n    ${key}: ${item} # comment`),
  fc.tuple(oneOf('|', '>', '|-', '>-', '|+', '|2'), lines).map(([header, text]) => `${header}\n    a\n${text}`),
  fc.tuple(oneOf('"', "'"), lines).map(([quote, text]) => `${quote}a\n${text}\n    b${quote}`),
);

/** The fields of an object, whose name is the placeholder `NAME`. */
const header = { apiVersion: 'example.org/v1', kind: 'Case', metadata: { name: 'NAME' } };
const yamlHeader = 'apiVersion: example.org/v1\nkind: Case\nmetadata: { name: NAME }\n';
const anchors = 'anchors: [&map { a: 1, b: [2] }, &other { a: 3, c: 4 }, &text e1]\n';

const yamlObject = joined(
  fc.tuple(oneOf('a', 'b', 'c', 'd'), value).map(([key, text]) => `  ${key}: ${text}\n`),
  3,
).map((fields) => `${yamlHeader}${anchors}spec:\n${fields}`);

const yamlList = fc
  .array(yamlObject, { minLength: 1, maxLength: 2 })
  .map((items) => items.map((item) => `- ${item.trimEnd().replaceAll('\n', '\n  ')}\n`))
  .map((items) => `apiVersion: v1\nkind: List\nitems:\n${items.join('')}`);

const json = fc
  .tuple(fc.dictionary(awkwardText, fc.oneof(awkwardText, fc.integer(), fc.boolean()), { maxKeys: 2 }), oneOf(0, 2))
  .chain(([spec, indent]) => {
    const object = { ...header, spec };
    const list = (...items: object[]) => ({ apiVersion: 'v1', kind: 'List', items });
    const response = { ...list({ metadata: header.metadata, spec }), kind: 'CaseList' };
    return oneOf<object>(object, list(object, object), response).map((each) => JSON.stringify(each, null, indent));
  });

const separator = oneOf('---\n', '--- # comment\n', '---\n---\n', '---\n# Source: a\n', '---\n\uFEFF', '...\n---\n');

const text = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(oneOf('', '# comment\n', '---\n'), fc.oneof(yamlObject, yamlObject, yamlList)) },
  fc.tuple(yamlObject, separator, fc.oneof(yamlObject, json)),
  fc.tuple(json, oneOf('', '\n', '\n---\n'), json, oneOf('', '\n')),
);

const encodings = {
  utf8: (content: string) => Buffer.from(content),
  utf8WithBom: (content: string) => Buffer.from(`\uFEFF${content}`),
  utf16le: (content: string) => Buffer.from(`\uFEFF${content}`, 'utf16le'),
  utf16be: (content: string) => Buffer.from(`\uFEFF${content}`, 'utf16le').swap16(),
};

interface ManifestCase {
  readonly text: string;
  readonly bytes: Buffer;
}

/** Returns files whose objects have the names `case-INDEX.0`, `case-INDEX.1` and so on. */
export async function generateCases(count: number, seed: number): Promise<ManifestCase[]> {
  const file = fc.tuple(
    text,
    oneOf('\n', '\n', '\r\n', '\r\n', '\r'),
    oneOf(...Object.values(encodings)),
    fc.boolean(),
  );
  const files = await fc.sample(fc.noBias(file), { numRuns: count, seed });
  return files.map(([parts, lineEnd, encode, isTrimmed], index) => {
    let position = 0;
    const named = parts.join('').replaceAll('NAME', () => `case-${index}.${position++}`);
    const content = (isTrimmed ? named.trimEnd() : named).replaceAll('\n', lineEnd);
    return { text: content, bytes: encode(content) };
  });
}
