import { TerminalError } from '../../kube/errors.ts';

/**
 * Text with secrets in it that are not known here: a list of plain strings and references. The value is read from the
 * Secret when the file is written, so neither the cache nor a machine ever holds it.
 */
export type SecretTemplate = readonly (string | SecretValueRef)[];

export interface SecretValueRef {
  readonly secret: string;
  readonly key: string;
  /** A Secret that a person made and named in a spec. Any other has to be proven ours, or it counts as not there. */
  readonly providedBy?: 'user';
  /** The other resource that keeps it, as `RabbitMQ/cloud`; the one that reads it by default. */
  readonly owner?: string;
  /**
   * How the value is made safe where it stands: inside a URL, as a value of oslo.config's ini, as a password between
   * single quotes of SQL or between double quotes of a MariaDB option file, or between double quotes of JSON. `broker`:
   * a whole URL of oslo.messaging, as a value of its ini. `pem`: a whole file, of a key or certificates.
   */
  readonly encoding: 'url' | 'ini' | 'sql' | 'option' | 'json' | 'broker' | 'pem';
}

export function listSecretRefs(template: SecretTemplate): readonly SecretValueRef[] {
  return template.filter((part) => typeof part !== 'string');
}

/** Fills the references in. Throws what `read` throws, and TerminalError for a value that its place cannot hold. */
export function renderTemplate(template: SecretTemplate, read: (ref: SecretValueRef) => string): string {
  return template.map((part) => (typeof part === 'string' ? part : encode(read(part), part))).join('');
}

function encode(value: string, { secret, key, encoding }: SecretValueRef): string {
  const problem = validateValue(value, encoding);
  if (problem !== undefined) throw new TerminalError(`The key '${key}' of Secret/${secret} ${problem}`);
  switch (encoding) {
    case 'url':
      // A percent-encoded value has no `$`, so oslo.config's substitution is not touched either.
      return encodeURIComponent(value).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
    case 'ini':
    case 'broker':
      return escapeIniValue(value);
    case 'sql':
      return value.replaceAll('\\', '\\\\').replaceAll("'", "''");
    case 'option':
      return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"');
    case 'json':
      return JSON.stringify(value).slice(1, -1);
    case 'pem':
      return value;
  }
}

/** MariaDB takes 4,094 bytes of an option file as a line, and what is after them as the next option. */
const maxOptionLength = 1024;

const brokerHost = String.raw`[^\s/?#@,:[\]]+:[^\s/?#@,[\]]*@[\w.-]+:\d+`;

/**
 * `rabbit://user:password@host:5672,…/vhost?query`. oslo.messaging would quote an unescaped password in its error.
 *
 * Nova rebuilds the URL from its parts for the cell mapping (`CellMapping._format_url`). That turns a missing part into
 * `None`, and drops the brackets of an IPv6 address and the leading slashes of the virtual host.
 */
const brokerUrlPattern = new RegExp(
  String.raw`^rabbit://${brokerHost}(?:,${brokerHost})*(?://|/(?:[^\s?#/][^\s?#]*)?)?(?:\?[^\s#]*)?$`,
  'i',
);

/** Whether it is of keys or certificates as a file has them. */
export function isPem(value: string): boolean {
  return /^(-----BEGIN ([A-Z ]{1,40})-----\n[A-Za-z0-9+/=\n]+\n-----END \2-----\n?)+$/.test(value);
}

/** Why the value cannot stand there, and what to do; undefined where it can. */
function validateValue(value: string, encoding: SecretValueRef['encoding']): string | undefined {
  if (!value.isWellFormed()) return 'contains invalid Unicode (a lone surrogate). Replace the value';
  if (encoding === 'url' || encoding === 'json') return undefined;
  if (encoding === 'pem')
    return isPem(value)
      ? undefined
      : 'is not a PEM-encoded key or certificate. Restore the previous value, or delete the Secret';
  if (/[\r\n\0]/.test(value))
    return 'contains a line break or a NUL character, which is not valid in a configuration file. Store the value on one line, for example with printf or echo -n';
  if (encoding === 'ini') return undefined;
  if (encoding === 'broker') {
    if (brokerUrlPattern.test(value)) return undefined;
    return (
      'must have the form rabbit://user:password@host:5672/vhost. Specify a user, a password and a port for every host, ' +
      'use a DNS name instead of an IPv6 address, and percent-encode / ? # @ , [ ] in the password and the virtual host'
    );
  }
  if (value === '') return 'is empty. Set a password for the database user';
  // PyMySQL sends a password as Latin-1, MariaDB's client as it is, and SQL is read in the charset of the connection.
  if (/[^\0-\x7f]/.test(value))
    return 'contains non-ASCII characters, which database clients encode inconsistently. Use only ASCII characters in the password';
  if (encoding === 'option' && value.length > maxOptionLength)
    return `is too long for a MariaDB option file. Use a password of at most ${maxOptionLength} characters`;
  return undefined;
}

/**
 * Safe as a value for oslo.config: `$` begins a substitution there, `\$` stands for one, and blanks and one pair of quotes
 * around the whole are taken away. Throws on what no ini file can hold.
 */
export function escapeIniValue(value: string): string {
  const problem = validateValue(value, 'ini');
  if (problem !== undefined) throw new TerminalError(`A configuration value ${problem}`);
  const text = value.replaceAll(/\\?\$/g, (match) => (match === '$' ? '$$' : '\\\\$'));
  return /^(?:["'].*|.*[^!-~]|[^!-~].*)$/s.test(text) ? `"${text}"` : text;
}

type IniValue = string | number | boolean | SecretTemplate;

/** An option that stands there several times. */
interface MultiValuedOption {
  readonly each: readonly string[];
}

export type IniSections = Readonly<Record<string, Readonly<Record<string, IniValue | MultiValuedOption>>>>;

/** An ini file for oslo.config or MariaDB. Plain strings are made safe; a `Text` is taken as it stands. */
export function iniTemplate(sections: IniSections): SecretTemplate {
  const out: (string | SecretValueRef)[] = [];
  for (const [section, values] of Object.entries(sections)) {
    out.push(`${out.length === 0 ? '' : '\n'}[${section}]\n`);
    for (const [key, value] of Object.entries(values)) {
      const occurrences = typeof value === 'object' && 'each' in value ? value.each : [value];
      for (const occurrence of occurrences) out.push(`${key} = `, ...iniValueTemplate(occurrence), '\n');
    }
  }
  return out;
}

function iniValueTemplate(value: IniValue): SecretTemplate {
  if (typeof value === 'object') return value;
  return [typeof value === 'string' ? escapeIniValue(value) : String(value)];
}
