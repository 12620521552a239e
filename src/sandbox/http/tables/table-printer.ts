import type { KubeObject } from '../../../kube/object.ts';
import { isRecord } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';

/** How the objects of one type become rows. */
export interface TablePrinter {
  readonly columns: readonly TableColumn[];
  readonly cells: (object: KubeObject, now: number) => unknown[];
  /** What a client may want to know of a whole row, such as that a Pod has ended. */
  readonly conditions?: (object: KubeObject) => object[];
}

export type TablePrintersByKind = Readonly<Record<string, TablePrinter>>;

export interface TableColumn {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly description: string;
  /** 0 is shown always, more only in the wide form. */
  readonly priority: number;
}

export function tableColumn(name: string, type = 'string'): TableColumn {
  return { name, type, format: '', description: '', priority: 0 };
}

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

export function formatLabelsCell(labels: unknown): string {
  const keys = isRecord(labels) ? Object.keys(labels).sort() : [];
  if (!isRecord(labels) || keys.length === 0) return NONE_CELL;
  return keys.map((key) => `${key}=${stringOrEmpty(labels[key])}`).join();
}
