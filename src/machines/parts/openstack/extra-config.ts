import { z } from 'zod';
import { text } from '../spec.ts';
import { manifold, namedCode, namesIn, refusedOptions } from './refused-options.ts';

/**
 * Settings of the service’s own configuration files, set over what the operator renders. The rules on what may be set are
 * the API server's alone, and on each setting by itself: one that was admitted once stays, whatever else is changed.
 */
export function extraConfig<const F extends string>(files: readonly [F, ...F[]], ...more: readonly SettingRule[]) {
  return (
    z
      .array(
        z
          .strictObject({
            file: z.enum(files).describe('Which file.'),
            section: text(
              64,
              /^[A-Za-z][\w.:-]*$/,
              'write a section without brackets: a letter, then letters, digits, _, ., : and -, such as DEFAULT',
            ).describe('Section, such as DEFAULT.'),
            key: text(
              64,
              // oslo.config looks an option up with `_`; one with `-` would be accepted and never read.
              /^[A-Za-z][\w.]*$/,
              'write an option: a letter, then letters, digits, _ and ., such as debug or log_file; not log-file',
            ).describe('Option, such as debug.'),
            value: oneLine().optional().describe('Its value, on one line.'),
            values: z
              .array(oneLine())
              .max(16)
              .optional()
              .describe('Instead of value: the option once for each, where it may stand several times.'),
          })
          .meta({ 'x-kubernetes-validations': [...rulesFor(files[0]), ...more] }),
      )
      .max(64)
      // One value for one option: of two, one would be accepted and then ignored.
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['file', 'section', 'key'] })
      .default([])
      .describe(
        'Options set over those that the operator renders. Refused are credentials, what lets anybody in or has code run, and what is the operator’s to set.',
      )
  );
}

const oneLine = () => text(1024, /^[^\r\n\x00]*$/, 'write the value on one line');

interface SettingRule {
  readonly rule: string;
  readonly messageExpression: string;
}

/** Refuses a setting with its name: the API server tells its place in the list only. */
export function settingRule(rule: string, says: string): SettingRule {
  return { rule, messageExpression: `self.key + ' of [' + self.section + '] in ' + self.file + ' ${says}'` };
}

/** A service reads the same options from all of its files. */
function rulesFor(file: string): readonly SettingRule[] {
  const without = (options: string, says: string, unless = '') => {
    const names = namesIn(file, options);
    return names.length === 0 ? [] : [settingRule(`!(${isOneOf(names)})${unless}`, says)];
  };
  return [
    settingRule('has(self.value) != has(self.values)', 'needs either value or values: write one of them'),
    settingRule(
      `!has(self.values) || ${isOneOf(namesIn(file, manifold))}`,
      'stands in a file once: write value instead of values',
    ),
    ...Object.values(refusedOptions).flatMap(({ says, options }) => without(options, says)),
    ...without(
      namedCode,
      'decides what code is run: write the short names that the service has for its own, such as trunk, and no path',
      " || !has(self.value) || self.value.matches('^[^.]*$')",
    ),
    settingRule(
      "!self.key.matches('[A-Z]')",
      'is read by no service, whose options have small letters only: write it so',
    ),
  ];
}

/** In CEL: names in one text are shorter than a list, and cheaper than a pattern. Sections are the same in any capitals. */
function isOneOf(options: readonly string[]): string {
  const names = options.filter((option) => !option.includes('/'));
  const placed = options.filter((option) => option.includes('/'));
  return [
    ...(names.length === 0 ? [] : [`' ${names.join(' ')} '.contains(' ' + self.key + ' ')`]),
    ...(placed.length === 0 ? [] : [`(self.section + '/' + self.key).matches('(?i)^(${placed.join('|')})$')`]),
  ].join(' || ');
}
