/**
 * A cloud with real instances on several nodes, shared by the data plane tests. The host runs the control plane. The
 * network namespace `oso-outside` is the world outside the cloud (see `cluster/physical-network.sh`).
 */
import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Agent, fetch } from 'undici';
import { onTestFinished } from 'vitest';
import { toolCacheDir } from '../../support/tools.ts';
import { allowPrivilegedPods, installOperator, readSecretData, waitForCondition } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, waitFor } from '../support/kubectl.ts';
import { runClusterScript } from '../support/node.ts';
import { runOpenStackScript } from '../support/openstack.ts';
import { allTestedReleases } from '../support/releases.ts';
import { ENABLED_LABEL } from '../../../src/machines/openstack/operator.ts';

export const namespace = 'dataplane';
export const cloudName = 'cloud';
export const controlPlane = `openstackcontrolplane/${cloudName}`;

/** These nodes run instances and are gateways. */
export const computeNodes = ['node2', 'node3'] as const;
/** This node is a gateway without instances. Failover needs a third gateway. */
export const networkOnlyNode = 'node4';
export const outsideAddress = '203.0.113.1';
export const dnsServer = '203.0.113.53';

const numberOf = (node: string): string => node.replace('node', '');

export const nodeGroups = [
  {
    name: 'default',
    roles: ['gateway'],
    tunnelInterface: 'tunnel0',
    networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'uplink0' }],
  },
  {
    name: 'edge',
    selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: computeNodes }] },
    roles: ['compute', 'gateway'],
    availabilityZone: 'zone-a',
    migrationCIDR: '10.92.0.0/24',
    tunnelInterface: 'tunnel0',
    networkMappings: [
      { providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'uplink0' },
      { providerNetwork: 'datacenter', bridge: 'br-vlan', interface: 'trunk0' },
    ],
  },
] as const;

const spec = {
  ovnNetwork: {},
  nova: { virtType: 'qemu' },
  neutron: { providerNetworks: [{ name: 'physnet1' }, { name: 'datacenter', mtu: 1400 }], dnsServers: [dnsServer] },
  nodeGroups,
};

/**
 * Deploys the cloud with an image, a flavor, and a tenant network behind a router. Reuses everything that exists.
 *
 * @param prepare Runs when the namespace exists, and returns fields that replace those of the default spec.
 * @param nodes The nodes to start and label.
 */
export async function ensureCloud(
  prepare?: () => Promise<object>,
  nodes: readonly string[] = [...computeNodes, networkOnlyNode],
): Promise<void> {
  if ((await getObject(namespace, 'node', nodes.at(-1) ?? '')) === undefined) loadGuestImages(...nodes);
  powerOn(...nodes);
  if ((await getObject(namespace, 'namespace', namespace)) === undefined) await deployControlPlane(nodes, prepare);
  await waitForCondition(namespace, controlPlane, 'Ready', 540);
  const { routers } = await api<{ routers: unknown[] }>('network', 'GET', '/routers?name=router');
  if (routers.length === 0) await createSharedResources();
}

/** Builds and loads the images with libvirt. Call it before `nodes` first start. */
export function loadGuestImages(...nodes: readonly string[]): void {
  runClusterScript('images/build.sh', '--guest', ...allTestedReleases);
  runClusterScript('images/load.sh');
  // Discard the instances and the bridges of earlier runs. The nodes then also get a fresh copy of the images.
  for (const node of nodes) rmSync(join(toolCacheDir, `node-${numberOf(node)}`), { recursive: true, force: true });
}

/** Applies a merge patch to the spec of the control plane. */
export const patchSpec = (changes: object) =>
  kubectl(['patch', '-n', namespace, controlPlane, '--type=merge', '-p', JSON.stringify({ spec: changes })]);

/** Starts nodes that are not running, and connects them to the physical network. */
export function powerOn(...nodes: readonly string[]): void {
  for (const script of ['node-join.sh', 'physical-network.sh']) runClusterScript(script, ...nodes.map(numberOf));
}

