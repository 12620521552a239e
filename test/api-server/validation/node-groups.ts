/** The test cases for node groups and for the networks of Neutron. */
import { extraConfigCases } from './extra-config.ts';
import {
  celRuleMatching,
  enumFieldCases,
  integerFieldCases,
  invalidValueCase,
  stringFieldCases,
  unknownFieldCase,
  type FieldValidationCases,
  type InvalidSpecCase,
  stringFormatRule,
} from './field-cases.ts';
import { resourceRequirementsCases } from './scheduling.ts';

type Cases = readonly InvalidSpecCase[];

/** Moves cases into an object at `path`. `wrap` turns the spec of a case into the complete spec. */
export function nest(path: string, wrap: (fields: object) => object, cases: Cases): InvalidSpecCase[] {
  return cases.map(({ description, spec, field, expectedError }) => ({
    description: `${path}: ${description}`,
    spec: wrap(spec ?? {}),
    field: field.replace(/^spec/, `spec.${path}`),
    expectedError,
  }));
}

export const strings = (path: string, max: number, invalid: readonly string[]): Cases =>
  stringFieldCases(path, max, invalid, {}).invalid;
export const required = (...paths: string[]): Cases =>
  paths.map((path) => invalidValueCase(path, null, 'Required value'));
export const notABoolean = (path: string) => invalidValueCase(path, 'yes', 'must be of type boolean: "string"');
export const itemOf = (path: string) => ({ path: `${path}[0]`, toSpec: (value: unknown) => ({ [path]: [value] }) });

/** Returns the cases for the type and the length of a list. `item` returns a valid item for each index. */
export const listCases = (path: string, max: number, item: (index: number) => unknown): Cases => [
  invalidValueCase(path, {}, 'must be of type array: "object"'),
  invalidValueCase(path, [...Array(max + 1).keys()].map(item), `at most ${max} items`),
];

/** Returns the cases for a list of objects. The `fieldCases` have paths that are relative to one item. */
export const objectListCases = (
  path: string,
  max: number,
  item: (index: number) => object,
  fieldCases: Cases,
): Cases => [
  ...listCases(path, max, item),
  invalidValueCase(itemOf(path), 'text', 'must be of type object: "string"'),
  unknownFieldCase(itemOf(path)),
  ...nest(`${path}[0]`, (fields) => ({ [path]: [{ ...item(0), ...fields }] }), fieldCases),
];

/** Returns a case in which a CEL rule on the enclosing object rejects the given fields. */
export const rejectedByRule = (spec: object, rule: string): InvalidSpecCase => ({
  description: JSON.stringify(spec),
  spec,
  field: 'spec',
  expectedError: celRuleMatching(rule),
});

const requirement = { key: 'example.com/rack', operator: 'In', values: ['a', 'b'] };
const selector = {
  matchLabels: { role: 'compute' },
  matchExpressions: [requirement, { key: 'gpu', operator: 'Exists' }],
};
const group = (index: number) => ({ name: `group-${index}`, selector });
const mapping = (index: number) => ({
  providerNetwork: `physnet${index + 1}`,
  bridge: `br-ex${index}`,
  interface: `bond0.${index}`,
});
const existingBridge = (index: number) => ({ providerNetwork: `physnet${index + 1}`, bridge: `br-ex${index}` });
const hostLocal = (index: number) => ({ ...existingBridge(index), hostLocal: { cidr: `172.30.${index}.0/24` } });

const commonGroupCases: Cases = [
  ...required('name'),
  ...strings('name', 20, ['', '1st', 'Rack', 'rack-']),
  ...strings('availabilityZone', 63, ['', 'a:b', 'a=b', 'a ']),
  invalidValueCase('selector', [], 'must be of type object: "array"'),
  unknownFieldCase('selector'),
  ...nest('selector', (fields) => ({ selector: { ...selector, ...fields } }), [
    rejectedByRule({ matchLabels: {}, matchExpressions: [] }, 'self.matchLabels'),
    rejectedByRule({ matchLabels: null, matchExpressions: null }, 'self.matchLabels'),
    invalidValueCase('matchLabels', [], 'must be of type object: "array"'),
    invalidValueCase('matchLabels', { 'a b': 'c' }, celRuleMatching('key.matches')),
    invalidValueCase(
      'matchLabels',
      Object.fromEntries([...Array(9).keys()].map((key) => [key, 'a'])),
      'at most 8 items',
    ),
    invalidValueCase('matchLabels.role', 'a b', stringFormatRule, { field: 'spec.matchLabels[role]' }),
    ...strings('matchLabels.role', 63, []),
    ...objectListCases('matchExpressions', 4, () => requirement, [
      ...required('key', 'operator'),
      ...strings('key', 253, ['', 'a b']),
      ...enumFieldCases('operator', ['In', 'NotIn', 'Exists', 'DoesNotExist']).invalid,
      ...listCases('values', 128, String),
      ...stringFieldCases(itemOf('values'), 63, [], {}).invalid,
      invalidValueCase(itemOf('values'), 'a b', 'should match'),
      ...[{ values: [] }, { values: null }, { operator: 'Exists' }].map((fields) =>
        rejectedByRule(fields, 'self.values'),
      ),
    ]),
  ]),
  rejectedByRule({ selector: null }, 'has(self.selector)'),
  rejectedByRule({ name: 'default' }, 'has(self.selector)'),
];

