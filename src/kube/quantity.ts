export const decimalExponents: Readonly<Record<string, number>> = {
  n: -9,
  u: -6,
  m: -3,
  '': 0,
  k: 3,
  M: 6,
  G: 9,
  T: 12,
  P: 15,
  E: 18,
};
export const binaryExponents: Readonly<Record<string, number>> = { Ki: 10, Mi: 20, Gi: 30, Ti: 40, Pi: 50, Ei: 60 };
const quantityPattern = /^([+-]?[0-9.]+)(?:[eE]([+-]?[0-9]+)|([numkMGTPE]|[KMGTPE]i)?)$/;

/**
 * Parses a Kubernetes quantity (`10Gi`, `500m`, `1e3`) into its base unit. Returns undefined if the input is invalid.
 * The digits and the exponent are parsed together, so `0.7` and `700m` give exactly the same number.
 */
export function parseQuantity(text: unknown): number | undefined {
  if (typeof text === 'number') return text;
  if (typeof text !== 'string') return undefined;
  const match = quantityPattern.exec(text);
  if (match === null) return undefined;
  const [, digits, exponent, suffix = ''] = match;
  const number = Number(`${digits}e${exponent ?? decimalExponents[suffix] ?? 0}`) * 2 ** (binaryExponents[suffix] ?? 0);
  return Number.isNaN(number) ? undefined : number;
}

const MAX_BINARY_MILLIS = (2n ** 63n - 1n) * 1000n;

/**
 * Converts a resource quantity to thousandths, exactly as the API server stores it. The server rounds up to 1m. It caps
 * values with a binary suffix at 2^63-1. Use this function to compare a desired and a live quantity.
 *
 * Returns undefined for a negative or invalid quantity. Sources: `ParseQuantity` in k8s.io/apimachinery and
 * `SetDefaults_ResourceList` in k8s.io/kubernetes.
 */
export function toStoredMilliValue(quantity: unknown): bigint | undefined {
  if ((parseQuantity(quantity) ?? -1) < 0) return undefined;
  const [, digits, exponent, suffix = ''] = quantityPattern.exec(String(quantity)) ?? [];
  if (digits === undefined) return undefined;
  const [whole = '', fraction = ''] = digits.split('.');
  const mantissa = BigInt(whole + fraction) << BigInt(binaryExponents[suffix] ?? 0);
  // Clamp the quantity's exponent to ±100. It is user input, and a huge exponent would produce a huge BigInt.
  const power = Math.min(Math.max(Number(exponent ?? decimalExponents[suffix] ?? 0), -100), 100) + 3 - fraction.length;
  const scale = 10n ** BigInt(Math.abs(power));
  const millis = power >= 0 ? mantissa * scale : (mantissa + scale - 1n) / scale;
  return suffix in binaryExponents && millis > MAX_BINARY_MILLIS ? MAX_BINARY_MILLIS : millis;
}

/** A Kubernetes resource quantity, as an integer or a string. `parseQuantity` parses both forms. */
export type Quantity = string | number;

/** Formats a number of bytes for a reader, such as `1.5 MiB`. */
export function formatBytes(bytes: number): string {
  const exponent = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return exponent === 0 ? `${bytes} B` : `${(bytes / 1024 ** exponent).toFixed(1)} ${' KMGT'[exponent]}iB`;
}
