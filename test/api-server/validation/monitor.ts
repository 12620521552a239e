import {
  celRuleMatching,
  durationFieldCases,
  invalidValueCase,
  objectFieldCases,
  stringFieldCases,
  unknownFieldCase,
  type FieldValidationCases,
} from './field-cases.ts';

const instance = { image: 'cirros', flavor: 'm1.tiny' };
const toSpec = (value: unknown) => ({ housekeeping: {}, monitor: { instance: value } });
const instanceField = (name: string) => ({
  path: `monitor.instance.${name}`,
  toSpec: (value: unknown) => toSpec({ ...instance, [name]: value }),
});

export const monitorCases: FieldValidationCases = objectFieldCases('monitor', {
  enabled: {
    invalid: [invalidValueCase('monitor.enabled', 'yes', 'must be of type boolean: "string"')],
    typical: true,
    boundary: false,
  },
  interval: durationFieldCases('monitor.interval', '10s', '10m'),
  instance: {
    invalid: [
      unknownFieldCase({ path: 'monitor.instance', toSpec }),
      invalidValueCase({ path: 'monitor.instance', toSpec }, [], 'must be of type object: "array"'),
      ...['image', 'flavor'].flatMap((name) => [
        invalidValueCase(instanceField(name), '', 'at least 1 chars long'),
        ...stringFieldCases(instanceField(name), 255, [], {}).invalid,
        {
          ...invalidValueCase(instanceField(name), '', 'Required value'),
          description: `monitor.instance without ${name}`,
          spec: toSpec(name === 'image' ? { flavor: 'm1.tiny' } : { image: 'cirros' }),
        },
      ]),
      ...durationFieldCases(instanceField('interval'), '5m', '24h').invalid,
      {
        description: 'monitor.instance without housekeeping',
        spec: { monitor: { instance } },
        field: 'spec',
        expectedError: celRuleMatching('self.monitor.instance'),
      },
    ],
    valid: [{ description: 'monitor.instance with housekeeping', spec: toSpec({ ...instance, interval: '30m' }) }],
  },
});
