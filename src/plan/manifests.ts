/** Reads manifests, and converts them to the writes that `kubectl apply` would send. */
import { LineCounter, parseAllDocuments } from 'yaml';
import { isObject } from '../kube/difference.ts';
import type { KubeObject } from '../kube/object.ts';
import { PlanError } from './schema.ts';

/** One write by a user. For `patch`, the object is a JSON merge patch. */
export interface Change {
  readonly verb: 'apply' | 'patch' | 'delete';
  readonly object: KubeObject;
}

/** Returns `Kind/name`. */
export const describeObject = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;

/**
 * Parses YAML or JSON documents, and expands Lists. Like kubectl, it uses YAML 1.1 without timestamps.
 *
 * @throws PlanError with the position of each error. It does not quote the file, which can contain Secrets.
 */
export function parseManifests(text: string, file: string): KubeObject[] {
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, {
    version: '1.1',
    customTags: (tags) => tags.filter((tag) => typeof tag === 'string' || !/timestamp$/.test(tag.tag)),
    lineCounter,
    prettyErrors: false,
  });
  const at = (offset: number): string => `${file}:${lineCounter.linePos(offset).line}`;
  const problems: string[] = [];
  const objects = documents.flatMap((document) => {
    problems.push(...document.errors.map(({ pos, message }) => `${at(pos[0])}: ${message}`));
    const value: unknown = document.errors.length > 0 ? null : document.toJS();
    const items = [(isObject(value) && value['kind'] === 'List' ? value['items'] : value) ?? []].flat();
    if (!items.every(isManifest))
      problems.push(`${at(document.range[0])}: each object must have apiVersion, kind and metadata.name`);
    return items.filter(isManifest);
  });
  if (problems.length > 0) throw new PlanError(problems.join('\n'));
  return objects;
}

function isManifest(value: unknown): value is KubeObject {
  if (!isObject(value) || !isObject(value['metadata'])) return false;
  return [value['apiVersion'], value['kind'], value['metadata']['name']].every((field) => typeof field === 'string');
}

export const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** Returns the fields of a manifest that a user sets. An exported object also has fields that the server sets. */
export function withoutServerFields({ metadata, status: _, ...rest }: KubeObject): KubeObject {
  const { name, namespace, labels = {} } = metadata;
  const { [lastAppliedAnnotation]: __, ...annotations } = metadata.annotations ?? {};
  return { ...rest, metadata: { name, ...(namespace !== undefined && { namespace }), labels, annotations } };
}

/**
 * Returns the merge patch that applies a manifest. It removes the fields that the previous apply set and the manifest
 * omits. Fields that were set in another way, such as by `kubectl patch`, stay.
 */
export function buildApplyPatch(live: KubeObject, manifest: KubeObject, operatorName: string): KubeObject {
  const { annotations = {}, managedFields = [] } = live.metadata;
  const lastApplied = annotations[lastAppliedAnnotation];
  const serverSide = managedFields
    .filter(({ operation, subresource, manager }) => operation === 'Apply' && !subresource && manager !== operatorName)
    .map(({ fieldsV1 }) => fieldsV1)
    .toSorted((a, b) => JSON.stringify(b).length - JSON.stringify(a).length)[0];
  const previous = serverSide === undefined ? (JSON.parse(lastApplied ?? '{}') as object) : toFieldTree(serverSide);
  const applied = withoutServerFields({ metadata: {}, ...previous } as KubeObject);
  return withRemovals(applied, manifest) as KubeObject;
}

/** Converts the `fieldsV1` of a field manager to an object that has the same fields. */
function toFieldTree(fields: object): object {
  const named = Object.entries(fields).filter(([key]) => key.startsWith('f:'));
  return Object.fromEntries(named.map(([key, value]) => [key.slice(2), toFieldTree(value as object)]));
}

/** Returns a merge patch that sets the fields of `next`, and removes those that only `previous` has. */
export function withRemovals(previous: unknown, next: unknown): unknown {
  if (!isObject(previous) || !isObject(next)) return next;
  return Object.fromEntries(
    Object.keys({ ...previous, ...next }).map((key) => [key, withRemovals(previous[key], next[key]) ?? null]),
  );
}
