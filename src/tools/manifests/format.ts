/** Writes YAML that kubectl reads back with the same values. */
import { stringify, type ScalarTag, type ToStringOptions } from 'yaml';
import { escapeControlCharacters, toUnicodeEscape } from '../../kube/sanitize.ts';
import { scalarTags, unprintable } from './schema.ts';

/** Also escapes the characters that control a terminal. */
const escapeLine = (line: string): string =>
  escapeControlCharacters(line).replaceAll(new RegExp(unprintable, 'gu'), toUnicodeEscape);

/** Strings that the library would write with raw characters, or as a block that starts with white space. */
const escapedString: ScalarTag = {
  tag: 'tag:yaml.org,2002:str',
  default: true,
  identify: (value) =>
    typeof value === 'string' &&
    (/^\n+(?:[ \t]|$)|^[ \t][^\n]*\n/.test(value) || value.split('\n').some((line) => escapeLine(line) !== line)),
  resolve: (text) => text,
  stringify: ({ value }) => escapeLine(JSON.stringify(value)),
};

/** Quotes each string that kubectl, YAML 1.1 or YAML 1.2 would read as another type. Uses no aliases. */
export function formatYaml(value: unknown, style: ToStringOptions = {}): string {
  return stringify(value, {
    customTags: (tags) => [escapedString, ...tags],
    compat: [...scalarTags, 'merge', 'intTime', 'floatTime', 'timestamp'],
    aliasDuplicateObjects: false,
    doubleQuotedAsJSON: true,
    lineWidth: 0,
    ...style,
  });
}
