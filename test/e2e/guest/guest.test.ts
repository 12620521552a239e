import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  allowDeletion,
  allowPrivilegedPods,
  waitForCondition,
  installOperator,
  createRestrictedNamespace,
  waitForDaemonSetReady,
} from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { runOpenStackScript } from '../support/openstack.ts';

const namespace = 'guest';
const name = 'cloud';
const controlPlane = `openstackcontrolplane/${name}`;
const domain = 'guest.example.org';
const endpoints = { public: { domains: [domain], gateway: { name: 'public', namespace: 'gateways' }, consoles: true } };
const nodeAgents = ['ovn-ovs', 'ovn-controller', 'neutron-metadata-agent', 'nova-libvirt', 'nova-compute'];

/** One scenario on one real node. Each test depends on the state that the previous test left. */
describe('A control plane with a real hypervisor', () => {
  let gatewayCaFile: string;
  beforeAll(() => {
    execFileSync('bash', ['cluster/images/build.sh', '--guest'], { stdio: 'inherit' });
    execFileSync('bash', ['cluster/images/load.sh'], { stdio: 'inherit' });
    gatewayCaFile = execFileSync('bash', ['cluster/gateway.sh', domain], { encoding: 'utf8' }).trim();
  });
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
  });

  it('becomes Ready with all node agents running', async () => {
    await installOperator();
    await createRestrictedNamespace(namespace);
    await allowPrivilegedPods(namespace);
    const labels = [`network=${namespace}.${name}-ovn`, `compute=${namespace}.${name}-nova`];
    await kubectl(['label', 'node', '--all', '--overwrite', ...labels.map((label) => `openstack.k8s.io/${label}`)]);
    await applyObject({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'OpenStackControlPlane',
      metadata: { name, namespace },
      spec: { ovnNetwork: {}, nova: { virtType: 'qemu' }, endpoints },
    });
    await waitForCondition(namespace, controlPlane, 'Ready', 540);
    for (const agent of nodeAgents) await waitForDaemonSetReady(namespace, `${name}-${agent}`);
    const output = await kubectl(['logs', '-n', namespace, `daemonset/${name}-ovn-ovs`, '-c', 'datapath']);
    expect(output).toMatch(/^.*\b(system|netdev)\b.*\n$/);
  });

  it('boots an instance that receives its IP address and host name over its network', async () => {
    const output = await runScript(
      `cd /usr/share/guest; head -c 4194304 /dev/zero >/tmp/disk
       kernel=$(openstack image create --disk-format aki --container-format aki --file vmlinuz kernel -f value -c id)
       ramdisk=$(openstack image create --disk-format ari --container-format ari --file initrd ramdisk -f value -c id)
       openstack image create --disk-format raw --container-format bare --file /tmp/disk guest -f value -c status \\
         --property kernel_id=$kernel --property ramdisk_id=$ramdisk --property os_command_line='console=ttyS0 panic=1 no_timer_check'`,
    );
    expect(output.at(-1)).toBe('active');
    await runScript(
      `openstack flavor create --ram 128 --disk 0 --vcpus 1 tiny -f value -c name
       openstack network create net -f value -c id
       openstack subnet create --network net --subnet-range 10.1.0.0/24 sub -f value -c id
       openstack security group rule create --proto tcp --dst-port 80 default -f value -c id`,
    );
    const statuses = await runScript(
      `openstack server create --image guest --flavor tiny --network net --wait one -f value -c id >/dev/null
       openstack server show one -f value -c status
       openstack port list --server one -f value -c status
       openstack port show -f value -c binding_vif_type $(openstack port list --server one -f value -c id)`,
    );
    expect(statuses.slice(-3)).toEqual(['ACTIVE', 'ACTIVE', 'ovs']);
    const consoleLog = await waitFor('the instance to log that it is ready', 180, async () => {
      const text = (await runScript('openstack console log show one')).join('\n');
      return text.includes('GUEST ready') && text;
    });
    expect(consoleLog).toMatch(/^GUEST address 10\.1\.0\.\d+\r?$/m);
    expect(consoleLog).toMatch(/^GUEST hostname one\.novalocal\r?$/m);
  });

  it('serves the instance console to an external client only with a valid token', async () => {
    const url = (await runScript('openstack console url show one -f value -c url')).at(-1) ?? '';
    expect(new URL(url).origin).toBe(`https://novnc.${domain}`);
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: gatewayCaFile };
    const screenCommand = ['netns', 'exec', 'oso-external', process.execPath, 'test/e2e/guest/screen.ts'];
    const openConsole = (input: string) =>
      execFileSync('ip', screenCommand, { input, env, encoding: 'utf8', stdio: 'pipe' });
    expect(openConsole(url)).toMatch(/^\d+x\d+ QEMU \(instance-\w+\)\n$/);
    expect(() => openConsole(`${url}0`)).toThrow('the console was closed');
    const log = await kubectl(['logs', '-n', namespace, '-l', 'app.kubernetes.io/component=novncproxy', '--tail=-1']);
    expect([log.includes('Runtime patch'), log.includes(url.slice(-36))]).toEqual([true, false]);
  });

  it('configures QEMU to offer only VeNCrypt on the node network', async () => {
    const node = await kubectl(['get', 'nodes', '-o', 'jsonpath={.items[0].status.addresses[0].address}']);
    const socket = connect(5900, node);
    socket.write((await once(socket, 'data'))[0] as Buffer);
    const [securityTypes] = (await once(socket, 'data')) as Buffer[];
    socket.destroy();
    expect(securityTypes).toEqual(Buffer.of(1, 19));
  });

  it('delivers port events from Neutron to Nova', async () => {
    const output = await kubectl(['logs', '-n', namespace, `deployment/${name}-nova-api`]);
    expect(output).toMatch(/POST \/v2\.1\/os-server-external-events.*HTTP\/1\.1 200/);
  });

  it('runs an instance that the node can reach over TCP', async () => {
    const [network, address = ''] = await runScript(
      `openstack network show net -f value -c id
       openstack port list --server one -f json -c 'Fixed IP Addresses' | sed -n 's/.*"ip_address": "\\(.*\\)".*/\\1/p'`,
    );
    // Send the request from the tenant network's `ovnmeta` network namespace. The test can enter it directly, because
    // the test host is also the Kubernetes node.
    const netnsArgs = ['netns', 'exec', `ovnmeta-${network}`];
    const page = execFileSync('/usr/sbin/ip', [...netnsArgs, 'curl', '-s', '--max-time', '20', `http://${address}/`], {
      encoding: 'utf8',
    });
    expect(page).toBe('I am a server\n');
  });

  it('deletes the instance, has no restarted container, and is deleted with its namespace', async () => {
    await runScript('openstack server delete --wait one; openstack port list -f value -c name');
    const restarted = (await listObjects(namespace, 'pods')).flatMap((pod) => {
      const { containerStatuses = [] } = pod['status'] as { containerStatuses?: { restartCount: number }[] };
      return containerStatuses.some(({ restartCount }) => restartCount > 0) ? [pod.metadata.name] : [];
    });
    expect(restarted).toEqual([]);
    await allowDeletion(namespace, controlPlane);
    await waitFor('the API server to observe the annotation', 60, () =>
      kubectl(['delete', 'namespace', namespace, '--dry-run=server']).then(
        () => true,
        () => false,
      ),
    );
    await kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(180)]);
  });
});

/**
 * Runs a script in the image that contains the guest's boot files. Asserts that it succeeds and returns its output
 * lines.
 */
async function runScript(script: string): Promise<string[]> {
  const image = 'quay.io/openstack.kolla/nova-ssh:2026.1-ubuntu-noble';
  const { ok, text } = await runOpenStackScript(namespace, script, {
    keystone: `${name}-keystone`,
    image,
    tls: { mode: 'Required' },
  });
  expect({ ok, text }).toMatchObject({ ok: true });
  return text.trim().split('\n');
}
