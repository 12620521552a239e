import { describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import { Builtin } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../../../tools/sandbox/json.ts';
import { defaultOperatorConfig } from '../operator.ts';

const podSecurityLabel = 'pod-security.kubernetes.io/enforce';
const settings = { ...defaultOperatorConfig, allowPrivileged: true };
const networkAndComputeLabels = {
  'openstack.k8s.io/network': `${namespace}.ovn`,
  'openstack.k8s.io/compute': `${namespace}.nova`,
};
const daemonSets = ['ovn-ovs', 'ovn-controller', 'neutron-metadata-agent', 'nova-libvirt', 'nova-compute'];
const resources = {
  MariaDB: 'mariadb',
  RabbitMQ: 'rabbitmq',
  Memcached: 'memcached',
  OVNNetwork: 'ovn',
  Keystone: 'keystone',
  Glance: 'glance',
  Placement: 'placement',
  Neutron: 'neutron',
  Nova: 'nova',
} as const;

async function createCloud(nodes: readonly { name: string; labels?: Record<string, string> }[]): Promise<TestCluster> {
  const cloud = await createTestCluster({ nodes });
  for (const [kind, name] of Object.entries(resources)) await cloud.apply(kind, name);
  return cloud;
}

const allReady = (cloud: TestCluster): boolean =>
  Object.entries(resources).every(([kind, name]) => isReady(cloud.cr(kind, name)));
const existingDaemonSets = (cloud: TestCluster): string[] =>
  daemonSets.filter((name) => cloud.get(Builtin.DaemonSet, name) !== undefined);
const nodeConditionMessages = (cloud: TestCluster): string[] => [
  conditionOf(cloud.cr('OVNNetwork', 'ovn'), 'NodesReady')?.message ?? '',
  conditionOf(cloud.cr('Neutron', 'neutron'), 'NodesReady')?.message ?? '',
  conditionOf(cloud.cr('Nova', 'nova'), 'ComputesReady')?.message ?? '',
];
const setPodSecurityLevel = (cloud: TestCluster, level: string | null) =>
  cloud.admin.mergePatch(
    Builtin.Namespace,
    { name: namespace },
    { metadata: { labels: { [podSecurityLabel]: level } } },
  );
const labelNode = (cloud: TestCluster, name: string, labels: Record<string, string | null>) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });
const discoverHostsInputs = (cloud: TestCluster): string =>
  cloud.get(Builtin.Job, 'nova-discover-hosts')?.metadata.annotations?.['openstack.k8s.io/key'] ?? '';

/** Returns the content of the Secret files that the Pods of a DaemonSet mount. */
function mountedSecretFiles(cloud: TestCluster, name: string): string[] {
  const daemonSet = cloud.get(Builtin.DaemonSet, name);
  return recordsAt(daemonSet, 'spec', 'template', 'spec', 'volumes').flatMap((volume) => {
    const secretName = String(recordAt(volume, 'secret')['secretName']);
    return recordsAt(volume, 'secret', 'items').map(({ key }) => cloud.readSecret(secretName, String(key)));
  });
}

/** Waits until the components with agents have stalled, and checks that the Pods on node `one` keep their files. */
async function expectAgentsToStall(cloud: TestCluster, reason: string): Promise<void> {
  const listPods = () =>
    cloud.world.api
      .list(Builtin.Pod, { namespace })
      .items.filter((pod) => recordAt(pod, 'spec')['hostNetwork'] && recordAt(pod, 'spec')['nodeName'] === 'one')
      .map(({ metadata }) => [metadata.uid, metadata.deletionTimestamp]);
  const listFiles = () => daemonSets.map((name) => mountedSecretFiles(cloud, name));
  const before = [listPods(), listFiles()];
  const listReasons = () =>
    (['OVNNetwork', 'Neutron', 'Nova'] as const)
      .map((kind) => conditionOf(cloud.cr(kind, resources[kind]), 'Stalled'))
      .map((stalled) => stalled?.status === 'True' && stalled.reason);
  await cloud.clock.advanceUntil(() => listReasons().every((each) => each === reason));
  expect(listReasons()).toEqual([reason, reason, reason]);
  await cloud.clock.advance(120_000);
  expect([listPods(), listFiles()]).toEqual(before);
}

