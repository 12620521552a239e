import { isRecord, type JsonObject } from '../json.ts';
import { isUnchangedForRatcheting, NO_OLD_VALUE, correlateOldField, correlateOldListItem } from './correlation.ts';
import { childSchemaNode } from './decoding.ts';
import { FieldErrorCollector } from './error-collector.ts';
import {
  type FieldError,
  unsupportedValueError,
  requiredFieldError,
  tooLongError,
  tooManyItemsError,
  invalidTypeError,
} from './field-error.ts';
import { matchesStringFormat } from './formats.ts';
import { countCodePoints, stringifyGoJson, isGoInt64, quoteGoString } from './go-format.ts';
import type { SchemaNode } from './schema-node.ts';
import { validateSchemaNumber, isApproximatelyInteger } from './numbers.ts';

/**
 * Returns the schema violations of a value. CEL rules and list uniqueness are checked elsewhere. Errors in unchanged
 * values are ignored (validation ratcheting). `prefix` is the path of `value` in the object, such as `status`. The
 * prefix appears in each error's `field`, but not in the message.
 */
export function validateStructuralSchema(value: unknown, old: unknown, node: SchemaNode, prefix: string): FieldError[] {
  const errors = new FieldErrorCollector(prefix);
  checkValue(value, old, node, '', errors);
  return errors.items;
}

function checkValue(value: unknown, old: unknown, node: SchemaNode, name: string, errors: FieldErrorCollector): void {
  if (value === old && node.isClosed) return;
  const initialErrorCount = errors.items.length;
  checkType(value, node, name, errors);
  if (typeof value === 'string') checkString(value, node, name, errors);
  if (typeof value === 'number') validateSchemaNumber(value, node, name, errors);
  if (Array.isArray(value)) checkItems(value, old, node, name, errors);
  checkEnum(value, node, name, errors);
  if (isRecord(value)) checkFields(value, old, node, name, errors);
  if (errors.items.length > initialErrorCount && isUnchangedForRatcheting(value, old, node))
    errors.truncate(initialErrorCount);
}

function checkType(value: unknown, node: SchemaNode, name: string, errors: FieldErrorCollector): void {
  const { types, format } = node;
  if (types.length === 0 || (value === null && node.nullable)) return;
  const [type, valueFormat] = typeOf(value);
  const fail = (expected: string, actual: string): void => {
    const text = `${name} in body must be of type ${expected}: ${quoteGoString(actual)}`;
    errors.add(name, text, (field) => invalidTypeError(field, actual, text));
  };
  const isNumber = types[0] === 'number' || types[0] === 'integer';
  const matchesType =
    (types as readonly string[]).includes(type) ||
    (typeof value === 'number' &&
      ((type === 'integer' && types.includes('number')) ||
        (types.includes('integer') && isApproximatelyInteger(value))));
  if (format !== '' && value !== null) {
    if (typeof value !== 'string' && !Array.isArray(value) && !matchesType && valueFormat !== format) {
      fail(format, valueFormat);
      return;
    }
    // If the schema expects a string with a `format`, accept both strings and arrays. The real API server also reports
    // no type error for such an array.
    if (!isNumber && (typeof value === 'string' || Array.isArray(value))) return;
  }
  if (!matchesType) fail(types.join(','), type);
}

function typeOf(value: unknown): [type: string, format: string] {
  if (value === null) return ['null', ''];
  if (Array.isArray(value)) return ['array', ''];
  if (typeof value === 'number') return isGoInt64(value) ? ['integer', 'int64'] : ['number', 'float64'];
  return [typeof value, ''];
}

/**
 * Validates the length, pattern and format of a string. The length and pattern checks report at most one error in
 * total. The format check can add another.
 */
