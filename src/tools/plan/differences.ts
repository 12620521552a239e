/** Compares objects and configuration files. No result contains a Secret value. */
import { isEmptyValue, isObject } from '../../kube/difference.ts';
import { Builtin, ofType, type KubeObject } from '../../kube/object.ts';
import type { FileTemplates } from '../../machines/engine/managed-resource.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { validateValue, type SecretTemplate } from '../../machines/engine/secret-template.ts';
import { isJsonEqual } from '../sandbox/json.ts';
import { withoutServerFields } from './manifests.ts';
import type { Plan } from './schema.ts';

type FieldChange = Plan['changes'][number]['fields'][number];

const mask = '(sensitive)';
/** Matches the name of an option or a Secret key that usually holds a credential. */
const sensitiveName = /(pass(wd|word|phrase)?|secret|token|kek|keys?|credentials?|_auth)$/i;

/** Lists the fields that differ. A list counts as one field. */
export function compareFields(before: unknown, after: unknown, path = ''): FieldChange[] {
  if (isJsonEqual(before, after)) return [];
  const [a, b] = [before ?? {}, after ?? {}];
  if (!isObject(a) || !isObject(b) || Object.keys({ ...a, ...b }).length === 0) return [{ path, before, after }];
  return Object.keys({ ...a, ...b }).flatMap((key) => compareFields(a[key], b[key], path ? `${path}.${key}` : key));
}

/** Lists the fields that a user changes. The values in a Secret and the passwords in URLs are masked. */
export function compareObjects(before: KubeObject, after: KubeObject): FieldChange[] {
  return compareFields(withoutServerFields(before), withoutServerFields(after)).map(({ path, ...values }) => {
    const isSensitive = after.kind === 'Secret';
    const show = (value: unknown): unknown =>
      isEmptyValue(value) ? value : isSensitive ? mask : JSON.parse(maskUrls(JSON.stringify(value)));
    return { path, before: show(values.before), after: show(values.after) };
  });
}

