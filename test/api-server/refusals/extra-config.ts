import { choice, type Expected, type Field, formatRule, long, rule, text, wrong } from './field.ts';

const setting = { file: '', section: 'DEFAULT', key: 'debug', value: 'true' };
/** One that takes several values. */
const drivers = { section: 'oslo_messaging_notifications', key: 'driver' };

export function extraConfig(file: string, ...others: readonly string[]): Field {
  const given = (over: object): object => ({ extraConfig: [{ ...setting, file, ...over }] });
  const inSetting = (name: string) => ({
    path: `extraConfig[0].${name}`,
    give: (value: unknown) => given({ [name]: value }),
  });
  const many = (of: number): object[] =>
    Array.from({ length: of }, (_, i) => ({
      file,
      section: 's'.repeat(64),
      key: `o${String(i).padStart(63, '_')}`,
      value: `größe ${'漢'.repeat(1018)}`,
    }));
  const inValues = {
    path: 'extraConfig[0].values[0]',
    give: (value: unknown) => given({ ...drivers, value: null, values: [value] }),
  };
  const required = ['file', 'section', 'key'].map((name) => wrong(inSetting(name), null, 'Required value'));
  return {
    mistakes: [
      wrong('extraConfig', many(65), 'at most 64 items'),
      wrong('extraConfig', {}, 'must be of type array: "object"'),
      {
        what: 'an option as text',
        spec: { extraConfig: ['debug'] },
        field: 'spec.extraConfig[0]',
        says: 'of type object',
      },
      {
        what: 'an option with a field too many',
        spec: given({ misspelt: 1 }),
        field: 'spec.extraConfig[0].misspelt',
        says: 'unknown field',
      },
      ...choice(inSetting('file'), [file, ...others]).mistakes,
      ...required,
      ...text(inSetting('section'), 64, ['', '[DEFAULT]', '__proto__'], {}).mistakes,
      ...text(inSetting('key'), 64, ['', 'debug=true', 'log-file'], {}).mistakes,
      wrong(inSetting('value'), long, 'may not be more than 1024'),
      ...text(inSetting('value'), 1024, ['true\n[token]\nprovider = uuid'], {}).mistakes,
      wrong(inValues, 'a\nb', formatRule),
      wrong(inValues, 'a'.repeat(1025), 'may not be more than 1024'),
      wrong(inValues, 1, 'must be of type string: "integer"'),
      wrong(inSetting('values'), 'a', 'must be of type array: "string"'),
      wrong(
        inSetting('values'),
        Array.from({ length: 17 }, () => 'a'),
        'at most 16 items',
      ),
      ...[{ value: null }, { ...drivers, values: ['a'] }].map((over) => ({
        what: `an option with ${JSON.stringify(over)}`,
        spec: given(over),
        field: 'spec.extraConfig[0]',
        says: rule('has(self.value) != has(self.values)'),
      })),
      {
        what: 'several values of an option that takes one',
        spec: given({ value: null, values: ['true', 'false'] }),
        field: 'spec.extraConfig[0]',
        says: rule('!has(self.values) ||'),
      },
      {
        what: 'several values of an option that is refused',
        spec: given({ section: 'cache', key: 'backend_argument', value: null, values: ['a', 'b'] }),
        field: 'spec.extraConfig[0]',
        says: ruleAgainst('backend_argument'),
      },
      {
        what: 'the same option twice',
        spec: { extraConfig: ['true', 'false'].map((value) => ({ ...setting, file, value })) },
        field: 'spec.extraConfig[1]',
        says: 'Duplicate value',
      },
      ...refusedSettings
        .filter(({ only = file }) => only === file)
        .map(({ section: of, key: name, value: to = 'x', says = ruleAgainst(name) }) => ({
          what: `the option ${name} of [${of}] with ${to}`,
          spec: {
            extraConfig: [
              { ...setting, file },
              { file, section: of, key: name, value: to },
            ],
          },
          field: 'spec.extraConfig[1]',
          says,
        })),
    ],
    full: [
      { ...setting, file, section: 'oslo_middleware', key: 'max_request_body_size', value: '' },
      { ...setting, file, key: 'service_plugins', value: 'ovn-router,trunk' },
      { ...drivers, file, values: ['log', 'noop'] },
      { ...setting, file, section: 'constructor' },
    ],
    edge: many(64),
  };
}

/** The rule that forbids an option, by name or as `section/name`. */
function ruleAgainst(key: string): Expected {
  return rule(new RegExp(`^!\\(.*[ /]${key}[ |)]`));
}

interface RefusedSetting {
  /** The file of the one service that has it. */
  readonly only?: string;
  readonly section: string;
  readonly key: string;
  readonly value?: string;
  /** Defaults to the rule that lists the option. */
  readonly says?: Expected;
}

/** One or two of a sort; what becomes of every option there is lies in test/config-escaping/options.txt. */
const refusedSettings: readonly RefusedSetting[] = [
  { section: 'database', key: 'connection' },
  { section: 'nova', key: 'password' },
  { section: 'keystone_authtoken', key: 'auth_url' },
  { only: 'nova.conf', section: 'default', key: 'web' },
  { section: 'oslo_policy', key: 'enforce_scope' },
  { section: 'Keystone_AuthToken', key: 'service_type' },
  { section: 'DEFAULT', key: 'log_config_append' },
  { section: 'DEFAULT', key: 'logging_default_format_string' },
  { only: 'nova.conf', section: 'libvirt', key: 'rng_dev_path' },
  { section: 'keystone_authtoken', key: 'auth_type' },
  { only: 'keystone.conf', section: 'TOKEN', key: 'provider' },
  {
    only: 'neutron.conf',
    section: 'DEFAULT',
    key: 'service_plugins',
    value: 'a.b',
    says: rule("self.value.matches('^[^.]*$')"),
  },
  { section: 'DEFAULT', key: 'Password', says: rule("self.key.matches('[A-Z]')") },
];
