import {
  celRuleMatching,
  type FieldValidationCases,
  invalidValueCase,
  oversizedString,
  stringFormatRule,
} from './field-cases.ts';

const longestRules = (length: number): object =>
  Object.fromEntries(
    Array.from({ length }, (_, i) => [`r${String(i).padStart(127, '_')}`, `role:${'x'.repeat(i < 8 ? 1019 : 8)}`]),
  );

export const policyOverridesCases: FieldValidationCases = {
  invalid: [
    ...['', 'a b', '"a"', '__proto__', 'a'.repeat(129), oversizedString].map((name) =>
      invalidValueCase('policyOverrides', { [name]: '@' }, celRuleMatching('self.all(key,')),
    ),
    // oslo.policy treats an empty rule as one that allows every user.
    ...['', ' \n'].map((rule) =>
      invalidValueCase('policyOverrides', { rule }, stringFormatRule, { field: 'spec.policyOverrides[rule]' }),
    ),
    invalidValueCase('policyOverrides.rule', [], 'must be of type string: "array"'),
    invalidValueCase('policyOverrides.rule', 'x'.repeat(1025), 'may not be more than 1024'),
    invalidValueCase('policyOverrides', longestRules(257), 'at most 256 items'),
    invalidValueCase('policyOverrides', 'a: b', 'must be of type object: "string"'),
  ],
  typical: { 'os_compute_api:os-hypervisors:list': 'role:reader or\nrole:admin\n', 'resource_types:OS::Nova::*': '!' },
  boundary: longestRules(256),
};
