import { notEmulatedError } from '../status-errors.ts';

export type SchemaType = 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean';

/**
 * Returns true if the API server validates this `format` for the type. Throws `Unsupported` if the sandbox does not
 * implement that validation.
 */
export function isValidatedSchemaFormat(format: string, type: SchemaType, path: string): boolean {
  if (type === 'integer') return format === 'int32' || format === 'int64';
  if (type === 'number') return format === 'float' || format === 'double';
  if (type !== 'string') return false;
  const normalized = format.replaceAll('-', '');
  if (FORMAT_VALIDATORS.has(normalized)) return true;
  if (!UNSUPPORTED_FORMATS.has(normalized)) return false;
  throw notEmulatedError(`the format ${format} at ${path}`);
}

/** Returns true if the string matches the format, or if the format has no string validator. */
export function matchesStringFormat(text: string, format: string): boolean {
  return FORMAT_VALIDATORS.get(format.replaceAll('-', ''))?.(text) ?? true;
}

const FORMAT_VALIDATORS = new Map<string, (text: string) => boolean>([
  ['datetime', isDateTime],
  ['date', isDate],
  ['password', () => true],
  ['uuid', (text) => /^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$/i.test(text)],
]);

/** Formats that the API server validates but the sandbox does not implement. */
const UNSUPPORTED_FORMATS = new Set(
  `bsonobjectid uri email hostname ipv4 ipv6 cidr mac uuid3 uuid4 uuid5 isbn isbn10 isbn13 creditcard ssn hexcolor
  rgbcolor byte duration k8sshortname k8slongname`.split(/\s+/),
);

/**
 * Returns true if the API server accepts the text as a `date-time`. Its check is more lenient than RFC 3339. For
 * example, it ignores everything from a second `T` onward.
 */
function isDateTime(text: string): boolean {
  const [date = '', time] = text.toLowerCase().split('t');
  if (text.length < 4 || time === undefined || !isDate(date)) return false;
  const match = /^(\d{2}):(\d{2}):(\d{2})(?:[^\n]\d+)?(?:z|[+-]\d{2}:\d{2})$/u.exec(time);
  if (match === null) return false;
  const [, hours = '', minutes = '', seconds = ''] = match;
  return hours <= '23' && minutes <= '59' && seconds <= '59';
}

function isDate(text: string): boolean {
  const match = /^(\d{4})-(\d{2})-(\d{2})$/.exec(text);
  if (match === null) return false;
  const [year, month, day] = match.slice(1).map(Number) as [number, number, number];
  const date = new Date(0);
  date.setUTCFullYear(year, month - 1, day);
  return date.getUTCMonth() === month - 1 && date.getUTCDate() === day;
}
