import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TerminalError } from '../../kube/errors.ts';
import {
  renderTemplate,
  iniTemplate,
  escapeIniValue,
  listSecretRefs,
  type SecretValueRef,
  type SecretTemplate,
} from './text.ts';

/** Characters that mean something somewhere, and others. */
const hostile = fc.string({
  unit: fc.oneof(
    fc.constantFrom(...'$\'"\\;#=:@/?&%`{}[]()|<> \t,.!*~^+-', '${x}', '$x', 'é', '漢', '😀', '\u0085', '\u2028'),
    fc.string({ unit: 'grapheme', minLength: 1, maxLength: 1 }).filter((text) => !/[\r\n\0]/.test(text)),
  ),
  maxLength: 24,
});
/** What a password of the database may be. */
const ascii = hostile.map((text) => text.replaceAll(/[^\0-\x7f]/g, '~')).filter((text) => text !== '');
const lineBreaks = fc.constantFrom('a\nb', '\r', 'x\r\ny', 'a\0b', '\n', '[x]\nkey = y');

const secret = (encoding: SecretValueRef['encoding'], before: string, after: string): SecretTemplate => [
  before,
  { secret: 's', key: 'k', encoding },
  after,
];
const render = (text: SecretTemplate, value: string): string => renderTemplate(text, () => value);

/** `mysql --execute`: what stands between single quotes, as MariaDB reads it. */
function parseSql(text: string): string[] {
  const found: string[] = [];
  for (let index = 0; index < text.length; index++) {
    if (text[index] !== "'") continue;
    let value = '';
    for (index++; ; index++) {
      if (index >= text.length) throw new Error('a string does not end');
      if (text[index] === '\\') value += text[++index];
      else if (text[index] === "'" && text[index + 1] === "'") value += text[++index];
      else if (text[index] === "'") break;
      else value += text[index];
    }
    found.push(value);
  }
  return found;
}

/** A quoted value of a MariaDB option file: escapes are \b \t \n \r \s \\ \" \'. */
function parseOption(line: string): string {
  const quoted = /^password = "(.*)"$/su.exec(line)?.[1];
  if (quoted === undefined) throw new Error('not quoted');
  const escapes: Record<string, string> = { b: '\b', t: '\t', n: '\n', r: '\r', s: ' ' };
  let value = '';
  for (let index = 0; index < quoted.length; index++) {
    if (quoted[index] === '"') throw new Error('the value ends before its end');
    if (quoted[index] !== '\\') value += quoted[index];
    else value += escapes[quoted[++index] ?? ''] ?? quoted[index];
  }
  return value;
}

