import { isRecord, type JsonObject } from '../json.ts';
import { type SchemaNode, parseSchemaNode } from './schema-node.ts';

/**
 * Decodes a value like the API server. It removes unknown fields and disallowed nulls, and then applies defaults. It
 * appends the paths of unknown fields to `unknownFields`.
 *
 * The result shares subtrees with its inputs. `old` is already decoded, so subtrees shared with `old` are skipped. If
 * `keepsNulls` is true, a null is kept unless a default replaces it.
 */
export function pruneAndApplyDefaults(
  value: unknown,
  old: unknown,
  node: SchemaNode,
  unknownFields: string[],
  keepsNulls = false,
): unknown {
  const pruned = prune(value, old, node, '', { unknownFields, keepsNulls });
  return applyDefaults(pruned, old, node);
}

interface PruneContext {
  readonly unknownFields: string[];
  readonly keepsNulls: boolean;
}

/** Root fields that every object has, regardless of its schema. */
const ROOT_FIELDS = new Set(['apiVersion', 'kind', 'metadata']);

function prune(value: unknown, old: unknown, node: SchemaNode, path: string, context: PruneContext): unknown {
  if (typeof value !== 'object' || value === null || value === old) return value;
  if (Array.isArray(value)) {
    if (node.preservesUnknownFields) return value;
    const before: readonly unknown[] = Array.isArray(old) ? old : [];
    return mapPreservingIdentity(value, (item, i) =>
      prune(item, before[i], node.items ?? EMPTY_NODE, `${path}[${i}]`, context),
    );
  }
  const before = isRecord(old) ? old : {};
  const draft = new CopyOnWriteRecord(value as JsonObject);
  for (const key of Object.keys(value)) {
    if (path === '' && ROOT_FIELDS.has(key)) continue;
    const item = (value as JsonObject)[key];
    const fieldPath = path === '' ? key : `${path}.${key}`;
    const inner = childSchemaNode(node, key);
    if (inner === undefined) {
      if (node.preservesUnknownFields) continue;
      context.unknownFields.push(fieldPath);
      draft.delete(key);
      continue;
    }
    const kept = prune(item, getOwnProperty(before, key), inner, fieldPath, context);
    if (isDisallowedNull(kept, inner) && inner.default === undefined && !context.keepsNulls) draft.delete(key);
    else if (kept !== item) draft.set(key, kept);
  }
  return draft.result;
}

function applyDefaults(value: unknown, old: unknown, node: SchemaNode): unknown {
  if (typeof value !== 'object' || value === null || value === old) return value;
  if (Array.isArray(value)) {
    const inner = node.items;
    if (inner === undefined) return value;
    const before: readonly unknown[] = Array.isArray(old) ? old : [];
    return mapPreservingIdentity(value, (item, i) => applyDefaults(orDefault(item, inner), before[i], inner));
  }
  const before = isRecord(old) ? old : {};
  const draft = new CopyOnWriteRecord(value as JsonObject);
  for (const [key, inner] of node.properties) {
    if (inner.default === undefined) continue;
    if (!Object.hasOwn(value, key) || isDisallowedNull((value as JsonObject)[key], inner))
      draft.set(key, inner.default);
  }
  for (const key of Object.keys(draft.result)) {
    const inner = childSchemaNode(node, key);
    if (inner === undefined) continue;
    const item = draft.result[key];
    const filled = applyDefaults(
      node.properties.has(key) ? item : orDefault(item, inner),
      getOwnProperty(before, key),
      inner,
    );
    if (filled !== item) draft.set(key, filled);
  }
  return draft.result;
}

function isDisallowedNull(value: unknown, node: SchemaNode): boolean {
  return value === null && !node.nullable;
}

function orDefault(value: unknown, node: SchemaNode): unknown {
  return isDisallowedNull(value, node) ? (node.default ?? null) : value;
}

/** Returns the schema of an object's field or map entry, or undefined for an unknown field. */
export function childSchemaNode(node: SchemaNode, key: string): SchemaNode | undefined {
  return node.properties.get(key) ?? node.values;
}

function mapPreservingIdentity(
  list: readonly unknown[],
  change: (item: unknown, index: number) => unknown,
): readonly unknown[] {
  const changed = list.map(change);
  return changed.every((item, i) => item === list[i]) ? list : changed;
}

function getOwnProperty(record: JsonObject, key: string): unknown {
  return Object.hasOwn(record, key) ? record[key] : undefined;
}

/** A record that is copied on the first write. */
class CopyOnWriteRecord {
  readonly #origin: JsonObject;
  result: JsonObject;

  constructor(origin: JsonObject) {
    this.#origin = origin;
    this.result = origin;
  }

  /** Sets a key in the copy of the record. Uses `defineProperty`, so that `__proto__` is treated as an ordinary key. */
  set(key: string, value: unknown): void {
    Object.defineProperty(this.#copy(), key, { value, writable: true, enumerable: true, configurable: true });
  }

  delete(key: string): void {
    delete this.#copy()[key];
  }

  #copy(): JsonObject {
    if (this.result === this.#origin) this.result = { ...this.#origin };
    return this.result;
  }
}

/** A schema with no fields. Pruning uses it for the items of an array that the schema does not expect. */
const EMPTY_NODE = parseSchemaNode({ type: 'object' }, '');
