import { notEmulatedError } from '../status-errors.ts';
import { decimalExponents, binaryExponents } from '../../../kube/quantity.ts';

/**
 * Parses a Kubernetes quantity into units of 1e-9, exactly like the API server. Smaller fractions round up, and
 * quantities with a binary suffix are capped at 2^63-1. Returns the API server's error for an invalid quantity.
 */
export function parseQuantity(text: string): bigint | QuantityParseError {
  if (text === '') return FORMAT_ERROR;
  const match = /^([+-]?)([0-9]*)(?:\.([0-9]*))?([eEinumkKMGTP]*[-+]?[0-9]*)$/.exec(text);
  if (match === null) return FORMAT_ERROR;
  const [, sign = '', whole = '', fraction = '', suffix = ''] = match;
  const scale = scaleOf(suffix);
  if (scale === undefined) return SUFFIX_ERROR;
  const digits = BigInt(whole + fraction || '0');
  const [numerator, decimalExponent] = 'two' in scale ? [digits << BigInt(scale.two), 0] : [digits, scale.ten];
  const power = 9 + decimalExponent - fraction.length;
  let value = power >= 0 ? numerator * 10n ** BigInt(power) : roundUp(numerator, 10n ** BigInt(-power));
  if ('two' in scale && value > MAX_BINARY_NANO_UNITS) value = MAX_BINARY_NANO_UNITS;
  return sign === '-' ? -value : value;
}

/**
 * Returns a resource quantity in the API server's canonical form. The value is rounded up to a multiple of 0.001
 * (`1m`). The result uses the largest suffix that needs no fraction. Binary suffixes stay binary where possible, and
 * decimal suffixes stay decimal. An invalid quantity is returned unchanged. Source: `Quantity.CanonicalizeBytes` in
 * k8s.io/apimachinery.
 */
export function canonicalQuantity(text: string): string {
  const billionths = parseQuantity(text);
  if (typeof billionths !== 'bigint' || billionths < 0n) return text;
  let value = roundUp(billionths, 1_000_000n);
  if (value === 0n) return '0';
  if (text.endsWith('i') && value % 1000n === 0n && value >= 1_024_000n) {
    const bytes = value / 1000n;
    const [suffix = '', power = 0] =
      Object.entries(binaryExponents).findLast(([, bits]) => bytes % (1n << BigInt(bits)) === 0n) ?? [];
    return `${bytes >> BigInt(power)}${suffix}`;
  }
  let exponent = -3;
  for (; value % 1000n === 0n; value /= 1000n) exponent += 3;
  if (/[eE][+-]?[0-9]+$/.test(text)) return exponent === 0 ? `${value}` : `${value}e${exponent}`;
  return `${value}${Object.entries(decimalExponents).find(([, power]) => power === exponent)?.[0] ?? ''}`;
}

/** The API server's error message for an invalid quantity. */
export type QuantityParseError = { readonly message: string };

const FORMAT_ERROR: QuantityParseError = {
  message: "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
};
const SUFFIX_ERROR: QuantityParseError = { message: "unable to parse quantity's suffix" };
const MAX_BINARY_NANO_UNITS = (2n ** 63n - 1n) * 10n ** 9n;

function scaleOf(suffix: string): { ten: number } | { two: number } | undefined {
  const ten = decimalExponents[suffix];
  if (ten !== undefined) return { ten };
  const two = binaryExponents[suffix];
  if (two !== undefined) return { two };
  const exponent = /^[eE]([+-]?[0-9]+)$/.exec(suffix)?.[1];
  if (exponent === undefined) return undefined;
  if (Math.abs(Number(exponent)) > 1000) throw notEmulatedError(`quantities with the exponent ${exponent}`);
  return { ten: Number(exponent) };
}

function roundUp(value: bigint, unit: bigint): bigint {
  return (value + unit - 1n) / unit;
}