const networkCases: Cases = [
  ...strings('tunnelInterface', 15, ['', '-x', 'eth0 up']),
  ...objectListCases('networkMappings', 8, mapping, [
    ...required('providerNetwork', 'bridge'),
    ...strings('providerNetwork', 32, ['', 'a:b', 'a,b']),
    ...strings('interface', 15, ['', 'eth0:1', '$(id)']),
    ...strings('bridge', 15, ['', 'cni0', 'br0', 'br-']),
    ...['br-int', 'br-tun', 'br-0123456789ab'].map((name) =>
      invalidValueCase('bridge', name, celRuleMatching('int|tun')),
    ),
  ]),
  ...nest('networkMappings[0]', (fields) => ({ networkMappings: [{ ...hostLocal(0), ...fields }] }), [
    invalidValueCase('hostLocal', [], 'must be of type object: "array"'),
    unknownFieldCase('hostLocal'),
    ...required('hostLocal.cidr'),
    ...strings('hostLocal.cidr', 18, []),
    ...['', '10.0.0.0', '10.0.0.256/24', '10.0.0.0/30', '10.0.0.0/7', '127.0.0.0/24', '224.0.0.0/24', 'fd00::/16'].map(
      (cidr) => invalidValueCase('hostLocal.cidr', cidr, celRuleMatching('isCIDR(')),
    ),
  ]),
  invalidValueCase(
    'networkMappings',
    [{ ...mapping(0), ...hostLocal(0) }],
    celRuleMatching('!has(a.hostLocal) || !has(a.interface)'),
  ),
  invalidValueCase('networkMappings', [hostLocal(0), hostLocal(1)], celRuleMatching('b.hostLocal')),
  rejectedByRule({ networkMappings: [hostLocal(0)] }, 'self.networkMappings.all('),
  ...[{ bridge: 'br-ex0' }, { interface: 'bond0.0' }].map((duplicate) =>
    invalidValueCase(
      'networkMappings',
      [mapping(0), { ...mapping(1), ...duplicate }],
      celRuleMatching('a.bridge != b.bridge'),
      {
        description: `two network mappings with ${JSON.stringify(duplicate)}`,
      },
    ),
  ),
];

const option = (index: number) => ({ file: 'nova.conf', section: 'DEFAULT', key: `option_${index}`, value: 'x' });
const computeCases: Cases = [
  ...strings('migrationCIDR', 43, []),
  ...['', '10.0.0.1', '10.0.0.0/33', '10.0.0.0/08', '10.0.0.256/24', 'fd00::/129', '::ffff:10.0.0.0/120'].map((cidr) =>
    invalidValueCase('migrationCIDR', cidr, celRuleMatching('isCIDR(')),
  ),
  ...extraConfigCases('nova.conf').invalid.filter(({ field }) => field !== 'spec.extraConfig'),
  ...listCases('extraConfig', 16, option),
];

const resources = resourceRequirementsCases.typical;
const network = { networkMappings: [mapping(0)], tunnelInterface: 'eth1' };
const extraConfig = [
  option(0),
  { file: 'nova.conf', section: 'plugin', key: 'api_key', secretName: 'plugin' },
  { file: 'nova.conf', section: 'pci', key: 'device_spec', values: ['{"vendor_id":"10de"}'] },
];

function nodeGroupCases(fieldCases: Cases, validFields: object, ...specCases: Cases): FieldValidationCases {
  const groups = [{ ...group(0), availabilityZone: 'Hall 2', ...validFields }, { name: 'default' }];
  return {
    invalid: [
      ...objectListCases('nodeGroups', 32, group, [...commonGroupCases, ...fieldCases]),
      invalidValueCase('nodeGroups', [group(0), group(0)], 'Duplicate value', { field: 'spec.nodeGroups[1]' }),
      ...specCases,
    ],
    valid: [{ description: 'a node group with all fields, and the default group', spec: { nodeGroups: groups } }],
  };
}

export const ovnNodeGroupCases = nodeGroupCases(
  [
    ...networkCases,
    ...resourceRequirementsCases.invalid,
    notABoolean('gateway'),
    rejectedByRule({ gateway: true }, 'size(self.networkMappings)'),
  ],
  {
    ...network,
    networkMappings: [mapping(0), existingBridge(1), existingBridge(2), hostLocal(3)],
    gateway: true,
    resources,
  },
);

export const novaNodeGroupCases = nodeGroupCases(
  [...computeCases, ...resourceRequirementsCases.invalid, notABoolean('enabled')],
  { enabled: true, migrationCIDR: 'fd00::/64', resources, extraConfig },
  rejectedByRule({ virtType: 'fake', nodeGroups: [] }, '!has(self.nodeGroups)'),
);

