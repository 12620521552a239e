import { X509Certificate } from 'node:crypto';
import type { V1PodSpec } from '@kubernetes/client-node';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nodeOf, startComputeCluster, type ComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { failWith, passWith, type PodBehavior } from '../../../../tools/sandbox/nodes/behavior.ts';

let cloud: ComputeCluster;
beforeEach(async () => {
  cloud = await startComputeCluster();
  await cloud.clock.advance(10_000);
});
afterEach(() => cloud.stop());

/** Changes the control plane, and returns the names of the workloads that changed and of the Jobs that ran. */
async function listEffectsOf(change: object): Promise<string[]> {
  const list = () =>
    [Builtin.Deployment, Builtin.DaemonSet, Builtin.Job].flatMap((type) =>
      cloud.world.api.store.list(type, namespace).map(({ metadata: m }) => `${m.name} ${m.uid} ${m.generation}`),
    );
  const before = list();
  await cloud.change(change);
  await cloud.clock.advance(10_000);
  await cloud.waitFor(() => isReady(cloud.controlPlane()));
  return list().flatMap((entry) => (before.includes(entry) ? [] : entry.split(' ', 1)));
}

describe('a migration network', () => {
  /** Ends the init container of the nova-compute Pod on a node. */
  async function exitInitContainer(
    node: string,
    { exitCode = 0, terminationMessage: message }: PodBehavior,
  ): Promise<void> {
    const { name = '' } = cloud.podsOf('c-nova-compute').find((pod) => nodeOf(pod) === node)?.metadata ?? {};
    const ready = exitCode === 0;
    const status = {
      initContainerStatuses: [{ name: 'node-network', ready, state: { terminated: { exitCode, message } } }],
    };
    await cloud.admin.mergePatch(Builtin.Pod, { namespace, name }, { status }, { subresource: 'status' });
  }
  const nodeGroups = [{ name: 'default', migrationCIDR: '2001:db8::/64' }];

  it('restarts only nova-compute, and adds the valid addresses that the nodes report to the certificates', async () => {
    expect(await listEffectsOf({ nodeGroups })).toEqual(['c-nova-compute']);
    await exitInitContainer('n1', passWith({ address: '2001:db8:0:0::1' }));
    await exitInitContainer('n2', passWith({ address: '1.2.3' }));
    const leaves = () =>
      ['libvirt-tls', 'qemu-tls'].map((id) => new X509Certificate(cloud.readSecret(`c-nova-${id}`, 'tls.crt')));
    await cloud.waitFor(() => leaves().every((leaf) => leaf.checkIP('2001:db8::1') !== undefined));
    expect(leaves().map(({ subjectAltName }) => subjectAltName?.split(', ').length)).toEqual([2, 2]);
    const serials = leaves().map(({ serialNumber }) => serialNumber);
    await cloud.clock.advance(600_000);
    expect(leaves().map(({ serialNumber }) => serialNumber)).toEqual(serials);
  });

  it('stops its rollout at the first node that has no address in it, and reports that node', async () => {
    const old = cloud.podsOf('c-nova-compute').map(({ metadata }) => metadata.uid);
    cloud.world.overridePodBehavior(
      ({ metadata }) => metadata.name.startsWith('c-nova-compute') && !old.includes(metadata.uid),
      { neverReady: true },
    );
    await cloud.change({ nodeGroups });
    await cloud.clock.advance(120_000);
    const replaced = cloud.podsOf('c-nova-compute').filter(({ metadata }) => !old.includes(metadata.uid));
    const [node = '', ...others] = replaced.map(nodeOf);
    expect(others).toEqual([]);
    await exitInitContainer(
      node,
      failWith('badNetwork', { outcome: 'rejected', message: 'no address in migrationCIDR' }),
    );
    await cloud.clock.advance(10_000);
    const report = { reason: 'NodeNetworkInvalid', message: expect.stringMatching(`Node/${node} .*migrationCIDR`) };
    for (const type of ['Stalled', 'ComputesAvailable'])
      expect(conditionOf(cloud.cr('Nova', 'c-nova'), type)).toMatchObject({ status: 'True', ...report });
  });
});

describe('vendor data', () => {
  it('restarts only the metadata API and nova-compute when it is set, changed or removed', async () => {
    const readers = ['c-nova-metadata', 'c-nova-compute'];
    for (const vendorData of [{ 'cloud-init': '#cloud-config\n' }, { 'cloud-init': '"$x" \\' }]) {
      expect(await listEffectsOf({ nova: { vendorData } })).toEqual(readers);
      for (const id of ['config', 'node-config'])
        expect(JSON.parse(cloud.readSecret(`c-nova-${id}`, 'vendor_data.json'))).toEqual(vendorData);
    }
    expect(await listEffectsOf({ nova: { vendorData: null } })).toEqual(readers);
    const pod = cloud.podsOf('c-nova-compute')[0]?.['spec'] as V1PodSpec;
    const kollaConfig = cloud.readSecret('c-nova-node-config', 'nova-compute-python.json');
    expect(kollaConfig).not.toBe('');
    expect(JSON.stringify(pod) + kollaConfig).not.toContain('vendor');
  });
});
