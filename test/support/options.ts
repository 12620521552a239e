import { readFileSync } from 'node:fs';
import { ApiError } from '../../src/kube/errors.ts';
import { kinds } from '../../src/machines/index.ts';
import {
  forbiddenOptionMessages,
  optionName,
  restrictedOptionNames,
} from '../../src/machines/openstack/config/forbidden-options.ts';
import { isOpenStackService } from '../../src/machines/openstack/service/service-descriptor.ts';
import { admitCustomResource } from '../../src/tools/sandbox/schema/custom-resource.ts';
import {
  getCrdForKind,
  getKindDefinition,
  buildCustomResource,
  getCelRulesForField,
} from '../api-server/validation-cases.ts';
import { getCrdSchema } from '../api-server/validation/schema-constraints.ts';
import { celMessagePattern } from './cel-rules.ts';

/** An OpenStack configuration option, identified by the generated config file, the section and the key. */
export type ServiceOption = readonly [file: string, section: string, key: string];

const testImages = readFileSync(new URL('../../cluster/images/names', import.meta.url), 'utf8').split(/\s/);

/**
 * The OpenStack services that are installed in the test images. Configuration options can be listed only for these
 * services.
 */
const packagedServices = kinds.filter(isOpenStackService).filter(({ service }) => testImages.includes(service.image));

/**
 * Maps a config file name to the kind of its service. Each service in the test images has one entry, because all files
 * of a service accept the same options.
 */
export const kindByConfigFile: Readonly<Record<string, string>> = Object.fromEntries(
  packagedServices.flatMap(({ type: { kind } }) => {
    const { extraConfig } = getCrdSchema(getCrdForKind(kind)).properties?.['spec']?.properties ?? {};
    const [file] = extraConfig?.items?.properties?.['file']?.enum ?? [];
    return file === undefined ? [] : [[file, kind]];
  }),
);

/**
 * Returns the names of the restricted `extraConfig` options in the category `group`. `file` is a config file name that
 * selects the service.
 */
export function optionNamesForFile(file: string, group: string): readonly string[] {
  const kind = packagedServices.find(({ type }) => type.kind === kindByConfigFile[file]);
  return restrictedOptionNames(kind?.service.restrictedOptions ?? [], group);
}

/** The pseudo file name for options of shared libraries, which every service reads. */
export const sharedOptionsFile = 'every file';

/**
 * The CEL rules that restrict the names or values of config options. Each key is a label for a rule. Each value is a substring of that
 * rule's expression.
 */
const valueRules = {
  'short names only': "self.value.matches('^[^.]*$')",
  uppercase: "!self.key.matches('[A-Z]')",
  'seconds only': "self.value.matches('^[0-9]{1,7}$')",
};

/**
 * Returns a short label for the validation rule that produced the error `message`. Returns undefined unless the rule is
 * about a specific config option.
 */
function verdictFor(kind: string, message: string): string | undefined {
  const category = Object.entries(forbiddenOptionMessages).find(([, text]) =>
    message.includes(text.slice(optionName.length)),
  );
  if (category !== undefined) return category[0];
  const failed = getCelRulesForField(kind, 'spec.extraConfig[0]').find((rule) => celMessagePattern(rule).test(message));
  return Object.entries(valueRules).find(([, part]) => failed?.expression.includes(part))?.[0];
}

/**
 * Validates each option as an `extraConfig` entry and formats the results. A result is either acceptance or a rejection
 * reason. Options with the same file, section and result share one line.
 */
export function formatOptionVerdicts(options: readonly ServiceOption[]): string {
  return [...Object.keys(kindByConfigFile), sharedOptionsFile].flatMap((file) => linesOf(file, options)).join('');
}

function linesOf(file: string, options: readonly ServiceOption[]): string[] {
  const lines = new Map<string, string[]>();
  const fileOptions = options.filter(([optionFile]) => optionFile === file);
  for (let from = 0; from < fileOptions.length; from += 64) {
    const batch = fileOptions.slice(from, from + 64);
    for (const [index, verdict] of validateOptions(file, batch).entries()) {
      const [, section = '', key = ''] = batch[index] ?? [];
      const line = `${file} [${section}] ${verdict}:`;
      lines.set(line, [...(lines.get(line) ?? []), key]);
    }
  }
  return [...lines].map(([line, keys]) => `${line} ${keys.toSorted().join(' ')}\n`).toSorted();
}

/** Parses the output of `formatOptionVerdicts`. */
export function parseOptionList(list: string): ServiceOption[] {
  return list
    .split('\n')
    .filter((line) => line !== '')
    .flatMap((line) => {
      const [, file = '', section = '', keys] = /^(.+?) \[(.+?)\] [^:]+: (.+)$/.exec(line) ?? [];
      if (keys === undefined) throw new Error(`invalid line in the option list: ${line}`);
      return keys.split(' ').map((key): ServiceOption => [file, section, key]);
    });
}

/** Returns true if the CRD accepts the option in `extraConfig`. */
export function isOptionAccepted(option: ServiceOption): boolean {
  return validateOptions(option[0], [option])[0] === 'accepted';
}

function validateOptions(file: string, options: readonly ServiceOption[]): string[] {
  if (file === sharedOptionsFile) {
    const verdictsByFile = Object.keys(kindByConfigFile).map((configFile) => validateOptions(configFile, options));
    return options.map((_, index) => [...new Set(verdictsByFile.map((verdicts) => verdicts[index]))].join(' or '));
  }
  const kind = kindByConfigFile[file] ?? '';
  const extraConfig = options.map(([, section, key]) => ({ file, section, key, value: 'some.thing' }));
  const verdicts = options.map(() => 'accepted');
  try {
    admitCustomResource(
      getCrdForKind(kind),
      getKindDefinition({ kind }).type,
      buildCustomResource({ kind, spec: { ...getKindDefinition({ kind }).declaration.minimalSpec, extraConfig } }),
      undefined,
    );
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    for (const { field, message } of error.causes) {
      const index = Number(/^spec\.extraConfig\[(\d+)\]$/.exec(field)?.[1]);
      const verdict = verdictFor(kind, message);
      if (verdict === undefined || verdicts[index] !== 'accepted') throw error;
      verdicts[index] = verdict;
    }
  }
  return verdicts;
}