/** Moves the cases for `resources` to `resources.<agent>`. */
const agentResourceCases = (agent: string): Cases =>
  resourceRequirementsCases.invalid.map(({ description, spec, field, expectedError }) => ({
    description: `${agent} ${description}`,
    spec: { resources: { [agent]: (spec as { resources: unknown }).resources } },
    field: field.replace('resources', `resources.${agent}`),
    expectedError,
  }));

const controlPlaneCases = nodeGroupCases(
  [
    ...networkCases,
    ...computeCases,
    ...['novaCompute', 'ovnController'].flatMap(agentResourceCases),
    invalidValueCase('resources', [], 'must be of type object: "array"'),
    unknownFieldCase('resources'),
    ...listCases('roles', 2, () => 'compute'),
    ...enumFieldCases(itemOf('roles'), ['compute', 'gateway']).invalid,
    rejectedByRule({ roles: ['gateway'] }, 'size(self.networkMappings)'),
    rejectedByRule({ roles: [], extraConfig }, '!has(self.extraConfig)'),
    rejectedByRule({ roles: [], migrationCIDR: '10.20.0.0/24' }, '!has(self.migrationCIDR)'),
  ],
  {
    ...network,
    roles: ['compute', 'gateway'],
    migrationCIDR: '10.20.0.1/24',
    resources: { novaCompute: resources, ovnController: resources },
    extraConfig,
  },
  rejectedByRule({ nodeGroups: [{ name: 'default', networkMappings: [mapping(1)] }] }, 'providerNetworks.exists'),
  rejectedByRule({ nodeGroups: [{ name: 'default' }], nova: { virtType: 'fake' } }, "'compute' in group.roles"),
  rejectedByRule(
    { nodeGroups: [{ name: 'default', ...network }], ovnNetwork: null, neutron: { ovnRef: 'my-ovn' } },
    'group.tunnelInterface',
  ),
);

export const controlPlaneNodeGroupCases: FieldValidationCases = {
  ...controlPlaneCases,
  valid: [
    ...(controlPlaneCases.valid ?? []),
    {
      description: 'a gateway with hostLocal',
      spec: { nodeGroups: [{ name: 'default', roles: ['gateway'], networkMappings: [hostLocal(0)] }] },
    },
  ],
};

const providerNetwork = (index: number) => ({ name: `physnet${index + 1}` });

const networkWithMtu = (index: number) => ({ ...providerNetwork(index), mtu: 9216 });

export const requiredMtuCases: FieldValidationCases = {
  invalid: [
    invalidValueCase('requiredMTU', [], 'must be of type object: "array"'),
    unknownFieldCase('requiredMTU'),
    ...nest('requiredMTU', (requiredMTU) => ({ requiredMTU }), [
      ...integerFieldCases('tunnelMTU', 9216, 1280).invalid,
      ...objectListCases('providerNetworks', 64, networkWithMtu, [
        ...required('name', 'mtu'),
        ...strings('name', 32, ['', 'a:b', '*']),
        ...integerFieldCases('mtu', 9216, 1280).invalid,
      ]),
    ]),
  ],
  typical: { tunnelMTU: 1500, providerNetworks: [{ name: 'physnet1', mtu: 9000 }] },
  boundary: { tunnelMTU: 1280, providerNetworks: [...Array(64).keys()].map(networkWithMtu) },
};

export const neutronNetworkCases: Readonly<Record<string, FieldValidationCases>> = {
  providerNetworks: {
    invalid: objectListCases('providerNetworks', 64, providerNetwork, [
      ...required('name'),
      ...strings('name', 32, ['', 'a:b', '*']),
      ...integerFieldCases('mtu', 9216, 1280).invalid,
      ...objectListCases('vlanRanges', 8, () => ({ start: 1, end: 4094 }), [
        ...required('start', 'end'),
        ...['start', 'end'].flatMap((path) => integerFieldCases(path, 4094, 1).invalid),
        rejectedByRule({ start: 2, end: 1 }, 'self.start <= self.end'),
      ]),
    ]),
    typical: [{ name: 'physnet1', mtu: 9000, vlanRanges: [{ start: 100, end: 199 }] }],
    boundary: [...Array(64).keys()].map(providerNetwork),
  },
  tunnelMTU: integerFieldCases('tunnelMTU', 9216, 1358),
  dnsServers: {
    invalid: [
      ...listCases('dnsServers', 4, (index) => `192.0.2.${index}`),
      ...stringFieldCases(itemOf('dnsServers'), 45, [], {}).invalid,
      ...['', 'dns.example.org', '192.0.2.256', '192.0.2.01', 'fe80::1%eth0', '::ffff:192.0.2.1'].map((address) =>
        invalidValueCase(itemOf('dnsServers'), address, celRuleMatching('isIP(')),
      ),
    ],
    typical: ['192.0.2.53', '2001:db8::53'],
    boundary: [],
  },
  dnsDomain: stringFieldCases('dnsDomain', 128, ['', 'cloud', 'cloud.', 'cloud.example..'], {
    typical: 'cloud.example.org',
    boundary: `${'a'.repeat(63)}.${'b'.repeat(62)}.c`,
  }),
};
