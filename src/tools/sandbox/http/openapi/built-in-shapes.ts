import type { ResourceType } from '../../../../kube/object.ts';
import type { BuiltInTypeShape } from '../../store/built-in-decoder.ts';
import {
  findClientModelName,
  type KubernetesClientModels,
  loadKubernetesClientModels,
  QUANTITY_FIELD_NAMES,
} from './models.ts';

/**
 * Builds the shape (field names and Go types) of each built-in kind, for decoding. The shapes come from the model
 * classes of `@kubernetes/client-node`.
 */
export async function loadBuiltInShapes(types: readonly ResourceType[]): Promise<Map<ResourceType, BuiltInTypeShape>> {
  const models = await loadKubernetesClientModels();
  const library: ShapeLibrary = { models, structs: new Map() };
  const shapes = new Map<ResourceType, BuiltInTypeShape>();
  for (const type of types) {
    const model = findClientModelName(type, models);
    if (model !== undefined) shapes.set(type, structShape(model, library));
  }
  return shapes;
}

interface ShapeLibrary {
  readonly models: KubernetesClientModels;
  readonly structs: Map<string, BuiltInTypeShape>;
}

function structShape(model: string, library: ShapeLibrary): BuiltInTypeShape {
  const cached = library.structs.get(model);
  if (cached !== undefined) return cached;
  const properties = new Map<string, BuiltInTypeShape>();
  const shape: BuiltInTypeShape = { ...EMPTY, name: goTypeName(model), types: ['object'], properties, zeroValue: {} };
  // Cache the shape before its fields are resolved, because some types are recursive.
  library.structs.set(model, shape);
  for (const { baseName, type, format } of library.models.get(model)?.getAttributeTypeMap() ?? []) {
    const isAny = QUANTITY_FIELD_NAMES.has(baseName) || UNTYPED_FIELDS.has(baseName);
    properties.set(baseName, isAny ? untypedShape(type) : fieldShape(type, format, library));
  }
  return shape;
}

function fieldShape(type: string, format: string, library: ShapeLibrary): BuiltInTypeShape {
  const list = /^Array<(.*)>$/.exec(type)?.[1];
  if (list !== undefined) {
    const items = fieldShape(list, format, library);
    return { ...EMPTY, name: `[]${items.name}`, types: ['array'], items, zeroValue: null };
  }
  const values = /^\{ \[key: string\]: (.*); \}$/.exec(type)?.[1];
  if (values !== undefined) return mapShape(fieldShape(values, format, library));
  switch (type) {
    case 'string':
      return format === 'byte' ? BYTES : { ...EMPTY, name: 'string', types: ['string'], zeroValue: '' };
    case 'boolean':
      return { ...EMPTY, name: 'bool', types: ['boolean'], zeroValue: false };
    case 'number':
      return format.startsWith('int')
        ? { ...EMPTY, name: format, types: ['integer'], zeroValue: 0 }
        : { ...EMPTY, name: 'float64', types: ['number'], zeroValue: 0 };
    default:
      return library.models.has(type) && !UNTYPED_MODELS.has(type) ? structShape(type, library) : ANY;
  }
}

function mapShape(values: BuiltInTypeShape): BuiltInTypeShape {
  return { ...EMPTY, name: `map[string]${values.name}`, types: ['object'], values, zeroValue: null };
}

/**
 * Returns a shape that accepts any JSON type. A quantity needs this shape, because it can be a string or a number. If
 * `type` is a map, the result is a map with values of any type.
 */
function untypedShape(type: string): BuiltInTypeShape {
  return type.startsWith('{') ? mapShape(ANY) : ANY;
}

/**
 * Converts a model name to a Go type name: `V1PodSpec` becomes `v1.PodSpec`. Drops any API group prefix, such as `Core`
 * in `CoreV1Event`.
 */
function goTypeName(model: string): string {
  const [, version = '', name = ''] = /^(?:[A-Z][a-z]+)?(V\d[a-z0-9]*)(.*)$/.exec(model) ?? [];
  return `${version.toLowerCase()}.${name}`;
}

const EMPTY: BuiltInTypeShape = {
  name: '',
  types: [],
  properties: new Map(),
  values: undefined,
  items: undefined,
  preservesUnknownFields: false,
  zeroValue: null,
};
const ANY: BuiltInTypeShape = { ...EMPTY, name: 'any', preservesUnknownFields: true };
const BYTES: BuiltInTypeShape = { ...EMPTY, name: '[]uint8', types: ['string'], zeroValue: '' };
/** Fields that accept more than one JSON type. */
const UNTYPED_FIELDS = new Set(['fieldsV1', 'default', 'example']);
/**
 * The decoder accepts any content for these models of the client library. CRD schemas (`V1JSONSchemaProps`) are
 * validated separately.
 */
const UNTYPED_MODELS = new Set(['V1JSONSchemaProps', 'V1MicroTime', 'RawExtension']);
