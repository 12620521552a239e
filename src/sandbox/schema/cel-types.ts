import { isRecord } from '../json.ts';
import { notEmulatedError } from '../refusal.ts';
import { isGoInt64 } from './go-text.ts';
import type { SchemaNode } from './node.ts';

/** What CEL knows of a value: the type that the schema gives it. */
export type CelType =
  | { readonly kind: 'bool' | 'int' | 'double' | 'string' | 'int or string' | 'quantity' }
  | { readonly kind: 'list'; readonly items: CelType }
  | { readonly kind: 'map'; readonly values: SchemaNode }
  | { readonly kind: 'object'; readonly node: SchemaNode; readonly isRoot: boolean };

/** Throws `Unsupported` for values whose type the schema leaves open, and for those that may be null. */
export function celTypeOf(node: SchemaNode, isRoot = false): CelType {
  if (node.nullable) throw notEmulatedError('CEL rules on values that may be null');
  if (node.types.length === 2) return { kind: 'int or string' };
  if (node.types.length !== 1 || node.preservesUnknownFields) throw notEmulatedError('CEL rules on untyped values');
  const [type = 'string'] = node.types;
  switch (type) {
    case 'object':
      if (node.values === undefined) return { kind: 'object', node, isRoot };
      // The server has no type for a map of values without one, and refuses rules around it.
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
      // Dates are values of their own in CEL.
      if (/date/.test(node.format)) throw notEmulatedError(`CEL rules on strings with the format ${node.format}`);
      return { kind: 'string' };
  }
}

/** The type of a field; undefined where there is none. */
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

/** Texts have an order too, but another one than JavaScript's. */
export function isOrderedCelType({ kind }: CelType): boolean {
  return kind === 'int' || kind === 'double';
}

/** How a value is not of a type, in the server's words. */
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
      return undefined;
  }
}

function goTypeOf(value: unknown): string {
  if (typeof value === 'number') return isGoInt64(value) ? 'int64' : 'float64';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'string') return 'string';
  return Array.isArray(value) ? '[]interface {}' : 'map[string]interface {}';
}

const STRING_NODE: SchemaNode = {
  types: ['string'],
  nullable: false,
  default: undefined,
  properties: new Map(),
  values: undefined,
  items: undefined,
  required: [],
  preservesUnknownFields: false,
  listType: 'atomic',
  listKeys: [],
  bounds: {},
  enum: [],
  pattern: undefined,
  format: '',
  rules: [],
  hasUniqueLists: false,
  hasRules: false,
  isClosed: true,
};

/** What rules on a whole object may read of its metadata. */
const METADATA_NODE: SchemaNode = {
  ...STRING_NODE,
  types: ['object'],
  properties: new Map([
    ['name', STRING_NODE],
    ['generateName', STRING_NODE],
  ]),
};

/** A field with such a name is written otherwise in CEL. */
const RESERVED_WORDS = new Set(
  `true false null in as break const continue else for function if import let loop package namespace return var void
  while`.split(/\s+/),
);
