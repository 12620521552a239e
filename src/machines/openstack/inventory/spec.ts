/** The spec of an OpenStackInventory. */

import * as z from 'zod';
import type { CelValidationRule } from '../../engine/kind.ts';
import {
  celValidations,
  durationField,
  objectNameField,
  labelNameField,
  patternStringField,
  singleLineField,
  withoutCelRules,
} from '../../resources/field-validation.ts';
import { scratchSizeField } from '../../resources/pods/scratch-volumes.ts';
import { deletionPolicyField } from '../config/spec-fields.ts';
import { monitorAccountName } from '../monitor/result.ts';
import { providerNetworkNameField } from '../nodes/ovn-client.ts';
import { objectStoreUser } from '../service/object-store-spec.ts';
import { immutableField } from '../../engine/protected-field.ts';

const nameField = singleLineField('the name', 64);

/** MariaDB ignores accents when it compares names, so a name with other characters could select a reserved one. */
const namePattern = /^[!-~]([ -~]*[!-~])?$/;
const nameMessage = 'the name must contain only printable ASCII characters, and must not start or end with a space';

/** Returns the schema of a name that does not match `reserved`. MariaDB compares names without regard to case. */
function unreservedNameField(reserved: string, message: string) {
  const rules = [
    { rule: `self.matches(r'${namePattern.source}')`, message: nameMessage },
    { rule: `!self.matches('(?i)^(${reserved})$')`, message },
  ];
  const pattern = new RegExp(`^(${reserved})$`, 'i');
  return patternStringField(64, namePattern, nameMessage)
    .refine((name) => !pattern.test(name), message)
    .meta(celValidations(...rules));
}

const namedList = <Entry extends z.ZodType>(entry: Entry, max: number) =>
  z
    .array(entry)
    .max(max)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] })
    .default([]);

const adoptField = z
  .boolean()
  .default(false)
  .describe(
    'Whether to manage an existing object with this name that the inventory did not create. Otherwise the operator reports that object and leaves it unchanged. Defaults to false.',
  );

const propertiesField = z.record(z.string().max(255), z.string().max(255)).meta({ maxProperties: 32 }).default({});
const keptProperties = 'The operator keeps the properties that are not listed.';

/** Not an int-or-string, because Kubernetes before 1.34 rejects the estimated cost of its rule in a long list. */
function wholeSizeField(pattern: string, message: string) {
  const rule = `isQuantity(self) && self.matches('${pattern}')`;
  return z
    .string()
    .max(32)
    .refine((size) => new RegExp(pattern).test(size), message)
    .meta(celValidations({ rule, message }));
}

const memorySizeField = wholeSizeField(
  '^[1-9][0-9]{0,5}[MG]i$|^[1-9][0-9]{0,2}Ti$',
  'the size must be a whole number with the unit Mi, Gi or Ti, such as 2Gi',
);
const diskSizeField = wholeSizeField(
  '^[1-9][0-9]{0,5}[GT]i$',
  'the size must be a whole number with the unit Gi or Ti, such as 20Gi',
);

const addressField = z
  .string()
  .max(45)
  .meta(celValidations({ rule: 'isIP(self)', message: 'the value must be an IP address, such as 203.0.113.1' }));

const flavor = z.strictObject({
  name: nameField.describe('Name of the flavor.'),
  vcpus: z.int().min(1).max(4096).describe('Number of virtual CPUs. Nova cannot change it.'),
  memorySize: memorySizeField.describe('Memory of an instance, such as 2Gi. Nova cannot change it.'),
  diskSize: diskSizeField
    .optional()
    .describe(
      'Size of the root disk, such as 20Gi. Nova cannot change it. If omitted, instances must boot from a volume.',
    ),
  properties: propertiesField.describe(`Extra specs, such as hw:cpu_policy. ${keptProperties}`),
  adopt: adoptField,
});

