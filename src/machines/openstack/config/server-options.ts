/**
 * The `extraConfig` field of MariaDB and RabbitMQ. It accepts only listed options with well-formed values, because
 * these servers do not start with an invalid option. MariaDB also accepts many spellings of each option, so a list of
 * forbidden options would be incomplete.
 */

import * as z from 'zod';
import { extraConfigRule } from './extra-config.ts';

/** Options whose values have the same format. */
export interface ServerOptionGroup {
  readonly keys: readonly string[];
  readonly pattern: RegExp;
  /** Describes `pattern` in the validation message "the option <key> must be <format>". */
  readonly format: string;
}

/** Returns the schema of `spec.extraConfig`. `file` is the name of the server's configuration file. */
export function serverOptionsField(file: string, groups: readonly ServerOptionGroup[]) {
  const keyRule = extraConfigRule(
    isServerOption(
      'self',
      groups.flatMap(({ keys }) => keys),
    ),
    `the key ' + self.key + ' must be a supported tuning option of ${file}. For the list, see the page "Tune MariaDB, RabbitMQ and OVN" in the documentation`,
  );
  const valueRules = groups.map(({ keys, pattern, format }) =>
    extraConfigRule(
      `!(${isServerOption('self', keys)}) || self.value.matches('${pattern.source}')`,
      `the option ' + self.key + ' must be ${format}`,
    ),
  );
  const option = z.strictObject({
    key: z.string().max(64).describe('Name of the option.'),
    value: z.string().max(16).describe('Value of the option, as a string.'),
  });
  const isValid = ({ key, value }: z.output<typeof option>): boolean =>
    groups.some(({ keys, pattern }) => keys.includes(key) && pattern.test(value));
  return z
    .array(
      option
        .refine(isValid, 'the entry must be a supported tuning option with a valid value')
        .meta({ 'x-kubernetes-validations': [keyRule, ...valueRules] }),
    )
    .max(64)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['key'] })
    .optional()
    .describe(
      `Tuning options to add or override in ${file}. Options that control paths, listeners, accounts, TLS or cluster membership are rejected. A change restarts the server.`,
    );
}

/** Returns a CEL expression that is true if the `extraConfig` entry in `variable` sets one of `keys`. */
export function isServerOption(variable: string, keys: readonly string[]): string {
  return `${variable}.key in [${keys.map((key) => `'${key}'`).join(', ')}]`;
}

export interface ServerOptionsSpec {
  readonly extraConfig?: readonly { readonly key: string; readonly value: string }[] | undefined;
}

/** Returns `spec.extraConfig` as a map from option name to value. */
export function serverOptions({ extraConfig = [] }: ServerOptionsSpec): Record<string, string> {
  return Object.fromEntries(extraConfig.map(({ key, value }) => [key, value]));
}
