import type { FieldErrorCollector } from './error-collector.ts';
import { formatGoFloat, formatGoNumber, isGoInt64 } from './go-format.ts';
import type { SchemaNode } from './schema-node.ts';

/**
 * Validates a number against the format and the bounds (minimum and maximum) of its schema. If the number is an
 * integer, fractional bounds are truncated before the comparison.
 */
export function validateSchemaNumber(
  value: number,
  { types, format, bounds }: SchemaNode,
  name: string,
  errors: FieldErrorCollector,
): void {
  const range = FORMAT_LIMITS[format];
  const type = types.length === 1 ? types[0] : '';
  const isOutOfRange = range !== undefined && (value < -range || value >= range);
  if (isOutOfRange || (type === 'integer' && !isGoInt64(value))) {
    const formatText = format === '' ? '(default format)' : `with format ${format}`;
    errors.addWithoutPath(`Checked value must be of type ${type} ${formatText} in ${name}`);
  }
  validateBounds(value, bounds, name, errors);
}

function validateBounds(value: number, bounds: SchemaNode['bounds'], name: string, errors: FieldErrorCollector): void {
  const isIntegerValue = isGoInt64(value);
  const convertBound = (bound: number): number => (isIntegerValue ? Math.trunc(bound) : bound);
  const formatBound = isIntegerValue ? formatGoNumber : formatGoFloat;
  const { multipleOf, maximum, minimum, exclusiveMaximum = false, exclusiveMinimum = false } = bounds;
  if (multipleOf !== undefined) {
    const factor = convertBound(multipleOf);
    if (factor <= 0) {
      errors.addInvalid(
        name,
        factor,
        `factor MultipleOf declared for ${name} must be positive: ${formatBound(factor)}`,
      );
    } else if (!isMultiple(value, factor)) {
      errors.addInvalid(name, value, `${name} in body should be a multiple of ${formatBound(factor)}`);
    }
  }
  if (maximum !== undefined) {
    const upperBound = convertBound(maximum);
    if (exclusiveMaximum ? value >= upperBound : value > upperBound) {
      const comparison = exclusiveMaximum ? 'less than' : 'less than or equal to';
      errors.addInvalid(name, value, `${name} in body should be ${comparison} ${formatBound(upperBound)}`);
    }
  }
  if (minimum !== undefined) {
    const lowerBound = convertBound(minimum);
    if (exclusiveMinimum ? value <= lowerBound : value < lowerBound) {
      const comparison = exclusiveMinimum ? 'greater than' : 'greater than or equal to';
      errors.addInvalid(name, value, `${name} in body should be ${comparison} ${formatBound(lowerBound)}`);
    }
  }
}

/** The range limit of each number format. A valid value satisfies `-limit <= value < limit`. */
const FORMAT_LIMITS: Readonly<Record<string, number>> = {
  int32: 2 ** 31,
  // The smallest value that overflows when it is rounded to a float32.
  float: 3.4028235677973366e38,
};

function isMultiple(value: number, factor: number): boolean {
  if (isGoInt64(value)) return BigInt(value) % BigInt(factor) === 0n;
  return isApproximatelyInteger(factor < 1 ? (1 / factor) * value : value / factor);
}

/**
 * Returns true if the API server accepts the number as an integer. The API server tolerates a relative error of 1e-9.
 */
export function isApproximatelyInteger(value: number): boolean {
  if (!(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) return false;
  const integerPart = Math.trunc(value);
  return value === integerPart || (value > 0 && (value - integerPart) / (value + integerPart) < 1e-9);
}
