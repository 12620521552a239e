/** The test cases of OpenStackInventory. */
import {
  celRuleMatching,
  durationFieldCases,
  enumFieldCases,
  integerFieldCases,
  invalidValueCase,
  unknownFieldCase,
  type FieldValidationCases,
  type InvalidSpecCase,
} from './field-cases.ts';
import {
  itemOf,
  listCases,
  nest,
  notABoolean,
  objectListCases,
  rejectedByRule,
  required,
  strings,
} from './node-groups.ts';

type Cases = readonly InvalidSpecCase[];

const invalidNames = ['', ' a', 'admin ', 'a\nb'];
const names = (path: string): Cases => strings(path, 64, invalidNames);
const patternCases = (path: string, max: number, invalid: readonly string[]): Cases => [
  ...textCases(path, max),
  ...invalid.map((value) => invalidValueCase(path, value, 'should match')),
];
const reserved = (...values: string[]): Cases =>
  values.map((name) => invalidValueCase('name', name, celRuleMatching('(?i)')));
const sizes = (path: string, ...invalid: string[]): Cases => [
  ...textCases(path, 32),
  ...['2048', '2G', '1.5Gi', '0Gi', ...invalid].map((size) =>
    invalidValueCase(path, size, celRuleMatching('isQuantity(')),
  ),
];
const at = (path: string) => (path.endsWith('[0]') ? itemOf(path.slice(0, -3)) : path);
const addresses = (path: string): Cases => [
  ...textCases(path, 45),
  invalidValueCase(at(path), '203.0.113.0/24', celRuleMatching('isIP(')),
];
const textCases = (path: string, max: number): Cases => [
  invalidValueCase(at(path), 'a'.repeat(max + 1), `may not be more than ${max}`),
  invalidValueCase(at(path), 1, 'must be of type string: "integer"'),
];
const itemFormat = (path: string, value: string) => invalidValueCase(itemOf(path), value, celRuleMatching('matches('));

const properties: Cases = [
  invalidValueCase('properties', [], 'must be of type object: "array"'),
  invalidValueCase(
    'properties',
    Object.fromEntries(Array.from({ length: 33 }, (_, key) => [key, ''])),
    'at most 32 items',
  ),
  ...textCases('properties.key', 255),
];

/** Returns the cases for a list of named entries. The limit case has the maximum number of copies of `entry`. */
function entries(path: string, max: number, entry: object, cases: Cases): FieldValidationCases {
  const hasFreeName = (index: number): boolean => index === 1 && path !== 'accounts';
  const item = (index: number) => ({ name: hasFreeName(index) ? 'Ubuntu 24.04 (R&D)' : `entry${index}`, ...entry });
  return {
    invalid: [
      ...objectListCases(path, max, item, [...required('name'), ...cases]),
      invalidValueCase(path, [item(0), item(0)], 'Duplicate value', { field: `spec.${path}[1]` }),
    ],
    typical: [item(0)],
    boundary: [...Array(max).keys()].map(item),
  };
}

const pool = { start: '203.0.113.10', end: '203.0.113.20' };
const subnets = entries(
  'subnets',
  32,
  {
    cidr: '203.0.113.0/24',
    gateway: '203.0.113.1',
    dhcp: false,
    ipv6AddressMode: 'slaac',
    allocationPools: [pool],
    dnsServers: ['2001:db8::53'],
  },
  [
    ...names('name'),
    ...required('cidr'),
    ...textCases('cidr', 49),
    invalidValueCase('cidr', '203.0.113.0', celRuleMatching('isCIDR(')),
    ...addresses('gateway'),
    notABoolean('dhcp'),
    ...enumFieldCases('ipv6AddressMode', ['slaac', 'dhcpv6-stateful', 'dhcpv6-stateless']).invalid,
    ...objectListCases('allocationPools', 8, () => pool, [
      ...required('start', 'end'),
      ...addresses('start'),
      ...addresses('end'),
    ]),
    ...listCases('dnsServers', 4, () => '192.0.2.53'),
    ...addresses('dnsServers[0]'),
  ],
);

const counts =
  'instances vcpus networks subnets ports routers floatingIPs securityGroups securityGroupRules volumes snapshots'.split(
    ' ',
  );
const quotas = { ...Object.fromEntries(counts.map((name) => [name, -1])), memorySize: '512Mi', volumeSize: '2Ti' };
const assignment = { user: 'alice@example.org', domain: 'staff', role: 'member' };
const roleAssignments = [assignment, { group: 'Cloud Users', role: 'key-manager:service-admin' }];

const adopt = notABoolean('adopt');
const minimal = { controlPlaneRef: 'cloud', projects: [{ name: 'entry0' }] };

