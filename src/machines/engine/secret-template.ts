import { TerminalError } from '../../kube/errors.ts';

/**
 * A list of literal strings and references to Secret values. The references are resolved only when the file is written,
 * so the cache and the state machines never hold a secret value.
 */
export type SecretTemplate = readonly (string | SecretValueRef)[];

/** A reference to one key of a Secret, with the encoding that its position in the template requires. */
export interface SecretValueRef {
  readonly secret: string;
  readonly key: string;
  /**
   * Set if a user provides the Secret and names it in the spec. Any other Secret counts as missing unless it belongs to
   * `owner`.
   */
  readonly providedBy?: 'user';
  /** The custom resource that owns the Secret, such as `RabbitMQ/cloud`. Defaults to the resource that reads it. */
  readonly owner?: string;
  /**
   * Selects how the value is escaped.
   *
   * - `url`: part of a URL.
   * - `ini`: an oslo.config value.
   * - `sql`: a password in single quotes in SQL.
   * - `option`: a password in double quotes in a MariaDB option file.
   * - `json`: the content of a JSON string.
   * - `broker`: a complete oslo.messaging URL as an oslo.config value.
   * - `pem`: a complete key or certificate file.
   * - `cephx`: the base64-encoded key of a Ceph user.
   * - `apache`: a client secret in double quotes in an Apache configuration file.
   */
  readonly encoding: 'url' | 'ini' | 'sql' | 'option' | 'json' | 'broker' | 'pem' | 'cephx' | 'apache';
}

export function listSecretRefs(template: SecretTemplate): readonly SecretValueRef[] {
  return template.filter((part) => typeof part !== 'string');
}

/**
 * Substitutes the Secret values into a template. Errors from `read` are propagated.
 *
 * @throws TerminalError if a value cannot be represented in its encoding.
 */
export function renderTemplate(template: SecretTemplate, read: (ref: SecretValueRef) => string): string {
  return template.map((part) => (typeof part === 'string' ? part : encode(read(part), part))).join('');
}

function encode(value: string, { secret, key, encoding }: SecretValueRef): string {
  const problem = validateValue(value, encoding);
  if (problem !== undefined) throw new TerminalError(`The key '${key}' of Secret/${secret} is invalid: ${problem}`);
  switch (encoding) {
    case 'url':
      // A percent-encoded value contains no `$`, so it cannot trigger oslo.config's substitution.
      return encodeURIComponent(value).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
    case 'ini':
    case 'broker':
      return escapeIniValue(value);
    case 'sql':
      return value.replaceAll('\\', '\\\\').replaceAll("'", "''");
    case 'option':
    case 'apache':
      return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"');
    case 'json':
      return JSON.stringify(value).slice(1, -1);
    case 'pem':
    case 'cephx':
      return value;
  }
}

/**
 * The maximum length of a password in a MariaDB option file. MariaDB reads at most 4,094 bytes per line and would parse
 * the remainder as another option.
 */
const maxOptionLength = 1024;

const brokerHost = String.raw`[^\s/?#@,:[\]]+:[^\s/?#@,[\]]*@[\w.-]+:\d+`;

/**
 * Matches a valid broker URL: `rabbit://user:password@host:5672,…/vhost?query`. The pattern is strict for two reasons:
 *
 * - oslo.messaging would include an unescaped password in its error message.
 * - Nova rebuilds the URL for the cell mapping (`CellMapping._format_url`). It turns a missing part into `None`. It
 * also drops IPv6 brackets and the virtual host's leading slashes.
 */
const brokerUrlPattern = new RegExp(
  String.raw`^rabbit://${brokerHost}(?:,${brokerHost})*(?://|/(?:[^\s?#/][^\s?#]*)?)?(?:\?[^\s#]*)?$`,
  'i',
);

