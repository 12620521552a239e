/**
 * Selects the test tier, which determines how much of each suite runs (ADR 26).
 *
 * - `TEST_TIER`: `gate`, `nightly` or `on-demand`, from the smallest to the largest tier. Without it, a suite runs all of
 *   its files at the size of the gate.
 * - `TEST_SEED`: first seed of the randomized tests, a positive integer. It also selects the samples. Defaults to 1.
 *
 * Importing this module throws if either value is invalid.
 */
import { createHash } from 'node:crypto';

const { TEST_TIER: tier = 'gate', TEST_SEED: seed = '1' } = process.env;
if (!['gate', 'nightly', 'on-demand'].includes(tier))
  throw new Error(`TEST_TIER must be gate, nightly or on-demand, but it is "${tier}"`);
if (!/^[1-9]\d{0,8}$/.test(seed))
  throw new Error(`TEST_SEED must be an integer from 1 to 999999999, but it is "${seed}"`);

export const isGate = tier === 'gate';
export const runsOnlyGateFiles = process.env['TEST_TIER'] === 'gate';
export const isOnDemand = tier === 'on-demand';

export const firstSeed = Number(seed);

/** A value for each tier. A tier that is omitted uses the value of the next smaller tier. */
export interface TierValues<T> {
  readonly gate: T;
  readonly nightly?: T;
  readonly onDemand?: T;
}

/** Returns the value for the test tier that `TEST_TIER` selects. */
export function byTier<T>({ gate, nightly = gate, onDemand = nightly }: TierValues<T>): T {
  if (isGate) return gate;
  return isOnDemand ? onDemand : nightly;
}

/**
 * Returns every Nth item in the gate, starting at an offset that `TEST_SEED` selects. The other tiers get all items.
 * To sample a matrix, pass the index of the row as `shift`, so that the rows get different columns.
 */
export function everyNthInGate<T>(stride: number, items: readonly T[], shift = 0): readonly T[] {
  return isGate ? everyNth(stride, items, shift) : items;
}

/** Like `everyNthInGate`, for a suite that is not in the gate and that only the on-demand tier has time to complete. */
export function everyNthInNightly<T>(stride: number, items: readonly T[], shift = 0): readonly T[] {
  return tier === 'nightly' ? everyNth(stride, items, shift) : items;
}

/** Returns every Nth item in any tier. The result has at least one item, unless the list is empty. */
export function everyNth<T>(stride: number, items: readonly T[], shift = 0): readonly T[] {
  const offset = (firstSeed - 1 + shift) % Math.min(stride, items.length);
  return items.filter((_, index) => index % stride === offset);
}

/** Returns an index below `count` that `TEST_SEED` selects. The results for different names are independent. */
export function drawIndex(name: string, count: number): number {
  return createHash('sha256').update(`${firstSeed}/${name}`).digest().readUInt32BE() % count;
}

/**
 * Returns true for one seed in `count` in a part of the nightly tier (`TEST_PART`), and always in any other run. Use it
 * for a slow test that does not check for data loss, and that later tests do not depend on. Tests with the same `name`
 * and another `index` never run in the same night.
 */
export function isInNightlySample(name: string, index = 0, count = 4): boolean {
  return tier !== 'nightly' || process.env['TEST_PART'] === undefined || drawIndex(name, count) === index;
}
