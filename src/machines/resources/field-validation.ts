import * as z from 'zod';
import type { CelValidationRule } from '../engine/kind.ts';

/**
 * Returns the schema of a string that must match a regular expression. The CRD gets both a CEL rule, for a helpful
 * message, and a `pattern`. The `pattern` applies even when the API server skips CEL rules, as it does after an invalid
 * enum value.
 *
 * The regular expression must not contain a single quote, because the CEL rule embeds it in single quotes.
 */
export function patternStringField(maxLength: number, pattern: RegExp, errorMessage: string) {
  return z
    .string()
    .max(maxLength)
    .regex(pattern, errorMessage)
    .meta(celValidations({ rule: `self.matches(r'${pattern.source}')`, message: errorMessage }));
}

/**
 * Returns schema metadata with the CEL rules of one field. Rules that span several fields belong in the CRD definition.
 */
export function celValidations(...rules: readonly CelValidationRule[]): Record<string, unknown> {
  return { 'x-kubernetes-validations': rules };
}

const objectNamePattern = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/**
 * Returns the schema of a Kubernetes object name. `subject` describes the object in the error message, such as "a
 * StorageClass".
 */
export function objectNameField(subject: string, maxLength = 63) {
  return patternStringField(
    maxLength,
    objectNamePattern,
    `the name of ${subject} must contain only a-z, 0-9, hyphens and dots, and must start and end with a letter or digit`,
  );
}
