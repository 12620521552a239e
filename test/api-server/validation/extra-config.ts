import {
  enumFieldCases,
  type ExpectedValidationError,
  type FieldValidationCases,
  oversizedString,
  celRuleMatching,
  stringFieldCases,
  invalidValueCase,
  withInvalidCases,
} from './field-cases.ts';

const setting = { file: '', section: 'DEFAULT', key: 'debug', value: 'true' };
/** An option that accepts several values. */
const multiValuedOption = { section: 'oslo_messaging_notifications', key: 'driver' };

/** Returns the validation test cases for `extraConfig` of a kind that has these config files. */
export function extraConfigCases(file: string, ...otherFiles: readonly string[]): FieldValidationCases {
  const specWith = (overrides: object): object => ({ extraConfig: [{ ...setting, file, ...overrides }] });
  const settingField = (name: string) => ({
    path: `extraConfig[0].${name}`,
    toSpec: (value: unknown) => specWith({ [name]: value }),
  });
  const longestSettings = (length: number): object[] =>
    Array.from({ length }, (_, i) => ({
      file,
      section: 's'.repeat(64),
      key: `o${String(i).padStart(63, '_')}`,
      // Only one value has multi-byte characters, so that a control plane fits into a request of 3 MiB.
      value: `größe ${(i === 0 ? '漢' : 'x').repeat(1018)}`,
    }));
  const valuesItem = {
    path: 'extraConfig[0].values[0]',
    toSpec: (value: unknown) => specWith({ ...multiValuedOption, value: null, values: [value] }),
  };
  const required = ['file', 'section', 'key'].map((name) =>
    invalidValueCase(settingField(name), null, 'Required value'),
  );
  return {
    invalid: [
      invalidValueCase('extraConfig', longestSettings(129), 'at most 128 items'),
      invalidValueCase('extraConfig', {}, 'must be of type array: "object"'),
      {
        description: 'an option given as a string',
        spec: { extraConfig: ['debug'] },
        field: 'spec.extraConfig[0]',
        expectedError: 'of type object',
      },
      {
        description: 'an option with an unknown field',
        spec: specWith({ misspelt: 1 }),
        field: 'spec.extraConfig[0].misspelt',
        expectedError: 'unknown field',
      },
      ...enumFieldCases(settingField('file'), [file, ...otherFiles]).invalid,
      ...required,
      ...stringFieldCases(settingField('section'), 64, ['', '[DEFAULT]', '__proto__'], {}).invalid,
      ...stringFieldCases(settingField('key'), 64, ['', 'debug=true', 'log-file'], {}).invalid,
      invalidValueCase(settingField('value'), oversizedString, 'may not be more than 1024'),
      ...stringFieldCases(settingField('value'), 1024, ['true\n[token]\nprovider = uuid'], {}).invalid,
      invalidValueCase(valuesItem, 'a\nb', 'should match'),
      invalidValueCase(valuesItem, 'a'.repeat(1025), 'may not be more than 1024'),
      invalidValueCase(valuesItem, 1, 'must be of type string: "integer"'),
      invalidValueCase(settingField('values'), 'a', 'must be of type array: "string"'),
      invalidValueCase(
        settingField('values'),
        Array.from({ length: 17 }, () => 'a'),
        'at most 16 items',
      ),
      ...[{ value: null }, { secretName: 'a' }, { ...multiValuedOption, values: ['a'] }].map((overrides) => ({
        description: `an option with ${JSON.stringify(overrides)}`,
        spec: specWith(overrides),
        field: 'spec.extraConfig[0]',
        expectedError: celRuleMatching('has(self.value) != has(self.values)'),
      })),
      ...stringFieldCases(
        { ...settingField('secretName'), toSpec: (secretName) => specWith({ value: null, secretName }) },
        253,
        ['', 'A'],
        {},
      ).invalid,
      {
        description: 'several values of a single-valued option',
        spec: specWith({ value: null, values: ['true', 'false'] }),
        field: 'spec.extraConfig[0]',
        expectedError: celRuleMatching('!has(self.values) ||'),
      },
      {
        description: 'several values of a forbidden option',
        spec: specWith({ section: 'cache', key: 'backend_argument', value: null, values: ['a', 'b'] }),
        field: 'spec.extraConfig[0]',
        expectedError: ruleAgainst('backend_argument'),
      },
      {
        description: 'the same option twice',
        spec: { extraConfig: ['true', 'false'].map((value) => ({ ...setting, file, value })) },
        field: 'spec.extraConfig[1]',
        expectedError: 'Duplicate value',
      },
      ...forbiddenOptions
        .filter(({ onlyInFile = file }) => onlyInFile === file)
        .flatMap(({ section, key: name, value = 'x', expectedError = ruleAgainst(name) }) =>
          [{ value }, { secretName: 'a' }].map((source) => ({
            description: `the option ${name} of [${section}] with ${JSON.stringify(source)}`,
            spec: {
              extraConfig: [
                { ...setting, file },
                { file, section, key: name, ...source },
              ],
            },
            field: 'spec.extraConfig[1]',
            expectedError,
          })),
        ),
    ],
    typical: [
      { ...setting, file, section: 'oslo_middleware', key: 'max_request_body_size', value: '' },
      { ...setting, file, key: 'service_plugins', value: 'ovn-router,trunk' },
      { ...multiValuedOption, file, values: ['log', 'noop'] },
      { ...setting, file, section: 'constructor' },
      { file, section: 'plugin', key: 'api_key', secretName: 'plugin' },
    ],
    boundary: longestSettings(128),
  };
}

