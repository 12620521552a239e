import { beforeEach, describe, expect, it } from 'vitest';
import { digest } from '../../../test/support/render-context.ts';
import { createTestCluster } from '../../../test/support/test-cluster.ts';
import type { KubeClient, ListOptions, WatchOptions } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { sleep } from '../../kube/clock.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { ExternalObjectCache } from './external-objects.ts';
import { cacheTransform } from './transform.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';

let clock: VirtualClock;
let cache: ExternalObjectCache;
/** The objects in the fake cluster, by name. */
let clusterObjects: Map<string, KubeObject>;
let version: number;
let openWatches: number;
let listCount: number;
let enqueued: string[];

const signal = new AbortController().signal;
const secret = (index: number) => ({ type: Builtin.Secret, ref: { namespace: 'ns', name: `s${index}` } });

function putSecret(name: string): void {
  const metadata = { name, namespace: 'ns', uid: name, resourceVersion: String(++version) };
  clusterObjects.set(name, { apiVersion: 'v1', kind: 'Secret', metadata });
}

beforeEach(() => {
  clock = new VirtualClock();
  [clusterObjects, version, openWatches, listCount, enqueued] = [new Map(), 10, 0, 0, []];
  const client = {
    async list(_type: unknown, { fieldSelector = '' }: ListOptions) {
      listCount++;
      const found = clusterObjects.get(fieldSelector.replace('metadata.name=', ''));
      return { metadata: { resourceVersion: String(version) }, items: found === undefined ? [] : [found] };
    },
    async *watch(_type: unknown, options: WatchOptions) {
      openWatches++;
      await sleep(clock, 1e9, options.signal);
      openWatches--;
      yield* [];
    },
  } as unknown as KubeClient;
  cache = new ExternalObjectCache({
    client,
    clock,
    random: { bytes: () => new Uint8Array(), fraction: () => 0.5 },
    transform: () => (object) => object,
    onError: () => {},
    onVersionRegression: () => {},
  });
});

const setWatches = (key: string, ...names: number[]) =>
  cache.setWatches(key, names.map(secret), (changedKey) => enqueued.push(changedKey), signal);

describe('ExternalObjectCache', () => {
  it('notifies the subscribers of all Nodes about a taint, but not about a heartbeat', async () => {
    const node = { name: 'a' };
    const cluster = await createTestCluster({ nodes: [node] });
    const nodes = new ExternalObjectCache({
      client: cluster.admin,
      clock: cluster.clock,
      random: cluster.random,
      transform: cacheTransform(openStackOperator, digest),
      onError: () => {},
      onVersionRegression: () => {},
    });
    const notifiedBy = async (change: () => unknown) => {
      enqueued = [];
      change();
      await cluster.clock.advance(5000);
      return enqueued;
    };
    await notifiedBy(() => nodes.setWatches('nova', [{ type: Builtin.Node }], (key) => enqueued.push(key), signal));
    const { api } = cluster.world;
    const { conditions = [] } = (await cluster.admin.get(Builtin.Node, node)).status ?? {};
    const status = { conditions: conditions.map((each) => ({ ...each, lastHeartbeatTime: '2030-01-01T00:00:00Z' })) };
    expect(await notifiedBy(() => api.mergePatch(Builtin.Node, node, { status }, { subresource: 'status' }))).toEqual(
      [],
    );
    const spec = { taints: [{ key: 'retired', effect: 'NoSchedule' }] };
    expect(await notifiedBy(() => api.mergePatch(Builtin.Node, node, { spec }))).toEqual(['nova']);
    cluster.world.stop();
  });

  it('watches eight of a thousand objects in one namespace and detects changes to the rest by polling', async () => {
    for (let index = 0; index < 1000; index++) await setWatches(`cr${index}`, index);
    await clock.advance(1);
    expect([openWatches, cache.watchCount]).toEqual([8, 8]);
    enqueued = [];
    putSecret('s999');
    await clock.advance(120_000);
    expect(enqueued).toEqual(['cr999']);
    expect(cache.get(Builtin.Secret, secret(999).ref)).toBeDefined();
  });

  it('polls at most ten times per second in total', async () => {
    for (let index = 0; index < 1000; index++) await setWatches(`cr${index}`, index);
    await clock.advance(200_000);
    listCount = 0;
    await clock.advance(100_000);
    expect(listCount).toBeLessThanOrEqual(1000);
  });

  it('counts cluster-scoped objects against the limits of the requesting namespace only', async () => {
    const storageClass = (name: string) => ({ type: Builtin.StorageClass, ref: { name } });
    for (let index = 0; index < 1000; index++)
      await cache.setWatches(`MariaDB/a/m${index}`, [storageClass(`none${index}`)], () => {}, signal);
    await clock.advance(1);
    expect(cache.watchCount).toBe(8);
    for (let index = 0; index < 9; index++) await setWatches(`Keystone/b/k${index}`, index);
    expect(cache.watchCount).toBe(16);
    await clock.advance(60_000);
    enqueued = [];
    putSecret('s8');
    await clock.advance(12_000);
    expect(enqueued).toEqual(['Keystone/b/k8']);
  });

  it('shares one watch between custom resources and stops it when the last one releases it', async () => {
    await setWatches('a', 1, 2);
    await setWatches('b', 1);
    expect(openWatches).toBe(2);
    cache.removeWatches('a');
    await clock.advance(1);
    expect(openWatches).toBe(1);
    await setWatches('b');
    await clock.advance(1);
    expect(openWatches).toBe(0);
  });
});
