/** Creates the first instance as a project member. Each step uses what an earlier run has created. */
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { waitUntil } from '../installation.ts';
import type { Session } from '../session.ts';
import type { OpenStackApi, ServiceType } from '../../cli/openstack-api.ts';

export interface FirstInstanceRequest {
  readonly image: string;
  readonly flavor: string;
  readonly externalNetwork: string;
  readonly publicKey: string;
}

interface Item {
  readonly id: string;
  readonly name?: string;
  readonly status?: string;
  readonly fault?: { readonly message: string };
  readonly floating_ip_address?: string;
  readonly os_admin_user?: string;
}

/** The name of the instance, and of all objects that belong to it. */
export const firstName = 'first';

/** Returns the destination for `ssh`. */
export async function createFirstInstance(
  session: Session,
  api: OpenStackApi,
  request: FirstInstanceRequest,
): Promise<string> {
  const pathOf = (service: ServiceType, type: string): string =>
    `${{ network: '/v2.0', image: '/v2', compute: '', 'block-storage': '' }[service]}/${type.replaceAll('_', '-')}s`;
  const list = async (service: ServiceType, type: string, filter: Record<string, string>): Promise<Item[]> => {
    const page = await api<Record<string, Item[]>>(service, `${pathOf(service, type)}?${new URLSearchParams(filter)}`);
    // Nova treats a name as a pattern, and does not filter flavors.
    return page[`${type}s`]!.filter(({ name }) => filter['name'] === undefined || name === filter['name']);
  };
  const get = async (service: ServiceType, type: string, filter: Record<string, string>): Promise<Item> => {
    const [item] = await list(service, type, filter);
    if (item === undefined) throw new Error(`The project has no ${type} with ${JSON.stringify(filter)}.`);
    return item;
  };
  const ensure = async (
    service: ServiceType,
    type: string,
    fields: object,
    key: Record<string, string> = { name: firstName },
  ) =>
    (await list(service, type, key))[0] ??
    (await api<Record<string, Item>>(service, pathOf(service, type), { [type]: { ...key, ...fields } }))[type]!;
  const waitForStatus = (service: ServiceType, type: string, { id }: Item, wanted: readonly string[]): Promise<void> =>
    waitUntil(`the ${type} ${firstName} is ${wanted[0]}`, session, async () => {
      const { status = '', fault } = (await api<Record<string, Item>>(service, `${pathOf(service, type)}/${id}`))[
        type
      ]!;
      if (wanted.includes(status)) return true;
      if (/^(error|shutoff|paused|suspended|shelved)/i.test(status))
        throw new Error(
          sanitizeForTerminal(
            `The ${type} ${firstName} has the status ${status}. ${fault ? `${fault.message} ` : ''}Repair or delete it, and run the command again.`,
          ),
        );
      return false;
    });

  const [image, flavor, external, volume, network, group] = await Promise.all([
    get('image', 'image', { name: request.image }),
    get('compute', 'flavor', { name: request.flavor }),
    get('network', 'network', { name: request.externalNetwork }),
    ensure('block-storage', 'volume', { size: 1 }),
    ensure('network', 'network', {}),
    ensure('network', 'security_group', {}),
  ]);
  const subnet = await ensure('network', 'subnet', { network_id: network.id, ip_version: 4, cidr: '192.168.100.0/24' });
  const router = await ensure('network', 'router', { external_gateway_info: { network_id: external.id } });
  if ((await list('network', 'port', { device_id: router.id, network_id: network.id })).length === 0)
    await api('network', `/v2.0/routers/${router.id}/add_router_interface`, { subnet_id: subnet.id }, 'PUT');
  const rule = { security_group_id: group.id, direction: 'ingress' };
  await ensure(
    'network',
    'security_group_rule',
    { port_range_min: 22, port_range_max: 22 },
    { ...rule, protocol: 'tcp' },
  );
  await ensure('network', 'security_group_rule', {}, { ...rule, protocol: 'icmp' });
  const { keypairs } = await api<{ keypairs: { keypair: Item }[] }>('compute', '/os-keypairs');
  if (!keypairs.some(({ keypair }) => keypair.name === firstName))
    await api('compute', '/os-keypairs', { keypair: { name: firstName, public_key: request.publicKey } });

  await waitForStatus('block-storage', 'volume', volume, ['available', 'in-use']);
  const server = await ensure('compute', 'server', {
    imageRef: image.id,
    flavorRef: flavor.id,
    key_name: firstName,
    networks: [{ uuid: network.id }],
    security_groups: [{ name: group.id }],
    block_device_mapping_v2: [
      { uuid: image.id, source_type: 'image', destination_type: 'local', boot_index: 0, delete_on_termination: true },
      { uuid: volume.id, source_type: 'volume', destination_type: 'volume', boot_index: -1 },
    ],
  });
  await waitForStatus('compute', 'server', server, ['ACTIVE']);
  const port = await get('network', 'port', { device_id: server.id, network_id: network.id });
  const address = await ensure('network', 'floatingip', { floating_network_id: external.id }, { port_id: port.id });
  return `${image.os_admin_user ?? 'root'}@${address.floating_ip_address}`;
}
