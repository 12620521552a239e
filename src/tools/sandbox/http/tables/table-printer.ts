import type { KubeObject } from '../../../../kube/object.ts';
import { isRecord } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';

/** Converts objects of one type to Table rows. */
export interface TablePrinter {
  readonly columns: readonly TableColumn[];
  readonly cells: (object: KubeObject, now: number) => unknown[];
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
}

export function tableColumn(name: string, type = 'string'): TableColumn {
  return { name, type, format: '', description: '', priority: 0 };
}

/** Returns a column that kubectl shows only with `-o wide`. */
export function wideTableColumn(name: string): TableColumn {
  return { ...tableColumn(name), priority: 1 };
}

export const NAME_COLUMN: TableColumn = { ...tableColumn('Name'), format: 'name' };
export const AGE_COLUMN = tableColumn('Age');
export const NONE_CELL = '<none>';

export function formatObjectAge({ metadata }: KubeObject, now: number): string {
  return formatTimestampAge(metadata.creationTimestamp, now);
}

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
export function formatLabelsCell(labels: unknown): string {
  const keys = isRecord(labels) ? Object.keys(labels).sort() : [];
  if (!isRecord(labels) || keys.length === 0) return NONE_CELL;
  return keys.map((key) => `${key}=${stringOrEmpty(labels[key])}`).join();
}
