/** Translates the spec into the JSON that each script reads. The field names are those of the OpenStack APIs. */

import { maskAddressRange } from '../../../kube/ip-address.ts';
import { omitUndefined } from '../../../kube/object.ts';
import { parseQuantity, type Quantity } from '../../../kube/quantity.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { scratchVolumeSource } from '../../resources/pods/scratch-volumes.ts';
import type { InventorySpec } from './spec.ts';

type Scope = RenderContext<InventorySpec>;

const [MiB, GiB] = [2 ** 20, 2 ** 30];
const toUnits = (size: Quantity | undefined, unit: number) =>
  size === undefined ? undefined : Math.ceil(Number(parseQuantity(size)) / unit);

/** The rights of these roles end at the project. Any other role might apply to the whole cloud, as `admin` does. */
const projectRoles = ['reader', 'member', 'manager'];

const isRoleAllowed = ({ settings }: Scope, role: string): boolean =>
  [...projectRoles, ...settings.allowedRoles].includes(role);

/** No other user of the operator has an `@` in its name, so an account can never get the user of a service. */
export const accountUser = (scope: Pick<Scope, 'name'>, account: string): string => `${account}@${scope.name}`;

/** Returns the declared role assignments, including those of the accounts. `entry` is their path in the spec. */
function listAssignments(scope: Scope) {
  const { projects, accounts } = scope.cr.spec;
  return [
    ...projects.flatMap(({ name: project, roleAssignments }) =>
      roleAssignments.map(({ user, group = '', domain, role }) => ({
        entry: `projects[${project}]`,
        project,
        actor: { type: user === undefined ? 'group' : 'user', name: user ?? group, domain },
        role,
      })),
    ),
    ...accounts.flatMap(({ name, project, roles }) =>
      roles.map((role) => ({
        entry: `accounts[${name}]`,
        project,
        actor: { type: 'user', name: accountUser(scope, name) },
        role,
      })),
    ),
  ];
}

/** Describes the role assignments that the Job does not receive. */
export const listRefusedAssignments = (scope: Scope): string[] =>
  listAssignments(scope).flatMap(({ entry, role }) =>
    isRoleAllowed(scope, role) ? [] : `spec.${entry}: the role '${role}' is not allowed`,
  );

/** The Job never receives a refused role, so it also revokes a role that is no longer allowed. */
export function buildIdentityRequest(scope: Scope) {
  const { projects, accounts } = scope.cr.spec;
  return {
    projects: projects.map(({ name, description, adopt }) => ({ name, adopt, fields: { description } })),
    accounts: accounts.map(({ name }) => name),
    assignments: listAssignments(scope).filter(({ role }) => isRoleAllowed(scope, role)),
  };
}

export function listQuotas({ projects }: InventorySpec) {
  return projects.flatMap(({ name: project, quotas }) =>
    Object.entries({
      compute: { instances: quotas.instances, cores: quotas.vcpus, ram: toUnits(quotas.memorySize, MiB) },
      network: {
        network: quotas.networks,
        subnet: quotas.subnets,
        port: quotas.ports,
        router: quotas.routers,
        floatingip: quotas.floatingIPs,
        security_group: quotas.securityGroups,
        security_group_rule: quotas.securityGroupRules,
      },
      block_storage: {
        volumes: quotas.volumes,
        snapshots: quotas.snapshots,
        gigabytes: toUnits(quotas.volumeSize, GiB),
      },
    })
      .map(([service, limits]) => ({ project, service, limits: omitUndefined(limits) }))
      .filter(({ limits }) => Object.keys(limits).length > 0),
  );
}

export function hasCinder(scope: Scope): boolean {
  const controlPlane: StoredResource<{ cinder?: object }> | undefined = scope.dependency('controlPlane').object;
  return controlPlane?.spec?.cinder !== undefined;
}

const isQuotaSupported = (scope: Scope, service: string): boolean => service !== 'block_storage' || hasCinder(scope);

/** Describes the quotas that the Job does not receive. */
export const listRefusedQuotas = (scope: Scope): string[] =>
  listQuotas(scope.cr.spec).flatMap(({ project, service }) =>
    isQuotaSupported(scope, service) ? [] : `spec.projects[${project}].quotas: the control plane has no Cinder`,
  );

export function buildResourcesRequest(scope: Scope) {
  const { spec } = scope.cr;
  return {
    flavors: spec.flavors.map(({ name, vcpus, memorySize, diskSize, properties, adopt }) => ({
      name,
      adopt,
      properties,
      fixed: { vcpus, ram: toUnits(memorySize, MiB), disk: toUnits(diskSize, GiB) ?? 0, is_public: true },
    })),
    networks: spec.networks.map(({ name, providerNetwork, vlanID, routerExternal, shared, subnets, adopt }) => ({
      name,
      adopt,
      fixed: {
        'provider:network_type': vlanID === undefined ? 'flat' : 'vlan',
        'provider:physical_network': providerNetwork,
        'provider:segmentation_id': vlanID,
      },
      fields: { 'router:external': routerExternal, shared },
      subnets: subnets.map((subnet) => ({
        name: subnet.name,
        adopt,
        fixed: {
          // Neutron stores the range without host bits.
          cidr: maskAddressRange(subnet.cidr),
          ip_version: subnet.cidr.includes(':') ? 6 : 4,
          ipv6_address_mode: subnet.ipv6AddressMode,
        },
        fields: {
          gateway_ip: subnet.gateway,
          enable_dhcp: subnet.dhcp,
          allocation_pools: subnet.allocationPools,
          dns_nameservers: subnet.dnsServers,
        },
      })),
    })),
    aggregates: spec.aggregates,
    quotas: listQuotas(spec).filter(({ service }) => isQuotaSupported(scope, service)),
  };
}

export function buildImagesRequest({ cr: { spec } }: Scope) {
  return { images: spec.images, maxBytes: toUnits(scratchVolumeSource(spec).sizeLimit, 1) };
}
