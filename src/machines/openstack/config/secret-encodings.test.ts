import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TerminalError } from '../../../kube/errors.ts';
import { listSecretRefs, type SecretValueRef, type SecretTemplate } from '../../engine/secret-template.ts';
import { iniTemplate, escapeIniValue } from './secret-encodings.ts';
import { renderTemplate } from '../../../../test/support/secret-template.ts';

/** Strings that mix arbitrary characters with those that are special in at least one encoding. */
const hostile = fc.string({
  unit: fc.oneof(
    fc.constantFrom(...'$\'"\\;#=:@/?&%`{}[]()|<> \t,.!*~^+-', '${x}', '$x', 'é', '漢', '😀', '\u0085', '\u2028'),
    fc.string({ unit: 'grapheme', minLength: 1, maxLength: 1 }).filter((text) => !/[\r\n\0]/.test(text)),
  ),
  maxLength: 24,
});
/** Generates valid database passwords: non-empty ASCII strings that can contain special characters. */
const ascii = hostile.map((text) => text.replaceAll(/[^\0-\x7f]/g, '~')).filter((text) => text !== '');
const lineBreaks = fc.constantFrom('a\nb', '\r', 'x\r\ny', 'a\0b', '\n', '[x]\nkey = y');

const secret = (encoding: SecretValueRef['encoding'], before: string, after: string): SecretTemplate => [
  before,
  { secret: 's', key: 'k', encoding },
  after,
];
const render = (text: SecretTemplate, value: string): string => renderTemplate(text, () => value);

/** Returns the single-quoted string literals of an SQL script, parsed as MariaDB does. */
function parseSql(text: string): string[] {
  const found: string[] = [];
  for (let index = 0; index < text.length; index++) {
    if (text[index] !== "'") continue;
    let value = '';
    for (index++; ; index++) {
      if (index >= text.length) throw new Error('unterminated string literal');
      if (text[index] === '\\') value += text[++index];
      else if (text[index] === "'" && text[index + 1] === "'") value += text[++index];
      else if (text[index] === "'") break;
      else value += text[index];
    }
    found.push(value);
  }
  return found;
}

/** Parses a quoted value of a MariaDB option file, including its backslash escapes. */
function parseOption(line: string): string {
  const quoted = /^password = "(.*)"$/su.exec(line)?.[1];
  if (quoted === undefined) throw new Error('not quoted');
  const escapes: Record<string, string> = { b: '\b', t: '\t', n: '\n', r: '\r', s: ' ' };
  let value = '';
  for (let index = 0; index < quoted.length; index++) {
    if (quoted[index] === '"') throw new Error('unescaped quote inside the value');
    if (quoted[index] !== '\\') value += quoted[index];
    else value += escapes[quoted[++index] ?? ''] ?? quoted[index];
  }
  return value;
}

/**
 * Parses a file as oslo.config does: it reads sections and `key = value` lines, strips one pair of quotes, and then
 * substitutes `$`.
 */
