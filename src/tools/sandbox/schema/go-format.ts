/** Formats values the way Go does, so that error messages match those of the API server. */

import { isRecord } from '../json.ts';

/**
 * Formats an invalid value for an error message. Strings are quoted, numbers and booleans are printed as is, and other
 * values are printed as JSON.
 */
export function formatValueForError(value: unknown): string {
  if (typeof value === 'string') return quoteGoString(value);
  if (typeof value === 'number') return formatGoNumber(value);
  if (typeof value === 'boolean') return String(value);
  return stringifyGoJson(value);
}

/** Implements Go's `%q`: quotes a string and escapes non-printable characters. */
export function quoteGoString(text: string): string {
  let out = '"';
  for (const char of text) {
    const code = char.codePointAt(0) ?? 0;
    const short = ESCAPES[char];
    if (short !== undefined) out += short;
    else if (PRINTABLE.test(char)) out += char;
    else if (code < 0x80) out += `\\x${hex(code, 2)}`;
    else out += code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
  }
  return `${out}"`;
}

/**
 * Formats a JSON number like Go's `%v`. An integer in the int64 range is printed as an int64, and any other number as a
 * float64.
 */
export function formatGoNumber(value: number): string {
  return isGoInt64(value) ? BigInt(value).toString() : formatGoFloat(value);
}

/** Implements Go's `%v` for a float64. */
export function formatGoFloat(value: number): string {
  const [digits = '', power = '0'] = value.toExponential().split('e');
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${digits}e${exponent < 0 ? '-' : '+'}${Math.abs(exponent).toString().padStart(2, '0')}`;
}

/** Returns true if Go decodes this JSON number as an int64. */
export function isGoInt64(value: number): boolean {
  return Number.isInteger(value) && value >= -(2 ** 63) && value < 2 ** 63;
}

/** Returns the Go type of a decoded JSON value. */
export function goTypeOf(value: unknown): string {
  if (typeof value === 'number') return isGoInt64(value) ? 'int64' : 'float64';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'string') return 'string';
  return Array.isArray(value) ? '[]interface {}' : 'map[string]interface {}';
}

/** Serializes like Go's `encoding/json`, with sorted keys and escaped HTML characters. */
export function stringifyGoJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(stringifyGoJson).join(',')}]`;
  if (isRecord(value)) {
    const keys = Object.keys(value).sort(compareByCodePoint);
    return `{${keys.map((key) => `${stringifyGoJson(key)}:${stringifyGoJson(value[key])}`).join(',')}}`;
  }
  if (typeof value === 'number' && isGoInt64(value)) return formatGoNumber(value);
  return JSON.stringify(value ?? null).replace(MARKUP, (char) => `\\u${hex(char.charCodeAt(0), 4)}`);
}

/** Compares strings by their UTF-8 bytes, which is Go's sort order. */
export function compareByCodePoint(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Returns the number of Unicode code points (Go runes) in a string. */
export function countCodePoints(text: string): number {
  let count = 0;
  for (const _ of text) count++;
  return count;
}

const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
const MARKUP = /[<>&\u2028\u2029]/g;
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
};

function hex(code: number, width: number): string {
  return code.toString(16).padStart(width, '0');
}
