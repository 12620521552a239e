/** Reads the objects in the text of a manifest, as kubectl does. */
import { LineCounter, parseAllDocuments, visit } from 'yaml';
import { isObject } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';

/** Input that cannot be read. */
export class ManifestError extends Error {}

/**
 * Parses YAML or JSON documents, and expands Lists. Like kubectl, it uses YAML 1.1 without timestamps, and the last of
 * two equal keys. It omits a hook with a generated name.
 *
 * @throws ManifestError with the position of each error. It does not quote the file, which can contain Secrets.
 */
export function parseManifests(text: string, file: string): KubeObject[] {
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, {
    version: '1.1',
    customTags: (tags) => tags.filter((tag) => typeof tag === 'string' || !tag.tag.endsWith('timestamp')),
    lineCounter,
    uniqueKeys: false,
    prettyErrors: false,
  });
  const at = (offset: number): string => `${file}:${lineCounter.linePos(offset).line}`;
  const problems: string[] = [];
  const objects = documents.flatMap((document) => {
    const earlier = problems.length;
    problems.push(
      ...document.errors.map(
        ({ pos, code }) =>
          `${at(pos[0])}: invalid YAML (${code}). Check the indentation, and quote values with special characters`,
      ),
    );
    visit(document, {
      Alias(_, alias) {
        if (alias.resolve(document) === undefined)
          problems.push(`${at(alias.range?.[0] ?? 0)}: unknown YAML alias. Quote a value that starts with *`);
      },
    });
    const value: unknown = problems.length > earlier ? null : document.toJS();
    const items = expandLists(value).filter((item) => isManifest(item) || !isHook(item));
    if (!items.every(isManifest))
      problems.push(`${at(document.range[0])}: each object must have apiVersion, kind and metadata.name`);
    return items.filter(isManifest);
  });
  if (problems.length > 0) throw new ManifestError(problems.join('\n'));
  return objects;
}

function expandLists(value: unknown): unknown[] {
  const isList =
    isObject(value) && (value['kind'] === 'List' || (String(value['kind']).endsWith('List') && 'items' in value));
  if (isList) return expandLists(value['items']);
  return Array.isArray(value) ? value.flatMap(expandLists) : value === null || value === undefined ? [] : [value];
}

/** Returns true for a hook of Helm or Argo CD. */
export function isHook(value: unknown): boolean {
  const annotations = isObject(value) && isObject(value['metadata']) && value['metadata']['annotations'];
  return isObject(annotations) && ('helm.sh/hook' in annotations || 'argocd.argoproj.io/hook' in annotations);
}

function isManifest(value: unknown): value is KubeObject {
  if (!isObject(value) || !isObject(value['metadata'])) return false;
  return [value['apiVersion'], value['kind'], value['metadata']['name']].every((field) => typeof field === 'string');
}