/** As oslo.config reads it: sections, `key = value`, one pair of quotes taken away, then `$` substituted. */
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
  it('survives as the password of a URL', () => {
    fc.assert(
      fc.property(hostile, (value) => {
        const url = new URL(render(secret('url', 'mysql+pymysql://keystone:', '@mariadb.ns.svc:3306/keystone'), value));
        expect(decodeURIComponent(url.password)).toBe(value);
        expect([url.host, url.pathname, url.search, url.hash]).toEqual(['mariadb.ns.svc:3306', '/keystone', '', '']);
      }),
      { numRuns: 500 },
    );
  });

  it('as a URL stands in an ini file without anything that oslo.config would substitute, quote or comment', () => {
    fc.assert(
      fc.property(hostile, (value) => {
        const text = secret('url', '', '');
        expect(render(text, value)).toMatch(/^[A-Za-z0-9%._~-]*$/);
        expect(
          parseOslo(render(iniTemplate({ database: { connection: text } }), value))['database']?.['connection'],
        ).toBe(render(text, value));
      }),
    );
  });

  it('survives between single quotes of SQL, and ends no statement', () => {
    fc.assert(
      fc.property(ascii, (value) => {
        const text: SecretTemplate = [
          ...secret('sql', "ALTER USER 'k'@'%' IDENTIFIED BY '", "';\nGRANT ALL TO 'k'@'%';\n"),
        ];
        expect(parseSql(render(text, value))).toEqual(['k', '%', value, 'k', '%']);
      }),
      { numRuns: 500 },
    );
  });

  it('survives between double quotes of a MariaDB option file', () => {
    fc.assert(
      fc.property(ascii, (value) => {
        expect(parseOption(render(secret('option', 'password = "', '"'), value))).toBe(value);
      }),
      { numRuns: 500 },
    );
  });

  it('survives as a value of oslo.config, with its neighbours', () => {
    fc.assert(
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

  it.each(['ini', 'sql', 'option'] as const)('with a line break or a NUL is refused as %s', (encoding) => {
    fc.assert(
      fc.property(lineBreaks, (value) => {
        expect(() => render(secret(encoding, '', ''), value)).toThrow(TerminalError);
      }),
    );
  });

  it('survives between double quotes of JSON, with line breaks', () => {
    fc.assert(
      fc.property(fc.oneof(hostile, lineBreaks), (value) => {
        const text = render(secret('json', '{"password":"', '","after":1}'), value);
        expect(JSON.parse(text)).toEqual({ password: value, after: 1 });
      }),
    );
  });

  it.each([
    { value: 'pässwort', encoding: 'sql', says: 'beyond ASCII', symptom: 'denies the login: PyMySQL sends Latin-1' },
    { value: '😀', encoding: 'option', says: 'beyond ASCII', symptom: 'denies the login: SQL reads another charset' },
    { value: '', encoding: 'sql', says: 'is empty', symptom: 'lets everybody in' },
    { value: '', encoding: 'option', says: 'is empty', symptom: 'lets everybody in' },
    { value: 'x'.repeat(1025), encoding: 'option', says: 'is too long', symptom: 'reads its end as another option' },
    {
      value: 'x\ud83d',
      encoding: 'url',
      says: 'half a character',
      symptom: 'ends in a URIError that is tried again for ever',
    },
  ] as const)('as $encoding $says, which otherwise $symptom', ({ value, encoding }) => {
    expect(() => render(secret(encoding, '', ''), value)).toThrow(TerminalError);
    expect(() => render(secret(encoding, '', ''), value)).toThrow('Secret/s');
    expect(() => render(secret(encoding, '', ''), value)).toThrow(/\bk\b/);
  });

  it('with a line break is one line in a URL', () => {
    fc.assert(
      fc.property(lineBreaks, (value) => {
        const encoded = render(secret('url', '', ''), value);
        expect(encoded).not.toMatch(/[\r\n\0]/);
        expect(decodeURIComponent(encoded)).toBe(value);
      }),
    );
  });
});

describe('fill', () => {
  it('reads every reference, and changes nothing else', () => {
    const text: SecretTemplate = [
      "'$ ",
      { secret: 'a', key: 'x', encoding: 'url' },
      " \\'",
      { secret: 'b', key: 'y', encoding: 'sql' },
    ];
    expect(renderTemplate(text, ({ secret: name, key }) => `${name}'${key}`)).toBe("'$ a%27x \\'b''y");
    expect(listSecretRefs(text).map((ref) => ref.secret)).toEqual(['a', 'b']);
  });

  it('throws what reading throws', () => {
    expect(() =>
      renderTemplate(secret('url', '', ''), () => {
        throw new Error('gone');
      }),
    ).toThrow('gone');
  });
});

describe('ini', () => {
  it('has an option once for each of several values', () => {
    const template = iniTemplate({ pci: { alias: { each: ['a', '$b'] }, report: true } });
    expect(renderTemplate(template, String)).toBe('[pci]\nalias = a\nalias = $$b\nreport = true\n');
  });

  it('keeps plain strings from being substituted, and refuses line breaks in them', () => {
    expect(render(iniTemplate({ DEFAULT: { a: '$b', n: 3 } }), '')).toBe('[DEFAULT]\na = $$b\nn = 3\n');
    expect(() => escapeIniValue('x\n[other]')).toThrow(TerminalError);
  });
});