/** Adds the cases for the field `components`, which only a service with several workloads has. */
export function withComponentCases(
  cases: FieldValidationCases,
  file: string,
  components: readonly string[],
): FieldValidationCases {
  const [first] = components;
  if (first === undefined) return cases;
  const toSpec = (value: unknown) => ({ extraConfig: [{ ...setting, file, components: value }] });
  const list = { path: 'extraConfig[0].components', toSpec };
  const item = { path: `${list.path}[0]`, toSpec: (value: unknown) => toSpec([value]) };
  return {
    ...withInvalidCases(
      cases,
      ...enumFieldCases(item, components).invalid,
      invalidValueCase(list, first, 'must be of type array: "string"'),
      invalidValueCase(list, [], 'at least 1 items'),
      invalidValueCase(list, [...components, first], `at most ${components.length} items`),
      invalidValueCase(list, [first, first], 'Duplicate value', { field: `spec.${list.path}[1]` }),
    ),
    valid: [{ description: 'an option that lists every component', spec: toSpec(components) }],
  };
}

/**
 * Returns the expected error for a forbidden config option. The error comes from the CEL rule that lists `key` or
 * `section/key`.
 */
function ruleAgainst(key: string): ExpectedValidationError {
  return celRuleMatching(new RegExp(`^!\\(.*[ /]${key}[ |)]`));
}

interface ForbiddenOption {
  /** Limits the case to this config file, because only one service has the option. */
  readonly onlyInFile?: string;
  readonly section: string;
  readonly key: string;
  readonly value?: string;
  /** The error that must reject the option. Defaults to the CEL rule that lists the option as forbidden. */
  readonly expectedError?: ExpectedValidationError;
}

/**
 * Config options that `extraConfig` must reject, with one or two examples per category. For the full list of allowed
 * and forbidden options, see test/configuration/options.txt.
 */
const forbiddenOptions: readonly ForbiddenOption[] = [
  { section: 'database', key: 'connection' },
  { section: 'nova', key: 'password' },
  { section: 'keystone_authtoken', key: 'auth_url' },
  { onlyInFile: 'nova.conf', section: 'default', key: 'web' },
  { section: 'oslo_policy', key: 'enforce_scope' },
  { section: 'Keystone_AuthToken', key: 'service_type' },
  { section: 'DEFAULT', key: 'log_config_append' },
  { section: 'DEFAULT', key: 'logging_default_format_string' },
  { onlyInFile: 'nova.conf', section: 'libvirt', key: 'rng_dev_path' },
  { section: 'keystone_authtoken', key: 'auth_type' },
  { onlyInFile: 'keystone.conf', section: 'TOKEN', key: 'provider' },
  ...Object.entries({ 'neutron.conf': 'service_plugins', 'designate.conf': 'quota_driver' }).map(
    ([onlyInFile, key]) => ({
      onlyInFile,
      section: 'DEFAULT',
      key,
      value: 'a.b',
      expectedError: celRuleMatching("self.value.matches('^[^.]*$')"),
    }),
  ),
  {
    onlyInFile: 'keystone.conf',
    section: 'token',
    key: 'expiration',
    expectedError: celRuleMatching('allow_expired_window'),
  },
  { section: 'DEFAULT', key: 'Password', expectedError: celRuleMatching("self.key.matches('[A-Z]')") },
];
