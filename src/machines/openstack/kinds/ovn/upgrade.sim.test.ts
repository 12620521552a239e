// @module-tag data-safety
import { afterEach, describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { startComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { defaultOperatorConfig } from '../../operator.ts';

const cluster = { enableRaftClustering: true, northboundDBReplicas: 3, southboundDBReplicas: 3 };
const components = ['ovs', 'controller', 'nb-db', 'sb-db', 'northd'];
let cloud: TestCluster;

afterEach(() => cloud.stop());

const releaseOf = (pod: KubeObject): string => /:(\d{4}\.\d)-/.exec(JSON.stringify(pod['spec']))?.[1] ?? '';
/**
 * Returns the component label of an OVN or Neutron Pod, and an empty string for other Pods. MariaDB and RabbitMQ must
 * be excluded, because they also have a component named `server`.
 */
const componentOf = ({ metadata }: KubeObject): string =>
  /^(c-)?(ovn|neutron)-/.test(metadata.name) ? (metadata.labels?.[Label.component] ?? '') : '';
const podsOf = (component: string): KubeObject[] =>
  cloud.world.api
    .list(Builtin.Pod, { namespace })
    .items.filter((pod) => componentOf(pod) === component && pod.metadata.deletionTimestamp === undefined);

/** Returns the distinct releases of each component's Pods, such as `{ northd: '2025.1 2026.1' }`. */
function releases(...names: readonly string[]): Record<string, string> {
  const entries = names.map((name) => [name, [...new Set(podsOf(name).map(releaseOf))].sort().join(' ')]);
  return Object.fromEntries(entries) as Record<string, string>;
}

const allAt = (release: string, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, release]));

async function waitForReady(kind = 'OVNNetwork', name = 'ovn'): Promise<void> {
  const isCurrent = (): boolean => {
    const cr = cloud.cr(kind, name);
    const { observedGeneration } = (cr?.['status'] ?? {}) as { observedGeneration?: number };
    return observedGeneration === cr?.metadata.generation && isReady(cr);
  };
  expect(await cloud.clock.advanceUntil(isCurrent, 3_600_000)).toBe(true);
}

async function start(): Promise<void> {
  const labels = { 'openstack.k8s.io/network': `${namespace}.ovn` };
  cloud = await createTestCluster({ nodes: ['a', 'b', 'c'].map((name) => ({ name, labels })), delays: 'realistic' });
  const metadata = { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } };
  await cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata });
  await cloud.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
}

const applyAndWait = (spec: object, ms: number) =>
  cloud.apply('OVNNetwork', 'ovn', spec).then(() => cloud.clock.advance(ms));

async function deploy(spec: object): Promise<void> {
  await cloud.apply('OVNNetwork', 'ovn', spec);
  await waitForReady();
}

/**
 * Records the upgrade order. Maps each component to the components that finished upgrading before its first Pod of
 * `release` was created.
 */
function recordOrder(release: string, names = components): Record<string, string[]> {
  const finishedBefore: Record<string, string[]> = {};
  cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
    const component = componentOf(object);
    if (type !== 'ADDED' || object.kind !== 'Pod' || releaseOf(object) !== release) return;
    const isFinished = (name: string): boolean => podsOf(name).every((pod) => releaseOf(pod) === release);
    finishedBefore[component] ??= names.filter((name) => name !== component && isFinished(name));
  });
  return finishedBefore;
}

function breakImage(component: string, release: string): void {
  const isBroken = (pod: KubeObject): boolean => componentOf(pod) === component && releaseOf(pod) === release;
  cloud.world.overridePodBehavior(isBroken, { crash: true, neverReady: true });
}

const including = (...names: readonly string[]): unknown => expect.arrayContaining([...names]);

describe.each([
  { topology: 'standalone databases', spec: {} },
  { topology: 'Raft clusters', spec: cluster },
])('An OVNNetwork with $topology', ({ spec }) => {
  it('upgrades Open vSwitch and ovn-controller on all nodes, then the databases, then northd', async () => {
    await start();
    await deploy({ ...spec, release: '2025.1' });
    const order = recordOrder('2026.1');
    await deploy({ ...spec, release: '2026.1' });
    expect(order).toEqual({
      'image-check': [],
      ovs: [],
      controller: ['ovs'],
      'nb-db': including('ovs', 'controller'),
      'sb-db': including('ovs', 'controller'),
      northd: ['ovs', 'controller', 'nb-db', 'sb-db'],
    });
  });

  it('keeps the databases and northd while the new ovn-controller crashes, and rolls back', async () => {
    await start();
    await deploy({ ...spec, release: '2025.1' });
    breakImage('controller', '2026.1');
    await applyAndWait({ ...spec, release: '2026.1' }, 1_800_000);
    expect(releases('nb-db', 'sb-db', 'northd')).toEqual(allAt('2025.1', 'nb-db', 'sb-db', 'northd'));
    const cr = cloud.cr('OVNNetwork', 'ovn');
    expect(conditionOf(cr, 'Ready')).toMatchObject({ status: 'False', reason: 'CrashLoopBackOff' });
    expect(conditionOf(cr, 'Available')).toMatchObject({ status: 'True' });
    await deploy({ ...spec, release: '2025.1' });
    expect(releases(...components)).toEqual(allAt('2025.1', ...components));
  });

  it('rolls back northd first and ovn-controller last', async () => {
    await start();
    await deploy({ ...spec, release: '2026.1' });
    const order = recordOrder('2025.1');
    await deploy({ ...spec, release: '2025.1' });
    expect(order).toMatchObject({
      'nb-db': including('northd'),
      'sb-db': including('northd'),
      controller: including('northd', 'nb-db', 'sb-db'),
    });
  });
});

