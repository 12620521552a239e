/**
 * Replaces each of `values`, and the credentials in every URL, with `***`.
 *
 * The search finds a value verbatim, in hexadecimal and in base64, even inside a longer base64 string. It also undoes
 * up to two layers of URL, JSON, HTML or source code escaping, partial or full. Logs can be cut anywhere, so three
 * characters of a value match at either end of the text. The search takes linear time, because the text and the values
 * are untrusted.
 */
export function redactSecrets(text: string, values: readonly string[]): string {
  const patterns = values.flatMap(secretSearchTerms).flatMap(searchPatterns);
  const spans = allDecodings(text).flatMap((decoded) => {
    const byEncoding = {
      bytes: decoded,
      hex: mapToAlphabet(hexAlphabet, decoded),
      base64: mapToAlphabet(base64Alphabet, decoded),
    };
    return patterns.flatMap((pattern) => findSpans(pattern, byEncoding[pattern.encoding]));
  });
  return (
    maskSpans(text, spans)
      .replaceAll(/:\/\/[^\s/@]+@/g, '://***@')
      // Mask the credentials of each additional host in a multi-host URL such as
      // amqp://user:password@one,user:password@two.
      .replaceAll(/,[^\s/@,:]+:[^\s/@,]+@/g, ',***@')
  );
}

const certificatePem = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const maxEscapeLayers = 2;
/** The minimum number of characters in a match for a secret value. Shorter strings would match in almost any text. */
const minMatchLength = 3;

/**
 * Returns the search terms for redacting one Secret value. The trimmed value is one of them, because manually created
 * Secrets often end with a newline. A multi-line file contributes only lines that look like key material. Its ordinary
 * words would match in any log. Certificates are public, and their many copies would exceed the limits of the search.
 */
export function secretSearchTerms(value: string): string[] {
  const trimmed = value.trim();
  const parts = trimmed.includes('\n')
    ? trimmed
        .replaceAll(certificatePem, '')
        .split(/\r?\n/)
        .filter((line) => /^[A-Za-z0-9+/=]{16,}$/.test(line))
    : [value, trimmed, trimmed.replaceAll(' ', '+')];
  return [...new Set(parts)].filter((part) => part.length >= minMatchLength);
}

/** One encoding of a secret value, as a string to search for in a decoded text. */
interface SearchPattern {
  readonly encoding: 'bytes' | 'hex' | 'base64';
  readonly text: string;
  /** The shortest partial match that counts at the start or end of the text. */
  readonly minLength: number;
  /**
   * How many extra characters to mask before and after a match. These characters encode some bits of the secret value.
   */
  readonly before?: number;
  readonly after?: number;
}

function searchPatterns(value: string): SearchPattern[] {
  const bytes = Buffer.from(value);
  // Build three base64 patterns, because the encoding of a value depends on its byte offset modulo 3 in the encoded
  // data.
  const inBase64 = [0, 1, 2].map((offset): SearchPattern => {
    const whole = Buffer.concat([Buffer.alloc(offset), bytes]);
    const bits = whole.length * 8;
    const text = whole.toString('base64').slice(Math.ceil((offset * 8) / 6), Math.floor(bits / 6));
    return { encoding: 'base64', text, minLength: 4, before: offset === 0 ? 0 : 1, after: bits % 6 === 0 ? 0 : 1 };
  });
  return [
    { encoding: 'bytes', text: bytes.toString('latin1'), minLength: minMatchLength },
    { encoding: 'hex', text: bytes.toString('hex'), minLength: 2 * minMatchLength },
    ...inBase64.filter(({ text }) => text.length >= 4),
  ];
}

/** One decoding of a text. `from` and `to` map each decoded byte to its range in the original text. */
interface DecodedText {
  readonly bytes: string;
  readonly from: readonly number[];
  readonly to: readonly number[];
}

/**
 * Returns the literal text and every distinct result of removing up to `maxEscapeLayers` layers of escapes, in any
 * order.
 */
