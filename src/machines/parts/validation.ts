import { z } from 'zod';
import type { Rule } from '../engine/kind.ts';

/**
 * A string that matches a regular expression. The CRD checks it twice: the CEL rule provides a helpful message, and the
 * `pattern` reports the field even if the API server skips all CEL rules, as it does after an invalid enum value.
 * The form may hold no single quote: it stands between such in the rule.
 */
export function text(most: number, form: RegExp, instead: string) {
  return z
    .string()
    .max(most)
    .regex(form, instead)
    .meta(refusedUnless({ rule: `self.matches(r'${form.source}')`, message: instead }));
}

/** The rules of one field; those of the whole spec are in the declaration. */
export function refusedUnless(...rules: readonly Rule[]): Record<string, unknown> {
  return { 'x-kubernetes-validations': rules };
}
