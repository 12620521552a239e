/**
 * Selects the test tier. Some suites run a small sample in the `gate` tier and run in full in the `nightly` tier.
 *
 * - `TEST_TIER`: `gate` (default) or `nightly`.
 * - `TEST_SEED`: first seed of the randomized tests, a positive integer. Defaults to 1.
 *
 * `npm run test:nightly` sets both variables. Importing this module throws if either value is invalid.
 */
const { TEST_TIER: tier = 'gate', TEST_SEED: seed = '1' } = process.env;
if (tier !== 'gate' && tier !== 'nightly') throw new Error(`TEST_TIER must be gate or nightly, but it is "${tier}"`);
if (!/^[1-9]\d{0,8}$/.test(seed))
  throw new Error(`TEST_SEED must be an integer from 1 to 999999999, but it is "${seed}"`);

export const isNightly = tier === 'nightly';

export const firstSeed = Number(seed);

/** Returns the value for the test tier that `TEST_TIER` selects. */
export function byTier<T>(values: { readonly gate: T; readonly nightly: T }): T {
  return isNightly ? values.nightly : values.gate;
}

/**
 * Returns every Nth item in the gate, starting at an offset that `TEST_SEED` selects. The nightly tier gets all items.
 * To sample a matrix, pass the index of the row as `shift`, so that the rows get different columns.
 */
export function everyNthInGate<T>(stride: number, items: readonly T[], shift = 0): readonly T[] {
  return isNightly ? items : items.filter((_, index) => index % stride === (firstSeed - 1 + shift) % stride);
}
