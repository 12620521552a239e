import { isRecord } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';
import { isGoInt64, goTypeOf } from './go-format.ts';
import { type SchemaNode, parseSchemaNode } from './schema-node.ts';

/** The CEL type of a value, derived from its schema. */
export type CelType =
  | { readonly kind: 'bool' | 'int' | 'double' | 'string' | 'int or string' | 'quantity' | 'duration' }
  | { readonly kind: 'list'; readonly items: CelType }
  | { readonly kind: 'map'; readonly values: SchemaNode }
  | { readonly kind: 'object'; readonly node: SchemaNode; readonly isRoot: boolean };

/** Returns the CEL type of a schema node. Throws `Unsupported` for untyped and nullable values. */
export function celTypeOf(node: SchemaNode, isRoot = false): CelType {
  if (node.nullable) throw notEmulatedError('CEL rules on values that may be null');
  if (node.types.length === 2) return { kind: 'int or string' };
  if (node.types.length !== 1 || node.preservesUnknownFields) throw notEmulatedError('CEL rules on untyped values');
  const [type = 'string'] = node.types;
  switch (type) {
    case 'object':
      if (node.values === undefined) return { kind: 'object', node, isRoot };
      // Call `celTypeOf` only to throw an error if the map's values are untyped. The API server rejects CEL rules on
      // such a map.
      celTypeOf(node.values);
      return { kind: 'map', values: node.values };
    case 'array':
      return { kind: 'list', items: node.items === undefined ? { kind: 'string' } : celTypeOf(node.items) };
    case 'integer':
      return { kind: 'int' };
    case 'number':
      return { kind: 'double' };
    case 'boolean':
      return { kind: 'bool' };
    case 'string':
      // Reject strings with a date format. CEL treats them as timestamps, which the sandbox does not implement.
      if (/date/.test(node.format)) throw notEmulatedError(`CEL rules on strings with the format ${node.format}`);
      return { kind: 'string' };
  }
}

/** Returns the CEL type of a field, or undefined if a rule cannot access that field. */
export function celFieldType(type: CelType, field: string): CelType | undefined {
  if (field.includes('__') || RESERVED_WORDS.has(field)) return undefined;
  if (type.kind === 'map') return celTypeOf(type.values);
  if (type.kind !== 'object') return undefined;
  const { node, isRoot } = type;
  if (isRoot && (field === 'apiVersion' || field === 'kind')) return { kind: 'string' };
  if (isRoot && field === 'metadata') return { kind: 'object', node: METADATA_NODE, isRoot: false };
  const inner = node.properties.get(field);
  return inner === undefined ? undefined : celTypeOf(inner);
}

export function isSameCelType(a: CelType, b: CelType): boolean {
  if (a.kind !== b.kind) return false;
  return a.kind !== 'list' || b.kind !== 'list' || isSameCelType(a.items, b.items);
}

/**
 * Returns true if the sandbox supports `<` and `>` on the type. Strings are excluded, because CEL orders them
 * differently from JavaScript.
 */
export function isOrderedCelType({ kind }: CelType): boolean {
  return kind === 'int' || kind === 'double' || kind === 'duration';
}

/** Returns the API server's error message if the value has the wrong type. Returns undefined if the type matches. */
export function describeCelTypeMismatch(value: unknown, { kind }: CelType): string | undefined {
  if (value === null) return 'got null for schema with nullable=false';
  switch (kind) {
    case 'object':
    case 'map':
      return isRecord(value) ? undefined : 'expected a map for the provided schema with type=object';
    case 'list':
      return Array.isArray(value) ? undefined : 'expected an array for the provided schema with type=array';
    case 'int':
      return typeof value === 'number' && isGoInt64(value) ? undefined : `expected int, got ${goTypeOf(value)}`;
    case 'double':
      return typeof value === 'number' ? undefined : `expected float, got ${goTypeOf(value)}`;
    case 'bool':
      return typeof value === 'boolean' ? undefined : `expected bool, got ${goTypeOf(value)}`;
    case 'string':
      return typeof value === 'string' ? undefined : `expected string, got ${goTypeOf(value)}`;
    case 'int or string':
      return typeof value === 'string' || (typeof value === 'number' && isGoInt64(value))
        ? undefined
        : 'expected XIntOrString value to be either a string or integer';
    case 'quantity':
    case 'duration':
      return undefined;
  }
}

/** The metadata fields that a rule on the root object can read. */
const METADATA_NODE = parseSchemaNode(
  { type: 'object', properties: { name: { type: 'string' }, generateName: { type: 'string' } } },
  'metadata',
);

/** Field names that must be escaped in CEL. */
const RESERVED_WORDS = new Set(
  `true false null in as break const continue else for function if import let loop package namespace return var void
  while`.split(/\s+/),
);
