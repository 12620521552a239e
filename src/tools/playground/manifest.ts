/** Converts between a live custom resource and the YAML text in the editor. */
import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, isSeq, parseDocument, type Document } from 'yaml';
import { isObject } from '../../kube/difference.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, qualifiedResourceName, refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation } from '../../machines/openstack/operator.ts';
import { ManifestError, ManifestSyntaxError } from '../manifests/errors.ts';
import { formatYaml } from '../manifests/format.ts';
import { parseManifests } from '../manifests/parse.ts';
import { buildPatchBetween, withoutServerFields } from '../plan/manifests.ts';
import type { SandboxApi } from '../sandbox/api/api.ts';
import { mergePatch, recordAt, recordsAt } from '../sandbox/json.ts';

/** The field manager of all writes. The history of a resource names it as the author of a change. */
export const manager = 'workbench';

/** A live custom resource, and the API server that stores it. */
export interface EditedResource {
  readonly api: SandboxApi;
  readonly type: ResourceType;
  readonly live: KubeObject;
}

/** An error in a manifest. `from` and `to` are offsets in its text. */
interface ManifestProblem {
  readonly from: number;
  readonly to: number;
  readonly message: string;
}

/** `result` is the object that the API server stored, or would store. It is undefined if there are problems. */
interface WriteResult {
  readonly problems: readonly ManifestProblem[];
  readonly result?: KubeObject;
}

/** Returns the manifest of a resource without default values. `specPatch` is a JSON merge patch for its spec. */
export function formatManifest({ api, type, live }: EditedResource, specPatch: object = {}): string {
  const crd = api.get(Builtin.CustomResourceDefinition, { name: qualifiedResourceName(type) });
  const schema = recordAt(recordsAt(crd, 'spec', 'versions')[0], 'schema', 'openAPIV3Schema', 'properties', 'spec');
  const { apiVersion, kind, metadata, spec = {} } = getEditableFields(live);
  const { name, namespace, ...maps } = metadata;
  const filled = Object.entries(maps).filter(([, map]) => isObject(map) && Object.keys(map).length > 0);
  return formatYaml({
    apiVersion,
    kind,
    metadata: { name, namespace, ...Object.fromEntries(filled) },
    spec: withoutDefaults(mergePatch(spec, specPatch), schema),
  });
}

function getEditableFields(live: KubeObject): KubeObject {
  const { [Annotation.operator]: _, ...annotations } = live.metadata.annotations ?? {};
  return withoutServerFields({ ...live, metadata: { ...live.metadata, annotations } });
}

function withoutDefaults(value: unknown, schema: Readonly<Record<string, unknown>>): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(item, recordAt(schema, 'items')));
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, field]) => {
      const fieldSchema = recordAt(schema, 'properties', key);
      const reduced = withoutDefaults(field, fieldSchema);
      return isDeepStrictEqual(reduced, withoutDefaults(fieldSchema['default'], fieldSchema)) ? [] : [[key, reduced]];
    }),
  );
}

/**
 * Replaces the spec, labels and annotations of a resource with those in `text`, as `kubectl edit` does. Writes nothing
 * if `dryRun` is set, or if the manifest has a problem.
 */
export function writeManifest({ api, type, live }: EditedResource, text: string, dryRun: boolean): WriteResult {
  const problems: ManifestProblem[] = [];
  // This document supplies only the positions of fields.
  let document: Document | undefined;
  const report = (field: string, message: string): void => {
    document ??= parseDocument(text, {
      schema: 'failsafe',
      uniqueKeys: false,
      prettyErrors: false,
      logLevel: 'silent',
    });
    problems.push({ ...locateField(document.contents, field), message });
  };
  const warn = (warning: string): void => {
    const field = /^unknown field "(.*)"$/.exec(warning)?.[1];
    if (field !== undefined) report(field, `${field}: unknown field`);
  };
  try {
    const [manifest, second] = parseManifests(text, 'manifest', { uniqueKeys: true });
    if (manifest === undefined || second) throw new ManifestError('The manifest must have exactly one object');
    checkIdentity(live, manifest, report);
    if (problems.length > 0) return { problems };
    const patch = buildPatchBetween(getEditableFields(live), {
      ...manifest,
      metadata: { ...manifest.metadata, ...refOf(live) },
    });
    const checked = api.mergePatch(type, refOf(live), patch, { manager, dryRun: true, warn });
    if (problems.length === 0)
      return { problems, result: dryRun ? checked : api.mergePatch(type, refOf(live), patch, { manager }) };
  } catch (error) {
    if (error instanceof ManifestSyntaxError)
      return { problems: [{ ...locateLine(text, error.line), message: error.detail }] };
    if (error instanceof ManifestError) return { problems: [{ from: 0, to: 0, message: error.message }] };
    if (!isApiError(error)) throw error;
    const causes = error.causes.filter(({ field }) => field !== '<nil>');
    for (const { field, message } of causes) report(field, `${field}: ${message}`);
    if (causes.length === 0) report('', error.message);
  }
  return { problems };
}

function checkIdentity(live: KubeObject, manifest: KubeObject, report: (field: string, message: string) => void): void {
  const { name, namespace = live.metadata.namespace, labels: _, annotations: __, ...others } = manifest.metadata;
  for (const [field, actual, expected] of [
    ['apiVersion', manifest.apiVersion, live.apiVersion],
    ['kind', manifest.kind, live.kind],
    ['metadata.name', name, live.metadata.name],
    ['metadata.namespace', namespace, live.metadata.namespace],
  ] as const)
    if (actual !== expected) report(field, `${field} must be ${expected}`);
  for (const key of Object.keys(others))
    report(`metadata.${key}`, `metadata.${key}: metadata must have only name, namespace, labels and annotations`);
}

function locateLine(text: string, line: number): { from: number; to: number } {
  const lines = text.split('\n', line);
  const to = lines.join('\n').length;
  return { from: to - (lines.at(-1) ?? '').trimStart().length, to };
}

/**
 * Returns the position of a field, such as `spec.nodeGroups[0].name`. For a field that the text does not have, it
 * returns the position of the nearest parent.
 */
function locateField(node: unknown, path: string, found = { from: 0, to: 0 }): { from: number; to: number } {
  const children: [name: string, label: unknown, value: unknown][] = isMap(node)
    ? node.items.map(({ key, value }) => [String(key), key, value])
    : isSeq(node)
      ? node.items.map((item, index) => [String(index), isMap(item) ? item.items[0]?.key : item, item])
      : [];
  // A map key can contain dots, so the path cannot be split first.
  for (const [name, label, value] of children) {
    const prefix = [`[${name}]`, name].find(
      (each) => path.startsWith(each) && /^(\.|\[|$)/.test(path.slice(each.length)),
    );
    if (prefix === undefined || !isNode(label) || !label.range) continue;
    const to = (isScalar(value) ? value.range?.[1] : undefined) ?? label.range[1];
    return locateField(value, path.slice(prefix.length).replace(/^\./, ''), { from: label.range[0], to });
  }
  return found;
}
