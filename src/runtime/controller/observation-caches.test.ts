import { describe, expect, it, onTestFinished } from 'vitest';
import { compareWithUncached } from '../../../test/support/cache-comparison.ts';
import { createTestCluster, isReady } from '../../../test/support/test-cluster.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import type { RenderContext } from '../../machines/engine/render-context.ts';
import { memcached } from '../../machines/openstack/kinds/memcached.ts';
import { cacheIdleMs, maxCaches, ObservationCaches } from './observation-caches.ts';

describe('ObservationCaches', () => {
  it('releases a cache only after its resource has been idle', async () => {
    const clock = new VirtualClock();
    const caches = new ObservationCaches(clock);
    const [busy, idle] = [caches.acquire('busy'), caches.acquire('idle')];
    await clock.advance(cacheIdleMs - 1);
    caches.acquire('busy');
    await clock.advance(2);
    expect([caches.acquire('busy') === busy, caches.acquire('idle') === idle]).toEqual([true, false]);
  });

  it('releases the least recently used cache at the limit', () => {
    const caches = new ObservationCaches(new VirtualClock());
    const [first, second] = Array.from({ length: maxCaches }, (_, index) => caches.acquire(String(index)));
    caches.acquire('0');
    caches.acquire('new');
    expect([caches.acquire('0') === first, caches.acquire('1') === second]).toEqual([true, false]);
  });
});

describe('the comparison with an uncached observation', () => {
  it.each<[string, number, (scope: RenderContext<unknown>, clock: VirtualClock) => unknown]>([
    ['the time from the context', 0, ({ now }) => now],
    ['the time from elsewhere', 1, (_, clock) => clock.now()],
    ['a tracked object', 1, ({ checkpoint }) => checkpoint.completed],
  ])('of a status that contains %s reports %i errors', async (_, count, read) => {
    const { clock, start, stop, apply, cr } = await createTestCluster({ kinds: [memcached] });
    const errors: Error[] = [];
    const compare = compareWithUncached((error) => void errors.push(error), 1);
    const status = (scope: RenderContext<unknown>) => ({ value: read(scope, clock) });
    const changedKind = { ...memcached, plan: { ...memcached.plan, status } };
    await start({
      observe: (_kind, ...inputs) => ({ ...compare(changedKind, ...inputs), kindStatus: {} }),
    });
    onTestFinished(stop);
    await apply('Memcached', 'cache');
    expect(await clock.advanceUntil(() => isReady(cr('Memcached', 'cache')))).toBe(true);
    for (const round of ['1', '2']) {
      await apply('Memcached', 'cache', {}, { labels: { round } });
      await clock.advance(1000);
    }
    expect(errors).toHaveLength(count);
  });
});
