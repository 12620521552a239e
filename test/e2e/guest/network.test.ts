import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Condition } from '../../../src/kube/object.ts';
import { isReady } from '../../support/test-cluster.ts';
import { waitForCondition } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, listObjects, waitFor, runPluginIn } from '../support/kubectl.ts';
import {
  addFloatingIP,
  api,
  bootInstance,
  cloudName,
  computeNodes,
  connectOutsideToVlan,
  consoleLog,
  controlPlane,
  create,
  createNetwork,
  deleteInstance,
  dnsServer,
  ensureCloud,
  find,
  guestExec,
  namespace,
  networkOnlyNode,
  nodeGroups,
  outside,
  outsideAddress,
  outsideCommand,
  patchSpec,
  runInOpenVSwitch,
  type Instance,
} from './cloud.ts';

const page = 'I am a server\n';
/** The instance `left` runs on the first compute node, and `right` on the second. Only `left` has a floating IP. */
let [left, right] = [] as unknown as [Instance, Instance];
let floatingIP: string;

beforeAll(async () => {
  await ensureCloud();
  [left, right] = await Promise.all([
    bootInstance('left', { host: computeNodes[0] }),
    bootInstance('right', { host: computeNodes[1] }),
  ]);
  floatingIP = await addFloatingIP(left);
  await waitForPage(floatingIP);
});
afterAll(() => Promise.all([left, right].map(deleteInstance)));
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
});

describe('traffic', () => {
  it('reaches a floating IP with ICMP and TCP', async () => {
    expect(await outside('ping -c 3 -i 0.2 "$1"', floatingIP)).toContain('3 received');
    expect(await fetchPage(floatingIP)).toBe(page);
  });

  it('passes between guests on two nodes, in packets of the MTU that DHCP announces', async () => {
    expect(await consoleLog(left.id)).toMatch(/^GUEST mtu 1442\r?$/m);
    // The IP and ICMP headers take 28 bytes.
    expect(await guestExec(floatingIP, `ping -c 2 -s ${1442 - 28} ${right.address}`)).toContain('2 packets received');
    expect(await guestExec(floatingIP, `wget -q -O - http://${right.address}/`)).toBe(page);
  });

  it('leaves a guest without a floating IP with the address of its router', async () => {
    const echoClientAddress = `http.createServer((q, r) => r.end(q.socket.remoteAddress)).listen(8080, '${outsideAddress}', console.log)`;
    const server = spawn('ip', [...outsideCommand, process.execPath, '-e', echoClientAddress]);
    onTestFinished(() => void server.kill());
    await once(server.stdout, 'data');
    const request = `wget -q -O - http://${outsideAddress}:8080/`;
    const { fixed_ips: routerAddresses } = await findGatewayPort();
    expect(await guestExec(floatingIP, `echo '${request}; exit' | nc ${right.address} 7000`)).toBe(
      routerAddresses[0]?.ip_address,
    );
    expect(await guestExec(floatingIP, request)).toBe(floatingIP);
  });

  it('is blocked by a security group until a rule allows it', async () => {
    const group = await create('security_group', { name: 'web' });
    const assign = (id: string) => api('network', 'PUT', `/ports/${left.portId}`, { port: { security_groups: [id] } });
    onTestFinished(async () => {
      await assign((await find('security_group', 'name=open')).id);
      await api('network', 'DELETE', `/security-groups/${group.id}`);
      await waitFor('ICMP to be allowed again', 30, () => respondsToPing(floatingIP));
    });
    await assign(group.id);
    await waitFor('HTTP to be blocked', 30, async () => (await fetchPage(floatingIP)) === undefined);
    const rule = { direction: 'ingress', protocol: 'tcp', port_range_min: 80, port_range_max: 80 };
    await create('security_group_rule', { security_group_id: group.id, ...rule });
    await waitForPage(floatingIP);
    expect(await respondsToPing(floatingIP)).toBe(false);
  });

  it('follows a port forwarding rule', async () => {
    const fields = { floating_network_id: (await find('network', 'name=public')).id };
    const { id, floating_ip_address: address } = await create<{ floating_ip_address: string }>('floatingip', fields);
    onTestFinished(() => api('network', 'DELETE', `/floatingips/${id}`));
    const target = { internal_port_id: right.portId, internal_ip_address: right.address, internal_port: 80 };
    const rule = { protocol: 'tcp', external_port: 8080, ...target };
    const path = `/floatingips/${id}/port_forwardings`;
    const created = await api<{ port_forwarding: { id: string } }>('network', 'POST', path, { port_forwarding: rule });
    onTestFinished(() => api('network', 'DELETE', `${path}/${created.port_forwarding.id}`));
    await waitForPage(`${address}:8080`);
  });

  it('reaches a guest on a VLAN provider network', async () => {
    onTestFinished(await connectOutsideToVlan(100, '198.51.100.1/24'));
    const provider = { 'provider:network_type': 'vlan', 'provider:physical_network': 'datacenter' };
    const network = await createNetwork(
      { name: 'vlan', ...provider, 'provider:segmentation_id': 100 },
      { cidr: '198.51.100.0/24', gateway_ip: '198.51.100.1' },
    );
    onTestFinished(() => api('network', 'DELETE', `/networks/${network.id}`));
    const instance = await bootInstance('vlan', { host: computeNodes[1], network: 'vlan' });
    onTestFinished(() => deleteInstance(instance));
    await waitForPage(instance.address);
    expect(await consoleLog(instance.id)).toMatch(/^GUEST mtu 1400\r?$/m);
  });
});

