import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { redactSecrets } from './redact-secrets.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const bytes = (text: string): string[] => Buffer.from(text).toString('hex').match(/../g) ?? [];
const units = (text: string): string[] =>
  text.split('').map((unit) => unit.charCodeAt(0).toString(16).padStart(4, '0'));
const quoted = (text: string): string => JSON.stringify(text).slice(1, -1);

/** Each entry has an encoder and the maximum number of characters that it produces for four bytes. */
const encodings: Readonly<Record<string, readonly [(value: string) => string, number]>> = {
  plain: [(value) => value, 4],
  'URL-encoded': [encodeURIComponent, 12],
  'form-encoded': [(value) => new URLSearchParams({ v: value }).toString().slice(2), 12],
  'URL-encoded (every byte)': [
    (value) =>
      bytes(value)
        .map((byte) => `%${byte}`)
        .join(''),
    12,
  ],
  'URL-encoded (every byte, uppercase)': [
    (value) =>
      bytes(value)
        .map((byte) => `%${byte.toUpperCase()}`)
        .join(''),
    12,
  ],
  'URL-encoded twice': [(value) => encodeURIComponent(encodeURIComponent(value)), 20],
  'JSON-escaped': [quoted, 8],
  'JSON-escaped twice': [(value) => quoted(quoted(value)), 16],
  'JSON-escaped (every character)': [
    (value) =>
      units(value)
        .map((unit) => `\\u${unit}`)
        .join(''),
    24,
  ],
  'HTML entities': [(value) => Array.from(value, (one) => `&#${one.codePointAt(0)};`).join(''), 36],
  'Python byte escapes': [
    (value) =>
      bytes(value)
        .map((byte) => `\\x${byte}`)
        .join(''),
    16,
  ],
  'octal escapes': [
    (value) =>
      bytes(value)
        .map((byte) => `\\${Number.parseInt(byte, 16).toString(8).padStart(3, '0')}`)
        .join(''),
    16,
  ],
  hex: [(value) => bytes(value).join(''), 8],
  'uppercase hex': [(value) => bytes(value).join('').toUpperCase(), 8],
  'mixed-case hex': [
    (value) =>
      bytes(value)
        .map((byte) => `${byte[0]}${byte[1]?.toUpperCase()}`)
        .join(''),
    8,
  ],
  'colon-separated hex': [(value) => bytes(value).join(':'), 12],
  'C hex literals': [
    (value) =>
      bytes(value)
        .map((byte) => `0x${byte}`)
        .join(', '),
    24,
  ],
  base64: [base64, 8],
  base64url: [(value) => Buffer.from(value).toString('base64url'), 8],
  'URL-encoded base64': [(value) => encodeURIComponent(base64(value)), 18],
  'line-wrapped base64': [(value) => (base64(value).match(/.{1,7}/g) ?? []).join('\n'), 9],
};

/** Generates passwords with ordinary characters and with characters that need escaping. */
const secret = fc
  .string({ minLength: 8, maxLength: 40, unit: fc.constantFrom(...'abcXYZ0189@/:$%&+=-_.!"\'\\<é€😀 ') })
  .filter((value) => value.trim() === value && new Set(value).size > 5);

/** Returns the substrings of `encoded` with the given length that still occur in `text`. */
function leakedFragments(encoded: string, text: string, length: number): string[] {
  const fragments = Array.from({ length: Math.max(0, encoded.length - length + 1) }, (_, at) =>
    encoded.slice(at, at + length),
  );
  return fragments.filter((fragment) => text.includes(fragment));
}

