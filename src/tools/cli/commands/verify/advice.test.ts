// @module-tag slow
import { afterEach, expect, it } from 'vitest';
import {
  networkNodeLabel,
  startComputeCluster,
  type ComputeCluster,
} from '../../../../../test/support/compute-cluster.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import { isReady, namespace, withClientOverrides } from '../../../../../test/support/test-cluster.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { ApiError } from '../../../../kube/errors.ts';
import { Builtin } from '../../../../kube/object.ts';
import { kinds } from '../../../../machines/index.ts';
import { listCustomResources } from '../../resource-entries.ts';
import { runCli } from '../../run.ts';
import { adviseOnStep, type Subject } from './advice.ts';
import { readSite } from './site.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const networkMappings = [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }];
const selector = { matchLabels: { 'kubernetes.io/hostname': 'n1' } };
const gateways = { name: 'gw', selector, roles: ['gateway'], networkMappings };
const start = async (): Promise<ComputeCluster> => startComputeCluster({ nodeGroups: [gateways] }, ['n1', 'n2']);

async function advise(step: string, subject: Subject = {}, client: KubeClient = cloud.admin): Promise<string> {
  const entries = await listCustomResources(client, kinds, namespace);
  const site = await readSite(client, entries, cloud.cr('Keystone', 'c-keystone')!);
  return adviseOnStep(site!, step, { node: 'n2', gatewayNode: 'n1', providerNetwork: 'physnet1', ...subject });
}

const removeLabel = (name: string, label: string) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels: { [label]: null } } });

it('advises no setting for any hop of a complete site', async () => {
  cloud = await start();
  const steps = ['schedule', 'binding', 'boot', 'dhcp', 'metadata', 'gateway', 'external', 'ssh'];
  const advice = (await Promise.all(steps.map((step) => advise(step)))).join('');
  expect(advice).not.toMatch(/Add |label|role|spec\.|[mM]apping|not ready|No /);
  expect(advice).toMatchInlineSnapshot(`
    "The first hop that failed is scheduling. A nova-compute is ready. Check that its service is enabled, and that its node has 1 GiB of free memory and room for the image.
      kubectl openstack shell -n default -- openstack compute service list
    The first hop that failed is port binding. The ovn-controller on n2 is ready. Check its log and the log of Neutron for the port.
      kubectl get pods -n default -o wide -l app.kubernetes.io/component=controller
    The first hop that failed is the start of the virtual machine. The nova-compute on n2 is ready. Check its log, and that the image is bootable and uses a serial console.
      kubectl get pods -n default -o wide -l app.kubernetes.io/component=compute-node
    The first hop that failed is DHCP. The ovn-controller on n2 is ready. It serves DHCP. Check that the guest has booted and uses DHCP.
      kubectl get pods -n default -o wide -l app.kubernetes.io/component=controller
    The first hop that failed is metadata. The metadata agent on n2 is ready. Check its log, and the log of Nova's metadata API.
      kubectl get pods -n default -o wide -l app.kubernetes.io/component=metadata-agent
    The first hop that failed is the gateway. The gateways of physnet1 are configured and ready. Check the logs of their ovn-controller, of ovn-northd and of Neutron.
      kubectl get pods -n default -o wide -l app.kubernetes.io/component=controller
    The first hop that failed is the external network. Check that the switch port of eth1 on n1 carries this network. Then check the addresses of the subnet, and the tunnel between n2 and n1 (UDP port 6081).
    The first hop that failed is the SSH login. Check the image's SSH server. If the connection is refused, also check for a firewall that rejects port 22. If it hangs, check that the switches between n2 and n1 support an MTU of 1500.
    "
  `);
  for (const step of ['external', 'ssh']) expect(await advise(step, { node: 'n1' })).not.toMatch(/tunnel|MTU/);
});

it.each([
  [[], 'gateway', { providerNetwork: 'physnet1' }, /physnet1 are configured and ready.*\n.*=controller\n/],
  [['--ssh'], 'metadata', { node: 'n2' }, /n2 is ready.*\n {2}kubectl get pods -n default .*=metadata-agent\n/],
])('with the flags %j, prints the advice for the subject of the step %s', async (flags, step, subject, advice) => {
  cloud = await start();
  let output = '';
  let code: number | undefined;
  const readLog = fakeLogReader(
    () => `${JSON.stringify({ step, ok: false, seconds: 1, message: 'failed', subject })}\n`,
  );
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), { readLog });
  void runCli(['verify', ...flags], cli).then((exitCode) => (code = exitCode));
  await cloud.waitFor(() => code !== undefined);
  expect({ code, output }).toEqual({ code: 1, output: expect.stringMatching(advice) });
});

