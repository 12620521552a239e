import { TerminalError } from '../../kube/errors.ts';
import { extractCertificates, normalizePem } from '../../kube/pem.ts';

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
  /** The custom resource that owns the Secret, such as `Database/main`. Defaults to the resource that reads it. */
  readonly owner?: string;
  /** Selects how the value is escaped. */
  readonly encoding: keyof SecretEncodings;
}

/** Describes how a Secret value is written into a file. */
export interface SecretEncoding {
  /** Returns the problem and its fix if the encoding cannot represent the value. */
  readonly validate?: (value: string) => string | undefined;
  readonly escape?: (value: string) => string;
}

/** The encodings by name. An operator that has more encodings adds their names by declaration merging. */
export interface SecretEncodings {
  /** Part of a URL. The result contains no `$`, so it cannot trigger a variable substitution. */
  readonly url: SecretEncoding;
  /** The content of a JSON string. */
  readonly json: SecretEncoding;
  /** A complete key or certificate file. */
  readonly pem: SecretEncoding;
  /** The certificates of a user-provided CA bundle. Comments, private keys and other content are omitted. */
  readonly certificates: SecretEncoding;
}

export const commonSecretEncodings: Partial<SecretEncodings> = {
  url: {
    escape: (value) =>
      encodeURIComponent(value).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`),
  },
  json: { escape: (value) => JSON.stringify(value).slice(1, -1) },
  pem: {
    validate: (value) =>
      isPem(value)
        ? undefined
        : 'the value is not a PEM-encoded key or certificate. Restore the previous value. If the operator or cert-manager generated the Secret, you can instead delete the Secret to have it regenerated',
  },
  certificates: {
    validate: (value) =>
      extractCertificates(value) === ''
        ? 'the value has no PEM-encoded certificate, or is truncated. Store the complete CA certificates'
        : undefined,
    escape: extractCertificates,
  },
};

export function listSecretRefs(template: SecretTemplate): readonly SecretValueRef[] {
  return template.filter((part) => typeof part !== 'string');
}

/**
 * Substitutes the Secret values into a template. Errors from `read` are propagated.
 *
 * @throws TerminalError if a value cannot be represented in its encoding.
 */
export function renderTemplate(
  template: SecretTemplate,
  read: (ref: SecretValueRef) => string,
  encodings: Partial<SecretEncodings>,
): string {
  return template.map((part) => (typeof part === 'string' ? part : encode(read(part), part, encodings))).join('');
}

function encode(
  value: string,
  { secret, key, encoding: name }: SecretValueRef,
  encodings: Partial<SecretEncodings>,
): string {
  const encoding = encodings[name];
  if (encoding === undefined) throw new Error(`Report this bug in the operator: the encoding '${name}' is not defined`);
  const problem = validateValue(value, encoding);
  if (problem !== undefined) throw new TerminalError(`The key '${key}' of Secret/${secret} is invalid: ${problem}`);
  return encoding.escape?.(value) ?? value;
}

/** Returns the problem and its fix if the value cannot be used with this encoding. Otherwise returns undefined. */
export function validateValue(value: string, { validate }: SecretEncoding): string | undefined {
  return value.isWellFormed()
    ? validate?.(value)
    : 'the value contains invalid Unicode (a lone surrogate). Replace it with valid UTF-8 text';
}

/** Returns true if the value consists only of PEM blocks, as the operator writes them. */
export function isPem(value: string): boolean {
  return value !== '' && [value, `${value}\n`].includes(normalizePem(value));
}
