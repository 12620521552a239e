import { ApiError } from '../../src/kube/errors.ts';
import { kinds } from '../../src/machines/index.ts';
import { refusedOptions } from '../../src/machines/parts/openstack/refused-options.ts';
import { admitCustom } from '../../src/sandbox/schema/custom.ts';
import { definitionOf, kindOf, resourceOf, rulesAt } from '../api-server/refusals.ts';
import { schemaOf } from '../api-server/refusals/places.ts';
import { messagePattern } from './cel-rules.ts';

/** An option of a service: the file of ours that it stands in, its section, its name. */
export type Option = readonly [file: string, section: string, key: string];

/** The first file of each kind that has `extraConfig`, and the kind; a service reads the same options from all of its files. */
export const configFiles: Readonly<Record<string, string>> = Object.fromEntries(
  kinds.flatMap(({ type: { kind } }) => {
    const { extraConfig } = schemaOf(definitionOf(kind)).properties?.['spec']?.properties ?? {};
    const [file] = extraConfig?.items?.properties?.['file']?.enum ?? [];
    return file === undefined ? [] : [[file, kind]];
  }),
);

/** Where options may stand that all services read, by libraries that they share. */
export const shared = 'every file';

/** The rules that restrict the value of an option, by part of their CEL expression. */
const valueRules = {
  'short names only': "self.value.matches('^[^.]*$')",
  'seconds only': "self.value.matches('^[0-9]{1,7}$')",
};

/** Returns the verdict for the rule that reported `message`, or undefined if the rule is not about a specific option. */
function verdictFor(kind: string, message: string): string | undefined {
  const category = Object.entries(refusedOptions).find(([, { says }]) => message.includes(says));
  if (category !== undefined) return category[0];
  const failed = rulesAt(kind, 'spec.extraConfig[0]').find((rule) => messagePattern(rule).test(message));
  return Object.entries(valueRules).find(([, part]) => failed?.expression.includes(part))?.[0];
}

/** A line for each file, section and verdict: what the API server says of the options when they are set by `extraConfig`. */
export function listOf(options: readonly Option[]): string {
  return [...Object.keys(configFiles), shared].flatMap((file) => linesOf(file, options)).join('');
}

function linesOf(file: string, options: readonly Option[]): string[] {
  const lines = new Map<string, string[]>();
  const mine = options.filter(([of]) => of === file);
  for (let from = 0; from < mine.length; from += 64) {
    const some = mine.slice(from, from + 64);
    for (const [index, verdict] of verdictsOn(file, some).entries()) {
      const [, section = '', key = ''] = some[index] ?? [];
      const line = `${file} [${section}] ${verdict}:`;
      lines.set(line, [...(lines.get(line) ?? []), key]);
    }
  }
  return [...lines].map(([line, keys]) => `${line} ${keys.toSorted().join(' ')}\n`).toSorted();
}

/** The options of such a list. */
export function optionsIn(list: string): Option[] {
  return list
    .split('\n')
    .filter((line) => line !== '')
    .flatMap((line) => {
      const [, file = '', section = '', keys] = /^(.+?) \[(.+?)\] [^:]+: (.+)$/.exec(line) ?? [];
      if (keys === undefined) throw new Error(`no line of a list of options: ${line}`);
      return keys.split(' ').map((key): Option => [file, section, key]);
    });
}

function verdictsOn(file: string, options: readonly Option[]): string[] {
  if (file === shared) {
    const inEach = Object.keys(configFiles).map((one) => verdictsOn(one, options));
    return options.map((_, index) => [...new Set(inEach.map((verdicts) => verdicts[index]))].join(' or '));
  }
  const kind = configFiles[file] ?? '';
  const extraConfig = options.map(([, section, key]) => ({ file, section, key, value: 'some.thing' }));
  const verdicts = options.map(() => 'admitted');
  try {
    admitCustom(definitionOf(kind), kindOf({ kind }).type, resourceOf({ kind, spec: { extraConfig } }), undefined);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    for (const { field, message } of error.causes) {
      const index = Number(/^spec\.extraConfig\[(\d+)\]$/.exec(field)?.[1]);
      const verdict = verdictFor(kind, message);
      if (verdict === undefined || verdicts[index] !== 'admitted') throw error;
      verdicts[index] = verdict;
    }
  }
  return verdicts;
}
