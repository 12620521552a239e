import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../test/support/render-context.ts';
import { checkLock, claimLock, type Lock, type LockUse } from './lock.ts';
import type { LockClaim, StoredResource } from './status/stored-status.ts';

const lock: Lock<'repair' | 'change' | 'read'> = {
  kind: 'Database',
  modes: {
    repair: { activity: 'repair', waitsFor: ['repair', 'change'] },
    change: { activity: 'change', waitsFor: ['repair', 'change'], yieldsTo: ['repair'] },
    read: { activity: 'read', waitsFor: ['change'] },
  },
};
const use = (mode: string, name = 'db'): LockUse<object> => ({ lock, mode, name: () => name });

type Phase = LockClaim['phase'] | undefined;

function claimant(name: string, mode: string, phase: Phase, state = 'Progressing'): StoredResource {
  const status = { state, ...(phase && { locks: [{ lock: 'Database/db', mode, phase }] }) };
  return { apiVersion: 'v1', kind: 'Task', metadata: { name, uid: name }, status };
}

function scopeOf(own: StoredResource, all: readonly StoredResource[]) {
  const scope = createRenderContext({ kind: own.kind, name: own.metadata.name });
  return { ...scope, cr: { ...own, spec: {} }, lookup: { ...scope.lookup, namespaceResources: () => all } };
}

describe('claimLock', () => {
  /** `stored` is the phase in the status. `unwritten` is the phase that a reconcile has computed but not yet stored. */
  interface Claimant {
    readonly stored?: Phase;
    readonly unwritten?: Phase;
    readonly isWorking?: true;
    readonly isDone?: true;
  }

  it.each([{ modes: ['change', 'change', 'change'] }, { modes: ['change', 'repair', 'change'] }])(
    'lets $modes work one at a time and finish, in every order of reads and status updates',
    ({ modes }) => {
      const step = (claimants: readonly Claimant[], index: number): Claimant => {
        const { stored, unwritten, isWorking, isDone } = claimants[index]!;
        if (isDone || isWorking) return { isDone: true };
        if (unwritten !== undefined) return { stored: unwritten };
        const all = claimants.map((each, other) => claimant(`t${other}`, modes[other]!, each.stored));
        const { claim, wait } = claimLock(scopeOf(all[index]!, all), use(modes[index]!));
        return wait === undefined ? { stored, isWorking: true } : { stored, unwritten: claim.phase };
      };
      const successors = new Map<string, string[]>();
      const visit = (claimants: readonly Claimant[]): string => {
        const key = JSON.stringify(claimants);
        if (successors.has(key)) return key;
        expect(claimants.filter(({ isWorking }) => isWorking).length, key).toBeLessThan(2);
        successors.set(key, []);
        successors.set(
          key,
          claimants.map((_, index) => visit(claimants.with(index, step(claimants, index)))),
        );
        return key;
      };
      visit(modes.map(() => ({})));

      const canFinish = new Set([JSON.stringify(modes.map(() => ({ isDone: true })))]);
      for (const reached of canFinish)
        for (const [key, next] of successors) if (next.includes(reached)) canFinish.add(key);
      expect([...successors.keys()].filter((key) => !canFinish.has(key))).toEqual([]);
    },
  );

  it.each([
    { mode: 'repair', holderState: 'Progressing', phase: 'Waiting' },
    { mode: 'repair', holderState: 'Degraded', phase: 'Held' },
    { mode: 'repair', holderState: 'Paused', phase: 'Held' },
    { mode: 'change', holderState: 'Degraded', phase: 'Waiting' },
  ])('moves a requested $mode to $phase if a $holderState change holds the lock', ({ mode, holderState, phase }) => {
    const own = claimant('own', mode, 'Requested');
    const scope = scopeOf(own, [own, claimant('holder', 'change', 'Held', holderState)]);
    expect(claimLock(scope, use(mode)).claim.phase).toBe(phase);
  });

  it('stops a failed holder after its remedy has taken the lock', () => {
    const own = claimant('own', 'change', 'Held', 'Degraded');
    const attempt = claimLock(scopeOf(own, [own, claimant('remedy', 'repair', 'Held')]), use('change'));
    expect(attempt).toMatchObject({ claim: { phase: 'Waiting' }, wait: { involvedObject: { name: 'remedy' } } });
  });
});

it('checkLock names the holder, and ignores the lock of another object', () => {
  const scope = scopeOf(claimant('own', 'read', undefined), [claimant('holder', 'change', 'Held')]);
  expect(checkLock(scope, use('read'))?.involvedObject).toEqual({ kind: 'Task', name: 'holder' });
  expect(checkLock(scope, use('read', 'other-db'))).toBeUndefined();
});
