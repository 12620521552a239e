import type { KubeObject } from '../../../../kube/object.ts';
import { isRecord, type JsonObject, recordsAt } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';
import { compileJsonPath } from './json-path.ts';
import { numberOrZero, type TableColumn, NAME_COLUMN, type TablePrinter, stringOrEmpty } from './table-printer.ts';
import { formatGoNumber } from '../../schema/go-format.ts';

/** Returns a printer for the CRD's `additionalPrinterColumns`, or for an Age column if it has none. */
export function crdTablePrinter(definition: KubeObject): TablePrinter {
  const cached = PRINTER_CACHE.get(definition);
  if (cached !== undefined) return cached;
  const [version] = recordsAt(definition, 'spec', 'versions');
  const declaredColumns = recordsAt(version, 'additionalPrinterColumns');
  const columns = declaredColumns.length > 0 ? declaredColumns : [DEFAULT_AGE_COLUMN];
  const readers = columns.map(({ jsonPath }) => compileJsonPath(stringOrEmpty(jsonPath)));
  const printer: TablePrinter = {
    columns: [NAME_COLUMN, ...columns.map(columnOf)],
    cells: (object, now) => [
      object.metadata.name,
      ...columns.map(({ type }, i) => cellFor(type, readers[i]?.(object), now)),
    ],
  };
  PRINTER_CACHE.set(definition, printer);
  return printer;
}

// Caches the table printer of each CRD, because parsing its JSONPaths is expensive. Stored CRD objects are immutable,
// so they are safe cache keys.
const PRINTER_CACHE = new WeakMap<KubeObject, TablePrinter>();

const DEFAULT_AGE_COLUMN = { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' };

function columnOf({ name, type, format, description, jsonPath, priority }: JsonObject): TableColumn {
  return {
    name: stringOrEmpty(name),
    type: stringOrEmpty(type),
    format: stringOrEmpty(format),
    description:
      stringOrEmpty(description) ||
      `Custom resource definition column (in JSONPath format): ${stringOrEmpty(jsonPath)}`,
    priority: numberOrZero(priority),
  };
}

/**
 * Converts a value to a table cell. `type` is the type of the printer column. Returns null if the value is missing or
 * has another type.
 */
function cellFor(type: unknown, value: unknown, now: number): unknown {
  if (value === undefined || value === null) return null;
  switch (type) {
    case 'string':
      return formatGoValue(value);
    case 'integer':
      return typeof value === 'number' ? Math.trunc(value) : null;
    case 'number':
      return typeof value === 'number' ? value : null;
    case 'boolean':
      return typeof value === 'boolean' ? value : null;
    case 'date':
      return typeof value === 'string' ? dateText(value, now) : null;
    default:
      return null;
  }
}

const RFC3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

function dateText(value: string, now: number): string {
  return value === '' || RFC3339.test(value) ? formatTimestampAge(value, now) : '<invalid>';
}

/** Formats a value the way the API server's Go code prints it. */
function formatGoValue(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatGoNumber(value);
  return JSON.stringify(value, sortKeysReplacer).replaceAll(
    /[<>&]/g,
    (char) => `\\u00${char.charCodeAt(0).toString(16)}`,
  );
}

function sortKeysReplacer(_: string, value: unknown): unknown {
  return isRecord(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
}