async function deployControlPlane(nodes: readonly string[], prepare?: () => Promise<object>): Promise<void> {
  const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'privileged' };
  await applyObject({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } });
  // Keep the control plane on the host, so that the tests can disconnect the other nodes.
  await kubectl(['taint', 'node', ...nodes, '--overwrite', 'dataplane:PreferNoSchedule']);
  await kubectl(['label', 'node', ...nodes, '--overwrite', `openstack.k8s.io/network=${namespace}.${cloudName}-ovn`]);
  await kubectl([
    'label',
    'node',
    ...computeNodes.filter((node) => nodes.includes(node)),
    '--overwrite',
    `openstack.k8s.io/compute=${namespace}.${cloudName}-nova`,
  ]);
  // A cluster that already has the CRDs has an operator, which may be a process on the host.
  if ((await getObject(namespace, 'crd', 'novas.openstack.k8s.io')) === undefined) {
    await installOperator();
    await allowPrivilegedPods(namespace);
  }
  const metadata = { name: cloudName, namespace };
  await applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata,
    spec: { ...spec, ...(await prepare?.()) },
  });
}

/**
 * Creates the public image `guest`. The script clears the kernel's boot sector signature, which QEMU does not need.
 * During a live migration, Nova would mistake the kernel for a disk with an invalid partition table and reject it.
 */
export const guestImageScript = `cd /usr/share/guest; head -c 8388608 /dev/zero >/tmp/disk
     cp vmlinuz /tmp; dd if=/dev/zero of=/tmp/vmlinuz bs=1 seek=510 count=2 conv=notrunc status=none
     kernel=$(openstack image create --public --disk-format aki --container-format aki --file /tmp/vmlinuz kernel -f value -c id)
     ramdisk=$(openstack image create --public --disk-format ari --container-format ari --file initrd ramdisk -f value -c id)
     openstack image create --public --disk-format raw --container-format bare --file /tmp/disk guest \\
       --property kernel_id=$kernel --property ramdisk_id=$ramdisk --property os_command_line='console=ttyS0 panic=1 no_timer_check'`;
export const guestFlavor = { id: 'tiny', name: 'tiny', ram: 128, disk: 0, vcpus: 1 };

/** The fields of the flat provider network `public` and of its subnet. */
export const externalNetwork = {
  network: {
    name: 'public',
    'router:external': true,
    'provider:network_type': 'flat',
    'provider:physical_network': 'physnet1',
  },
  subnet: {
    ip_version: 4,
    cidr: '203.0.113.0/24',
    gateway_ip: outsideAddress,
    enable_dhcp: false,
    allocation_pools: [{ start: '203.0.113.100', end: '203.0.113.250' }],
  },
};

/** Creates the image `guest` and the flavor `tiny`. */
export async function createGuestImageAndFlavor(): Promise<void> {
  await openstack(guestImageScript);
  await api('compute', 'POST', '/flavors', { flavor: guestFlavor });
}

async function createSharedResources(): Promise<void> {
  await createGuestImageAndFlavor();
  const external = await createNetwork(externalNetwork.network, externalNetwork.subnet);
  const tenant = await createNetwork({ name: 'private' }, { cidr: '10.1.0.0/24' });
  await allowAllIngress((await create('security_group', { name: 'open' })).id);
  const router = await create('router', { name: 'router', external_gateway_info: { network_id: external.id } });
  await api('network', 'PUT', `/routers/${router.id}/add_router_interface`, { subnet_id: tenant.subnetId });
}

/** An image that has the boot files of the test guest in `/usr/share/guest`. */
export const guestFilesImage = 'quay.io/openstack.kolla/nova-ssh:2026.1-ubuntu-noble';

/** Runs a script with the `openstack` CLI in the image that has the guest's boot files. Returns its output. */
export async function openstack(script: string, inNamespace = namespace): Promise<string> {
  const options = { keystone: `${cloudName}-keystone`, image: guestFilesImage };
  const { ok, text } = await runOpenStackScript(inNamespace, script, options);
  if (!ok) throw new Error(`the script failed: ${text}`);
  return text.trim();
}