export const inventoryValidationCases = {
  minimal,
  invalid: [
    { description: 'no spec', field: 'spec', expectedError: 'Required value' },
    ...required('controlPlaneRef'),
    rejectedByRule({ accounts: [{ name: 'a', project: 'admin' }] }, 'self.accounts.all('),
  ],
  fields: {
    controlPlaneRef: {
      invalid: strings('controlPlaneRef', 20, ['', 'Cloud']),
      invalidUpdates: [
        {
          ...rejectedByRule({}, 'oldSelf'),
          description: 'another control plane',
          spec: {},
          patch: { controlPlaneRef: 'b' },
        },
      ],
      typical: 'cloud',
      boundary: 'a'.repeat(20),
    },
    interval: durationFieldCases('interval', '5m', '168h'),
    flavors: entries(
      'flavors',
      1024,
      { vcpus: 1, memorySize: '512Mi', diskSize: '1Gi', properties: { a: 'b' }, adopt: true },
      [
        ...names('name'),
        ...required('vcpus', 'memorySize'),
        ...integerFieldCases('vcpus', 4096, 1).invalid,
        ...sizes('memorySize'),
        ...sizes('diskSize', '512Mi'),
        ...properties,
        adopt,
      ],
    ),
    images: entries(
      'images',
      256,
      {
        sourceURL: 'https://example.org:8443/a.img?version=1',
        checksum: `sha512:${'0'.repeat(128)}`,
        diskFormat: 'raw',
        visibility: 'community',
        properties: { os_distro: 'debian' },
        adopt: true,
      },
      [
        ...names('name'),
        ...required('sourceURL', 'checksum', 'diskFormat'),
        ...strings('sourceURL', 1024, ['file:///etc/catalog/admin-password', 'https://user:secret@example.org/a']),
        ...strings('checksum', 135, ['0'.repeat(64), `md5:${'0'.repeat(32)}`, `sha256:${'0'.repeat(63)}`]),
        ...enumFieldCases('diskFormat', ['qcow2', 'raw', 'iso']).invalid,
        ...enumFieldCases('visibility', ['public', 'community', 'private']).invalid,
        ...properties,
        adopt,
      ],
    ),
    networks: entries(
      'networks',
      256,
      {
        providerNetwork: 'physnet1',
        vlanID: 100,
        routerExternal: true,
        shared: true,
        subnets: subnets.typical,
        adopt: true,
      },
      [
        ...names('name'),
        ...required('providerNetwork'),
        ...strings('providerNetwork', 32, ['', 'a:b']),
        ...integerFieldCases('vlanID', 4094, 1).invalid,
        ...['routerExternal', 'shared'].map(notABoolean),
        ...subnets.invalid,
        adopt,
      ],
    ),
    aggregates: entries('aggregates', 128, { hosts: ['node1.example.org'], properties: { ssd: 'true' }, adopt: true }, [
      ...names('name'),
      ...reserved('node-groups-a'),
      ...listCases('hosts', 2048, (index) => `node${index}`),
      ...textCases('hosts[0]', 253),
      invalidValueCase(itemOf('hosts'), 'a b', 'should match'),
      ...properties,
      adopt,
    ]),
    projects: entries('projects', 1024, { description: 'A team', quotas, roleAssignments, adopt: true }, [
      ...names('name'),
      ...strings('name', 64, ['ädmin']),
      ...reserved('admin', 'Admin', 'SERVICE', 'openstack-monitor', 'ceph-rgw', 'openstack-verify-1'),
      ...textCases('description', 255),
      invalidValueCase('quotas', [], 'must be of type object: "array"'),
      unknownFieldCase('quotas'),
      ...nest('quotas', (fields) => ({ quotas: fields }), [
        ...counts.flatMap((name) => integerFieldCases(name, 1_000_000, -1).invalid),
        ...sizes('memorySize'),
        ...sizes('volumeSize'),
      ]),
      ...objectListCases('roleAssignments', 200, () => assignment, [
        ...required('role'),
        ...patternCases('role', 64, ['', 'member ']),
        ...patternCases('domain', 64, invalidNames),
        ...textCases('user', 255),
        ...textCases('group', 255),
        ...[{ user: null }, { group: 'a' }].map((fields) => rejectedByRule(fields, 'has(self.user)')),
      ]),
      adopt,
    ]),
    accounts: entries('accounts', 32, { project: 'entry0', roles: ['reader'], interface: 'public' }, [
      ...strings('name', 20, ['', 'A', 'a@b', '../a']),
      ...required('project'),
      ...names('project'),
      ...listCases('roles', 8, () => 'member'),
      ...textCases('roles[0]', 64),
      itemFormat('roles', 'admin '),
      ...enumFieldCases('interface', ['internal', 'public']).invalid,
    ]),
  },
};
