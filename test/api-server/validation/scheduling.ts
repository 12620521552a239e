import {
  enumFieldCases,
  integerFieldCases,
  type FieldValidationCases,
  stringFormatRule,
  objectFieldCases,
  oversizedString,
  withInvalidCases,
  withValidValues,
  quantityFieldCases,
  celRuleMatching,
  stringFieldCases,
  unknownFieldCase,
  invalidValueCase,
} from './field-cases.ts';

function resourceListCases(path: string): FieldValidationCases {
  const invalid = (name: string, rule: string, ...amounts: readonly unknown[]) =>
    amounts.map((amount) => invalidValueCase(path, { [name]: amount }, celRuleMatching(rule)));
  const valid = (name: string, ...amounts: readonly unknown[]) => amounts.map((amount) => ({ [name]: amount }));
  return withValidValues(
    {
      invalid: [
        ...invalid('cpu', '[self.cpu]', '', 'two', '1Gi', '-1', -1, 10_001),
        ...['memory', 'ephemeral-storage'].flatMap((name) => invalid(name, '[self[k]]', '512m', '2GB', '-1Gi', 2)),
        ...['mem', 'example.com/gpu'].flatMap((name) => invalid(name, "k in ['cpu'", '1Gi')),
        ...quantityFieldCases(`${path}.cpu`, [], { valid: [] }).invalid,
        invalidValueCase(path, { a: 0, b: 0, c: 0, d: 0 }, 'at most 3 items'),
        invalidValueCase(path, [], 'must be of type object: "array"'),
      ],
      typical: { cpu: '500m', memory: '512Mi', 'ephemeral-storage': '20Gi' },
      boundary: { cpu: '9999.999', memory: '1Mi', 'ephemeral-storage': '1Mi' },
    },
    path,
    ...valid('cpu', 2, '.5', '0.0005', 0),
    ...valid('memory', 1_073_741_824, 0),
  );
}

export const resourceRequirementsCases: FieldValidationCases = withValidValues(
  objectFieldCases(
    'resources',
    { requests: resourceListCases('resources.requests'), limits: resourceListCases('resources.limits') },
    [
      { requests: { cpu: '2' }, limits: { cpu: '1500m' } },
      { requests: { memory: '1Gi' }, limits: { memory: '1000Mi' } },
      { requests: { 'ephemeral-storage': '2Gi' }, limits: { 'ephemeral-storage': '1Gi' } },
    ].map((resources) => invalidValueCase('resources', resources, celRuleMatching('self.limits[k]'))),
  ),
  'resources',
  null,
  { limits: null },
);

export const labelsWithLongestKeys = (length: number): object =>
  Object.fromEntries(Array.from({ length }, (_, i) => [`${'a'.repeat(188)}/${'b'.repeat(62)}${i % 10}`, 'x']));
const numberedLabels = (length: number): object =>
  Object.fromEntries(Array.from({ length }, (_, i) => [`label-${i}`, 'x'.repeat(63)]));

export const nodeSelectorCases: FieldValidationCases = withValidValues(
  {
    invalid: [
      ...['', 'a b', '__proto__', 'a'.repeat(64), `${'a'.repeat(190)}/${'b'.repeat(63)}`, oversizedString].map((key) =>
        invalidValueCase('nodeSelector', { [key]: 'x' }, celRuleMatching('self.all(key,')),
      ),
      ...['-ssd', 'größe'].map((disk) =>
        invalidValueCase('nodeSelector', { disk }, stringFormatRule, { field: 'spec.nodeSelector[disk]' }),
      ),
      invalidValueCase('nodeSelector.disk', true, 'must be of type string: "boolean"'),
      invalidValueCase('nodeSelector.disk', 'x'.repeat(64), 'may not be more than 63'),
      invalidValueCase('nodeSelector', numberedLabels(17), 'at most 16 items'),
      invalidValueCase('nodeSelector', [], 'must be of type object: "array"'),
    ],
    typical: { 'openstack.k8s.io/control-plane': 'enabled' },
    boundary: { ...labelsWithLongestKeys(5), ...numberedLabels(10), empty: '' },
  },
  'nodeSelector',
  { constructor: 'x' },
  {},
);