const endpoints = {
  identity: ['keystone-api', '13000/v3'],
  image: ['glance-api', '13292/v2'],
  network: ['neutron-server', '13696/v2.0'],
  compute: ['nova-api', '13774/v2.1'],
  volume: ['cinder-api', '13776/v3'],
  orchestration: ['heat-api', '13004/v1'],
  keyManager: ['barbican-api', '13311/v1'],
} as const;

const microversions = 'compute 2.96,volume 3.42';
const dispatchers = new Map<string, Agent>();
let userToken: Promise<string> | undefined;

/** Discards the cached Service addresses and token. Call it after the cloud has been recreated or restored. */
export function resetApiClient(): void {
  dispatchers.clear();
  userToken = undefined;
}

/** The host can reach the address of a Service, but cannot resolve its name. */
async function connectToService(name: string): Promise<Agent> {
  const read = (object: string, path: string) => kubectl(['get', '-n', namespace, object, '-o', `jsonpath={${path}}`]);
  const address = await read(`service/${cloudName}-${name}`, '.spec.clusterIP');
  const ca = await read(`keystone/${cloudName}-keystone`, '.status.certificate.caBundle');
  return new Agent({
    pipelining: 0,
    connect: { ca, lookup: (_host, _options, callback) => callback(null, [{ address, family: 4 }]) },
  });
}

