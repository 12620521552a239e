/** Compares two specs, and decides which values the history may show. */

import type * as z from 'zod';
import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../kube/difference.ts';
import { omitUndefined } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { FieldChange } from '../../machines/engine/status/run.ts';

/** The parts of a Zod definition that lead to the fields of an object. */
interface Definition {
  readonly type: string;
  readonly innerType?: z.core.$ZodType;
  readonly in?: z.core.$ZodType;
  readonly element?: z.core.$ZodType;
  readonly shape?: Readonly<Record<string, z.core.$ZodType>>;
}

function unwrap(schema: z.core.$ZodType | undefined): Definition | undefined {
  const definition: Definition | undefined = schema?._zod.def;
  const inner = definition?.innerType ?? definition?.in;
  return inner === undefined ? definition : unwrap(inner);
}

/** The fields whose strings name an object, a version or a quantity. Any other string could hold a password. */
const publicStrings = /(\.(image|release|name|size|cpu|memory|schedule|pool)|Name|Ref|Interval)$/;
/** The lists and maps that select nodes, networks or domains. Any other one could hold a password. */
const publicCollections = /\.(nodeSelector|matchLabels|matchExpressions|roles|networkMappings|nodeCIDRs|domains)$/;
const maxValueLength = 100;

/** Returns the text of a value, or undefined unless it is known to be public. */
function formatValue(path: string, definition: Definition | undefined, value: unknown): string | undefined {
  if (definition === undefined) return undefined;
  if (value !== undefined && publicCollections.test(path)) return JSON.stringify(value).slice(0, maxValueLength);
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  const isPublic = ['enum', 'literal'].includes(definition.type) || publicStrings.test(path);
  return typeof value === 'string' && isPublic ? value.slice(0, maxValueLength) : undefined;
}

const getField = (parent: unknown, key: string): unknown => (isObject(parent) ? parent[key] : undefined);

/** Returns the items of a list by their names. Returns undefined unless each item has its own name. */
function indexByName(list: unknown): Map<string, unknown> | undefined {
  if (!Array.isArray(list)) return undefined;
  const items = new Map(list.map((item) => [String(getField(item, 'name') ?? ''), item]));
  return items.size === list.length && [...items.keys()].every((name) => /^[\w.-]{1,63}$/.test(name))
    ? items
    : undefined;
}

function diff(path: string, definition: Definition | undefined, before: unknown, after: unknown): FieldChange[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (definition?.shape !== undefined && isObject(before) && isObject(after))
    return Object.entries(definition.shape).flatMap(([key, schema]) =>
      diff(`${path}.${key}`, unwrap(schema), before[key], after[key]),
    );
  const [oldItems, newItems] = [before, after].map(indexByName);
  if (definition?.element !== undefined && oldItems && newItems)
    return [...new Set([...oldItems.keys(), ...newItems.keys()])].flatMap((name) =>
      diff(`${path}[${name}]`, unwrap(definition.element), oldItems.get(name), newItems.get(name)),
    );
  const action = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
  const [from, to] = [before, after].map((value) => formatValue(path, definition, value));
  return [{ path, action, ...omitUndefined({ from, to }) }];
}

/** Returns the most specific declared fields that differ at `path`, such as `spec.storage`, or below it. */
export function diffSpecField(kind: KindDefinition, path: string, before: unknown, after: unknown): FieldChange[] {
  const keys = path.split('.').slice(1);
  const definition = keys.reduce((parent, key) => unwrap(parent?.shape?.[key]), unwrap(kind.declaration.spec));
  return diff(path, definition, keys.reduce(getField, before), keys.reduce(getField, after));
}

/** Returns true if an edit has added or replaced a value at or below a path of the spec. A shorter list does not count. */
export function setsValue(path: string, before: unknown, after: unknown): boolean {
  const isSet = (old: unknown, value: unknown): boolean => {
    if (Array.isArray(old) && Array.isArray(value) && value.length < old.length) return false;
    if (isObject(old) && isObject(value)) return Object.keys(value).some((key) => isSet(old[key], value[key]));
    return value !== undefined && !isDeepStrictEqual(old, value);
  };
  const [root, ...keys] = path.split('.');
  return root === 'spec' && isSet(keys.reduce(getField, before), keys.reduce(getField, after));
}
