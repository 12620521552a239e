import { expect, it, onTestFinished } from 'vitest';
import { withClientOverrides, createTestCluster, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { ApiError } from '../../../kube/errors.ts';
import { architectureLabel } from '../../../kube/node-fit.ts';
import { Builtin, type KubeObject, type Pod } from '../../../kube/object.ts';
import { detectArchitecture } from '../../../runtime/node-architecture.ts';
import { checkCluster } from '../../../tools/cli/commands/preflight/cluster.ts';
import { readClusterCopy } from '../../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../../tools/plan/plan.ts';
import type { OperatorConfig } from '../../engine/operator-definition.ts';
import { kinds } from '../../index.ts';
import { defaultOperatorConfig, openStackOperator } from '../operator.ts';

const agentLabels = {
  'openstack.k8s.io/network': `${namespace}.c-ovn`,
  'openstack.k8s.io/compute': `${namespace}.c-nova`,
};
const onArm = { nodeSelector: { [architectureLabel]: 'arm64' } };
const manifest = (kind: string, spec: object): KubeObject => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind,
  metadata: { name: 'c', namespace },
  spec,
});

/** Starts a cluster with one node for each architecture. The node has the name of its architecture. */
async function startCluster(...architectures: string[]) {
  const labelsOf = (name: string) => ({ ...agentLabels, 'kubernetes.io/hostname': name, [architectureLabel]: name });
  const cluster = await createTestCluster({ nodes: architectures.map((name) => ({ name, labels: labelsOf(name) })) });
  onTestFinished(cluster.stop);
  const { admin, world } = cluster;
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
  const placements = new Set<string>();
  world.api.store.subscribe(undefined, ({ object }) => {
    const { nodeName, containers = [], initContainers = [] } = (object.kind === 'Pod' && (object as Pod).spec) || {};
    if (nodeName === undefined) return;
    for (const { image = '' } of [...containers, ...initContainers])
      placements.add(`${image.split(':2026.1-')[1]} on ${nodeName}`);
  });
  const detect = async (flags: Partial<OperatorConfig> = {}): Promise<OperatorConfig> => ({
    ...defaultOperatorConfig,
    allowPrivileged: true,
    architecture: await detectArchitecture(admin, openStackOperator),
    ...flags,
  });
  const copyOptions = async (flags?: Partial<OperatorConfig>) => ({
    namespace,
    operatorNamespace: 'operator',
    settings: await detect(flags),
    time: cluster.clock.now(),
  });
  return {
    ...cluster,
    /** The image tags and nodes of all Pods that have run. */
    placements: () => [...placements].toSorted(),
    startOperator: async (flags?: Partial<OperatorConfig>) => cluster.start({ settings: await detect(flags) }),
    deploy: async (kind: string, spec: object = {}, name = 'c') => {
      await cluster.apply(kind, name, spec);
      await cluster.waitFor(() => isReady(cluster.cr(kind, name)));
    },
    addNode: (name: string) =>
      admin.create(Builtin.Node, { apiVersion: 'v1', kind: 'Node', metadata: { name, labels: labelsOf(name) } }),
    podUIDs: () => world.api.store.list(Builtin.Pod, namespace).map(({ metadata }) => metadata.uid),
    plan: async (object: KubeObject) =>
      createPlan(kinds, {
        copy: await readClusterCopy(admin, kinds, await copyOptions()),
        changes: [{ verb: 'apply', object }],
      }),
    preflight: async (object: KubeObject, flags?: Partial<OperatorConfig>) => {
      const { results } = await checkCluster(admin, kinds, [object], await copyOptions(flags));
      return results.flatMap(({ check, status }) => (check === 'Architecture' ? status : []));
    },
  };
}

it.each([
  [['arm64'], {}, 'ubuntu-noble-aarch64 on arm64', true],
  [['arm64', 'amd64'], {}, 'ubuntu-noble on amd64', false],
  [['amd64', 'arm64'], onArm, 'ubuntu-noble-aarch64 on arm64', true],
])('deploys a cloud on the nodes %j with the spec %j as %s', async (nodes, spec, placement, hasArmOptions) => {
  const cluster = await startCluster(...nodes);
  await cluster.startOperator();
  await cluster.deploy('OpenStackControlPlane', { ovnNetwork: {}, nova: { virtType: 'qemu' }, ...spec });
  await cluster.clock.advance(120_000);
  expect(cluster.placements()).toEqual([placement]);
  const files = cluster.world.api.store
    .list(Builtin.Secret, namespace)
    .flatMap(({ data = {} }) => Object.values(data as Record<string, string>).map(atob));
  expect(files.some((text) => /num_pcie_ports = 16\ncpu_mode = custom/.test(text))).toBe(hasArmOptions);
});

