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

const objectNameForm = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** A name of an object: of the same namespace, or of the cluster. */
export function objectName(what: string, most = 63) {
  return text(
    most,
    objectNameForm,
    `the name of ${what} must contain only a-z, 0-9, hyphens and dots, and must start and end with a letter or digit`,
  );
}
