/**
 * Gateways with faulty uplinks. Neutron moves the routers, so the cloud has Keystone, Neutron and OVN. A network
 * namespace stands in for the instance.
 */
import { execFileSync, spawn } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import type { Condition } from '../../../src/kube/object.ts';
import { isReady } from '../../support/test-cluster.ts';
import {
  allowPrivilegedPods,
  createRestrictedNamespace,
  installOperator,
  waitForCondition,
} from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  addFloatingIP,
  api,
  cloudName,
  create,
  createNetwork,
  externalNetwork,
  find,
  namespace,
  outside,
  outsideCommand,
  powerOn,
  runInOpenVSwitch,
} from './cloud.ts';

const gateways = ['node2', 'node3'] as const;
const ovn = `${cloudName}-ovn`;
const instanceNamespace = 'oso-instance';
let floatingIP: string;

beforeAll(async () => {
  powerOn(...gateways);
  if ((await getObject(namespace, 'neutron', `${cloudName}-neutron`).catch(() => undefined)) === undefined)
    await deploy();
  await waitForCondition(namespace, `neutron/${cloudName}-neutron`, 'Ready', 900);
  await waitForReason('ChassisAvailable', 'Available');
  floatingIP = await find<{ floating_ip_address: string }>('floatingip', '').then(
    (found) => found.floating_ip_address,
    createInstanceBehindRouter,
  );
}, 2_400_000);
beforeEach(async ({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
  for (const node of gateways) await setCarrier(node, 'up');
  await waitForReadyNodes(gateways);
  await waitForReplies();
});

it('hands over the routers of a gateway without a carrier, except on the last working gateway', async () => {
  const first = await findActiveGateway();
  const second = gateways.find((node) => node !== first)!;
  const handOver = await measureGap(async () => {
    await setCarrier(first, 'down');
    await waitForActiveGateway(second);
  });
  const { message } = await waitForReason('ChassisAvailable', 'NodeLinkFault');
  expect(message).toMatch(new RegExp(`Node/${first} .*uplink0 .*physnet1 has no carrier`));
  await waitForReadyNodes([second]);

  await setCarrier(second, 'down');
  expect(await waitForReason('GatewayAvailable', 'NotReady')).toMatchObject({ status: 'False' });
  await expectRouterToStayOn(second);

  const recovery = await measureGap(async () => {
    await setCarrier(first, 'up');
    await waitForActiveGateway(first);
  });
  const rejoin = await measureGap(async () => {
    await setCarrier(second, 'up');
    await waitForReadyNodes(gateways);
    await expectRouterToStayOn(first);
  });
  console.log(message);
  console.log(
    `Seconds without replies: ${handOver.toFixed(1)} after the loss of the carrier, ${recovery.toFixed(1)} after the ` +
      `return of the first uplink, and ${rejoin.toFixed(1)} after the return of the second one.`,
  );
  expect(handOver).toBeLessThan(20);
  // OVN pauses the router until its two gateways have a BFD session again.
  expect(rejoin).toBeLessThan(10);
});

it('moves no router if all uplinks lose their carrier together', async () => {
  const active = await findActiveGateway();
  await Promise.all(gateways.map((node) => setCarrier(node, 'down')));
  await expectRouterToStayOn(active);
  await waitForReadyNodes([]);
});

it('stops the rollout of an MTU that the nodes lack, and rolls out the correction', async () => {
  const setMtu = (mtu: number) => {
    const patch = { spec: { requiredMTU: { providerNetworks: [{ name: 'physnet1', mtu }] } } };
    return kubectl(['patch', '-n', namespace, `ovnnetwork/${ovn}`, '--type=merge', '-p', JSON.stringify(patch)]);
  };
  await setMtu(9000);
  const { message } = await waitForReason('ChassisAvailable', 'NodeLinkFault');
  console.log(message);
  expect(message).toMatch(/^1 of 2 .*uplink0 .*1500.*9000/);
  await waitForReplies();
  await setMtu(1500);
  await waitForReason('ChassisAvailable', 'Available');
  await waitForCondition(namespace, `ovnnetwork/${ovn}`, 'Ready', 300);
});

async function deploy(): Promise<void> {
  await kubectl(['taint', 'node', ...gateways, '--overwrite', 'dataplane:NoSchedule']);
  await kubectl(['label', 'node', ...gateways, '--overwrite', `openstack.k8s.io/network=${namespace}.${ovn}`]);
  await installOperator();
  await createRestrictedNamespace(namespace);
  await allowPrivilegedPods(namespace);
  const request = 'req -x509 -newkey rsa:2048 -noenc -keyout - -subj /CN=test -days 365 -addext keyUsage=keyCertSign';
  const [key, certificate] = execFileSync('openssl', request.split(' '), { encoding: 'utf8', stdio: 'pipe' }).split(
    /(?=-----BEGIN CERTIFICATE)/,
  );
  const stringData = { 'tls.key': key, 'tls.crt': certificate };
  await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'ca', namespace }, stringData });
  const tls = { caSecretName: 'ca' };
  const refs = (...ids: string[]) => Object.fromEntries(ids.map((id) => [`${id}Ref`, `${cloudName}-${id}`]));
  const networkMappings = [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'uplink0' }];
  const specs = {
    MariaDB: {},
    Memcached: {},
    RabbitMQ: {},
    OVNNetwork: {
      nodeGroups: [{ name: 'default', gateway: true, tunnelInterface: 'tunnel0', networkMappings }],
      requiredMTU: { tunnelMTU: 1500, providerNetworks: [{ name: 'physnet1', mtu: 1500 }] },
      // The API server accepts the NetworkPolicy only without the host bits.
      networkPolicy: { nodeCIDRs: ['10.89.0.5/24'] },
    },
    Keystone: { ...refs('mariadb', 'memcached'), tls },
    Neutron: { ...refs('mariadb', 'memcached', 'rabbitmq', 'keystone', 'ovn'), tls },
  };
  for (const [kind, spec] of Object.entries(specs)) {
    const name = kind === 'OVNNetwork' ? ovn : `${cloudName}-${kind.toLowerCase()}`;
    await applyObject({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name, namespace }, spec });
  }
  const policy = await waitFor('the NetworkPolicy', 180, () => getObject(namespace, 'networkpolicy', ovn), 2000);
  expect(JSON.stringify(policy['spec'])).toContain('"10.89.0.0/24"');
}