it('runs the database Jobs of a service on its own architecture', async () => {
  const cluster = await startCluster('amd64', 'arm64');
  await cluster.startOperator();
  await cluster.deploy('MariaDB', {}, 'mariadb');
  await cluster.deploy('Memcached', {}, 'memcached');
  await cluster.deploy('Keystone', onArm, 'keystone');
  expect(cluster.placements()).toEqual(['ubuntu-noble on amd64', 'ubuntu-noble-aarch64 on arm64']);
});

const digest = `sha256:${'1'.repeat(64)}`;
const pinned = (tag: string) => ({ imagePins: [{ release: '2026.1', tag, digests: { memcached: digest } }] });

it.each([
  [['amd64', 'arm64'], { distro: 'debian-aarch64' }, {}, 'debian-trixie-aarch64 on arm64'],
  [['arm64'], { distro: 'debian-bookworm' }, {}, 'debian-trixie-aarch64 on arm64'],
  [['arm64'], { distro: 'site', imagePrefix: 'example.org/kolla' }, {}, 'site on arm64'],
  [['arm64'], { imagePrefix: 'example.org/kolla' }, pinned('2026.1-a'), `a@${digest} on arm64`],
  [['amd64', 'arm64'], {}, pinned('2026.1-a-aarch64'), `a-aarch64@${digest} on arm64`],
  [['amd64', 'arm64'], {}, { image: 'quay.io/openstack.kolla/memcached:2026.1-b-aarch64' }, 'b-aarch64 on arm64'],
])('keeps an explicit choice on the nodes %j with the flags %j and the spec %j', async (nodes, flags, spec, result) => {
  const cluster = await startCluster(...nodes);
  await cluster.startOperator(flags);
  await cluster.deploy('Memcached', spec);
  expect(cluster.placements()).toEqual([result]);
});

it('keeps the architecture of a namespace when a node of the preferred architecture joins', async () => {
  const cluster = await startCluster('arm64');
  const operator = await cluster.startOperator();
  await cluster.deploy('Memcached');
  const pods = cluster.podUIDs();
  operator.kill();
  await cluster.addNode('amd64');
  await cluster.startOperator();
  await cluster.clock.advance(600_000);
  expect(cluster.podUIDs()).toEqual(pods);
  expect(await cluster.plan(manifest('Memcached', {}))).toMatchObject({ workloads: [], holds: [] });
  await cluster.deploy('MariaDB', {}, 'added');
  expect(cluster.placements()).toEqual(['ubuntu-noble-aarch64 on arm64']);
});

it('restarts no Pod of a cloud without a recorded architecture, and warns about a node that cannot run it', async () => {
  const cluster = await startCluster('amd64');
  const operator = await cluster.startOperator({ architecture: undefined });
  await cluster.deploy('Memcached');
  const pods = cluster.podUIDs();
  operator.kill();
  await cluster.addNode('arm64');
  await cluster.startOperator();
  await cluster.clock.advance(600_000);
  expect(cluster.podUIDs()).toEqual(pods);
  expect(await cluster.preflight(manifest('Memcached', {}))).toEqual(['warning']);
});

it.each([
  [['amd64'], {}, {}, []],
  [['arm64'], {}, {}, ['passed']],
  [['amd64', 'arm64'], {}, {}, ['passed']],
  [['amd64'], {}, onArm, ['failed']],
  [['amd64'], { distro: 'ubuntu-aarch64' }, {}, ['failed']],
  [['arm64'], {}, pinned('2026.1-ubuntu-noble'), ['failed']],
  [['amd64', 'arm64'], {}, { ...onArm, ...pinned('2026.1-ubuntu-noble') }, ['failed']],
  [['arm64'], {}, { release: '2025.1' }, ['failed']],
  [['arm64'], { distro: 'debian' }, { release: '2025.1' }, ['passed']],
])(
  'checks the nodes %j with the flags %j and the spec %j before a deployment',
  async (nodes, flags, spec, statuses) => {
    const cluster = await startCluster(...nodes);
    expect(await cluster.preflight(manifest('Memcached', spec), flags)).toEqual(statuses);
  },
);

it('ignores a tainted node, and uses its own architecture if it may not list the nodes', async () => {
  const { admin } = await startCluster('amd64', 'arm64');
  await admin.mergePatch(Builtin.Node, { name: 'amd64' }, { spec: { taints: [{ key: 'a', effect: 'NoSchedule' }] } });
  expect(await detectArchitecture(admin, openStackOperator, 'amd64')).toBe('arm64');
  const denied = withClientOverrides(admin, { list: () => Promise.reject(new ApiError('Forbidden', 'nodes')) });
  expect(await detectArchitecture(denied, openStackOperator, 'arm64')).toBe('arm64');
  expect(await detectArchitecture(denied, openStackOperator)).toBe('amd64');
});