function allDecodings(text: string): readonly DecodedText[] {
  const found = new Map<string, DecodedText>();
  const add = (decoded: DecodedText, layers: number): void => {
    if (found.has(decoded.bytes)) return;
    found.set(decoded.bytes, decoded);
    if (layers < maxEscapeLayers) for (const escape of escapes) add(decodeEscapes(decoded, escape), layers + 1);
  };
  add(decodeLiteral(text), 0);
  return [...found.values()];
}

/** Builds a `DecodedText` from left to right. */
class DecodedTextBuilder {
  readonly from: number[] = [];
  readonly to: number[] = [];
  bytes = '';

  append(bytes: string, from: number, to: number): void {
    this.bytes += bytes;
    for (let index = 0; index < bytes.length; index += 1) {
      this.from.push(from);
      this.to.push(to);
    }
  }
}

function decodeLiteral(text: string): DecodedText {
  const builder = new DecodedTextBuilder();
  let position = 0;
  for (const character of text) builder.append(utf8(character), position, (position += character.length));
  return builder;
}

/** Returns the UTF-8 bytes of `text` as a latin1 string. Fragments of a truncated character are dropped. */
function utf8(text: string): string {
  if (text.length === 1 && text < '\u0080') return text;
  return Buffer.from(text.toWellFormed().replaceAll('\ufffd', '')).toString('latin1');
}

/** An escape syntax: a regular expression for one escape sequence and a function that returns its bytes. */
interface EscapeSyntax {
  readonly regex: RegExp;
  readonly decode: (groups: readonly (string | undefined)[]) => string;
}

const controlEscapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', f: '\f' };
const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
const byteOf = (digits: string, radix: number): string => String.fromCharCode(Number.parseInt(digits, radix));

