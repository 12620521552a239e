import { expect, it } from 'vitest';
import { listOutages } from '../support/runs.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { selectorLabels } from '../../src/machines/engine/ownership.ts';
import { kinds } from '../../src/machines/index.ts';
import { hasLabels } from '../../src/testing/model/cluster.ts';
import { faultCatalog } from '../faults/catalog.ts';
import { conditionOf, isReady, createTestCluster } from '../support/test-cluster.ts';
import { byTier } from '../support/tier.ts';

const count = byTier({ gate: 30, onDemand: 200 });

it(`records one outage with few writes for each of ${count} resources that lose their database`, async () => {
  const kindNames = ['MariaDB', 'Memcached', 'Keystone'];
  const cloud = await createTestCluster({
    kinds: kinds.filter(({ declaration }) => kindNames.includes(declaration.kind)),
  });
  const [writes, events] = [new Map<string, number>(), new Map<string, string[]>()];
  const client = recordingClient(cloud.world.client(), writes, events);
  await cloud.start({ client });
  await cloud.apply('MariaDB', 'mariadb');
  await cloud.apply('Memcached', 'memcached');
  const names = Array.from({ length: count }, (_, index) => `keystone${index}`);
  for (const name of names) await cloud.apply('Keystone', name);
  const all = () => [cloud.cr('MariaDB', 'mariadb'), ...names.map((name) => cloud.cr('Keystone', name))];
  expect(await cloud.clock.advanceUntil(() => all().every(isReady), 3_600_000)).toBe(true);
  await cloud.clock.advance(60_000);
  writes.clear();
  events.clear();

  const labels = selectorLabels({ kind: 'MariaDB', name: 'mariadb' }, 'server');
  const restorePods = faultCatalog['pod-crash'].inject(cloud.world, { matches: (pod) => hasLabels(pod, labels) });
  await cloud.clock.advance(30_000);
  const duringOutage = all();
  await cloud.clock.advance(570_000);
  restorePods();
  expect(await cloud.clock.advanceUntil(() => all().every(isReady), 900_000)).toBe(true);
  await cloud.clock.advance(60_000);

  for (const cr of duringOutage) {
    expect(conditionOf(cr, 'Available')?.status).toBe('False');
    expect(statusField(cr, 'state')).toBe('Degraded');
  }
  expect(statusField(duringOutage[0], 'cause')).toMatchObject({
    kind: 'Pod',
    name: 'mariadb-0',
    reason: 'CrashLoopBackOff',
  });
  expect(statusField(duringOutage[1], 'cause')).toMatchObject({
    kind: 'MariaDB',
    name: 'mariadb',
    needs: 'Dependency',
  });
  const [root, ...others] = all().map(listOutages);
  expect(root).toMatchObject([{ kind: 'Pod', reason: 'CrashLoopBackOff' }]);
  for (const outages of others) expect(outages).toMatchObject([{ kind: 'MariaDB', name: 'mariadb' }]);
  for (const [outage] of [root ?? [], ...others])
    expect(Date.parse(outage?.endTime ?? '') - Date.parse(outage?.startTime ?? '')).toBeGreaterThan(590_000);

  expect(Object.entries(Object.fromEntries(writes)).filter(([, times]) => times > 4)).toEqual([]);
  expect([...events].filter(([, messages]) => messages.length > 2)).toEqual([]);
  cloud.world.stop();
});

function statusField(cr: KubeObject | undefined, field: string): unknown {
  return (cr?.['status'] as Record<string, unknown> | undefined)?.[field];
}

/** Wraps a client to count the status writes and collect the Events of each resource, keyed by `Kind/name`. */
function recordingClient(client: KubeClient, writes: Map<string, number>, events: Map<string, string[]>): KubeClient {
  return new Proxy(client, {
    get: (target, name: keyof KubeClient) => {
      const method = target[name] as (...args: unknown[]) => unknown;
      return (...args: unknown[]) => {
        const [type, object] = args as [{ kind: string }, KubeObject];
        if (name === 'replace') {
          const key = `${object.kind}/${object.metadata.name}`;
          writes.set(key, (writes.get(key) ?? 0) + 1);
        }
        if (name === 'create' && type.kind === Builtin.Event.kind) {
          const regarding = object['regarding'] as { kind: string; name: string };
          const key = `${regarding.kind}/${regarding.name}`;
          events.set(key, [...(events.get(key) ?? []), `${String(object['reason'])}: ${String(object['note'])}`]);
        }
        return method.apply(target, args);
      };
    },
  });
}
