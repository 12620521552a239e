import { celRuleMatching, invalidValueCase, unknownFieldCase, type FieldValidationCases } from './field-cases.ts';

/**
 * Returns the cases for the `extraConfig` of MariaDB or RabbitMQ. `invalidValues` has one option for each format of
 * values.
 */
function serverOptionCases(
  valid: { readonly key: string; readonly value: string },
  forbiddenKeys: readonly string[],
  invalidValues: Readonly<Record<string, string>>,
): FieldValidationCases {
  const item = { path: 'extraConfig[0]', toSpec: (value: unknown) => ({ extraConfig: [value] }) };
  const property = (name: string) => ({
    path: `extraConfig[0].${name}`,
    toSpec: (value: unknown) => item.toSpec({ ...valid, [name]: value }),
  });
  const tooMany = Array.from({ length: 65 }, (_, index) => ({ key: `k${index}`, value: '1' }));
  return {
    invalid: [
      invalidValueCase('extraConfig', tooMany, 'at most 64 items'),
      invalidValueCase('extraConfig', {}, 'must be of type array: "object"'),
      invalidValueCase('extraConfig', [valid, valid], 'Duplicate value', { field: 'spec.extraConfig[1]' }),
      invalidValueCase(item, 'a', 'must be of type object: "string"'),
      unknownFieldCase(item),
      ...Object.entries({ key: 64, value: 16 }).flatMap(([name, max]) => [
        invalidValueCase(property(name), 1, 'must be of type string: "integer"'),
        invalidValueCase(property(name), 'a'.repeat(max + 1), `may not be more than ${max}`),
        invalidValueCase(property(name), null, 'Required value'),
      ]),
      ...forbiddenKeys.map((key) => invalidValueCase(item, { key, value: '1' }, celRuleMatching(/^self\.key in/))),
      ...Object.entries(invalidValues).map(([key, value]) =>
        invalidValueCase(item, { key, value }, celRuleMatching(new RegExp(`^!.*'${key}'`))),
      ),
    ],
    typical: [valid],
    boundary: [],
  };
}

export const mariadbOptionCases = serverOptionCases(
  { key: 'max_connections', value: '2000' },
  ['init_file', 'skip_grant_tables', 'general_log', 'wsrep_provider_options', 'loose-max_connections'],
  {
    innodb_buffer_pool_size: '4Gi',
    max_allowed_packet: '64',
    max_connections: '1\nskip-ssl',
    innodb_flush_neighbors: '3',
    performance_schema: 'true',
  },
);

export const rabbitmqOptionCases = serverOptionCases(
  { key: 'consumer_timeout', value: '3600000' },
  ['load_definitions', 'default_pass', 'listeners.tcp.default', 'ssl_options.verify'],
  { 'disk_free_limit.absolute': '2Gi', heartbeat: '0', max_message_size: '600000000', 'log.console.level': 'debug' },
);