const image = z.strictObject({
  name: nameField.describe('Name of the image.'),
  sourceURL: patternStringField(
    1024,
    /^https?:\/\/[-A-Za-z0-9.]+(:[0-9]{1,5})?\/[!-&(-~]*$/,
    'sourceURL must be an HTTP or HTTPS URL with a path and without credentials',
  ).describe('URL of the uncompressed image file. The operator downloads it only if the image does not exist.'),
  checksum: patternStringField(
    135,
    /^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/,
    'checksum must be sha256: or sha512:, followed by the hash in lowercase hexadecimal digits',
  ).describe('Checksum of the file, as sha256:HASH or sha512:HASH. Glance cannot change the data of an image.'),
  diskFormat: z.enum(['qcow2', 'raw', 'iso']).describe('Format of the file. Glance cannot change it.'),
  visibility: z
    .enum(['public', 'community', 'private'])
    .default('public')
    .describe('Visibility of the image, which belongs to the project admin. Defaults to public.'),
  properties: propertiesField.describe(`Image properties, such as os_distro. ${keptProperties}`),
  adopt: adoptField,
});

const subnet = z.strictObject({
  name: nameField.describe('Name of the subnet.'),
  cidr: z
    .string()
    .max(49)
    .meta(celValidations({ rule: 'isCIDR(self)', message: 'cidr must be an address range, such as 203.0.113.0/24' }))
    .describe('Address range, such as 203.0.113.0/24. Neutron cannot change it.'),
  gateway: addressField.optional().describe('Address of the router. A new subnet defaults to its first address.'),
  dhcp: z.boolean().default(true).describe('Whether instances get their addresses through DHCP. Defaults to true.'),
  ipv6AddressMode: z
    .enum(['slaac', 'dhcpv6-stateful', 'dhcpv6-stateless'])
    .optional()
    .describe(
      'How instances get their IPv6 addresses. It must match the advertisements of the physical router, and requires dhcp. Neutron cannot change it.',
    ),
  allocationPools: z
    .array(
      z.strictObject({
        start: addressField.describe('First address of the pool.'),
        end: addressField.describe('Last address of the pool.'),
      }),
    )
    .max(8)
    .optional()
    .describe('Addresses that Neutron assigns. A new subnet defaults to all addresses except the gateway.'),
  dnsServers: z.array(addressField).max(4).optional().describe('Addresses of the DNS resolvers that DHCP announces.'),
});

const network = z.strictObject({
  name: nameField.describe('Name of the network, which belongs to the project admin.'),
  providerNetwork: providerNetworkNameField.describe(
    "Name of the physical network, from the control plane's spec.neutron.providerNetworks. The operator does not change it.",
  ),
  vlanID: z
    .int()
    .min(1)
    .max(4094)
    .optional()
    .describe('VLAN ID. If omitted, the network is flat (untagged). The operator does not change it.'),
  routerExternal: z
    .boolean()
    .default(false)
    .describe(
      'Whether the network is external, so that all projects can use it for routers and floating IPs. Defaults to false.',
    ),
  shared: z
    .boolean()
    .default(false)
    .describe('Whether all projects can attach instances to the network. Defaults to false.'),
  subnets: namedList(subnet, 32).describe(
    'Subnets of the network. The field adopt of the network also applies to them.',
  ),
  adopt: adoptField,
});

const aggregate = z.strictObject({
  name: unreservedNameField(
    'node-groups-.*',
    'the name must not start with node-groups-, because the node groups of the control plane use such aggregates',
  ).describe('Name of the host aggregate.'),
  hosts: z
    .array(withoutCelRules(objectNameField('a compute host')))
    .max(2048)
    .optional()
    .describe('Names of the compute hosts. The operator removes all other hosts. If omitted, it changes no host.'),
  properties: propertiesField.describe(`Metadata of the aggregate. ${keptProperties}`),
  adopt: adoptField,
});

const quota = (subject: string) => z.int().min(-1).max(1_000_000).optional().describe(`Maximum number of ${subject}.`);

const quotas = z.strictObject({
  instances: quota('instances'),
  vcpus: quota('virtual CPUs'),
  memorySize: memorySizeField.optional().describe('Total memory of all instances, such as 64Gi.'),
  networks: quota('networks'),
  subnets: quota('subnets'),
  ports: quota('ports'),
  routers: quota('routers'),
  floatingIPs: quota('floating IPs'),
  securityGroups: quota('security groups'),
  securityGroupRules: quota('security group rules'),
  volumes: quota('volumes'),
  snapshots: quota('volume snapshots'),
  volumeSize: diskSizeField.optional().describe('Total size of all volumes and snapshots, such as 1Ti.'),
});

const roleField = patternStringField(
  64,
  /^[A-Za-z][-A-Za-z0-9_.:]*$/,
  'the name of a role must start with a letter, and contain only letters, digits, hyphens, underscores, dots and colons',
);
const allowedRoles = "A role other than reader, member and manager must be in the operator's flag --allowed-roles.";
const actorField = z.string().min(1).max(255);

const roleAssignment = z
  .strictObject({
    user: actorField.optional().describe('Name of an existing user.'),
    group: actorField.optional().describe('Name of an existing group.'),
    domain: withoutCelRules(nameField)
      .default('Default')
      .describe('Name of the domain of the user or group. Defaults to Default.'),
    role: withoutCelRules(roleField).describe(`Name of the role. ${allowedRoles}`),
  })
  .meta(
    celValidations({
      rule: 'has(self.user) != has(self.group)',
      message: 'a role assignment must specify exactly one of user and group',
    }),
  );

const reservedProjects = ['admin', 'service', monitorAccountName, objectStoreUser];

const project = z.strictObject({
  name: unreservedNameField(
    [...reservedProjects, 'openstack-verify-.*'].join('|'),
    `the name must not be ${reservedProjects.join(', ')} or start with openstack-verify-, because the operator uses these projects`,
  ).describe('Name of the project in the default domain.'),
  description: z.string().max(255).optional().describe('Description of the project.'),
  quotas: quotas
    .default({})
    .describe(
      'Quotas of the project. The number -1 means unlimited. Volume quotas require Cinder. The operator does not change an omitted quota.',
    ),
  roleAssignments: z
    .array(roleAssignment)
    // Keystone stores the record of the assignments in a column of 64 KiB.
    .max(200)
    .default([])
    .describe('Roles of users and groups in the project. Removing an entry revokes the role.'),
  adopt: adoptField,
});

const account = z.strictObject({
  name: labelNameField(20, 'the name of an account', 'ci').describe(
    'Name of the account, and of its entry in clouds.yaml. The Keystone user is named NAME@INVENTORY.',
  ),
  project: nameField.describe('Name of an entry of spec.projects.'),
  roles: z
    .array(roleField)
    .min(1)
    .max(8)
    .default(['member'])
    .describe(`Roles of the user in the project. ${allowedRoles} Defaults to member.`),
  interface: z
    .enum(['internal', 'public'])
    .default('internal')
    .describe(
      'Endpoints in clouds.yaml. Use public for a client outside the cluster, which requires spec.endpoints.public in the control plane. Defaults to internal.',
    ),
});

export const inventorySpec = z.strictObject({
  controlPlaneRef: objectNameField('an OpenStackControlPlane', 20).describe(
    'Name of the OpenStackControlPlane in this namespace. Immutable once the inventory has been applied.',
  ),
  flavors: namedList(flavor, 1024).describe('Public flavors.'),
  images: namedList(image, 256).describe('Images, which the operator downloads and verifies.'),
  networks: namedList(network, 256).describe('External and provider networks.'),
  aggregates: namedList(aggregate, 128).describe('Host aggregates.'),
  projects: namedList(project, 1024).describe('Projects, with their quotas and role assignments.'),
  accounts: namedList(account, 32).describe(
    'Client accounts. Each has a Keystone user, and the Secret INVENTORY-account-NAME with clouds.yaml. Removing an entry deletes both.',
  ),
  interval: durationField(
    { min: '5m', max: '168h' },
    'Time between the runs that correct drift. Defaults to 1h.',
  ).default('1h'),
  scratchSize: scratchSizeField.describe('Maximum size of an image file, from 1Gi to 64Ti. Defaults to 20Gi.'),
  deletionPolicy: deletionPolicyField.describe(
    'Whether the accounts and role assignments stay valid when this resource is deleted. Retain keeps them, and Delete revokes them. All other OpenStack objects are always kept. Defaults to Retain.',
  ),
});

export const controlPlaneRefField = immutableField(
  'controlPlaneRef',
  'controlPlaneRef must not be changed, because the accounts would stay valid in the previous cloud. Create another OpenStackInventory',
);

export const inventoryRules: readonly CelValidationRule[] = [
  {
    rule: 'self.accounts.all(account, self.projects.exists(project, project.name == account.project))',
    message: 'the project of each account must be listed in projects',
  },
];

export type InventorySpec = z.output<typeof inventorySpec>;
