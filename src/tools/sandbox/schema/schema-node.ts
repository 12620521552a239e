import { isRecord, type JsonObject, recordAt } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';
import { isValidatedSchemaFormat, type SchemaType } from './formats.ts';
import { compileGoRegExp } from './re2.ts';

/** One node of a CRD's structural schema, parsed for validation. */
export interface SchemaNode {
  /**
   * The allowed JSON types, named as in the API server's messages. The list has two entries for int-or-string, and is
   * empty if any value is allowed.
   */
  readonly types: readonly SchemaType[];
  readonly nullable: boolean;
  readonly default: unknown;
  readonly properties: ReadonlyMap<string, SchemaNode>;
  /** Schema of the values of a map (`additionalProperties`). */
  readonly values: SchemaNode | undefined;
  readonly items: SchemaNode | undefined;
  readonly required: readonly string[];
  readonly preservesUnknownFields: boolean;
  readonly listType: 'atomic' | 'set' | 'map';
  readonly listKeys: readonly string[];
  readonly bounds: SchemaBounds;
  readonly enum: readonly unknown[];
  readonly pattern: { readonly source: string; readonly regExp: RegExp } | undefined;
  /** The schema's `format`. Empty if there is none or if the API server ignores it. */
  readonly format: string;
  readonly rules: readonly CelValidationRule[];
  /** True if this node or a descendant is a list that requires unique items. */
  readonly hasUniqueLists: boolean;
  /** True if this node or a descendant has a CEL rule. */
  readonly hasRules: boolean;
  /**
   * True if this node and all its descendants prune unknown fields. Validation can skip an unchanged value of such a
   * node.
   */
  readonly isClosed: boolean;
}

export interface SchemaBounds {
  readonly minimum?: number;
  readonly maximum?: number;
  readonly exclusiveMinimum?: boolean;
  readonly exclusiveMaximum?: boolean;
  readonly multipleOf?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minProperties?: number;
  readonly maxProperties?: number;
}

/** One entry of `x-kubernetes-validations`. */
export interface CelValidationRule {
  readonly rule: string;
  readonly message?: string;
  readonly messageExpression?: string;
  readonly reason?: string;
  readonly fieldPath?: string;
}

/** Parses an OpenAPI v3 schema. Throws `Unsupported` for any feature that the sandbox does not emulate exactly. */
export function parseSchemaNode(schema: unknown, path: string): SchemaNode {
  if (!isRecord(schema)) throw notEmulatedError(`the schema at ${path}`);
  for (const key of Object.keys(schema)) {
    if (!SUPPORTED_KEYWORDS.has(key)) throw notEmulatedError(`${key} in the schema at ${path}`);
  }
  const properties = new Map(
    Object.entries(recordAt(schema, 'properties')).map(([name, inner]) => [
      name,
      parseSchemaNode(inner, `${path}.${name}`),
    ]),
  );
  const values = parseChildSchema(schema, 'additionalProperties', `${path}.*`);
  const items = parseChildSchema(schema, 'items', `${path}[]`);
  const types = typesOf(schema, path);
  const preservesUnknownFields = schema['x-kubernetes-preserve-unknown-fields'] === true;
  const children = [...properties.values(), values, items].filter((node) => node !== undefined);
  const listType = (schema['x-kubernetes-list-type'] ?? 'atomic') as SchemaNode['listType'];
  const pattern = schema['pattern'];
  const node: SchemaNode = {
    types,
    nullable: schema['nullable'] === true,
    default: schema['default'],
    properties,
    values,
    items,
    required: (schema['required'] ?? []) as string[],
    preservesUnknownFields,
    listType,
    listKeys: (schema['x-kubernetes-list-map-keys'] ?? []) as string[],
    bounds: boundsOf(schema, types, path),
    enum: (schema['enum'] ?? []) as unknown[],
    pattern:
      typeof pattern === 'string' && pattern !== '' ? { source: pattern, regExp: compileGoRegExp(pattern) } : undefined,
    format: formatOf(schema, types, path),
    rules: (schema['x-kubernetes-validations'] ?? []) as CelValidationRule[],
    hasUniqueLists: listType !== 'atomic' || children.some((inner) => inner.hasUniqueLists),
    hasRules: schema['x-kubernetes-validations'] !== undefined || children.some((inner) => inner.hasRules),
    isClosed: !preservesUnknownFields && children.every((inner) => inner.isClosed),
  };
  checkList(node, path);
  return node;
}