function parseOslo(text: string): Record<string, Record<string, string>> {
  const sections: Record<string, Record<string, string>> = {};
  let section: Record<string, string> = {};
  for (const line of text.split('\n').map((each) => each.trimEnd())) {
    if (line === '' || /^[#;]/.test(line)) continue;
    if (line.startsWith('[')) {
      section = sections[line.slice(1, -1)] ??= {};
      continue;
    }
    const separator = line.indexOf('=');
    if (separator < 0 || /^\s/.test(line)) throw new Error(`no assignment: ${line}`);
    let value = line.slice(separator + 1).trim();
    if (value !== '' && value.at(0) === value.at(-1) && /^["']/.test(value)) value = value.slice(1, -1);
    section[line.slice(0, separator).trim()] = value
      .replaceAll('\\$', '$$$$')
      .replaceAll(/\$\$|\$\{?[A-Za-z_]+\}?/g, (found) => (found === '$$' ? '$' : '(substituted)'));
  }
  return sections;
}

describe('a secret value', () => {
  it('round-trips as the password in a URL', async () => {
    await fc.assert(
      fc.property(hostile, (value) => {
        const url = new URL(render(secret('url', 'mysql+pymysql://keystone:', '@mariadb.ns.svc:3306/keystone'), value));
        expect(decodeURIComponent(url.password)).toBe(value);
        expect([url.host, url.pathname, url.search, url.hash]).toEqual(['mariadb.ns.svc:3306', '/keystone', '', '']);
      }),
      { numRuns: 500 },
    );
  });

  it('contains no special oslo.config characters when it is URL-encoded', async () => {
    await fc.assert(
      fc.property(hostile, (value) => {
        const text = secret('url', '', '');
        expect(render(text, value)).toMatch(/^[A-Za-z0-9%._~-]*$/);
        expect(
          parseOslo(render(iniTemplate({ database: { connection: text } }), value))['database']?.['connection'],
        ).toBe(render(text, value));
      }),
    );
  });

  it('round-trips in an SQL string literal without terminating the statement', async () => {
    await fc.assert(
      fc.property(ascii, (value) => {
        const text: SecretTemplate = [
          ...secret('sql', "ALTER USER 'k'@'%' IDENTIFIED BY '", "';\nGRANT ALL TO 'k'@'%';\n"),
        ];
        expect(parseSql(render(text, value))).toEqual(['k', '%', value, 'k', '%']);
      }),
      { numRuns: 500 },
    );
  });

  it('round-trips as a quoted value in a MariaDB option file', async () => {
    await fc.assert(
      fc.property(ascii, (value) => {
        expect(parseOption(render(secret('option', 'password = "', '"'), value))).toBe(value);
      }),
      { numRuns: 500 },
    );
  });

  it('round-trips as an oslo.config value without affecting other options', async () => {
    await fc.assert(
      fc.property(hostile, (value) => {
        const text = iniTemplate({ one: { before: 'b', password: secret('ini', '', ''), after: 1 }, two: { x: true } });
        expect(parseOslo(render(text, value))).toEqual({
          one: { before: 'b', password: value, after: '1' },
          two: { x: 'true' },
        });
      }),
      { numRuns: 1000 },
    );
  });

  it.each(['ini', 'sql', 'option', 'apache'] as const)(
    'is rejected as %s if it contains a line break or a NUL',
    async (encoding) => {
      await fc.assert(
        fc.property(lineBreaks, (value) => {
          expect(() => render(secret(encoding, '', ''), value)).toThrow(TerminalError);
        }),
      );
    },
  );

  it('round-trips in a JSON string, including line breaks', async () => {
    await fc.assert(
      fc.property(fc.oneof(hostile, lineBreaks), (value) => {
        const text = render(secret('json', '{"password":"', '","after":1}'), value);
        expect(JSON.parse(text)).toEqual({ password: value, after: 1 });
      }),
    );
  });

  it.each([
    {
      value: 'pässwort',
      encoding: 'sql',
      expectedError: 'is not ASCII',
      symptom: 'fails the login because PyMySQL sends Latin-1',
    },
    {
      value: '😀',
      encoding: 'option',
      expectedError: 'is not ASCII',
      symptom: 'fails the login because SQL uses another charset',
    },
    { value: '', encoding: 'sql', expectedError: 'is empty', symptom: 'disables authentication' },
    { value: 'exec:/bin/id', encoding: 'apache', expectedError: 'starts with exec:', symptom: 'runs a command' },
    { value: 'a${HOME}', encoding: 'apache', expectedError: 'names a variable', symptom: 'changes the value' },
    { value: '', encoding: 'option', expectedError: 'is empty', symptom: 'disables authentication' },
    {
      value: 'x'.repeat(1025),
      encoding: 'option',
      expectedError: 'is too long',
      symptom: 'turns the remainder into another option',
    },
    {
      value: 'x\ud83d',
      encoding: 'url',
      expectedError: 'has a lone surrogate',
      symptom: 'causes a URIError that is retried forever',
    },
  ] as const)('is rejected as $encoding if it $expectedError, which otherwise $symptom', ({ value, encoding }) => {
    expect(() => render(secret(encoding, '', ''), value)).toThrow(TerminalError);
    expect(() => render(secret(encoding, '', ''), value)).toThrow('Secret/s');
    expect(() => render(secret(encoding, '', ''), value)).toThrow(/\bk\b/);
  });

  it('stays on one line in a URL even if it contains a line break', async () => {
    await fc.assert(
      fc.property(lineBreaks, (value) => {
        const encoded = render(secret('url', '', ''), value);
        expect(encoded).not.toMatch(/[\r\n\0]/);
        expect(decodeURIComponent(encoded)).toBe(value);
      }),
    );
  });
});

describe('renderTemplate', () => {
  it('substitutes every reference and leaves literal text unchanged', () => {
    const text: SecretTemplate = [
      "'$ ",
      { secret: 'a', key: 'x', encoding: 'url' },
      " \\'",
      { secret: 'b', key: 'y', encoding: 'sql' },
    ];
    expect(renderTemplate(text, ({ secret: name, key }) => `${name}'${key}`)).toBe("'$ a%27x \\'b''y");
    expect(listSecretRefs(text).map((ref) => ref.secret)).toEqual(['a', 'b']);
  });

  it('propagates an error from the read callback', () => {
    expect(() =>
      renderTemplate(secret('url', '', ''), () => {
        throw new Error('gone');
      }),
    ).toThrow('gone');
  });
});

describe('iniTemplate', () => {
  it('repeats a multi-valued option once for each value', () => {
    const template = iniTemplate({ pci: { alias: { each: ['a', '$b'] }, report: true } });
    expect(renderTemplate(template, String)).toBe('[pci]\nalias = a\nalias = $$b\nreport = true\n');
  });

  it('escapes plain strings and rejects line breaks in them', () => {
    expect(render(iniTemplate({ DEFAULT: { a: '$b', n: 3 } }), '')).toBe('[DEFAULT]\na = $$b\nn = 3\n');
    expect(() => escapeIniValue('x\n[other]')).toThrow(TerminalError);
  });
});