describe('defaults', () => {
  it('announces the configured resolver, and resolves the names of other instances', async () => {
    expect(await guestExec(floatingIP, 'cat /etc/resolv.conf')).toBe(`nameserver ${dnsServer}\n`);
    expect(await guestExec(floatingIP, 'nslookup -type=a right.openstack.internal')).toContain(right.address);
  });

  it('applies a QoS bandwidth limit', async () => {
    const body = { policy: { name: 'slow' } };
    const { policy } = await api<{ policy: { id: string } }>('network', 'POST', '/qos/policies', body);
    const assign = (id: string | null) =>
      api('network', 'PUT', `/ports/${left.portId}`, { port: { qos_policy_id: id } });
    onTestFinished(async () => {
      await assign(null);
      await api('network', 'DELETE', `/qos/policies/${policy.id}`);
    });
    const limit = { bandwidth_limit_rule: { max_kbps: 16, max_burst_kbps: 16 } };
    await api('network', 'POST', `/qos/policies/${policy.id}/bandwidth_limit_rules`, limit);
    // These 20 replies have 170 kbit.
    const countReplies = async () =>
      Number(/(\d+) received/.exec(await outside('ping -q -c 20 -i 0.05 -s 1000 -W 2 "$1" || true', floatingIP))?.[1]);
    expect(await countReplies()).toBe(20);
    await assign(policy.id);
    await waitFor('the limit to drop packets', 30, async () => (await countReplies()) < 10);
    expect(await respondsToPing(floatingIP)).toBe(true);
  });

  it('offers trunks and the metadata definitions of Glance', async () => {
    const trunk = await create('trunk', { port_id: right.portId });
    await api('network', 'DELETE', `/trunks/${trunk.id}`);
    expect(await api('image', 'GET', '/metadefs/namespaces/OS::Compute::Libvirt')).toHaveProperty('properties');
  });

  it('passes the gateway check of the verify command', async () => {
    const result = await runPluginIn(namespace, 'verify');
    expect(JSON.stringify(result)).toMatch(/gateway +ok .* public has its gateway on node[234]/);
  });
});