it('advises only the missing part of a gateway, by the spec that the user edits', async () => {
  cloud = await start();
  await cloud.withOperatorStopped(async () => {
    const adviseWith = async (nodeGroups: object[] | null, providerNetwork = 'physnet1'): Promise<string> => {
      await cloud.change({ nodeGroups });
      return `${(await advise('gateway', { providerNetwork })).split('gateway. ')[1]}`;
    };
    expect(
      [
        await adviseWith([gateways], 'physnet2'),
        await adviseWith([{ ...gateways, roles: ['compute'] }]),
        await adviseWith(null),
        await adviseWith([{ ...gateways, name: 'new' }]),
      ].join(''),
    ).toMatchInlineSnapshot(`
      "Add a network mapping for physnet2 to the group gw in spec.nodeGroups of OpenStackControlPlane/c.
      Add the role gateway to the group gw in spec.nodeGroups of OpenStackControlPlane/c.
      Add the role gateway and a network mapping for physnet1 to a group in spec.nodeGroups of OpenStackControlPlane/c.
      The operator has not applied the gateways in spec.nodeGroups of OpenStackControlPlane/c yet.
      "
    `);
  });
});

it('names an agent that is not ready, and a label only if the node lacks it', async () => {
  cloud = await start();
  const [pod] = cloud.podsOf('c-ovn-controller-gw');
  const repair = cloud.breakAgent('c-ovn-controller-gw', 'n1');
  await cloud.admin.delete(Builtin.Pod, { namespace, name: pod!.metadata.name });
  await cloud.waitFor(() =>
    cloud.podsOf('c-ovn-controller-gw').some((each) => each.metadata.uid !== pod!.metadata.uid && !isReady(each)),
  );
  await cloud.clock.advance(5_000);
  expect(await advise('gateway')).toMatch(/not ready.*n1/);
  expect(await advise('binding', { node: 'n1' })).toMatch(/n1 is not ready/);
  repair();

  const withoutPods = withClientOverrides(cloud.admin, {
    list: async (type, options) => ({
      ...(await cloud.admin.list(type, options)),
      ...(type.kind === 'Pod' && { items: [] }),
    }),
  });
  const steps = ['schedule', 'binding', 'metadata', 'gateway'];
  for (const step of steps) expect(await advise(step, {}, withoutPods)).not.toContain('label');
  for (const name of ['n1', 'n2'])
    for (const label of [networkNodeLabel, 'openstack.k8s.io/compute']) await removeLabel(name, label);
  for (const step of steps)
    expect(await advise(step, {}, withoutPods)).toContain(
      step === 'schedule' ? '/compute=default.c-nova' : '/network=default.c-ovn',
    );

  const withoutNodes = withClientOverrides(withoutPods, {
    list: (type, options) =>
      type.kind === 'Node' ? Promise.reject(new ApiError('Forbidden', 'nodes')) : withoutPods.list(type, options),
  });
  for (const step of steps) expect(await advise(step, {}, withoutNodes)).not.toContain('label');
});

it('advises an inventory entry only if no inventory declares it', async () => {
  cloud = await start();
  await cloud.withOperatorStopped(async () => {
    const adviseBoth = async (): Promise<string> =>
      (await advise('prepare', { missing: 'image' })) + (await advise('prepare', { missing: 'network' }));
    const without = await adviseBoth();
    const image = {
      name: 'linux',
      sourceURL: 'https://example.com/linux',
      checksum: `sha256:${'0'.repeat(64)}`,
      diskFormat: 'raw',
    };
    const network = { name: 'public', providerNetwork: 'physnet1', routerExternal: true };
    await cloud.apply('OpenStackInventory', 'site', { controlPlaneRef: 'c', images: [image], networks: [network] });
    expect(without + (await adviseBoth())).toMatchInlineSnapshot(`
      "Declare one in an OpenStackInventory.
      Declare one in an OpenStackInventory.
      OpenStackInventory/site declares the image linux. Check the status of that inventory.
      Declare one in OpenStackInventory/site. Its network public lacks a subnet.
      "
    `);
  });
});
