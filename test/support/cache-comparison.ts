import { deepStrictEqual } from 'node:assert';
import { isProxy } from 'node:util/types';
import { byTier, firstSeed } from './tier.ts';
import { observeCustomResource } from '../../src/machines/engine/promotion.ts';

/** One evaluation in this many is compared in the gate. `TEST_COMPARE_CACHE=1` compares all of them in any tier. */
export const sampledInterval = process.env['TEST_COMPARE_CACHE'] === '1' ? 1 : 25;
const defaultInterval = byTier({ gate: sampledInterval, nightly: 1 });

/** The controller would retry after a thrown error. An uncaught exception fails the test run. */
export function failRun(error: Error): void {
  queueMicrotask(() => {
    throw error;
  });
}

/**
 * Returns a value for `OperatorOptions.observe` that repeats evaluations without the observation cache. It reports the
 * first result that differs, or that refers to a tracked object, whose content would change later.
 */
export function compareWithUncached(report = failRun, interval = defaultInterval): typeof observeCustomResource {
  let evaluations = firstSeed;
  let hasReported = false;
  return (kind, cr, snapshot, cache) => {
    const observed = observeCustomResource(kind, cr, snapshot, cache);
    if (cache === undefined || hasReported || ++evaluations % interval !== 0) return observed;
    try {
      deepStrictEqual(toComparable(observed), toComparable(observeCustomResource(kind, cr, snapshot)));
    } catch (error) {
      hasReported = true;
      report(new Error(`the cache changed the observation of ${cr.kind}/${cr.metadata.name}: ${String(error)}`));
    }
    return observed;
  };
}

/** Each evaluation creates its own closures, so functions are compared by their source. */
function toComparable(value: unknown): unknown {
  if (typeof value === 'function') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (isProxy(value)) return 'a tracked object';
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return [...value].map(toComparable);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, toComparable(field)]));
}
