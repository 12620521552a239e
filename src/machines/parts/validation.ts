import { z } from 'zod';
import type { CelValidationRule } from '../engine/kind.ts';

/**
 * A string that matches a regular expression. The CRD checks it twice: the CEL rule provides a helpful message, and the
 * `pattern` reports the field even if the API server skips all CEL rules, as it does after an invalid enum value.
 * The form may hold no single quote: it stands between such in the rule.
 */
export function patternStringField(maxLength: number, pattern: RegExp, errorMessage: string) {
  return z
    .string()
    .max(maxLength)
    .regex(pattern, errorMessage)
    .meta(celValidations({ rule: `self.matches(r'${pattern.source}')`, message: errorMessage }));
}

/** The rules of one field; those of the whole spec are in the declaration. */
export function celValidations(...rules: readonly CelValidationRule[]): Record<string, unknown> {
  return { 'x-kubernetes-validations': rules };
}

const objectNamePattern = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** A name of an object: of the same namespace, or of the cluster. */
export function objectNameField(subject: string, maxLength = 63) {
  return patternStringField(
    maxLength,
    objectNamePattern,
    `the name of ${subject} must contain only a-z, 0-9, hyphens and dots, and must start and end with a letter or digit`,
  );
}
