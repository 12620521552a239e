import type { KubeObject } from '../../../../kube/object.ts';
import { type JsonObject, recordsAt } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';
import { compileJsonPath } from './json-path.ts';
import { numberOrZero, type TableColumn, NAME_COLUMN, type TablePrinter, stringOrEmpty } from './table-printer.ts';
import { formatValueForError } from '../../schema/go-format.ts';
import { memoizeByIdentity } from '../../../../kube/memoize.ts';

/** Returns a printer for the CRD's `additionalPrinterColumns`, or for an Age column if it has none. */
export const crdTablePrinter = memoizeByIdentity((definition: KubeObject): TablePrinter => {
  const [version] = recordsAt(definition, 'spec', 'versions');
  const columns = recordsAt(version, 'additionalPrinterColumns');
  return { columns: [NAME_COLUMN, ...(columns.length > 0 ? columns : [DEFAULT_AGE_COLUMN]).map(columnOf)] };
});

const DEFAULT_AGE_COLUMN = { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' };

function columnOf({ name, type, format, description, jsonPath, priority }: JsonObject): TableColumn {
  const read = compileJsonPath(stringOrEmpty(jsonPath));
  return {
    name: stringOrEmpty(name),
    type: stringOrEmpty(type),
    format: stringOrEmpty(format),
    description:
      stringOrEmpty(description) ||
      `Custom resource definition column (in JSONPath format): ${stringOrEmpty(jsonPath)}`,
    priority: numberOrZero(priority),
    cell: (object, now) => cellFor(type, read(object), now),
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
      return typeof value === 'string' ? value : formatValueForError(value);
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