describe('An OVN upgrade', () => {
  it('is refused before a Pod changes if it skips an LTS version', async () => {
    await start();
    await deploy({ release: '2025.1' });
    const image = 'quay.io/openstack.kolla/ovn-nb-db-server:26.09';
    const order = recordOrder('26.09');
    await applyAndWait({ image }, 600_000);
    expect(conditionOf(cloud.cr('OVNNetwork', 'ovn'), 'Stalled')).toMatchObject({ reason: 'IncompatibleRelease' });
    expect(order).toEqual({});
    // Kolla's images of 2026.2 have the LTS version.
    await deploy({ release: '2026.2' });
    await deploy({ image });
  });

  it('replaces a broken database image although ovn-controller cannot become ready', async () => {
    await start();
    await deploy({ release: '2025.1' });
    breakImage('sb-db', '2025.2');
    await applyAndWait({ release: '2025.2' }, 1_800_000);
    breakImage('controller', '2026.1');
    await applyAndWait({ release: '2026.1' }, 1_800_000);
    expect(releases('sb-db', 'northd')).toEqual({ 'sb-db': '2026.1', northd: '2025.1' });
  });

  it('does not restart Open vSwitch with the OnDelete strategy until its Pod is deleted', async () => {
    await start();
    await deploy({ release: '2025.1' });
    const uids = (): unknown[] => podsOf('ovs').map(({ metadata }) => metadata.uid);
    const before = uids();
    await deploy({ release: '2026.1', openVSwitchUpdateStrategy: 'OnDelete' });
    expect(uids()).toEqual(before);
    expect(releases('controller', 'northd')).toEqual(allAt('2026.1', 'controller', 'northd'));

    await cloud.admin.delete(Builtin.Pod, { namespace, name: podsOf('ovs')[0]?.metadata.name ?? '' });
    expect(await cloud.clock.advanceUntil(() => releases('ovs')['ovs'] === '2025.1 2026.1', 600_000)).toBe(true);
    await deploy({ release: '2026.1' });
    expect(releases('ovs')).toEqual({ ovs: '2026.1' });
  });

  it.each(['RollingUpdate', 'OnDelete'])('does not wait for an unreachable node with %s', async (strategy) => {
    const withNodes = await startComputeCluster();
    cloud = withNodes;
    withNodes.loseNode('n4');
    await withNodes.change({ ovnNetwork: { release: '2026.2', openVSwitchUpdateStrategy: strategy } });
    await withNodes.waitFor(
      () => releases('northd')['northd'] === '2026.2' && isReady(cloud.cr('OVNNetwork', 'c-ovn')),
    );
    expect(withNodes.updatedNodes('c-ovn-controller')).toEqual(['n1', 'n2', 'n3']);
  });

  it('reports an image that is not allowed instead of waiting', async () => {
    await start();
    await deploy({});
    await applyAndWait({ image: 'example.org/ovn-nb-db-server:2026.2' }, 60_000);
    expect(conditionOf(cloud.cr('OVNNetwork', 'ovn'), 'Stalled')).toMatchObject({ reason: 'ImageNotAllowed' });
  });

  it('does not wait for DaemonSets that a failed first deployment never created', async () => {
    await start();
    breakImage('northd', '2025.1');
    await applyAndWait({ release: '2025.1' }, 600_000);
    await deploy({ release: '2026.1' });
  });

  it('completes when it is redirected to a release between the old and the new one', async () => {
    await start();
    await deploy({ release: '2025.1' });
    breakImage('controller', '2026.1');
    await applyAndWait({ release: '2026.1' }, 600_000);
    await deploy({ release: '2025.2' });
    expect(releases(...components)).toEqual(allAt('2025.2', ...components));
  });
});

it('upgrades the metadata agent after the Neutron server, and not to a rejected release', async () => {
  await start();
  for (const kind of ['MariaDB', 'Memcached', 'RabbitMQ', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
  await deploy({});
  await cloud.apply('Neutron', 'neutron', { release: '2025.1' });
  await waitForReady('Neutron', 'neutron');
  const order = recordOrder('2025.2', ['server']);
  await cloud.apply('Neutron', 'neutron', { release: '2025.2' });
  await waitForReady('Neutron', 'neutron');
  expect(order['metadata-agent']).toEqual(['server']);

  await cloud.apply('Neutron', 'neutron', { release: '2026.2' });
  const isRejected = (): boolean =>
    conditionOf(cloud.cr('Neutron', 'neutron'), 'Stalled')?.reason === 'IncompatibleRelease';
  expect(await cloud.clock.advanceUntil(isRejected, 600_000)).toBe(true);
  await cloud.clock.advance(120_000);
  expect(releases('metadata-agent')).toEqual({ 'metadata-agent': '2025.2' });
});
