import type { ResourceType } from '../../../kube/object.ts';
import { invalidFieldsError, type StatusCause, type StatusError } from '../status-errors.ts';
import { formatValueForError } from './go-format.ts';

/** One validation error, in the format of the API server's `field.Error`. */
export interface FieldError extends StatusCause {
  readonly reason: `FieldValue${'Invalid' | 'Required' | 'NotSupported' | 'TooLong' | 'TooMany' | 'TypeInvalid' | 'Duplicate' | 'Forbidden'}`;
}

/** Pass this symbol as the `value` of a field error to omit the value from the error message. */
export const OMITTED_ERROR_VALUE = Symbol('omitted');

export function invalidValueError(field: string, value: unknown, detail: string): FieldError {
  return { reason: 'FieldValueInvalid', field, message: formatMessage('Invalid value', value, detail) };
}

export function invalidTypeError(field: string, value: unknown, detail: string): FieldError {
  return { reason: 'FieldValueTypeInvalid', field, message: formatMessage('Invalid value', value, detail) };
}

export function requiredFieldError(field: string, detail = ''): FieldError {
  return { reason: 'FieldValueRequired', field, message: formatMessage('Required value', OMITTED_ERROR_VALUE, detail) };
}

export function forbiddenFieldError(field: string, detail: string): FieldError {
  return { reason: 'FieldValueForbidden', field, message: formatMessage('Forbidden', OMITTED_ERROR_VALUE, detail) };
}

export function unsupportedValueError(field: string, value: unknown, values: readonly string[]): FieldError {
  const detail = `supported values: ${values.map(formatValueForError).join(', ')}`;
  return { reason: 'FieldValueNotSupported', field, message: formatMessage('Unsupported value', value, detail) };
}

export function tooLongError(field: string, max: number): FieldError {
  const detail = `may not be more than ${max} ${max === 1 ? 'byte' : 'bytes'}`;
  return { reason: 'FieldValueTooLong', field, message: formatMessage('Too long', OMITTED_ERROR_VALUE, detail) };
}

export function tooManyItemsError(field: string, count: number, max: number): FieldError {
  const detail = `must have at most ${max} ${max === 1 ? 'item' : 'items'}`;
  return { reason: 'FieldValueTooMany', field, message: formatMessage('Too many', count, detail) };
}

export function duplicateValueError(field: string, value: unknown): FieldError {
  return { reason: 'FieldValueDuplicate', field, message: formatMessage('Duplicate value', value, '') };
}

/**
 * Builds the `Invalid` API error for an object. A repeated error appears once in the message, but every occurrence is
 * listed in the causes.
 */
export function fieldErrorsToApiError(type: ResourceType, name: string, errors: readonly FieldError[]): StatusError {
  const distinct = new Map(errors.map((error) => [`${error.field}: ${error.message}`, error]));
  return invalidFieldsError(type, name, errors, [...distinct.values()]);
}

function formatMessage(label: string, value: unknown, detail: string): string {
  const start = value === OMITTED_ERROR_VALUE ? label : `${label}: ${formatValueForError(value)}`;
  return detail === '' ? start : `${start}: ${detail}`;
}
