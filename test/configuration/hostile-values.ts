import * as fc from 'fast-check';
import type { SecretValueRef } from '../../src/machines/engine/secret-template.ts';

/**
 * A test value that is hard to quote or escape. It lists the encodings that must reject it. All other encodings must
 * preserve the value.
 */
export interface HostileValue {
  readonly description: string;
  readonly value: string;
  readonly rejected?: { readonly as: readonly SecretValueRef['encoding'][] };
}

const lineBreakEncodings = { as: ['ini', 'sql', 'option'] } as const;
const asciiOnlyEncodings = { as: ['sql', 'option'] } as const;

/** Values that are likely to break quoting or escaping in a configuration file, URL or SQL statement. */
export const hostileValues: readonly HostileValue[] = [
  { description: 'letters and digits', value: 'Abc123' },
  { description: 'single quotes', value: `'it''s'` },
  { description: 'one single quote', value: `'` },
  { description: 'double quotes', value: `"say ""x"""` },
  { description: 'one double quote', value: `"` },
  { description: 'surrounding quotes', value: `'"x"'` },
  { description: 'backslashes', value: String.raw`\a\\b\\\c` },
  { description: 'a trailing backslash', value: 'x\\' },
  { description: 'a backslash before a quote', value: `\\' \\"` },
  { description: 'option file escapes', value: String.raw`\s\t\n\r\b\"\'` },
  { description: 'dollars', value: '$ $$ $$$ $a $1' },
  { description: 'an escaped dollar', value: String.raw`\$ \\$ \$x \\\$$` },
  { description: 'a substitution', value: '${x} $x $database.connection ${DEFAULT.debug}' },
  { description: 'backticks', value: '`id` ``' },
  { description: 'percent signs', value: '% %% %s %(x)s %41 %zz %' },
  { description: 'an INI comment', value: '# x ; y' },
  { description: 'a trailing comment', value: 'x # y' },
  { description: 'SQL comments', value: '-- x /* y */ /*! z */' },
  { description: 'an unterminated SQL comment', value: '/*' },
  { description: 'an SQL injection', value: `'; DROP DATABASE mysql; -- ` },
  { description: 'MariaDB client commands', value: String.raw`\g \G \c \q \. /etc/passwd \! id` },
  { description: 'a delimiter command', value: 'delimiter //' },
  { description: 'a source command', value: 'source /etc/passwd;' },
  { description: 'surrounding whitespace', value: '  x\t ' },
  { description: 'only whitespace', value: '   ' },
  { description: 'a section', value: '[section]' },
  { description: 'an assignment', value: '= a = b : c' },
  { description: 'control characters', value: '\x01\b\t\v\f\x1a\x1b\x7f' },
  { description: 'URL delimiters', value: 'a:b@c/d?e=f&g#h[i]!j*(k),l+m' },
  { description: 'a path', value: '../../etc/passwd' },
  { description: 'a Windows path', value: String.raw`C:\new\table "x"` },
  { description: 'a glob pattern', value: '~/*?{a,b}[!c] -rf' },
  { description: 'tags', value: '<b>&amp;</b>' },
  { description: 'a special JavaScript property name', value: '__proto__' },
  {
    description: 'all of printable ASCII',
    value: Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).join(''),
  },
  { description: 'letters with accents', value: 'pässwörd é', rejected: asciiOnlyEncodings },
  { description: 'emoji', value: '😀👩‍👩‍👧🏳️‍🌈', rejected: asciiOnlyEncodings },
  { description: 'right-to-left text', value: 'שלום\u202eمرحبا\u200f', rejected: asciiOnlyEncodings },
  { description: 'combining marks', value: 'e\u0301\u0308 \u1112\u1161\u11ab', rejected: asciiOnlyEncodings },
  {
    description: 'Unicode spaces and line separators',
    value: '\u00a0x\u0085y\u2028z\u2029\u3000\ufeff',
    rejected: asciiOnlyEncodings,
  },
  { description: 'a line break', value: 'x\n[database]\nconnection = y', rejected: lineBreakEncodings },
  { description: 'a trailing line break', value: 'x\n', rejected: lineBreakEncodings },
  { description: 'a carriage return', value: 'x\ry', rejected: lineBreakEncodings },
  { description: 'a NUL', value: 'x\0y', rejected: lineBreakEncodings },
  { description: '1,024 characters', value: `${'a'.repeat(1023)}'` },
  {
    description: '64 KiB',
    value: `'${'\\'.repeat(32_766)}${'$'.repeat(32_767)}"`,
    rejected: { as: ['option'] },
  },
  { description: 'an empty string', value: '', rejected: { as: ['sql', 'option'] } },
  {
    description: 'an unpaired surrogate',
    value: 'x\ud83d',
    rejected: { as: ['url', 'ini', 'sql', 'option', 'json'] },
  },
];

/** Returns true if at least one of the encodings must reject the value. */
export function isRejectedByEncoding({ rejected }: HostileValue, ...encodings: SecretValueRef['encoding'][]): boolean {
  return encodings.some((encoding) => rejected?.as.includes(encoding) === true);
}

const asciiFragment = fc.oneof(
  fc.constantFrom(...`$'"\\;#=:@/?&%\`{}[]()|<> \t,.!*~^+-`, '${x}', '$$', '\\$', '--', '/*', '\\g', "';"),
  fc.string({ unit: 'binary-ascii', minLength: 1, maxLength: 1 }).filter((text) => !/[\r\n\0]/.test(text)),
);
const unicodeFragment = fc.oneof(
  asciiFragment,
  fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }).filter((c) => !/[\r\n\0]/.test(c)),
);

/** Random non-empty ASCII strings without line breaks. The seed is fixed. */
export const randomAsciiPasswords = await fc.sample(fc.string({ unit: asciiFragment, minLength: 1, maxLength: 40 }), {
  seed: 1,
  numRuns: 100,
});

/** Random Unicode strings without line breaks, including the empty string. The seed is fixed. */
export const randomUnicodeValues = await fc.sample(fc.string({ unit: unicodeFragment, maxLength: 40 }), {
  seed: 1,
  numRuns: 500,
});