it('resumes external traffic after the active gateway node is cut off', async () => {
  const activeNode = (await findGatewayPort())['binding:host_id'];
  const address = activeNode === computeNodes[0] ? await addFloatingIP(right) : floatingIP;
  await waitForPage(address);
  const ping = spawn('ip', [...outsideCommand, 'ping', '-n', '-D', '-i', '0.1', address]);
  onTestFinished(() => void ping.kill());
  const replyTimes: number[] = [];
  createInterface(ping.stdout).on('line', (line) => {
    if (line.includes('bytes from')) replyTimes.push(Number.parseFloat(line.slice(1)));
  });
  /** Runs `change`, and returns the longest time without a reply until the gateway has moved, in seconds. */
  const measureGap = async (change: () => Promise<unknown>, hasMoved: (node: string) => boolean): Promise<number> => {
    const waitForReplies = (count: number) => waitFor('replies', 30, async () => replyTimes.length >= count);
    await waitForReplies(replyTimes.length + 10);
    const first = replyTimes.length - 1;
    await change();
    await waitFor('the gateway to move', 60, async () => hasMoved((await findGatewayPort())['binding:host_id']), 1000);
    await waitForReplies(replyTimes.length + 30);
    const times = replyTimes.slice(first);
    return Math.max(...times.slice(1).map((time, index) => time - times[index]!));
  };
  const setLinks = (state: 'up' | 'down') => () => {
    const number = activeNode.replace('node', '');
    execFileSync('ip', ['link', 'set', `osolan${number}`, state]);
    return outside('for link in tunnel uplink trunk; do ip link set "$link$1" "$2"; done', number, state);
  };
  onTestFinished(async () => {
    await setLinks('up')();
  });

  const failover = await measureGap(setLinks('down'), (node) => node !== activeNode && node !== '');
  expect(await fetchPage(address)).toBe(page);
  const failback = await measureGap(setLinks('up'), (node) => node === activeNode);
  console.log(
    `Gap after ${activeNode} was cut off: ${failover.toFixed(1)} s. On its return: ${failback.toFixed(1)} s.`,
  );
  // BFD declares a chassis down after three seconds.
  expect(failover).toBeLessThan(15);
});

it('restarts ovn-controller on the gateway nodes only after Open vSwitch, and resumes traffic', async () => {
  const listUpdated = await restartOvnPods();
  const isRolledOut = async () => {
    const controllers = await listUpdated('controller');
    if (controllers.length > 0) expect((await listUpdated('ovs')).filter(isReady)).toHaveLength(3);
    return controllers.filter(isReady).length === 3;
  };
  await waitFor('the rollout of both agents', 150, isRolledOut, 2000);
  await waitForCondition(namespace, controlPlane, 'Ready');
  await waitForPage(floatingIP);
  expect(await guestExec(floatingIP, `wget -q -O - http://${right.address}/`)).toBe(page);
});

it('reports that no gateway is available while ovs-vswitchd is suspended on every gateway node', async () => {
  const gateways = [...computeNodes, networkOnlyNode];
  const sendSignal = (signal: string) =>
    Promise.all(
      gateways.map((node) => runInOpenVSwitch(node, `kill -${signal} "$(cat /run/openvswitch/ovs-vswitchd.pid)"`)),
    );
  onTestFinished(async () => {
    // The liveness probe may be restarting a container.
    await waitFor('ovs-vswitchd to continue', 60, () => sendSignal('CONT').catch(() => undefined));
    await waitForReason('GatewayAvailable', 'Available');
    await waitForReason('ChassisAvailable', 'Available');
    await waitForCondition(namespace, controlPlane, 'Ready');
    await waitForPage(floatingIP);
  }, 900_000);
  await sendSignal('STOP');
  expect(await waitForReason('GatewayAvailable', 'NotReady')).toMatchObject({ status: 'False' });
  expect(await fetchPage(floatingIP)).toBeUndefined();
  expect(await waitForReason('ChassisAvailable', 'NodeAgentNotReady')).toMatchObject({ status: 'False' });
});

