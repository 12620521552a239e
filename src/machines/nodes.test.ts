import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, testCloud, type TestCloud } from '../../test/support/cloud.ts';
import { mentioning } from '../../test/support/messages.ts';
import { Builtin } from '../kube/object.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { defaultSettings } from './engine/settings.ts';

const enforced = 'pod-security.kubernetes.io/enforce';
const settings = { ...defaultSettings, allowPrivileged: true };
const both = {
  'openstack.k8s.io/network': `${namespace}.ovn`,
  'openstack.k8s.io/compute': `${namespace}.nova`,
};
const sets = ['ovn-ovs', 'ovn-controller', 'neutron-metadata-agent', 'nova-compute'];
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

async function cloudOn(nodes: readonly { name: string; labels?: Record<string, string> }[]): Promise<TestCloud> {
  const cloud = await testCloud({ nodes });
  for (const [kind, name] of Object.entries(resources)) await cloud.apply(kind, name);
  return cloud;
}

const allReady = (cloud: TestCloud): boolean =>
  Object.entries(resources).every(([kind, name]) => isReady(cloud.cr(kind, name)));
const running = (cloud: TestCloud): string[] => sets.filter((name) => cloud.get(Builtin.DaemonSet, name) !== undefined);
const nodesReady = (cloud: TestCloud): string[] => [
  conditionOf(cloud.cr('OVNNetwork', 'ovn'), 'NodesReady')?.message ?? '',
  conditionOf(cloud.cr('Neutron', 'neutron'), 'NodesReady')?.message ?? '',
  conditionOf(cloud.cr('Nova', 'nova'), 'ComputesReady')?.message ?? '',
];
const enforce = (cloud: TestCloud, level: string | null) =>
  cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels: { [enforced]: level } } });
const label = (cloud: TestCloud, name: string, labels: Record<string, string | null>) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });
const hostsIn = (cloud: TestCloud): string =>
  cloud.get(Builtin.Job, 'nova-discover-hosts')?.metadata.annotations?.['openstack.k8s.io/key'] ?? '';

/** What the Pods of a DaemonSet see of Secrets. */
function filesOf(cloud: TestCloud, name: string): string[] {
  const set = cloud.get(Builtin.DaemonSet, name);
  return recordsAt(set, 'spec', 'template', 'spec', 'volumes').flatMap((volume) => {
    const data = recordAt(cloud.get(Builtin.Secret, String(recordAt(volume, 'secret')['secretName'])), 'data');
    const keys = recordsAt(volume, 'secret', 'items').map(({ key }) => String(key));
    return keys.map((key) => Buffer.from(String(data[key]), 'base64').toString());
  });
}

describe('the parts on nodes', () => {
  it('run on labelled nodes of a namespace that admits them, know no database, and each compute is mapped', async () => {
    const cloud = await cloudOn([{ name: 'one', labels: both }, { name: 'two' }]);
    await enforce(cloud, 'privileged');
    const operator = await cloud.start({ settings });
    expect(await cloud.clock.until(() => allReady(cloud))).toBe(true);
    expect(running(cloud)).toEqual(sets);
    const pods = cloud.world.api.list(Builtin.Pod, { namespace }).items;
    const onHost = pods.map((pod) => recordAt(pod, 'spec')).filter(({ hostNetwork }) => hostNetwork === true);
    expect(onHost.map(({ nodeName }) => nodeName)).toEqual(sets.map(() => 'one'));
    expect(hostsIn(cloud)).toContain('"hosts":"one"');
    for (const name of sets) {
      expect(filesOf(cloud, name).length).toBeGreaterThan(0);
      expect(filesOf(cloud, name).join('\n')).not.toContain('mysql');
    }

    await label(cloud, 'two', both);
    expect(await cloud.clock.until(() => hostsIn(cloud).includes('"hosts":"one,two"') && allReady(cloud))).toBe(true);

    await label(cloud, 'two', { 'openstack.k8s.io/compute': null });
    const forgets = () => cloud.get(Builtin.Job, 'nova-forget-hosts');
    expect(await cloud.clock.until(() => forgets() !== undefined)).toBe(true);
    expect(forgets()?.metadata.annotations?.['openstack.k8s.io/key']).toContain('"hosts":"two"');
    const { uid } = forgets()?.metadata ?? {};
    // An administrator takes the permission back: no compute is gone for good by that.
    operator.kill();
    const strict = await cloud.start({ identity: 'other' });
    expect(await cloud.clock.until(() => running(cloud).length === 0 && allReady(cloud))).toBe(true);
    await cloud.clock.advance(60_000);
    expect(forgets()?.metadata.uid).toBe(uid);
    strict.kill();
    cloud.world.stop();
  });

  it('are off without the flag, and everything is Ready with a sentence that says so', async () => {
    const cloud = await cloudOn([{ name: 'one', labels: both }]);
    await enforce(cloud, 'privileged');
    const operator = await cloud.start();
    expect(await cloud.clock.until(() => allReady(cloud))).toBe(true);
    expect(running(cloud)).toEqual([]);
    for (const message of nodesReady(cloud)) {
      expect(message).toEqual(mentioning('--allow-privileged', 'clouds.allowPrivileged'));
    }
    operator.kill();
    cloud.world.stop();
  });

  it('come when the namespace is labelled, say what nodes they want, and go when it no longer is', async () => {
    const cloud = await cloudOn([{ name: 'one' }]);
    const operator = await cloud.start({ settings });
    expect(await cloud.clock.until(() => allReady(cloud))).toBe(true);
    expect(running(cloud)).toEqual([]);
    for (const message of nodesReady(cloud))
      expect(message).toEqual(mentioning('Namespace/default', `${enforced}=privileged`));

    await enforce(cloud, 'privileged');
    const told = (data: string) => allReady(cloud) && nodesReady(cloud).every((message) => message.includes(data));
    expect(await cloud.clock.until(() => running(cloud).length === sets.length && told(`=${namespace}.`))).toBe(true);
    const [ovn, neutron, nova] = nodesReady(cloud);
    expect(ovn).toEqual(mentioning('DaemonSet/ovn-ovs', 'openstack.k8s.io/network=default.ovn'));
    expect(neutron).toEqual(mentioning('DaemonSet/neutron-metadata-agent', 'openstack.k8s.io/network=default.ovn'));
    expect(nova).toEqual(mentioning('DaemonSet/nova-compute', 'openstack.k8s.io/compute=default.nova'));

    await enforce(cloud, 'restricted');
    expect(await cloud.clock.until(() => running(cloud).length === 0 && told('restricted'))).toBe(true);
    operator.kill();
    cloud.world.stop();
  });
});
