/** Spec fields that the API server protects only once data exists (ADR 9). */

import * as z from 'zod';
import type { StoredResource } from './status/stored-status.ts';

/** A transition rule that does not apply while `status.correctableFields` lists `path`. */
export interface ProtectedField {
  readonly rule: string;
  readonly message: string;
  /** The path of the field in the spec, such as `storage.size`. */
  readonly path: string;
  /** The path of the object in the spec that is `self` in the rule. Defaults to the spec. */
  readonly within?: string;
  /** Evaluates the rule for two values of the field. Omit it if the operator can apply every change. */
  readonly allows?: (before: unknown, after: unknown) => boolean;
}

export const correctableFieldsField = z
  .array(z.string().max(64))
  .max(32)
  .optional()
  .describe(
    'Spec fields that you can still correct, because no data depends on them yet. The API server applies the rules that protect data only to the other fields.',
  );

export function listCorrectableFields(cr: StoredResource<unknown, { correctableFields: string[] }>): readonly string[] {
  return cr.status?.correctableFields ?? [];
}

/** Returns a CEL expression for a rule of the whole object. It is true if the stored status lists the field. */
export function isCorrectableExpression(path: string): string {
  return `(has(oldSelf.status) && has(oldSelf.status.correctableFields) && '${path}' in oldSelf.status.correctableFields)`;
}

/** Returns the rule for the whole object, because only such a rule can read the status. */
export function toObjectRule({ path, within, rule, message }: ProtectedField) {
  const parents = within?.split('.') ?? [];
  const prefixes = parents.map((_, index) => ['spec', ...parents.slice(0, index + 1)].join('.'));
  const root = prefixes.at(-1) ?? 'spec';
  const conditions = [
    ...prefixes.map((prefix) => `!has(self.${prefix}) || !has(oldSelf.${prefix})`),
    isCorrectableExpression(path),
    `(${rule.replaceAll(/\b(self|oldSelf)\./g, `$1.${root}.`)})`,
  ];
  return { rule: conditions.join(' || '), message, fieldPath: `.${root}` };
}

/** Protects a field that must keep its value. An optional field must also stay set or unset. */
export function immutableField(path: string, message: string): ProtectedField {
  const [current, old] = [`self.${path}`, `oldSelf.${path}`];
  const rule = `has(${current}) == has(${old}) && (!has(${current}) || ${current} == ${old})`;
  return { path, rule, message, allows: (before, after) => before === after };
}

/** Protects a boolean field that must stay true. */
export function irreversibleFlag(path: string, message: string): ProtectedField {
  const allows = (before: unknown, after: unknown): boolean => after === true || before !== true;
  return { path, rule: `self.${path} || !oldSelf.${path}`, message, allows };
}

/** Returns the value at a path of a spec. An object counts as `true`, because the rules read only its presence. */
export function readField(spec: unknown, path: string): unknown {
  const value = path.split('.').reduce((parent, key) => (parent as Record<string, unknown> | undefined)?.[key], spec);
  return typeof value === 'object' ? true : value;
}