describe('node groups', () => {
  const [defaultGroup, edge] = nodeGroups;

  it('put their hosts into the availability zone', async () => {
    expect(await api('compute', 'GET', `/servers/${left.id}`)).toMatchObject({
      server: { 'OS-EXT-AZ:availability_zone': 'zone-a' },
    });
  });

  it.each([
    { uplink: 'uplnk0', cause: 'the uplink interface uplnk0 does not exist' },
    { uplink: 'eth0', cause: 'the uplink interface eth0 has the address 10.89.0.' },
  ])('report the wrong uplink $uplink, and leave the node and its traffic unchanged', async ({ uplink, cause }) => {
    const [external, vlan] = edge.networkMappings;
    await setNodeGroups([defaultGroup, { ...edge, networkMappings: [{ ...external, interface: uplink }, vlan] }]);
    const { message } = await waitForReason('ChassisAvailable', 'NodeNetworkInvalid');
    console.log(message);
    expect(message).toContain(cause);
    const node = /Node\/(\w+)/.exec(message)?.[1] ?? '';
    expect(await runInOpenVSwitch(node, 'ovs-vsctl list-ports br-ex')).toMatch(/^uplink0$/m);
    await waitForPage(floatingIP);
  });

  it('postpone a restart of Open vSwitch until a failed canary of ovn-controller is repaired', async () => {
    const [external, vlan] = edge.networkMappings;
    await setNodeGroups([defaultGroup, { ...edge, networkMappings: [{ ...external, interface: 'uplnk0' }, vlan] }]);
    await waitForReason('ChassisAvailable', 'NodeNetworkInvalid');
    const listUpdated = await restartOvnPods();
    const waitForUpdated = (component: string, count: number) =>
      waitFor(component, 200, async () => (await listUpdated(component)).filter(isReady).length === count, 2000);
    await waitForUpdated('northd', 1);
    expect(await listUpdated('ovs')).toEqual([]);
    await waitForPage(floatingIP);

    await patchSpec({ nodeGroups });
    await waitForUpdated('ovs', 3);
    expect(await listUpdated('controller')).toHaveLength(3);
    await waitForPage(floatingIP);
  });

  it('report a node that two groups select', async () => {
    const other = {
      name: 'other',
      roles: [],
      selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [computeNodes[0]] }] },
    };
    await setNodeGroups([...nodeGroups, other]);
    const { message } = await waitForReason('ChassisAvailable', 'NodeGroupOverlap');
    expect(message).toContain(`Node/${computeNodes[0]} matches the node groups 'edge' and 'other'`);
    await waitForPage(floatingIP);
  });
});

/** Requests the guest's page from outside. Returns undefined if there is no response within three seconds. */
function fetchPage(host: string): Promise<string | undefined> {
  return outside('curl -s --noproxy "*" --max-time 3 "http://$1/"', host).catch(() => undefined);
}

async function waitForPage(host: string): Promise<void> {
  expect(await waitFor(`a response from ${host}`, 30, () => fetchPage(host))).toBe(page);
}

async function respondsToPing(address: string): Promise<boolean> {
  return (await outside('ping -c 1 -w 3 "$1" || true', address)).includes('bytes from');
}

async function findGatewayPort() {
  const router = await find('router', 'name=router');
  return find<{ 'binding:host_id': string; fixed_ips: { ip_address: string }[] }>(
    'port',
    `device_id=${router.id}&device_owner=network:router_gateway`,
  );
}

/** Changes a label of all OVN Pods. Returns a function that lists the Pods of a component that have the new label. */
async function restartOvnPods() {
  const rollout = String(Date.now());
  await patchSpec({ ovnNetwork: { podLabels: { rollout } } });
  return (component: string) =>
    listObjects(namespace, 'pods', '-l', `app.kubernetes.io/component=${component},rollout=${rollout}`);
}

/** Changes the node groups for the duration of the test. */
async function setNodeGroups(groups: readonly object[]): Promise<void> {
  onTestFinished(async () => {
    await patchSpec({ nodeGroups });
    await waitForReason('ChassisAvailable', 'Available');
    await waitForCondition(namespace, controlPlane, 'Ready');
  }, 900_000);
  await patchSpec({ nodeGroups: groups });
}

function waitForReason(type: string, reason: string): Promise<Condition> {
  const findCondition = async () => {
    const status = (await getObject(namespace, 'oscp', cloudName))?.['status'] as { conditions: Condition[] };
    return status.conditions.find((condition) => condition.type === type && condition.reason === reason);
  };
  return waitFor(`the condition ${type} to have the reason ${reason}`, 90, findCondition, 2000);
}