/** Returns the cases for a field with additional labels or annotations. */
function metadataCases(path: string, maxLength: number, reservedKeys: readonly string[]): FieldValidationCases {
  return {
    invalid: [
      ...reservedKeys.map((key) => invalidValueCase(path, { [key]: 'x' }, celRuleMatching('!self.exists(k,'))),
      invalidValueCase(`${path}.team`, true, 'must be of type string: "boolean"'),
      invalidValueCase(`${path}.team`, 'x'.repeat(maxLength + 1), `may not be more than ${maxLength}`),
      invalidValueCase(path, numberedLabels(17), 'at most 16 items'),
      invalidValueCase(path, [], 'must be of type object: "array"'),
    ],
    typical: { team: 'cloud', 'app.kubernetes.io/part-of': 'openstack', 'example.org/job-name': '' },
    boundary: numberedLabels(16),
  };
}

export const extraMetadataCases = {
  podLabels: metadataCases('podLabels', 63, [
    'app.kubernetes.io/name',
    'openstack.k8s.io/migration',
    'pod-template-hash',
  ]),
  serviceLabels: metadataCases('serviceLabels', 63, ['service.kubernetes.io/service-proxy-name']),
  podAnnotations: metadataCases('podAnnotations', 8192, ['container.apparmor.security.beta.kubernetes.io/api']),
  serviceAnnotations: metadataCases('serviceAnnotations', 8192, ['openstack.k8s.io/owner']),
};

/** The API server also checks the format of the labels and annotations of the whole cloud. */
export const cloudMetadataCases = Object.fromEntries(
  Object.entries(extraMetadataCases).map(([path, cases]) => {
    const invalidKey = invalidValueCase(path, { 'a b': 'x' }, celRuleMatching('self.all(key,'));
    const invalidValue = invalidValueCase(path, { team: 'a b' }, stringFormatRule, { field: `spec.${path}[team]` });
    return [path, withInvalidCases(cases, invalidKey, ...(path.endsWith('Labels') ? [invalidValue] : []))];
  }),
);

/**
 * Locates a toleration field. Returns the field's path and `toSpec`, which puts a given value into an otherwise valid
 * toleration.
 */
const tolerationField = (name: string, rest: object = {}) => ({
  path: `tolerations[0].${name}`,
  toSpec: (value: unknown) => ({ tolerations: [{ operator: 'Exists', ...rest, [name]: value }] }),
});
const tolerationItem = { path: 'tolerations[0]', toSpec: (value: unknown) => ({ tolerations: [value] }) };
const equal = { key: 'a', operator: 'Equal' };
const evicting = { effect: 'NoExecute' };
const toleration = {
  key: 'example.com/dedicated',
  operator: 'Equal',
  value: 'cloud',
  effect: 'NoExecute',
  tolerationSeconds: 0,
};

export const tolerationCases: FieldValidationCases = {
  invalid: [
    invalidValueCase(
      'tolerations',
      Array.from({ length: 17 }, () => ({ operator: 'Exists' })),
      'at most 16 items',
    ),
    invalidValueCase('tolerations', {}, 'must be of type array: "object"'),
    invalidValueCase(tolerationItem, null, 'must be of type object: "null"'),
    unknownFieldCase(tolerationItem),
    ...stringFieldCases(tolerationField('key'), 253, ['a/b/c', 'a b'], {}).invalid,
    ...enumFieldCases(tolerationField('operator'), ['Exists', 'Equal', '']).invalid,
    ...stringFieldCases(tolerationField('value', equal), 63, ['x y', '-'], {}).invalid,
    ...enumFieldCases(tolerationField('effect'), ['NoSchedule', 'PreferNoSchedule', 'NoExecute', '']).invalid,
    ...integerFieldCases(tolerationField('tolerationSeconds', evicting), 1_000_000).invalid,
    invalidValueCase(
      tolerationItem,
      { key: 'a', operator: 'Exists', value: 'x' },
      celRuleMatching("self.operator != 'Exists'"),
    ),
    invalidValueCase(tolerationItem, {}, celRuleMatching('has(self.key) &&')),
    ...['NoSchedule', 'PreferNoSchedule'].map((effect) =>
      invalidValueCase(
        tolerationItem,
        { operator: 'Exists', effect, tolerationSeconds: 60 },
        celRuleMatching('self.tolerationSeconds'),
      ),
    ),
  ],
  typical: [toleration],
  boundary: Array.from({ length: 16 }, (_, i) => ({
    ...toleration,
    key: `${'a'.repeat(187)}/${'b'.repeat(61)}${String(i).padStart(2, '0')}`,
    value: 'x'.repeat(63),
    tolerationSeconds: 1_000_000,
  })),
};