/** In order: URL percent-encoding, C hex literals, backslash escapes (JSON, Python, shell) and HTML entities. */
const escapes: readonly EscapeSyntax[] = [
  { regex: /%([0-9a-f]{2})/gi, decode: ([byte = '']) => byteOf(byte, 16) },
  { regex: /0x([0-9a-f]{2})[\s,]*/gi, decode: ([byte = '']) => byteOf(byte, 16) },
  {
    regex: /\\(?:x([0-9a-f]{2})|([0-3][0-7]{2})|(u[0-9a-f]{4}(?:(?<=ud[89ab]..)\\ud[c-f][0-9a-f]{2})?)|([^xu]))/gis,
    decode: ([hex, octal, unicode, escapedCharacter = '']) =>
      hex !== undefined
        ? byteOf(hex, 16)
        : octal !== undefined
          ? byteOf(octal, 8)
          : unicode !== undefined
            ? utf8(JSON.parse(`"\\${unicode.toLowerCase()}"`) as string)
            : (controlEscapes[escapedCharacter] ?? escapedCharacter),
  },
  {
    regex: /&(?:#x([0-9a-f]{1,5})|#([0-9]{1,6})|(amp|lt|gt|quot|apos));/g,
    decode: ([hex, decimal, name = '']) =>
      entities[name] ?? utf8(String.fromCodePoint(hex === undefined ? Number(decimal) : Number.parseInt(hex, 16))),
  },
];

/** Removes one layer of the given escape syntax. */
function decodeEscapes(decoded: DecodedText, { regex, decode }: EscapeSyntax): DecodedText {
  const { bytes, from, to } = decoded;
  if (bytes.search(regex) === -1) return decoded;
  const builder = new DecodedTextBuilder();
  let consumed = 0;
  const copy = (end: number): void => {
    for (; consumed < end; consumed += 1) builder.append(bytes[consumed] ?? '', from[consumed] ?? 0, to[consumed] ?? 0);
  };
  for (const match of bytes.matchAll(regex)) {
    const [whole, ...groups] = match;
    copy(match.index);
    consumed += whole.length;
    builder.append(decode(groups), from[match.index] ?? 0, to[consumed - 1] ?? 0);
  }
  copy(bytes.length);
  return builder;
}

/**
 * Builds a table that maps each byte to its normalized character in an alphabet. Separators map to an empty string, and
 * bytes outside the alphabet map to a dot.
 */
function buildAlphabet(mapCharacter: (character: string) => string): readonly string[] {
  return Array.from({ length: 256 }, (_, code) => mapCharacter(String.fromCharCode(code)));
}

const hexAlphabet = buildAlphabet((character) =>
  /[\s:,-]/.test(character) ? '' : /[0-9a-f]/i.test(character) ? character.toLowerCase() : '.',
);
const urlSafeToStandard: Readonly<Record<string, string>> = { '-': '+', _: '/' };
const base64Alphabet = buildAlphabet((character) =>
  /\s/.test(character) ? '' : /[A-Za-z0-9+/]/.test(character) ? character : (urlSafeToStandard[character] ?? '.'),
);

function mapToAlphabet(alphabet: readonly string[], { bytes, from, to }: DecodedText): DecodedText {
  const builder = new DecodedTextBuilder();
  for (let position = 0; position < bytes.length; position += 1)
    builder.append(alphabet[bytes.charCodeAt(position)] ?? '.', from[position] ?? 0, to[position] ?? 0);
  return builder;
}

/**
 * The maximum length of a truncated escape sequence. The longest case is the HTML entity `&#128512;` without its first
 * character.
 */
const maxEscapeLength = 8;

type Span = readonly [number, number];

/**
 * Returns the ranges of the original text that match a pattern. A full match counts anywhere. A suffix of the pattern
 * counts at the start of the text, and a prefix counts at the end.
 */
function findSpans(
  { text, minLength, before = 0, after = 0 }: SearchPattern,
  { bytes, from, to }: DecodedText,
): Span[] {
  const spans: Span[] = [];
  const last = bytes.length - 1;
  const add = (begin: number, end: number): void =>
    void spans.push([from[Math.max(0, begin - before)] ?? 0, to[Math.min(last, end - 1 + after)] ?? 0]);
  const prefixLengths = prefixMatchLengths(text, bytes, minLength);
  for (let end = text.length; end <= prefixLengths.length; end += 1)
    if (prefixLengths[end - 1] === text.length) add(end - text.length, end);
  const prefix = reversed(bytes.slice(0, text.length + maxEscapeLength));
  const suffixLengths = prefixMatchLengths(reversed(text.slice(-bytes.length)), prefix, minLength);
  // Look for partial matches at several offsets from each end of the text. A truncated escape sequence may occupy the
  // outermost characters.
  for (let partialEscape = 0; partialEscape <= maxEscapeLength; partialEscape += 1) {
    const [head = 0, tail = 0] = [suffixLengths.at(-1 - partialEscape), prefixLengths.at(-1 - partialEscape)];
    if (head >= minLength) add(partialEscape, partialEscape + head);
    if (tail >= minLength) add(bytes.length - partialEscape - tail, bytes.length - partialEscape);
  }
  return spans;
}

/**
 * For each position in `text`, returns the length of the longest prefix of `value` that ends there. Returns an empty
 * array if no prefix of `minLength` characters occurs. The algorithm (Knuth-Morris-Pratt) takes linear time for any
 * input.
 */
function prefixMatchLengths(value: string, text: string, minLength: number): Uint32Array {
  if (!text.includes(value.slice(0, minLength))) return new Uint32Array();
  const prefix = value.slice(0, text.length);
  const both = `${prefix}\uffff${text}`;
  const prefixLengths = new Uint32Array(both.length);
  for (let position = 1, length = 0; position < both.length; position += 1) {
    while (length > 0 && both.charCodeAt(position) !== both.charCodeAt(length)) length = prefixLengths[length - 1] ?? 0;
    if (both.charCodeAt(position) === both.charCodeAt(length)) length += 1;
    prefixLengths[position] = length;
  }
  return prefixLengths.subarray(prefix.length + 1);
}

function reversed(text: string): string {
  let backwards = '';
  for (let position = text.length - 1; position >= 0; position -= 1) backwards += text[position];
  return backwards;
}

function maskSpans(text: string, spans: readonly Span[]): string {
  let masked = '';
  let consumed = 0;
  for (const [begin, end] of spans.toSorted(([a], [b]) => a - b)) {
    if (end <= consumed) continue;
    // Adjacent and overlapping spans share one mask.
    if (begin > consumed || masked === '') masked += `${text.slice(consumed, begin)}***`;
    consumed = end;
  }
  return (masked + text.slice(consumed)).replaceAll(/\*\*\*={1,2}/g, '***');
}
