/**
 * Helpers that apply defaults to JSON objects without mutating them. Unchanged subtrees are reused rather than copied.
 */

import { isRecord, type JsonObject } from '../json.ts';

/** Adds the fields of `defaults` that `record` lacks. Returns `record` itself if none are missing. */
export function fillMissingFields(record: JsonObject, defaults: JsonObject): JsonObject {
  let filled: JsonObject | undefined;
  for (const key in defaults) {
    if (record[key] === undefined) (filled ??= { ...record })[key] = defaults[key];
  }
  return filled ?? record;
}

/** Like `fillMissingFields`, for the nested record at `field`. That record is added if it is missing. */
export function fillNestedFields(record: JsonObject, field: string, defaults: JsonObject): JsonObject {
  const complete = fillMissingFields(record, { [field]: {} });
  return updateRecordField(complete, field, (nested) => fillMissingFields(nested, defaults));
}

/** Applies `change` to the nested record at `field`. Returns `record` itself if the field is absent or unchanged. */
export function updateRecordField(
  record: JsonObject,
  field: string,
  change: (value: JsonObject) => JsonObject,
): JsonObject {
  const value = record[field];
  if (!isRecord(value)) return record;
  const changed = change(value);
  return changed === value ? record : { ...record, [field]: changed };
}

/**
 * Applies `change` to each record in the list at `field`. Returns `record` itself if the list is absent or unchanged.
 */
export function updateListItems(
  record: JsonObject,
  field: string,
  change: (item: JsonObject) => JsonObject,
): JsonObject {
  const list = record[field];
  if (!Array.isArray(list)) return record;
  const changed = list.map((item: unknown) => (isRecord(item) ? change(item) : item));
  return changed.every((item, i) => item === list[i]) ? record : { ...record, [field]: changed };
}