function validateBrokerUrl(url: string): string | undefined {
  if (!brokerUrlPattern.test(url))
    return (
      'the RabbitMQ URL must have the form rabbit://user:password@host:5672/vhost. Specify a user, a password and a port for every host. ' +
      'Use a DNS name instead of an IPv6 address. Percent-encode the characters ? # @ , [ ] in the password, and / in the virtual host. The password must not contain /'
    );
  // oslo.messaging decodes these characters, and does not encode them again in the URL that it passes to kombu.
  const [, hosts = '', virtualHost = ''] = /^rabbit:\/\/([^/?]*)([^?]*)/i.exec(url) ?? [];
  if (/%2f/i.test(hosts))
    return "the RabbitMQ user name and password must not contain / (%2F), because OpenStack cannot connect with them. Generate another password, for example with 'openssl rand -hex 24'";
  if (/%(23|3f)/i.test(virtualHost))
    return 'the RabbitMQ virtual host must not contain # (%23) or ? (%3F), because OpenStack cannot connect to it. Use another virtual host';
  return undefined;
}

/** Returns true if the value consists only of PEM blocks. */
export function isPem(value: string): boolean {
  return /^(-----BEGIN ([A-Z ]{1,40})-----\n[A-Za-z0-9+/=\n]+\n-----END \2-----\n?)+$/.test(value);
}

/** Returns the problem and its fix if the value cannot be used with this encoding. Otherwise returns undefined. */
function validateValue(value: string, encoding: SecretValueRef['encoding']): string | undefined {
  if (!value.isWellFormed())
    return 'the value contains invalid Unicode (a lone surrogate). Replace it with valid UTF-8 text';
  if (encoding === 'url' || encoding === 'json') return undefined;
  if (encoding === 'pem')
    return isPem(value)
      ? undefined
      : 'the value is not a PEM-encoded key or certificate. Restore the previous value. If the operator or cert-manager generated the Secret, you can instead delete the Secret to have it regenerated';
  if (encoding === 'cephx')
    return /^A[A-Za-z0-9+/]{36,}={0,2}$/.test(value)
      ? undefined
      : "the value is not a Ceph key. Store only the output of 'ceph auth get-key client.USER', not a whole keyring";
  if (/[\r\n\0]/.test(value))
    return 'the value contains a line break or a NUL character, which is not valid in a configuration file. Store the value on one line, for example with printf or echo -n';
  if (encoding === 'ini') return undefined;
  // Apache substitutes `${name}` and has no escape for it. mod_auth_openidc runs the command that follows `exec:`.
  if (encoding === 'apache')
    return /\$\{|^exec:/.test(value)
      ? "the value contains '${' or starts with 'exec:', which Apache would interpret. Generate another client secret"
      : undefined;
  if (encoding === 'broker') return validateBrokerUrl(value);
  if (value === '') return 'the password is empty. Set a password for the database user';
  // Reject non-ASCII passwords, because database clients encode them differently. PyMySQL sends Latin-1, the MariaDB
  // client sends raw bytes, and SQL is decoded in the connection's charset.
  if (/[^\0-\x7f]/.test(value))
    return 'the password contains non-ASCII characters, which database clients encode inconsistently. Use only ASCII characters';
  if (encoding === 'option' && value.length > maxOptionLength)
    return `the password is too long for a MariaDB option file. Use a password of at most ${maxOptionLength} characters`;
  return undefined;
}

/**
 * Escapes a value for oslo.config. That parser substitutes `$name`, treats `\$` as a literal `$`, and strips
 * surrounding whitespace and one pair of quotes.
 *
 * @throws TerminalError if an INI file cannot represent the value.
 */
export function escapeIniValue(value: string): string {
  const problem = validateValue(value, 'ini');
  if (problem !== undefined) throw new TerminalError(`A configuration option is invalid: ${problem}`);
  const text = value.replaceAll(/\\?\$/g, (match) => (match === '$' ? '$$' : '\\\\$'));
  return /^(?:["'].*|.*[^!-~]|[^!-~].*)$/s.test(text) ? `"${text}"` : text;
}

type IniValue = string | number | boolean | SecretTemplate;

/** An option that is repeated once for each value. */
interface MultiValuedOption {
  readonly each: readonly IniValue[];
}

/** The content of an INI file, by section and option name. */
export type IniSections = Readonly<Record<string, Readonly<Record<string, IniValue | MultiValuedOption>>>>;

/**
 * Builds an INI file for oslo.config or MariaDB. Plain strings are escaped, and a `SecretTemplate` is inserted
 * unchanged.
 */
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
