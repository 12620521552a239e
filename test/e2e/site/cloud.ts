/**
 * The reference cloud with what a site adds to it: QEMU instances, an external network, further services and site
 * settings. This host is its only node. The network namespace `oso-outside` is the world outside the cloud.
 */
import { randomUUID } from 'node:crypto';
import { testBranding } from '../../support/branding.ts';
import { RealCeph } from '../../support/real-ceph.ts';
import { externalNetwork, guestFlavor, guestImageScript, openstack } from '../guest/cloud.ts';
import type { OpenStackResource, PublicClient } from '../support/gateway.ts';
import { getObject, kubectl, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { runClusterScript } from '../support/node.ts';
import { connectToReferenceCloud, deployReferenceCloud, type ReferenceCloud } from '../support/reference-cloud.ts';
import { allTestedReleases } from '../support/releases.ts';
import { keystoneWithFastHashes } from '../support/tempest.ts';
import { prepareServiceSettings } from './service-settings.ts';

export interface SiteCloud extends ReferenceCloud {
  /** The ID of the network from which floating IPs are allocated. */
  readonly externalNetworkID: string;
}

/** With its default CPU request, the operator can lose its Lease while fifty Pods start on two cores. */
const chartValues = ['clouds.allowPrivileged=true', 'cpuRequest=400m'];

export const vendorData = { 'cloud-init': '#cloud-config\nruncmd: [echo "$HOME" café]\n' };

/** Prepares the node and the servers outside the cloud, and returns the fields that differ from the reference cloud. */
async function prepareSite(): Promise<object> {
  runClusterScript('images/build.sh', '--guest', ...allTestedReleases);
  runClusterScript('images/load.sh');
  runClusterScript('physical-network.sh', '1');
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  await kubectl(['label', 'namespace', namespace, '--overwrite', 'pod-security.kubernetes.io/enforce=privileged']);
  const roles = [`network=${namespace}.${controlPlaneName}-ovn`, `compute=${namespace}.${controlPlaneName}-nova`];
  await kubectl(['label', 'node', 'node1', '--overwrite', ...roles.map((role) => `openstack.k8s.io/${role}`)]);
  return {
    networkPolicy: { nodeCIDRs: ['10.88.0.1/32'] },
    nodeGroups: [
      {
        name: 'default',
        roles: ['compute', 'gateway'],
        migrationCIDR: '10.91.0.0/24',
        networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'uplink0' }],
      },
    ],
    ...(await prepareServiceSettings()),
    neutron: { providerNetworks: [{ name: 'physnet1' }] },
    keystone: keystoneWithFastHashes,
    designate: { componentReplicas: { dns: 2 } },
    octavia: {},
    nova: { virtType: 'qemu', rbd: {}, vendorData },
    horizon: {
      branding: testBranding,
      sessionTimeout: '30m',
      signInDomains: ['Default', 'staff'],
      launchDefaults: { createVolume: false },
    },
  };
}

/** Deploys the cloud with the image `guest`, a flavor and an external network. Reuses a cloud that exists. */
export async function ensureSiteCloud(): Promise<SiteCloud> {
  const isDeployed = await getObject(namespace, 'namespace', namespace);
  const cloud = isDeployed
    ? await connectToReferenceCloud(new RealCeph())
    : await deployReferenceCloud({ chartValues, prepare: prepareSite });
  const [existing] = await cloud.admin.json<OpenStackResource[]>('GET', 'network/v2.0/networks?name=public');
  return { ...cloud, externalNetworkID: existing?.id ?? (await createSharedResources(cloud.admin)) };
}

/** Returns the ID of the external network. */
async function createSharedResources(admin: PublicClient): Promise<string> {
  await openstack(guestImageScript, namespace);
  // A member can boot from an image only with a flavor that has a disk.
  await admin.json('POST', 'compute/flavors', { flavor: { ...guestFlavor, disk: 1 } });
  const { id } = await admin.json('POST', 'network/v2.0/networks', { network: externalNetwork.network });
  await admin.json('POST', 'network/v2.0/subnets', { subnet: { ...externalNetwork.subnet, network_id: id } });
  return id;
}

export interface ProjectNetwork {
  readonly id: string;
  readonly subnetID: string;
  /** The ID of a security group that admits all traffic. */
  readonly securityGroupID: string;
}

/** Creates a network of the member, with a router to the external network. */
export async function createRoutedNetwork({ member, externalNetworkID }: SiteCloud): Promise<ProjectNetwork> {
  const create = (type: string, fields: object) =>
    member.json('POST', `network/v2.0/${type.replaceAll('_', '-')}s`, { [type]: fields });
  const name = randomUUID();
  const { id } = await create('network', { name });
  const subnet = await create('subnet', { network_id: id, ip_version: 4, cidr: '10.1.0.0/24' });
  const router = await create('router', { name, external_gateway_info: { network_id: externalNetworkID } });
  await member.json('PUT', `network/v2.0/routers/${router.id}/add_router_interface`, { subnet_id: subnet.id });
  const group = await create('security_group', { name });
  await create('security_group_rule', { security_group_id: group.id, direction: 'ingress' });
  return { id, subnetID: subnet.id, securityGroupID: group.id };
}

export interface Guest {
  readonly id: string;
  readonly portID: string;
  /** The fixed IP address. */
  readonly address: string;
}

/**
 * Boots the test guest as the member, and waits until it has started its servers.
 *
 * @param fields Further fields of the server, such as `user_data`.
 */
export async function bootGuest({ member }: SiteCloud, network: ProjectNetwork, fields: object = {}): Promise<Guest> {
  const { images } = await member.json<{ images: OpenStackResource[] }>('GET', 'image/v2/images?name=guest');
  const server = {
    name: 'guest',
    imageRef: images[0]?.id,
    flavorRef: guestFlavor.id,
    networks: [{ uuid: network.id }],
    security_groups: [{ name: network.securityGroupID }],
    ...fields,
  };
  const { id } = await member.json('POST', 'compute/servers', { server });
  await member.waitForStatus(`compute/servers/${id}`, 'ACTIVE');
  const readConsole = () => member.json<string>('POST', `compute/servers/${id}/action`, { 'os-getConsoleOutput': {} });
  await waitFor(`instance ${id} to boot`, 180, async () => (await readConsole()).includes('GUEST ready'), 3000);
  type Port = OpenStackResource & { fixed_ips: { ip_address: string }[] };
  const [port] = await member.json<Port[]>('GET', `network/v2.0/ports?device_id=${id}`);
  return { id, portID: port?.id ?? '', address: port?.fixed_ips[0]?.ip_address ?? '' };
}

/**
 * Allocates a floating IP as the member, and associates it with a port.
 *
 * @param fields Further fields of the floating IP, such as `dns_name`.
 */
export async function createFloatingIP(cloud: SiteCloud, portID: string, fields: object = {}) {
  const floatingip = { floating_network_id: cloud.externalNetworkID, port_id: portID, ...fields };
  const created = await cloud.member.json('POST', 'network/v2.0/floatingips', { floatingip });
  return { id: created.id, address: String(created['floating_ip_address']) };
}
