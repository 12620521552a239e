import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { isRecord, type JsonObject } from '../json.ts';
import { DecodeError } from '../status-errors.ts';
import type { SchemaType } from '../schema/formats.ts';

/** Describes the Go type of a built-in kind or of one of its fields. */
export interface BuiltInTypeShape {
  /** The Go type name in the API server's messages, such as `int32`, `map[string]string` or `v1.PodSpec`. */
  readonly name: string;
  /**
   * The JSON types that the value may have. Empty if the type is not checked, as for quantities, times and
   * int-or-string ports.
   */
  readonly types: readonly SchemaType[];
  readonly properties: ReadonlyMap<string, BuiltInTypeShape>;
  /** For a map type, the shape of its values. */
  readonly values: BuiltInTypeShape | undefined;
  readonly items: BuiltInTypeShape | undefined;
  /** True if any field is allowed. */
  readonly preservesUnknownFields: boolean;
  /** The Go zero value, which replaces a null in a map or list. */
  readonly zeroValue: unknown;
}

/**
 * Decodes an object of a built-in kind like the API server, dropping unknown fields and nulls. Also returns the paths
 * of the unknown fields.
 */
export function decodeBuiltInObject(
  type: ResourceType,
  object: KubeObject,
  old: KubeObject | undefined,
  shape: BuiltInTypeShape,
): { readonly object: KubeObject; readonly unknownFields: readonly string[] } {
  const decoder = new Decoder(type);
  return { object: decoder.decodeRecord(object, old, shape, '') as KubeObject, unknownFields: decoder.unknownFields };
}

class Decoder {
  readonly unknownFields: string[] = [];
  readonly #type: ResourceType;

  constructor(type: ResourceType) {
    this.#type = type;
  }

  /**
   * Decodes a JSON object according to `shape`. The result shares subtrees with `value`. The stored object `old` is
   * already decoded, so subtrees shared with `old` are skipped.
   */
  decodeRecord(value: JsonObject, old: unknown, shape: BuiltInTypeShape, path: string): JsonObject {
    const before = isRecord(old) ? old : {};
    let changed: JsonObject | undefined;
    for (const key of Object.keys(value)) {
      const item = value[key];
      const fieldPath = path === '' ? key : `${path}.${key}`;
      const inner = shape.properties.get(key) ?? shape.values;
      if (inner === undefined && (shape.preservesUnknownFields || (path === '' && TYPE_META_FIELDS.has(key)))) continue;
      if (inner === undefined) {
        this.unknownFields.push(fieldPath);
        delete (changed ??= { ...value })[key];
      } else if (item === null && shape.values === undefined) {
        delete (changed ??= { ...value })[key];
      } else if (item !== before[key]) {
        const goFieldPath = shape.values === undefined ? `${stripPackage(shape.name)}.${fieldPath}` : '';
        const decoded =
          item === null ? inner.zeroValue : this.#decodeValue(item, before[key], inner, fieldPath, goFieldPath);
        if (decoded !== item) (changed ??= { ...value })[key] = decoded;
      }
    }
    return changed ?? value;
  }

  #decodeValue(value: unknown, old: unknown, shape: BuiltInTypeShape, path: string, goFieldPath: string): unknown {
    const [expectedType] = shape.types;
    if (expectedType !== undefined && !isOfType(value, expectedType, shape)) {
      const field = goFieldPath === '' ? `${this.#type.kind}.${path.slice(0, path.lastIndexOf('.'))}` : goFieldPath;
      const message = `json: cannot unmarshal ${goJsonTypeName(value)} into Go struct field ${field} of type ${shape.name}`;
      throw new DecodeError(this.#type, message);
    }
    if (shape.name === GO_BYTES_TYPE && typeof value === 'string') this.#checkBase64(value);
    if (isRecord(value)) return this.decodeRecord(value, old, shape, path);
    const { items } = shape;
    if (!Array.isArray(value) || items === undefined) return value;
    const before: readonly unknown[] = Array.isArray(old) ? old : [];
    const decoded = value.map((item: unknown, i) => {
      if (item === null) return items.zeroValue;
      return item === before[i] ? item : this.#decodeValue(item, before[i], items, `${path}[${i}]`, goFieldPath);
    });
    return decoded.every((item, i) => item === value[i]) ? value : decoded;
  }

  #checkBase64(text: string): void {
    const invalidIndex = text.search(/[^A-Za-z0-9+/=\n\r]/);
    const errorOffset = invalidIndex >= 0 ? invalidIndex : text.length % 4 === 0 ? -1 : text.length;
    if (errorOffset >= 0) throw new DecodeError(this.#type, `illegal base64 data at input byte ${errorOffset}`);
  }
}

/** The Go type name of a byte slice. Its values are base64-encoded in JSON. */
const GO_BYTES_TYPE = '[]uint8';
const TYPE_META_FIELDS = new Set(['apiVersion', 'kind']);

function isOfType(value: unknown, expectedType: SchemaType, { name }: BuiltInTypeShape): boolean {
  switch (expectedType) {
    case 'object':
      return isRecord(value);
    case 'array':
      return Array.isArray(value);
    case 'integer':
      return Number.isInteger(value) && (name !== 'int32' || Math.abs(value as number) < 2 ** 31);
    case 'string':
    case 'number':
    case 'boolean':
      return typeof value === expectedType;
  }
}

/** Describes a JSON value the way Go's decoder does in its errors. */
function goJsonTypeName(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number' && !Number.isInteger(value)) return `number ${value}`;
  return typeof value;
}

/** Removes the package from a Go type name. */
function stripPackage(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}