const maskUrls = (text: string): string => text.replaceAll(/((?:\/\/|,)[^\s:/@,"]*:)[^\s@"]+@/g, `$1${mask}@`);
const decode = (base64 = ''): string => Buffer.from(base64, 'base64').toString();
const dataOf = (object: KubeObject): Record<string, string> => ofType(Builtin.Secret, object)?.data ?? {};

/** Returns true for a Secret with configuration files that the operator renders. */
export function isRendered(operator: OperatorDefinition, { metadata }: KubeObject): boolean {
  return metadata.annotations?.[operator.annotations.content] !== undefined;
}

/**
 * Returns the credentials in the Secrets among `objects`, in every encoding, longest first. In a rendered Secret, only a
 * key that ends in `.secret` holds one.
 */
export function listSecretValues(operator: OperatorDefinition, objects: readonly KubeObject[]): string[] {
  const values = objects
    .flatMap((object) =>
      Object.entries(dataOf(object)).filter(([key]) => !isRendered(operator, object) || key.endsWith('.secret')),
    )
    .flatMap(([key, data]) => (sensitiveName.test(key) || data.length > 20 ? decode(data) : []))
    .filter((value) => value !== '' && !value.includes('\n'))
    .flatMap((value) => [
      value,
      ...Object.values(operator.secretEncodings).flatMap((encoding) =>
        validateValue(value, encoding) === undefined ? (encoding.escape?.(value) ?? []) : [],
      ),
    ]);
  return [...new Set(values)].toSorted((a, b) => b.length - a.length);
}

/**
 * Returns the removed and added lines of each changed file in a rendered Secret, below their INI section.
 *
 * @param templates The templates of `after`. They locate its Secret values, so text from a manifest is not masked if it
 * equals such a value. That mask would confirm a guess.
 */
export function compareFiles(
  before: KubeObject,
  after: KubeObject,
  secretValues: readonly string[],
  templates: FileTemplates = {},
) {
  const [oldFiles, newFiles] = [dataOf(before), dataOf(after)];
  return Object.keys({ ...oldFiles, ...newFiles })
    .filter((file) => oldFiles[file] !== newFiles[file])
    .map((file) => {
      const [oldText, newText] = [decode(oldFiles[file]), decode(newFiles[file])];
      if (!(file in oldFiles)) return { file, diff: ['+ (new file)'] };
      if (!(file in newFiles)) return { file, diff: ['- (removed file)'] };
      if (file.endsWith('.base64')) return { file, diff: ['- (encoded data)', '+ (encoded data)'] };
      if ((oldText + newText).includes('-----BEGIN')) return { file, diff: [`- ${mask}`, `+ ${mask}`] };
      return { file, diff: compareLines(oldText, newText, secretValues, templates[file]) };
    });
}

function maskValues(text: string, secretValues: readonly string[]): string {
  return secretValues.reduce((rest, value) => rest.replaceAll(value, mask), text);
}

function maskSensitiveOption(line: string): string | undefined {
  const [option, name = ''] = /^\s*"?([\w.-]+)"?\s*[=: ]\s*/.exec(line) ?? [];
  return sensitiveName.test(name) ? option + mask : undefined;
}

/** Returns the configuration files of a rendered Secret, with Secret values and sensitive options masked. */
export function listMaskedFiles(secret: KubeObject, secretValues: readonly string[]): { file: string; text: string }[] {
  return Object.entries(dataOf(secret)).flatMap(([file, data]) => {
    const text = maskValues(decode(data), secretValues);
    if (!/\.(conf|cnf|ini|yaml)$/.test(file) || text.includes('-----BEGIN')) return [];
    return { file, text: text.replaceAll(/^.+$/gm, (line) => maskSensitiveOption(line) ?? maskUrls(line)) };
  });
}

/** Maps each line of a rendered file to its masked form. Without a matching template, it searches for the values. */
function maskLines(text: string, secretValues: readonly string[], template?: SecretTemplate): Map<string, string> {
  const lines = text.split('\n');
  const masked =
    template
      ?.map((part) => (typeof part === 'string' ? part : mask))
      .join('')
      .split('\n') ?? [];
  const isAligned = masked.length === lines.length;
  return new Map(lines.map((line, index) => [line, isAligned ? masked[index]! : maskValues(line, secretValues)]));
}

function compareLines(
  oldText: string,
  newText: string,
  secretValues: readonly string[],
  template: SecretTemplate | undefined,
): string[] {
  const maskedNewLines = maskLines(newText, secretValues, template);
  // The old file can contain a value that no Secret has any more. Such a value is recognized by its position.
  const prefixes = [...maskedNewLines.values()].flatMap((line) =>
    line.includes(mask) ? line.slice(0, line.indexOf(mask)) : [],
  );
  const maskLine = (line: string): string => {
    const option = maskSensitiveOption(line);
    if (option !== undefined) return option;
    const masked = maskUrls(maskedNewLines.get(line) ?? maskValues(line, secretValues));
    const prefix = prefixes.find((each) => masked.startsWith(each) && !masked.startsWith(each + mask));
    return prefix === undefined ? masked : prefix + mask;
  };
  const [oldSections, newSections] = [splitSections(oldText), splitSections(newText)];
  return [...new Set([...newSections.keys(), ...oldSections.keys()])].flatMap((section) => {
    const [oldLines = [], newLines = []] = [oldSections.get(section), newSections.get(section)];
    const lines = [
      ...oldLines.filter((line) => !newLines.includes(line)).map((line) => `- ${maskLine(line)}`),
      ...newLines.filter((line) => !oldLines.includes(line)).map((line) => `+ ${maskLine(line)}`),
    ];
    return lines.length === 0 || section === '' ? lines : [`  ${section}`, ...lines];
  });
}

function splitSections(text: string): Map<string, string[]> {
  const sections = new Map<string, string[]>();
  let section = '';
  for (const line of text.split('\n')) {
    if (/^\[[\w.:-]+]$/.test(line)) section = line;
    else if (line !== '') sections.getOrInsert(section, []).push(line);
  }
  return sections;
}
