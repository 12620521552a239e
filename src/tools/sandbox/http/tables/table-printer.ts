import type { KubeObject } from '../../../../kube/object.ts';
import { valueAt, type JsonObject } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';

/** Converts objects of one type to Table rows. */
export interface TablePrinter {
  readonly columns: readonly TableColumn[];
  /** Returns conditions for the whole row, for example that a Pod has completed. */
  readonly conditions?: (object: KubeObject) => object[];
}

export type TablePrintersByKind = Readonly<Record<string, TablePrinter>>;

export interface TableColumn {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly description: string;
  /** Columns with priority 0 are always shown. Higher values appear only with `-o wide`. */
  readonly priority: number;
  readonly cell: Cell;
}

type Cell = (object: KubeObject, now: number) => unknown;

export function tableColumn(name: string, cell: Cell, type = 'string'): TableColumn {
  return { name, type, format: '', description: '', priority: 0, cell };
}

/** Returns a column that kubectl shows only with `-o wide`. */
export function wideTableColumn(name: string, cell: Cell): TableColumn {
  return { ...tableColumn(name, cell), priority: 1 };
}

/** Returns a reader for the string at a path such as `spec.type`. */
export function textAt(path: string, fallback = ''): (object: object) => string {
  return (object) => stringOrEmpty(valueAt(object, path)) || fallback;
}

export function numberAt(path: string): (object: object) => number {
  return (object) => numberOrZero(valueAt(object, path));
}

export const NAME_COLUMN: TableColumn = { ...tableColumn('Name', textAt('metadata.name')), format: 'name' };

export const AGE_COLUMN = tableColumn('Age', ({ metadata }, now) =>
  formatTimestampAge(metadata.creationTimestamp, now),
);

export const NONE_CELL = '<none>';

export function stringOrEmpty(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export function numberOrZero(value: unknown): number {
  return typeof value === 'number' ? value : 0;
}

export function stringArrayOrEmpty(value: unknown): string[] {
  return Array.isArray(value) ? value.map(stringOrEmpty) : [];
}

/** Formats labels as sorted, comma-separated `key=value` pairs, or `<none>` if there are no labels. */
export function formatLabelsCell(labels: JsonObject): string {
  const keys = Object.keys(labels).sort();
  return keys.map((key) => `${key}=${stringOrEmpty(labels[key])}`).join() || NONE_CELL;
}