describe('redactSecrets', () => {
  it.each([
    { text: 'Access denied (using hunter2!)', values: ['hunter2!'], clean: 'Access denied (using ***)' },
    { text: 'mysql://k:p%40ss@db/x', values: [], clean: 'mysql://***@db/x' },
    { text: 'url p%40ss%2F', values: ['p@ss/'], clean: 'url ***' },
    { text: `data ${base64('p@ss/')}`, values: ['p@ss/'], clean: 'data ***' },
    { text: 'longer first: abcdef', values: ['abc', 'abcdef'], clean: 'longer first: ***' },
    { text: 'twice: abc abc', values: ['abc'], clean: 'twice: *** ***' },
    { text: 'a.c is no pattern', values: ['a.c'], clean: '*** is no pattern' },
    { text: 'axc', values: ['a.c'], clean: 'axc' },
    { text: 'no, ok', values: ['', 'o', 'ok'], clean: 'no, ok' },
    { text: 'see http://host:80/path', values: [], clean: 'see http://host:80/path' },
    { text: 'password hunter2! refused', values: ['hunter2!\n'], clean: 'password *** refused' },
  ])('turns $text into $clean', ({ text, values, clean }) => {
    expect(redactSecrets(text, values)).toBe(clean);
  });

  it.each(Object.entries(encodings))(
    'masks a value that is encoded as: %s, wherever the text is cut',
    async (_, [encode, fragmentLength]) => {
      const around = fc.constantFrom('', ' | ', '\n~ ~ ~ ');
      await fc.assert(
        fc.property(secret, around, around, fc.nat(), (value, before, after, at) => {
          const encoded = encode(value);
          const text = Buffer.from(`${before}${encoded}${after}`);
          const parts = [text, text.subarray(at % text.length), text.subarray(0, at % text.length)];
          for (const input of parts.map((part) => part.toString())) {
            const redacted = redactSecrets(input, [value]);
            expect(leakedFragments(encoded, redacted, fragmentLength)).toEqual([]);
          }
        }),
      );
    },
  );

  it('masks a value at any offset inside longer base64 or base64url data', async () => {
    const noise = fc.uint8Array({ maxLength: 9 });
    await fc.assert(
      fc.property(secret, noise, noise, fc.constantFrom('base64', 'base64url'), (value, before, after, alphabet) => {
        const whole = Buffer.concat([before, Buffer.from(value), after]);
        const redacted = redactSecrets(`data: ${whole.toString(alphabet)}`, [value]);
        const [begin, end] = [before.length, before.length + Buffer.from(value).length].map((at) => (at * 4) / 3);
        const encoded = whole.toString(alphabet).slice(Math.floor(begin ?? 0), Math.ceil(end ?? 0));
        expect(leakedFragments(encoded, redacted, 4)).toEqual([]);
      }),
    );
  });

  it('masks each line of a PEM key but not the words of other multi-line files', () => {
    const line = 'MIGHAgEAMBMGByqGSM49AgEG';
    const key = `-----BEGIN KEY-----\n${line}\n-----END KEY-----\n`;
    const script = 'import json\nprint(json)\n';
    expect(redactSecrets(`import json: ${line}`, [key, script])).toBe('import json: ***');
  });

  it('reads a linear number of characters when the text and the value repeat one character', () => {
    const charactersRead = (length: number): number => {
      const compared = vi.spyOn(String.prototype, 'charCodeAt');
      const copied = vi.spyOn(String.prototype, 'slice');
      redactSecrets('a'.repeat(length / 2), ['a'.repeat(length)]);
      const count = copied.mock.results.reduce((sum, { value }) => sum + value.length, compared.mock.calls.length);
      vi.restoreAllMocks();
      return count;
    };
    // Check that the search takes linear time. With an input 16 times as long, a quadratic search would read 256 times
    // as many characters.
    expect(charactersRead(3200)).toBeLessThan(20 * charactersRead(200));
  });

  it('does not change a log that contains no secret', async () => {
    const log =
      'Traceback (most recent call last): File "/etc/catalog/catalog.py", line 12\n' +
      '2026-01-01 00:00:00.000 7 ERROR oslo_db [-] (pymysql.err.OperationalError) (2003, "Can\'t connect: 100%")';
    const passwords = fc.array(fc.string({ minLength: 12, maxLength: 32, unit: fc.constantFrom(...'ghjkwXYZ') }), {
      maxLength: 20,
    });
    await fc.assert(fc.property(passwords, (values) => redactSecrets(log, values) === log));
  });
});