function checkString(
  value: string,
  { bounds, pattern, format }: SchemaNode,
  name: string,
  errors: FieldErrorCollector,
): void {
  const { minLength = 0, maxLength = Infinity } = bounds;
  const length = countCodePoints(value);
  if (length > maxLength) {
    errors.add(name, `${name} in body should be at most ${maxLength} chars long`, (field) =>
      tooLongError(field, maxLength),
    );
  } else if (length < minLength) {
    errors.addInvalid(name, value, `${name} in body should be at least ${minLength} chars long`);
  } else if (pattern !== undefined && !pattern.regExp.test(value)) {
    errors.addInvalid(name, value, `${name} in body should match '${pattern.source}'`);
  }
  if (format !== '' && !matchesStringFormat(value, format)) {
    const text = `${name} in body must be of type ${format}: ${quoteGoString(value)}`;
    errors.add(name, text, (field) => invalidTypeError(field, value, text));
  }
}

function checkItems(
  list: readonly unknown[],
  old: unknown,
  node: SchemaNode,
  name: string,
  errors: FieldErrorCollector,
): void {
  const { items, bounds } = node;
  const { minItems = 0, maxItems = Infinity } = bounds;
  if (items !== undefined) {
    for (const [i, item] of list.entries())
      checkValue(item, correlateOldListItem(old, item, node), items, `${name}[${i}]`, errors);
  }
  if (list.length < minItems) {
    errors.addInvalid(name, list.length, `${name} in body should have at least ${minItems} items`);
  }
  if (list.length > maxItems) {
    const text = `${name} in body should have at most ${maxItems} items`;
    errors.add(name, text, (field) => tooManyItemsError(field, list.length, maxItems));
  }
}

function checkEnum(value: unknown, node: SchemaNode, name: string, errors: FieldErrorCollector): void {
  if (node.enum.length === 0 || node.enum.some((allowed) => matchesEnumValue(value, allowed))) return;
  const allowed = node.enum.map((member) => (typeof member === 'string' ? member : stringifyGoJson(member)));
  const text = `${name} in body should be one of [${allowed.join(' ')}]`;
  errors.add(name, text, (field) => unsupportedValueError(field, value, allowed));
}

/**
 * Returns true if the value equals the enum entry `allowed`. Like the API server, this truncates a fractional number
 * before comparing it with an integer entry.
 */
function matchesEnumValue(value: unknown, allowed: unknown): boolean {
  if (typeof value === 'number' && typeof allowed === 'number' && isGoInt64(allowed)) {
    return Math.trunc(value) === allowed;
  }
  return stringifyGoJson(value) === stringifyGoJson(allowed) && value !== null;
}

function checkFields(
  value: JsonObject,
  old: unknown,
  node: SchemaNode,
  name: string,
  errors: FieldErrorCollector,
): void {
  const { minProperties = 0, maxProperties = Infinity } = node.bounds;
  const keys = Object.keys(value);
  if (keys.length < minProperties) {
    errors.addInvalid(name, keys.length, `${name} in body should have at least ${minProperties} properties`);
  }
  if (keys.length > maxProperties) {
    const text = `${name} in body should have at most ${maxProperties} properties`;
    errors.add(name, text, (field) => tooManyItemsError(field, keys.length, maxProperties));
  }
  for (const key of keys) {
    const inner = childSchemaNode(node, key);
    if (inner === undefined) continue;
    // Always validate the root's `apiVersion` and `kind`, even though validation normally ignores errors in unchanged
    // fields. These two fields always appear unchanged, because the old and new objects are converted to the same type.
    const oldValue =
      name === '' && (key === 'apiVersion' || key === 'kind') ? NO_OLD_VALUE : correlateOldField(old, key);
    const isProperty = node.properties.has(key);
    checkValue(value[key], oldValue, inner, name === '' && isProperty ? key : `${name}.${key}`, errors);
  }
  for (const key of node.required) {
    if (Object.hasOwn(value, key)) continue;
    errors.add(`${name}.${key}`, `${name}.${key} in body is required`, (field) => requiredFieldError(field));
  }
}
