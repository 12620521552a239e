import {
  celRuleMatching,
  type FieldValidationCases,
  integerFieldCases,
  invalidValueCase,
  objectFieldCases,
  stringFieldCases,
  withValidValues,
  sizeFieldCases,
} from './field-cases.ts';

/** Locates `field` in the object at `path`, which also needs the fields in `required`. */
const inObject = (path: string, field: string, required: object, wrap = (value: object) => ({ [path]: value })) => ({
  path: `${path}.${field}`,
  toSpec: (value: unknown) => wrap({ ...required, [field]: value }),
});

type Locator = ReturnType<typeof inObject>;

const missing = (path: string, field: string) =>
  invalidValueCase(path, {}, 'Required value', { field: `spec.${path}.${field}` });

const nameCases = (locator: Locator | string, max = 253) =>
  stringFieldCases(locator, max, ['', 'Mine', 'a/b'], { typical: 'mine', boundary: 'a'.repeat(max) });

function stringListCases(list: Locator, maxItems: number, maxLength: number, invalid: readonly string[]) {
  const item = { path: `${list.path}[0]`, toSpec: (value: unknown) => list.toSpec([value]) };
  const entries = (length: number) => Array<string>(length).fill('a'.repeat(maxLength));
  return {
    invalid: [
      ...stringFieldCases(item, maxLength, invalid, {}).invalid,
      invalidValueCase(list, {}, 'must be of type array: "object"'),
      invalidValueCase(list, entries(maxItems + 1), `at most ${maxItems} items`),
    ],
    typical: ['nova'],
    boundary: entries(maxItems),
  };
}

const url = 'http://proxy.example.org:3128';

export const httpProxyCases = objectFieldCases(
  'httpProxy',
  {
    url: stringFieldCases(
      'httpProxy.url',
      253,
      ['proxy:3128', 'http://proxy', 'https://proxy:3128', 'http://user:password@proxy:3128', 'http://proxy:70000'],
      { typical: url, boundary: `http://${'a'.repeat(240)}:64999` },
    ),
    noProxy: stringListCases(inObject('httpProxy', 'noProxy', { url }), 32, 253, ['*', 'a,b', '10.0.0.0/8', '$(A)']),
    secretName: nameCases(inObject('httpProxy', 'secretName', { url })),
  },
  [missing('httpProxy', 'url')],
);

const externalCases = objectFieldCases(
  'notifications.external',
  {
    secretName: nameCases('notifications.external.secretName'),
    tls: {
      invalid: [invalidValueCase('notifications.external.tls', 'yes', 'must be of type boolean: "string"')],
      typical: true,
      boundary: false,
    },
  },
  [missing('notifications.external', 'secretName')],
);

/** Returns the cases of a `notifications` field that accepts either `external` or the field `name`. */
function externalOr(name: string, other: FieldValidationCases, rule: string): FieldValidationCases {
  const both = { external: externalCases.typical, [name]: other.typical };
  const cases = objectFieldCases('notifications', { external: externalCases, [name]: other }, [
    invalidValueCase('notifications', both, celRuleMatching(rule)),
  ]);
  return { ...cases, typical: { [name]: other.typical }, boundary: { external: externalCases.boundary } };
}

const queueSizeCases = sizeFieldCases('notifications.maxQueueSize', '1Mi', '10240Mi');

export const notificationCases = externalOr('rabbitmqRef', nameCases('notifications.rabbitmqRef', 32), 'rabbitmqRef');

export const cloudNotificationCases = withValidValues(
  externalOr('maxQueueSize', queueSizeCases, 'maxQueueSize'),
  'notifications',
  {},
);

export const brokerNotificationCases = objectFieldCases(
  'notifications',
  {
    exchanges: stringListCases(inObject('notifications', 'exchanges', {}), 24, 32, ['', '.*', 'Nova']),
    maxQueueSize: sizeFieldCases(inObject('notifications', 'maxQueueSize', { exchanges: ['nova'] }), '1Mi', '10Gi'),
  },
  [missing('notifications', 'exchanges'), invalidValueCase('notifications.exchanges', [], 'at least 1 items')],
);

/** Returns the cases of `componentReplicas` for a service in which `component` can be scaled. */
export function componentReplicasCases(component: string): FieldValidationCases {
  const tooMany = Object.fromEntries(Array.from({ length: 17 }, (_, index) => [`c${index}`, 1]));
  return {
    invalid: [
      ...integerFieldCases(`componentReplicas.${component}`, 32, 1).invalid,
      ...['api', 'volume'].map((key) =>
        invalidValueCase('componentReplicas', { [key]: 2 }, celRuleMatching('self.all(key,')),
      ),
      invalidValueCase('componentReplicas', tooMany, 'at most 16 items'),
      invalidValueCase('componentReplicas', [], 'must be of type object: "array"'),
    ],
    typical: { [component]: 2 },
    boundary: { [component]: 32 },
  };
}