/** Plugs a network namespace into the first gateway as Nova plugs an instance. Returns its floating IP address. */
async function createInstanceBehindRouter(): Promise<string> {
  const [node] = gateways;
  const external = await createNetwork(externalNetwork.network, externalNetwork.subnet);
  const tenant = await createNetwork({ name: 'private', port_security_enabled: false }, { cidr: '10.1.0.0/24' });
  const router = await create('router', { name: 'router', external_gateway_info: { network_id: external.id } });
  await api('network', 'PUT', `/routers/${router.id}/add_router_interface`, { subnet_id: tenant.subnetId });
  const address = '10.1.0.10';
  const port = await create<{ mac_address: string }>('port', {
    network_id: tenant.id,
    fixed_ips: [{ ip_address: address }],
    device_owner: 'compute:nova',
    'binding:host_id': node,
  });
  const nodeNamespace = await runInOpenVSwitch(node, 'readlink /proc/self/ns/net');
  const pid = execFileSync('lsns', ['--noheadings', '--output=NS,PID', '--type=net'], { encoding: 'utf8' }).match(
    new RegExp(`${/\d+/.exec(nodeNamespace)?.[0]} +(\\d+)`),
  )?.[1];
  expect(nodeNamespace.trim()).not.toBe(readlinkSync('/proc/self/ns/net'));
  execFileSync('ip', ['netns', 'add', instanceNamespace]);
  const commands = `ip link add eth0 address ${port.mac_address} up type veth peer name instance0 netns ${pid}
    ip address add ${address}/24 dev eth0
    ip route add default via 10.1.0.1`;
  execFileSync('ip', ['netns', 'exec', instanceNamespace, 'sh', '-ec', commands]);
  await runInOpenVSwitch(
    node,
    `ip link set instance0 up
     ovs-vsctl add-port br-int instance0 -- set Interface instance0 external_ids:iface-id=${port.id}`,
  );
  return addFloatingIP({ id: '', portId: port.id, address });
}

/** Changes the switch port of a node's uplink, after checking that the port is not on the network of this host. */
function setCarrier(node: string, state: 'up' | 'down'): Promise<string> {
  const script = '[ "$(readlink /proc/self/ns/net)" != "$1" ]; ip link set "$2" "$3"';
  return outside(script, readlinkSync('/proc/self/ns/net'), node.replace('node', 'uplink'), state);
}

async function findActiveGateway(): Promise<string> {
  return (await find<{ 'binding:host_id': string }>('port', 'device_owner=network:router_gateway'))['binding:host_id'];
}

const waitForActiveGateway = (node: string) =>
  waitFor(`the router to move to ${node}`, 60, async () => (await findActiveGateway()) === node, 1000);

/** Observes the router for several times as long as a handover takes. */
async function expectRouterToStayOn(node: string): Promise<void> {
  for (const end = Date.now() + 20_000; Date.now() < end; await sleep(1000))
    expect(await findActiveGateway()).toBe(node);
  const mappings = await runInOpenVSwitch(node, 'ovs-vsctl get Open_vSwitch . external_ids:ovn-bridge-mappings');
  expect(mappings).toContain('physnet1:br-ex');
}

function waitForReplies(): Promise<true> {
  const ping = async () => (await outside('ping -c 1 -w 3 "$1" || true', floatingIP)).includes('bytes from');
  return waitFor('a reply from the floating IP', 60, ping);
}

/** Pings the floating IP ten times a second. Returns the longest time without a reply from the start of `change`. */
async function measureGap(change: () => Promise<void>): Promise<number> {
  const ping = spawn('ip', [...outsideCommand, 'ping', '-n', '-D', '-i', '0.1', floatingIP]);
  onTestFinished(() => void ping.kill());
  const times = [Date.now() / 1000];
  createInterface(ping.stdout).on('line', (line) => {
    if (line.includes('bytes from')) times.push(Number.parseFloat(line.slice(1)));
  });
  await change();
  const count = times.length + 30;
  await waitFor('replies', 60, async () => times.length >= count);
  ping.kill();
  return Math.max(...times.slice(1).map((time, index) => time - times[index]!));
}

function waitForReadyNodes(nodes: readonly string[]): Promise<true> {
  const hasReadyNodes = async () => {
    const pods = await listObjects(namespace, 'pods', '-l', 'app.kubernetes.io/component=controller');
    const ready = pods.filter(isReady).map((pod) => (pod['spec'] as { nodeName: string }).nodeName);
    return ready.toSorted().join() === nodes.join();
  };
  return waitFor(`ovn-controller to be ready on [${nodes.join()}]`, 120, hasReadyNodes, 2000);
}

function waitForReason(type: string, reason: string): Promise<Condition> {
  const findCondition = async () => {
    const status = (await getObject(namespace, 'ovnnetwork', ovn))?.['status'] as { conditions: Condition[] };
    return status.conditions.find((condition) => condition.type === type && condition.reason === reason);
  };
  return waitFor(`the condition ${type} to have the reason ${reason}`, 240, findCondition, 2000);
}
