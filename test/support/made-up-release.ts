import { releases, type Release } from '../../src/machines/parts/data/releases.ts';

/** A release of this name takes something away from the schema of Keystone; that of 2026.2 works until then. */
export const madeUp = '2099.1';

/** Has the operator know it; resolves to what takes it away again. */
export function withMadeUpRelease(): () => void {
  const known = releases as Record<string, Release>;
  known[madeUp] = {
    slurp: true,
    oldestComputes: '2026.1',
    python: '3.11',
    takesAway: ['Keystone'],
    readBy: { '2026.2': ['Keystone'] },
  };
  return () => delete known[madeUp];
}
