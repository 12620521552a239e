import { describe, expect, it } from 'vitest';
import { mentions } from '../../../test/support/messages.ts';
import { Builtin } from '../../kube/object.ts';
import type { Clock } from '../../kube/clock.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import {
  cacheSyncCheck,
  eventLoopLagCheck,
  leaseRenewalCheck,
  watchActivityCheck,
  startEventLoopMonitor,
} from './health-checks.ts';

const watch = (type: (typeof Builtin)['Pod' | 'Deployment'], isSynced: boolean, silence: number, isServed = true) => ({
  type,
  isSynced,
  isServed,
  lastActivityMs: () => silence,
});

describe('the health checks', () => {
  it.each([
    { silence: 300_000, synced: true, problem: undefined },
    { silence: 300_001, synced: true, problem: mentions(300, 'deployments.apps') },
    { silence: Infinity, synced: false, problem: undefined },
  ])('evaluate a watch that is idle for $silence ms (synced: $synced)', ({ silence, synced, problem }) => {
    const reflectors = [watch(Builtin.Pod, true, 5), watch(Builtin.Deployment, synced, silence)];
    expect(watchActivityCheck(() => reflectors)()).toEqual(problem && expect.stringMatching(problem));
  });

  it('name the caches that are not synced', () => {
    const reflectors = [watch(Builtin.Pod, true, 5), watch(Builtin.Deployment, false, 5)];
    expect(cacheSyncCheck(openStackOperator, () => reflectors)()).toMatch(/^(?!.*(pods|kubectl)).*deployments\.apps/);
    expect(cacheSyncCheck(openStackOperator, () => reflectors.slice(0, 1))()).toBeUndefined();
  });

  it('name the types that are not served and the install command, even if they were synced before', () => {
    const reflectors = [watch(Builtin.Pod, false, 5), watch(Builtin.Deployment, true, 5, false)];
    expect(cacheSyncCheck(openStackOperator, () => reflectors)()).toMatch(
      mentions('deployments.apps', 'kubectl apply --server-side -k crds/'),
    );
  });

  it.each([
    { since: undefined, problem: undefined },
    { since: 20_000, problem: undefined },
    { since: 31_000, problem: mentions(31) },
  ])('check a lease that was renewed $since ms ago', ({ since, problem }) => {
    expect(leaseRenewalCheck({ sinceRenewalMs: () => since })()).toEqual(problem && expect.stringMatching(problem));
  });

  it('detect a blocked event loop, and recover after ten samples', async () => {
    const virtualClock = new VirtualClock();
    let stalledMs = 0;
    // This clock simulates a blocked event loop by firing each timer `stalledMs` late.
    const clock: Clock = {
      now: () => 0,
      monotonic: () => virtualClock.monotonic(),
      after: (ms, run) => virtualClock.after(ms + stalledMs, run),
    };
    const loop = startEventLoopMonitor(clock);
    const check = eventLoopLagCheck(loop);
    await virtualClock.advance(1_000);
    stalledMs = 6_000;
    await virtualClock.advance(1_000);
    stalledMs = 0;
    await virtualClock.advance(7_000);
    expect(loop.lagMs()).toBe(6_000);
    expect(check()).toMatch(mentions(6000));
    await virtualClock.advance(10_000);
    expect(check()).toBeUndefined();

    loop.stop();
    stalledMs = 60_000;
    await virtualClock.advance(100_000);
    expect(loop.lagMs()).toBe(0);
  });
});
