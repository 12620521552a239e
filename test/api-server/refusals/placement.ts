import {
  choice,
  count,
  type Field,
  formatRule,
  group,
  long,
  taking,
  quantity,
  rule,
  text,
  unknownIn,
  wrong,
} from './field.ts';

function amounts(path: string): Field {
  const cpu = ['', 'two', '1Gi', '-1', -1, 10_001];
  const bytes = ['512m', '2GB', '-1Gi', 2];
  return group(path, {
    cpu: quantity(`${path}.cpu`, cpu, { full: '500m', edge: '9999.999', takes: [2, '.5', '0.0005', 0] }),
    memory: quantity(`${path}.memory`, bytes, { full: '512Mi', edge: '1Mi', takes: [1_073_741_824, 0] }),
  });
}

export const resources: Field = taking(
  group('resources', { requests: amounts('resources.requests'), limits: amounts('resources.limits') }, [
    wrong('resources', { requests: { cpu: '2' }, limits: { cpu: '1500m' } }, rule('self.limits.cpu')),
    wrong('resources', { requests: { memory: '1Gi' }, limits: { memory: '1000Mi' } }, rule('self.limits.memory')),
  ]),
  'resources',
  null,
  { limits: null },
);

export const labels = (of: number): object =>
  Object.fromEntries(Array.from({ length: of }, (_, i) => [`${'a'.repeat(188)}/${'b'.repeat(62)}${i % 10}`, 'x']));
const numbered = (of: number): object =>
  Object.fromEntries(Array.from({ length: of }, (_, i) => [`label-${i}`, 'x'.repeat(63)]));

export const nodeSelector: Field = taking(
  {
    mistakes: [
      ...['', 'a b', '__proto__', 'a'.repeat(64), `${'a'.repeat(190)}/${'b'.repeat(63)}`, long].map((key) =>
        wrong('nodeSelector', { [key]: 'x' }, rule('self.all(key,')),
      ),
      ...['-ssd', 'größe'].map((disk) =>
        wrong('nodeSelector', { disk }, formatRule, { field: 'spec.nodeSelector[disk]' }),
      ),
      wrong('nodeSelector.disk', true, 'must be of type string: "boolean"'),
      wrong('nodeSelector.disk', 'x'.repeat(64), 'may not be more than 63'),
      wrong('nodeSelector', numbered(17), 'at most 16 items'),
      wrong('nodeSelector', [], 'must be of type object: "array"'),
    ],
    full: { 'openstack.k8s.io/control-plane': 'enabled' },
    edge: { ...labels(5), ...numbered(10), empty: '' },
  },
  'nodeSelector',
  { constructor: 'x' },
  {},
);

/** A field of a toleration, beside what makes it one. */
const inToleration = (name: string, rest: object = {}) => ({
  path: `tolerations[0].${name}`,
  give: (value: unknown) => ({ tolerations: [{ operator: 'Exists', ...rest, [name]: value }] }),
});
const someToleration = { path: 'tolerations[0]', give: (value: unknown) => ({ tolerations: [value] }) };
const equal = { key: 'a', operator: 'Equal' };
const evicting = { effect: 'NoExecute' };
const toleration = {
  key: 'example.com/dedicated',
  operator: 'Equal',
  value: 'cloud',
  effect: 'NoExecute',
  tolerationSeconds: 0,
};

export const tolerations: Field = {
  mistakes: [
    wrong(
      'tolerations',
      Array.from({ length: 17 }, () => ({ operator: 'Exists' })),
      'at most 16 items',
    ),
    wrong('tolerations', {}, 'must be of type array: "object"'),
    wrong(someToleration, null, 'must be of type object: "null"'),
    unknownIn(someToleration),
    ...text(inToleration('key'), 253, ['a/b/c', 'a b'], {}).mistakes,
    ...choice(inToleration('operator'), ['Exists', 'Equal']).mistakes,
    ...text(inToleration('value', equal), 63, ['x y', '-'], {}).mistakes,
    ...choice(inToleration('effect'), ['NoSchedule', 'PreferNoSchedule', 'NoExecute']).mistakes,
    ...count(inToleration('tolerationSeconds', evicting), 86_400).mistakes,
    wrong(someToleration, { key: 'a', operator: 'Exists', value: 'x' }, rule("self.operator != 'Exists'")),
    wrong(someToleration, {}, rule('has(self.key) ||')),
    ...['NoSchedule', 'PreferNoSchedule'].map((effect) =>
      wrong(someToleration, { operator: 'Exists', effect, tolerationSeconds: 60 }, rule('self.tolerationSeconds')),
    ),
  ],
  full: [toleration],
  edge: Array.from({ length: 16 }, (_, i) => ({
    ...toleration,
    key: `${'a'.repeat(187)}/${'b'.repeat(61)}${String(i).padStart(2, '0')}`,
    value: 'x'.repeat(63),
    tolerationSeconds: 86_400,
  })),
};