function parseChildSchema(schema: JsonObject, key: string, path: string): SchemaNode | undefined {
  const inner = schema[key];
  if (inner === undefined) return undefined;
  if (!isRecord(inner)) throw notEmulatedError(`${key}: ${JSON.stringify(inner)} in the schema at ${path}`);
  return parseSchemaNode(inner, path);
}

function typesOf(schema: JsonObject, path: string): SchemaType[] {
  const type = schema['type'] as SchemaType | undefined;
  if (schema['x-kubernetes-int-or-string'] === true) {
    if (type !== undefined) throw notEmulatedError(`type together with x-kubernetes-int-or-string at ${path}`);
    return ['integer', 'string'];
  }
  if (type === undefined) {
    if (schema['x-kubernetes-preserve-unknown-fields'] !== true)
      throw notEmulatedError(`a schema without type at ${path}`);
    return [];
  }
  if (!TYPES.has(type)) throw notEmulatedError(`type: ${type} in the schema at ${path}`);
  if (type === 'object' && schema['properties'] !== undefined && schema['additionalProperties'] !== undefined) {
    throw notEmulatedError(`properties together with additionalProperties at ${path}`);
  }
  if (type === 'array' && schema['items'] === undefined) throw notEmulatedError(`an array without items at ${path}`);
  return [type];
}

function boundsOf(schema: JsonObject, types: readonly SchemaType[], path: string): SchemaBounds {
  const bounds: Record<string, unknown> = {};
  for (const key of BOUNDS) {
    const bound = schema[key];
    if (bound === undefined) continue;
    if (types.length !== 1 && NUMERIC_BOUNDS.has(key))
      throw notEmulatedError(`${key} without a single type at ${path}`);
    if (types[0] === 'integer' && typeof bound === 'number' && !Number.isSafeInteger(bound)) {
      throw notEmulatedError(`${key}: ${bound} of an integer at ${path}`);
    }
    bounds[key] = bound;
  }
  return bounds;
}

function formatOf(schema: JsonObject, types: readonly SchemaType[], path: string): string {
  const format = schema['format'];
  if (typeof format !== 'string') return '';
  if (types.length !== 1) throw notEmulatedError(`a format without a single type at ${path}`);
  return isValidatedSchemaFormat(format, types[0] ?? 'object', path) ? format : '';
}

function checkList(node: SchemaNode, path: string): void {
  if (node.listType !== 'atomic' && node.types[0] !== 'array')
    throw notEmulatedError(`x-kubernetes-list-type on a non-array field at ${path}`);
  if (!['atomic', 'set', 'map'].includes(node.listType))
    throw notEmulatedError(`x-kubernetes-list-type ${node.listType} at ${path}`);
  if (node.listType !== 'map') return;
  const hasKey = (key: string): boolean => {
    const inner = node.items?.properties.get(key);
    return inner !== undefined && (node.items?.required.includes(key) === true || inner.default !== undefined);
  };
  if (node.listKeys.length === 0 || !node.listKeys.every(hasKey))
    throw notEmulatedError(`optional list keys at ${path}`);
}

const TYPES = new Set<string>(['object', 'array', 'string', 'integer', 'number', 'boolean'] satisfies SchemaType[]);
const BOUNDS = [
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'minProperties',
  'maxProperties',
] as const satisfies readonly (keyof SchemaBounds)[];
const NUMERIC_BOUNDS = new Set<string>(BOUNDS.slice(0, 5));
const SUPPORTED_KEYWORDS = new Set<string>([
  ...BOUNDS,
  'description',
  'title',
  'example',
  'externalDocs',
  'type',
  'format',
  'properties',
  'additionalProperties',
  'items',
  'required',
  'default',
  'nullable',
  'enum',
  'pattern',
  'x-kubernetes-preserve-unknown-fields',
  'x-kubernetes-int-or-string',
  'x-kubernetes-list-type',
  'x-kubernetes-list-map-keys',
  'x-kubernetes-map-type',
  'x-kubernetes-validations',
]);
