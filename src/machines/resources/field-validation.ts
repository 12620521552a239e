import * as z from 'zod';
import type { CelValidationRule } from '../engine/kind.ts';
import { parseQuantity } from '../../kube/quantity.ts';
import { durationPattern, durationToSeconds } from '../../kube/time.ts';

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

/** Returns the schema of a name or a value that has no line breaks and no surrounding whitespace. */
export function singleLineField(name: string, maxLength: number) {
  return patternStringField(
    maxLength,
    /^[^\x00-\x20]([^\x00-\x1f]*[^\x00-\x20])?$/,
    `${name} must be one line of text that does not start or end with a space`,
  );
}

/**
 * Returns a `patternStringField` that has only its `pattern`, for the items of a long list. The API server multiplies the
 * cost of a CEL rule by the limits of all lists around it, and rejects a CRD that exceeds its budget.
 */
export function withoutCelRules(field: z.ZodString): z.ZodString {
  return field.meta({ 'x-kubernetes-validations': undefined });
}

/** Removes the dot that ends an absolute DNS name. Certificates, routes and the Host header do not have it. */
export const withoutTrailingDot = (host: string): string => host.replace(/\.$/, '');

/**
 * Returns the schema of a DNS name that is served or compared. Its parsed value is in lowercase, and has no trailing
 * dot.
 */
export function dnsNameField(maxLength: number, pattern: RegExp, errorMessage: string) {
  return patternStringField(maxLength, pattern, errorMessage).overwrite(normalizeDnsName);
}

export const normalizeDnsName = (name: string): string => withoutTrailingDot(name).toLowerCase();

/** Matches a DNS name with at least two labels. */
export const qualifiedNamePattern =
  /^[A-Za-z0-9]([-A-Za-z0-9]{0,61}[A-Za-z0-9])?(\.[A-Za-z0-9]([-A-Za-z0-9]{0,61}[A-Za-z0-9])?)+\.?$/;

export function optionalTextField(maxLength: number, description: string) {
  return z.string().max(maxLength).optional().describe(description);
}

/** Returns the schema of a name in the format of an RFC 1035 label. `subject` starts the error message. */
export function labelNameField(maxLength: number, subject: string, example: string) {
  return patternStringField(
    maxLength,
    /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
    `${subject} must start with a lowercase letter and contain only a-z, 0-9 and hyphens, such as ${example}`,
  );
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
export function objectNameField(subject: string, maxLength = 253) {
  return patternStringField(
    maxLength,
    objectNamePattern,
    `the name of ${subject} must contain only a-z, 0-9, hyphens and dots, and must start and end with a letter or digit`,
  );
}

/**
 * Returns the schema of a reference to a Secret in the same namespace. A spec can choose the Secret but not the data
 * key, so it cannot select an arbitrary value of a Secret and send it to an external server. In `extraConfig`, the key
 * is the name of the option.
 */
export function secretNameField() {
  return objectNameField('a Secret in this namespace');
}

/** Returns a CEL expression that is true if `duration(value)` can parse the string. */
export function isDurationExpression(value: string): string {
  return `${value}.matches('${durationPattern.source}')`;
}

/**
 * Returns the schema of a duration such as `1h30m`. Read the value with `durationToSeconds`. The inclusive bounds are
 * appended to the description. Set `step` if the consumer counts in a larger unit than seconds, so that no value is
 * rounded.
 */
export function durationField(
  { min, max, step }: { readonly min: string; readonly max: string; readonly step?: string },
  description: string,
) {
  const [lowest, highest, divisor] = [durationToSeconds(min), durationToSeconds(max), durationToSeconds(step ?? '1s')];
  const range = `a duration from ${min} to ${max}${step === undefined ? '' : `, in steps of ${step}`}`;
  const message = `the value must be ${range}. Use whole numbers with the units h, m and s`;
  const bounds = `s >= ${lowest} && s <= ${highest}${step === undefined ? '' : ` && s % ${divisor} == 0`}`;
  const rule = `${isDurationExpression('self')} && [duration(self).getSeconds()].all(s, ${bounds})`;
  const isValid = (text: string): boolean => {
    const seconds = durationToSeconds(text);
    return seconds >= lowest && seconds <= highest && seconds % divisor === 0;
  };
  // A longer string could overflow Go's time.Duration.
  return z
    .string()
    .max(16)
    .refine(isValid, message)
    .meta({ ...celValidations({ rule, message }), description: `${description} Must be ${range}.` });
}

/**
 * Returns a CEL expression that evaluates `expression` with the variable `name` set to the text of an int-or-string.
 *
 * Kubernetes before 1.34 ignores the `maxLength` of an int-or-string when it estimates the cost of a rule, and can
 * reject the CRD. It sizes the variable of a list like `self` instead, which is small for an object or a map.
 */
export function withQuantityText(value: string, name: string, expression: string): string {
  return `[${value}].all(v, [string(v)].all(${name}, ${expression}))`;
}

/** Returns a CEL expression that is true if `value` is a quantity, and `boundsExpression` holds for it as `q`. */
export function isQuantityExpression(value: string, boundsExpression: string): string {
  return withQuantityText(value, 's', `isQuantity(s) && [quantity(s)].all(q, ${boundsExpression})`);
}

/**
 * Returns the schema of a Kubernetes quantity. The caller must add a CEL rule with `isQuantityExpression`. The schema
 * has no `pattern`, because its error would only quote the regular expression.
 */
export function quantitySchema(errorMessage: string) {
  return z.union([z.int().min(0), z.string().max(32).refine(isQuantity, errorMessage)]);
}

function isQuantity(text: string): boolean {
  return (parseQuantity(text) ?? -1) >= 0;
}

/** Returns the schema of a size in bytes, such as `10Gi`, with inclusive bounds. Read the value with `parseQuantity`. */
export function sizeField({ min, max }: { readonly min: string; readonly max?: string }) {
  const upperBound = max === undefined ? '' : ` && q.compareTo(quantity('${max}')) <= 0`;
  const range = max === undefined ? `at least ${min}` : `from ${min} to ${max}`;
  const message = `size must be ${range}. Include a unit, such as 10Gi, because a plain number means bytes`;
  const rule = isQuantityExpression('self', `q.compareTo(quantity('${min}')) >= 0${upperBound}`);
  return quantitySchema(message).meta(celValidations({ rule, message }));
}