describe('node agents', () => {
  it('keep running if the namespace loses its Pod Security label', async () => {
    const cloud = await createCloud([{ name: 'one', labels: networkAndComputeLabels }]);
    await setPodSecurityLevel(cloud, 'privileged');
    await cloud.start({ settings });
    expect(await cloud.clock.advanceUntil(() => allReady(cloud))).toBe(true);
    await setPodSecurityLevel(cloud, null);
    await expectAgentsToStall(cloud, 'NamespaceNotPrivileged');
    await setPodSecurityLevel(cloud, 'privileged');
    expect(await cloud.clock.advanceUntil(() => allReady(cloud))).toBe(true);
    cloud.stop();
  });

  it('run on labeled nodes in a privileged namespace, have no database credentials, and each compute is mapped', async () => {
    const cloud = await createCloud([{ name: 'one', labels: networkAndComputeLabels }, { name: 'two' }]);
    await setPodSecurityLevel(cloud, 'privileged');
    const operator = await cloud.start({ settings });
    expect(await cloud.clock.advanceUntil(() => allReady(cloud))).toBe(true);
    expect(existingDaemonSets(cloud)).toEqual(daemonSets);
    const pods = cloud.world.api.list(Builtin.Pod, { namespace }).items;
    const onHost = pods.map((pod) => recordAt(pod, 'spec')).filter(({ hostNetwork }) => hostNetwork === true);
    expect(onHost.map(({ nodeName }) => nodeName)).toEqual(daemonSets.map(() => 'one'));
    expect(discoverHostsInputs(cloud)).toContain('"hosts":"one"');
    for (const name of daemonSets) {
      expect(mountedSecretFiles(cloud, name).length).toBeGreaterThan(0);
      expect(mountedSecretFiles(cloud, name).join('\n')).not.toContain('mysql');
    }

    await labelNode(cloud, 'two', networkAndComputeLabels);
    expect(
      await cloud.clock.advanceUntil(() => discoverHostsInputs(cloud).includes('"hosts":"one,two"') && allReady(cloud)),
    ).toBe(true);

    await labelNode(cloud, 'two', { 'openstack.k8s.io/compute': null });
    const deregisterHostsJob = () => cloud.get(Builtin.Job, 'nova-deregister-hosts');
    expect(await cloud.clock.advanceUntil(() => deregisterHostsJob() !== undefined)).toBe(true);
    expect(deregisterHostsJob()?.metadata.annotations?.['openstack.k8s.io/key']).toContain('"hosts":"two"');
    const { uid } = deregisterHostsJob()?.metadata ?? {};
    // Restarting the operator without `--allow-privileged` must neither stop an agent nor deregister a compute.
    operator.kill();
    const unprivilegedOperator = await cloud.start({ identity: 'other' });
    await expectAgentsToStall(cloud, 'PrivilegedDisabled');
    for (const name of daemonSets) await cloud.admin.delete(Builtin.DaemonSet, { namespace, name });
    expect(await cloud.clock.advanceUntil(() => existingDaemonSets(cloud).length === 0 && allReady(cloud))).toBe(true);
    await cloud.clock.advance(60_000);
    expect(deregisterHostsJob()?.metadata.uid).toBe(uid);
    unprivilegedOperator.kill();
    cloud.world.stop();
  });

  it('are disabled without --allow-privileged, and all resources are Ready and report why', async () => {
    const cloud = await createCloud([{ name: 'one', labels: networkAndComputeLabels }]);
    await setPodSecurityLevel(cloud, 'privileged');
    await cloud.start();
    expect(await cloud.clock.advanceUntil(() => allReady(cloud))).toBe(true);
    expect(existingDaemonSets(cloud)).toEqual([]);
    for (const message of nodeConditionMessages(cloud)) {
      expect(message).toEqual(mentioning('--allow-privileged', 'clouds.allowPrivileged'));
    }
    cloud.stop();
  });

  it('follow the Pod Security label of the namespace and report the required node labels', async () => {
    const cloud = await createCloud([{ name: 'one' }]);
    await cloud.start({ settings });
    expect(await cloud.clock.advanceUntil(() => allReady(cloud))).toBe(true);
    expect(existingDaemonSets(cloud)).toEqual([]);
    for (const message of nodeConditionMessages(cloud))
      expect(message).toEqual(mentioning('Namespace/default', `${podSecurityLabel}=privileged`));

    await setPodSecurityLevel(cloud, 'privileged');
    const isReadyAndReports = (text: string) =>
      allReady(cloud) && nodeConditionMessages(cloud).every((message) => message.includes(text));
    expect(
      await cloud.clock.advanceUntil(
        () => existingDaemonSets(cloud).length === daemonSets.length && isReadyAndReports(`=${namespace}.`),
      ),
    ).toBe(true);
    const [ovn, neutron, nova] = nodeConditionMessages(cloud);
    expect(ovn).toEqual(mentioning('DaemonSet/ovn-ovs', 'openstack.k8s.io/network=default.ovn'));
    expect(neutron).toEqual(mentioning('DaemonSet/neutron-metadata-agent', 'openstack.k8s.io/network=default.ovn'));
    expect(nova).toEqual(mentioning('DaemonSet/nova-compute', 'openstack.k8s.io/compute=default.nova'));

    await setPodSecurityLevel(cloud, 'restricted');
    expect(
      await cloud.clock.advanceUntil(() => existingDaemonSets(cloud).length === 0 && isReadyAndReports('restricted')),
    ).toBe(true);
    cloud.stop();
  });
});
