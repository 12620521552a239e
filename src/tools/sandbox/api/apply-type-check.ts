import { apiVersionOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { formatFieldPathElement, indexListItemsByKey } from '../apply/field-set.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from '../apply/topology.ts';
import { isRecord, type JsonObject } from '../json.ts';
import { StatusError } from '../status-errors.ts';
import type { SchemaType } from '../schema/formats.ts';
import { goTypeOf } from '../schema/go-format.ts';

/** The subset of a schema node that is needed to type-check a server-side apply. */
export interface ApplySchemaNode {
  /** The allowed types. An empty list allows any value. A union such as int-or-string has two entries. */
  readonly types: readonly SchemaType[];
  readonly properties: ReadonlyMap<string, ApplySchemaNode>;
  readonly values: ApplySchemaNode | undefined;
  readonly items: ApplySchemaNode | undefined;
  readonly preservesUnknownFields: boolean;
}

/**
 * Type-checks a server-side apply. The API server does this before any other validation. Unknown fields and wrong types
 * are rejected, as are duplicate or missing list-map keys. Without a schema, only the lists are checked.
 */
export function validateApplyConfigTypes(
  type: ResourceType,
  config: JsonObject,
  topology: MergeTopology,
  schema: ApplySchemaNode | undefined,
): void {
  const errors = [...valueErrors(config, topology, schema, '')];
  if (errors.length === 0) return;
  const summary = errors.length === 1 ? errors[0] : ['errors:', ...errors.map((error) => `  ${error}`)].join('\n');
  const { name = '', namespace = '' } = (config as KubeObject).metadata as Partial<KubeObject['metadata']>;
  const version = type.group === '' ? `/${type.version}` : apiVersionOf(type);
  const prefix = `failed to create typed patch object (${namespace}/${name}; ${version}, Kind=${type.kind})`;
  throw new StatusError('ServerError', `${prefix}: ${summary}`, 500, undefined, '');
}

function* valueErrors(
  value: unknown,
  topology: MergeTopology,
  node: ApplySchemaNode | undefined,
  path: string,
): Generator<string, void, undefined> {
  if (value === null || value === undefined) return;
  const expectedType = node?.types.length === 1 ? node.types[0] : undefined;
  const problem = expectedType === undefined ? undefined : describeTypeMismatch(value, expectedType);
  if (problem !== undefined) {
    yield `${path}: ${problem}`;
  } else if (isRecord(value)) {
    for (const key of Object.keys(value)) yield* fieldErrors(value[key], key, topology, node, path);
  } else if (Array.isArray(value)) {
    if (isAssociativeList(topology)) yield* listItemErrors(value, topology, node?.items, path);
    else
      for (const [i, item] of value.entries())
        yield* valueErrors(item, topology.items ?? {}, node?.items, `${path}[${i}]`);
  }
}

function* fieldErrors(
  value: unknown,
  key: string,
  topology: MergeTopology,
  node: ApplySchemaNode | undefined,
  path: string,
): Generator<string, void, undefined> {
  const isRoot = path === '';
  if (isRoot && (key === 'apiVersion' || key === 'kind')) return;
  const fieldSchema = node === undefined ? undefined : (node.properties.get(key) ?? node.values);
  // Always accept the top-level `metadata` field. Every object has it, regardless of what its schema declares.
  const isKnown =
    fieldSchema !== undefined || node === undefined || node.preservesUnknownFields || (isRoot && key === 'metadata');
  if (!isKnown) yield `${path}.${key}: field not declared in schema`;
  else
    yield* valueErrors(
      value,
      mergeTopologyOfField(topology, key),
      isRoot && key === 'metadata' ? undefined : fieldSchema,
      `${path}.${key}`,
    );
}

function* listItemErrors(
  list: readonly unknown[],
  topology: MergeTopology,
  node: ApplySchemaNode | undefined,
  path: string,
): Generator<string, void, undefined> {
  const keys = topology.keys ?? [];
  for (const [i, item] of list.entries()) {
    const hasKey = keys.length === 0 || keys.some((key) => isRecord(item) && item[key] !== undefined);
    if (hasKey || path === OWNER_REFERENCES_PATH) continue;
    const keyNames = keys.map((key) => JSON.stringify(key)).join(' ');
    yield `${path}: element ${i}: associative list with keys has an element that omits all key fields [${keyNames}] (and doesn't have default values for any key fields)`;
    return;
  }
  const items = indexListItemsByKey(list, topology);
  if (items.size < list.length) {
    const seen = new Set<string>();
    const duplicateKey =
      list.map((item) => listItemKey(item, topology)).find((key) => seen.has(key) || !seen.add(key)) ?? '';
    yield `${path}: duplicate entries for key ${formatFieldPathElement(duplicateKey)}`;
  }
  for (const [key, item] of items)
    yield* valueErrors(item, topology.items ?? {}, node, `${path}${formatFieldPathElement(key)}`);
}

/**
 * The path of the owner references. The type check does not report missing keys in this list, because metadata
 * validation reports them afterwards.
 */
const OWNER_REFERENCES_PATH = '.metadata.ownerReferences';

function describeTypeMismatch(value: unknown, expectedType: SchemaType): string | undefined {
  switch (expectedType) {
    case 'object':
      return isRecord(value) ? undefined : `expected map, got &{${formatGoValue(value)}}`;
    case 'array':
      return Array.isArray(value) ? undefined : `expected list, got &{${formatGoValue(value)}}`;
    case 'string':
      return typeof value === 'string'
        ? undefined
        : `expected string, got &value.valueUnstructured{Value:${formatGoValue(value)}}`;
    case 'boolean':
      return typeof value === 'boolean' ? undefined : `expected boolean, got &{${formatGoValue(value)}}`;
    case 'integer':
    case 'number':
      return typeof value === 'number' ? undefined : `expected numeric (int or float), got ${goTypeOf(value)}`;
  }
}

/** Formats a value like Go's `%v` verb. */
function formatGoValue(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatGoValue).join(' ')}]`;
  if (!isRecord(value)) return value === null ? '<nil>' : String(value as string | number | boolean);
  const keys = Object.keys(value).sort();
  return `map[${keys.map((key) => `${key}:${formatGoValue(value[key])}`).join(' ')}]`;
}
