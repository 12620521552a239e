import * as z from 'zod';
import {
  celValidations,
  patternStringField,
  secretNameField,
  withoutCelRules,
} from '../../resources/field-validation.ts';
import {
  forbiddenOptionMessages,
  optionName,
  restrictedOptionNames,
  type RestrictedOptions,
} from './forbidden-options.ts';

/**
 * Returns the schema of `spec.extraConfig`, whose entries override the generated options in the given configuration
 * files.
 *
 * Only the API server enforces the rules, and it validates each entry separately. An entry that was accepted once
 * therefore stays valid when other fields change.
 *
 * @param components The workloads of the service. If there are several, an entry can be limited to some of them.
 */
export function extraConfigField<const F extends string>(
  files: readonly [F, ...F[]],
  restricted: readonly RestrictedOptions[],
  extraRules: readonly ExtraConfigRule[] = [],
  components: readonly string[] = [],
) {
  return extraConfigList(files, 128, restricted, extraRules, components)
    .default([])
    .describe(
      'Options to set in the configuration files of the service. Options that the operator manages, and options for credentials, access control or code, are rejected.',
    );
}

/** Returns the schema of a list of configuration options, without a default or a description. */
export function extraConfigList<const F extends string>(
  files: readonly [F, ...F[]],
  maxEntries: number,
  restricted: readonly RestrictedOptions[],
  extraRules: readonly ExtraConfigRule[] = [],
  components: readonly string[] = [],
) {
  return (
    z
      .array(
        z
          .strictObject({
            file: z.enum(files).describe('Name of the configuration file.'),
            section: patternStringField(
              64,
              /^[A-Za-z][\w.:-]*$/,
              'section must start with a letter and contain only letters, digits, underscores, dots, colons and hyphens, such as DEFAULT. Omit the brackets',
            ).describe('Section without brackets, such as DEFAULT.'),
            key: patternStringField(
              64,
              // Reject hyphens in option names. oslo.config reads only the spelling with underscores, so such an option
              // would have no effect.
              /^[A-Za-z][\w.]*$/,
              'key must start with a letter and contain only letters, digits, underscores and dots. For example, use log_file instead of log-file',
            ).describe('Name of the option, such as debug.'),
            value: singleLineValue()
              .optional()
              .describe('Value of the option, on a single line. Set exactly one of value, values and secretName.'),
            values: z
              .array(withoutCelRules(singleLineValue()))
              .max(16)
              .optional()
              .describe('Values of an option that can be repeated, each on a single line.'),
            secretName: secretNameField()
              .optional()
              .describe('Name of a Secret that has the value under the name of the option.'),
            ...((components.length > 1 ? { components: componentsField(components) } : {}) as {}),
          })
          .meta({ 'x-kubernetes-validations': [...validationRulesFor(restricted), ...extraRules] }),
      )
      .max(maxEntries)
      // Make the API server reject two entries for the same option, because one of them would be silently ignored.
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['file', 'section', 'key'] })
  );
}

const componentsField = (components: readonly string[]) =>
  z
    .array(z.enum(components))
    .min(1)
    .max(components.length)
    .meta({ 'x-kubernetes-list-type': 'set' })
    .optional()
    .describe(
      'Components that receive the option, and that restart when it changes. Defaults to the components that can read the option.',
    );

/** The estimated cost of the rule grows with its regular expression, so it is negated, and not a raw string. */
function singleLineValue() {
  const message = 'each value must be a single line without NUL characters';
  return z
    .string()
    .max(1024)
    .regex(/^[^\r\n\x00]*$/, message)
    .meta(celValidations({ rule: String.raw`!self.matches('[\r\n\x00]')`, message }));
}

export interface ExtraConfigRule {
  readonly rule: string;
  readonly messageExpression: string;
}

/**
 * Returns a CEL rule for one `extraConfig` entry. Start the message with `optionName`, because the API server reports
 * only the list index.
 */
export function extraConfigRule(rule: string, message: string): ExtraConfigRule {
  return {
    rule,
    messageExpression: `'${message}'`,
  };
}

/**
 * Returns the CEL rules that reject a service's restricted options in `extraConfig`. The rules apply to every
 * configuration file, because the service reads the same options from each.
 */
function validationRulesFor(restricted: readonly RestrictedOptions[]): readonly ExtraConfigRule[] {
  const forbidOptions = (group: string, message: string, exception = '') => {
    const names = restrictedOptionNames(restricted, group);
    return names.length === 0 ? [] : [extraConfigRule(`!(${matchesAnyOption(names)})${exception}`, message)];
  };
  return [
    extraConfigRule(
      '(has(self.value) != has(self.values)) != has(self.secretName) && !(has(self.value) && has(self.values))',
      `${optionName} must set exactly one of value, values (a list) and secretName`,
    ),
    extraConfigRule(
      `!has(self.values) || ${matchesAnyOption(restrictedOptionNames(restricted, 'multiValued'))}`,
      `${optionName} must use value instead of values, because the option accepts only one value`,
    ),
    ...Object.entries(forbiddenOptionMessages).flatMap(([group, message]) => forbidOptions(group, message)),
    ...forbidOptions(
      'pluginNames',
      `${optionName} must have a value with short plugin or driver names, such as trunk. Python module paths are not allowed, because they can load arbitrary code`,
      " || has(self.value) && self.value.matches('^[^.]*$')",
    ),
    extraConfigRule(
      "!self.key.matches('[A-Z]')",
      `${optionName} must be lowercase, because OpenStack services ignore option names with uppercase letters`,
    ),
  ];
}

/**
 * Returns a CEL expression that is true if an `extraConfig` entry sets one of `options`. Section names are
 * case-insensitive. The expression uses a substring search, which is shorter than a list and cheaper than a regular
 * expression.
 */
function matchesAnyOption(options: readonly string[]): string {
  const names = options.filter((option) => !option.includes('/'));
  const qualifiedNames = options.filter((option) => option.includes('/'));
  return [
    ...(names.length === 0 ? [] : [`' ${names.join(' ')} '.contains(' ' + self.key + ' ')`]),
    ...(qualifiedNames.length === 0
      ? []
      : [`(self.section + '/' + self.key).matches('(?i)^(${qualifiedNames.join('|')})$')`]),
  ].join(' || ');
}
