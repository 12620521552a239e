import {
  celRuleMatching,
  invalidValueCase,
  objectFieldCases,
  stringFieldCases,
  type FieldValidationCases,
} from './field-cases.ts';
import { itemOf, listCases } from './node-groups.ts';

const annotations = 'loadBalancer.annotations';
const withClass = (className: string | null) => ({ loadBalancer: { className } });

export const designateCases: Readonly<Record<string, FieldValidationCases>> = {
  nameservers: {
    invalid: [
      ...listCases('nameservers', 4, (index) => `ns${index}.example.org`),
      ...stringFieldCases(itemOf('nameservers'), 200, ['', 'ns', 'ns.example.org..', 'ns.'], {}).invalid,
      invalidValueCase('nameservers', [], 'at least 1 items'),
      invalidValueCase('nameservers', ['a.org', 'a.org'], 'Duplicate value', { field: 'spec.nameservers[1]' }),
    ],
    typical: ['ns1.example.org', 'ns2.example.org'],
    boundary: [`${'a'.repeat(63)}.b`],
  },
  loadBalancer: objectFieldCases('loadBalancer', {
    className: {
      ...stringFieldCases('loadBalancer.className', 253, ['', 'a/b/c', 'a..b/c'], {
        typical: 'io.cilium/l2-announcer',
        boundary: 'a',
      }),
      invalidUpdates: ['other', null].map((className) => ({
        description: `changing loadBalancer.className to ${className}`,
        spec: withClass('metallb'),
        patch: withClass(className),
        field: 'spec.loadBalancer',
        expectedError: celRuleMatching('self.className == oldSelf.className'),
      })),
    },
    annotations: {
      invalid: [
        invalidValueCase(annotations, { 'a b': 'x' }, celRuleMatching('self.all(key,')),
        invalidValueCase(annotations, [], 'must be of type object: "array"'),
        invalidValueCase(
          annotations,
          Object.fromEntries(Array.from({ length: 33 }, (_, index) => [`a${index}`, 'x'])),
          'at most 32 items',
        ),
        invalidValueCase(`${annotations}.size`, 'x'.repeat(8193), 'may not be more than 8192'),
        invalidValueCase(`${annotations}.size`, 0, 'must be of type string: "integer"'),
      ],
      typical: { 'example.org/address': '192.0.2.53' },
      boundary: {},
    },
  }),
};