async function send(service: keyof typeof endpoints, method: string, path: string, body?: object, token = '') {
  const [name, portAndPath] = endpoints[service];
  const dispatcher = dispatchers.get(name) ?? (await connectToService(name));
  dispatchers.set(name, dispatcher);
  const response = await fetch(`https://${cloudName}-${name}.${namespace}.svc:${portAndPath}${path}`, {
    dispatcher,
    method,
    headers: { 'Content-Type': 'application/json', 'X-Auth-Token': token, 'OpenStack-API-Version': microversions },
    ...(body && { body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${method} ${path}: HTTP ${response.status} ${await response.text()}`);
  return response;
}

async function issueToken(): Promise<string> {
  const { password } = await readSecretData(namespace, `${cloudName}-keystone-admin-password`);
  return logIn('admin', password ?? '');
}

async function logIn(name: string, password: string): Promise<string> {
  const admin = { name: 'admin', domain: { id: 'default' } };
  const identity = { methods: ['password'], password: { user: { ...admin, name, password } } };
  const response = await send('identity', 'POST', '/auth/tokens', { auth: { identity, scope: { project: admin } } });
  return response.headers.get('X-Subject-Token') ?? '';
}

/** Makes `api` use a new user that has only the role `member` in the project of the shared resources. */
export async function actAsMember(): Promise<void> {
  const [name, password] = [`member-${randomUUID()}`, `Aa1-${randomUUID()}`];
  const findId = async (type: string, query: string) =>
    (await api<Record<string, { id: string }[]>>('identity', 'GET', `/${type}?name=${query}`))[type]?.[0]?.id;
  const { user } = await api<{ user: { id: string } }>('identity', 'POST', '/users', { user: { name, password } });
  const [project, role] = [await findId('projects', 'admin'), await findId('roles', 'member')];
  await api('identity', 'PUT', `/projects/${project}/users/${user.id}/roles/${role}`);
  userToken = logIn(name, password);
}

/** Calls an OpenStack API as the admin user, which is much faster than the CLI. Throws on an error status. */
export async function api<Result = unknown>(
  service: keyof typeof endpoints,
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: object,
): Promise<Result> {
  const response = await send(service, method, path, body, await (userToken ??= issueToken()));
  const text = await response.text();
  // Heat acknowledges an update with an HTML page.
  const isHtml = response.headers.get('Content-Type')?.startsWith('text/html') === true;
  return (text === '' || isHtml ? undefined : JSON.parse(text)) as Result;
}

/** Returns the body of a response that is not JSON. */
export async function apiText(service: keyof typeof endpoints, path: string): Promise<string> {
  return (await send(service, 'GET', path, undefined, await (userToken ??= issueToken()))).text();
}

const collectionOf = (type: string): string => `/${type.replaceAll('_', '-')}s`;

/** Creates a Neutron resource, such as a `port`. */
export async function create<Fields = object>(type: string, fields: object): Promise<Fields & { id: string }> {
  const result = await api<Record<string, Fields & { id: string }>>('network', 'POST', collectionOf(type), {
    [type]: fields,
  });
  return result[type]!;
}

/** Returns the first Neutron resource that matches a query, such as `name=public`. Throws if there is none. */
export async function find<Fields = object>(type: string, query: string): Promise<Fields & { id: string }> {
  const result = await api<Record<string, (Fields & { id: string })[]>>(
    'network',
    'GET',
    `${collectionOf(type)}?${query}`,
  );
  const found = result[`${type}s`]?.[0];
  if (found === undefined) throw new Error(`no ${type} matches ${query}`);
  return found;
}

export async function createNetwork(network: object, subnet: object): Promise<{ id: string; subnetId: string }> {
  const { id } = await create('network', network);
  return { id, subnetId: (await create('subnet', { network_id: id, ip_version: 4, ...subnet })).id };
}

export function allowAllIngress(securityGroupId: string): Promise<{ id: string }> {
  return create('security_group_rule', { security_group_id: securityGroupId, direction: 'ingress' });
}

export interface Instance {
  readonly id: string;
  readonly portId: string;
  /** The fixed IP address. */
  readonly address: string;
}

interface BootOptions {
  /** Only an administrator can select the node. */
  readonly host?: string | undefined;
  readonly network?: string;
  readonly securityGroup?: string;
  /** The ID of a volume to boot from instead of the image. */
  readonly bootVolume?: string;
}

/** Boots an instance on a node, and waits until the guest has started its servers. */
export async function bootInstance(
  name: string,
  { host, network = 'private', securityGroup = 'open', bootVolume }: BootOptions,
): Promise<Instance> {
  const { images } = await api<{ images: { id: string }[] }>('image', 'GET', '/images?name=guest');
  const networks = [{ uuid: (await find('network', `name=${network}`)).id }];
  const server = {
    name,
    host,
    networks,
    ...(bootVolume === undefined
      ? { imageRef: images[0]?.id }
      : {
          block_device_mapping_v2: [
            { uuid: bootVolume, source_type: 'volume', destination_type: 'volume', boot_index: 0 },
          ],
        }),
    flavorRef: 'tiny',
    security_groups: [{ name: securityGroup }],
  };
  const { id } = (await api<{ server: { id: string } }>('compute', 'POST', '/servers', { server })).server;
  const isReady = async (): Promise<boolean> => {
    const { status, fault } = (
      await api<{ server: { status: string; fault?: object } }>('compute', 'GET', `/servers/${id}`)
    ).server;
    if (status === 'ERROR') throw new Error(`instance ${name} failed: ${JSON.stringify(fault)}`);
    return status === 'ACTIVE' && (await consoleLog(id)).includes('GUEST ready');
  };
  await waitFor(`instance ${name} to boot`, 180, isReady, 3000);
  const port = await find<{ fixed_ips: { ip_address: string }[] }>('port', `device_id=${id}`);
  return { id, portId: port.id, address: port.fixed_ips[0]?.ip_address ?? '' };
}

export async function consoleLog(id: string): Promise<string> {
  return (await api<{ output: string }>('compute', 'POST', `/servers/${id}/action`, { 'os-getConsoleOutput': {} }))
    .output;
}

/** Gives an instance a floating IP address and returns it. */
export async function addFloatingIP({ portId }: Instance): Promise<string> {
  const fields = { floating_network_id: (await find('network', 'name=public')).id, port_id: portId };
  return (await create<{ floating_ip_address: string }>('floatingip', fields)).floating_ip_address;
}

/** Deletes an instance and its floating IP addresses, and waits until it no longer exists. */
export async function deleteInstance({ id, portId }: Instance): Promise<void> {
  const { floatingips } = await api<{ floatingips: { id: string }[] }>(
    'network',
    'GET',
    `/floatingips?port_id=${portId}`,
  );
  for (const floatingIP of floatingips) await api('network', 'DELETE', `/floatingips/${floatingIP.id}`);
  await api('compute', 'DELETE', `/servers/${id}`);
  const isDeleted = async () =>
    (await api<{ servers: unknown[] }>('compute', 'GET', `/servers?uuid=${id}`)).servers.length === 0;
  await waitFor(`instance ${id} to be deleted`, 60, isDeleted, 1000);
}

/** The arguments of `ip` that run a command outside the cloud. */
export const outsideCommand = ['netns', 'exec', 'oso-outside'];

/** Runs a Bash script outside the cloud and returns its output. Rejects if the script fails. */
export async function outside(script: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)('ip', [...outsideCommand, 'bash', '-ec', script, 'bash', ...args])).stdout;
}

/** Runs a shell command in a guest that is reachable from outside, and returns its output and error output. */
export function guestExec(address: string, command: string): Promise<string> {
  const connect = 'exec 3<>"/dev/tcp/$0/7000"; echo "{ $1; } 2>&1; exit" >&3; cat <&3';
  return outside('timeout 60 bash -ec "$@"', connect, address, command);
}

export async function runInOpenVSwitch(node: string, script: string, inNamespace = namespace): Promise<string> {
  const selectors = ['-l', 'app.kubernetes.io/component=ovs', `--field-selector=spec.nodeName=${node}`];
  const pod = (await kubectl(['get', 'pods', '-n', inNamespace, ...selectors, '-o', 'name'])).trim();
  return kubectl(['exec', '-n', inNamespace, pod, '-c', 'openvswitch-vswitchd', '--', 'sh', '-ec', script]);
}

/**
 * Gives the outside an address on a VLAN, and returns a function that removes it. Some kernels have no VLAN devices, so
 * the Open vSwitch of `node` acts as a physical switch with a trunk port and the port `access`. The cloud must not use
 * the interface `trunk0` of that node.
 */
export async function connectOutsideToVlan(
  vlan: number,
  address: string,
  node: string = networkOnlyNode,
  inNamespace = namespace,
): Promise<() => Promise<void>> {
  await outside(
    `read -r pid _ <"$1"
     ip link add vlan up type veth peer name access netns "$(pgrep -P "$pid")"
     ethtool --offload vlan tx off; ip address add "$2" dev vlan`,
    join(toolCacheDir, 'clusters', 'node', 'run', `${node}.pid`),
    address,
  );
  await runInOpenVSwitch(
    node,
    `ip link set trunk0 up; ip link set access up
     ovs-vsctl add-br br-switch -- set Bridge br-switch datapath_type="$(cat /run/openvswitch/datapath)" \\
       -- add-port br-switch trunk0 -- add-port br-switch access tag=${vlan}`,
    inNamespace,
  );
  return async () => {
    await runInOpenVSwitch(node, 'ovs-vsctl --if-exists del-br br-switch', inNamespace);
    await outside('ip link delete vlan');
  };
}

/** The flags with which Tempest boots the test guest and logs in to it. */
export const tempestGuestFlags = ['--image', 'guest', '--ssh-user', 'root'];

/** Lets Tempest reach floating IPs from the host, where it also reaches the APIs. The link exists during the test. */
export async function connectHostToExternalNetwork(): Promise<void> {
  const onHost = (script: string) => void execFileSync('bash', ['-ec', script], { stdio: 'pipe' });
  onHost('ip link add oso-uplink up type veth peer name host netns oso-outside');
  onTestFinished(() => onHost('ip link delete oso-uplink'));
  // The userspace datapath of Open vSwitch does not compute offloaded checksums.
  onHost('ethtool --offload oso-uplink tx off; ip address add 203.0.113.2/24 dev oso-uplink');
  await outside('ip link set host master uplink up');
}
