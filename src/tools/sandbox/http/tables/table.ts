import { apiVersionOf, type KubeObject } from '../../../../kube/object.ts';
import type { ServedResourceType } from '../../store/registry.ts';
import { CORE_PRINTERS } from './table-core.ts';
import { crdTablePrinter } from './table-custom.ts';
import { NETWORK_PRINTERS } from './table-network.ts';
import { POD_PRINTER } from './table-pod.ts';
import { tableColumn, NAME_COLUMN, type TablePrinter, type TablePrintersByKind, textAt } from './table-printer.ts';
import { STORAGE_PRINTERS } from './table-storage.ts';
import { WORKLOAD_PRINTERS } from './table-workload.ts';

export type IncludeObject = 'Metadata' | 'Object' | 'None';

export interface TableOptions {
  /** Whether each table row embeds the full object, only its metadata, or nothing. */
  readonly includeObject: IncludeObject;
  /** The current time in epoch milliseconds, used to compute ages. */
  readonly now: number;
  /**
   * The table's metadata. For a list, this is the list's metadata. For a single object, it holds only the
   * `resourceVersion`.
   */
  readonly metadata: object;
  /** Omits the column definitions. A watch sends them only in its first event. */
  readonly withoutColumns?: boolean;
}

/** Builds the meta.k8s.io/v1 `Table` that kubectl prints, with the same columns and cells as the real API server. */
export function buildKubectlTable(
  served: ServedResourceType,
  objects: readonly KubeObject[],
  options: TableOptions,
): object {
  const { columns, conditions } = printerFor(served);
  return {
    kind: 'Table',
    apiVersion: 'meta.k8s.io/v1',
    metadata: options.metadata,
    columnDefinitions: options.withoutColumns === true ? null : columns.map(({ cell: _, ...definition }) => definition),
    rows: objects.map((object) => {
      const rowConditions = conditions?.(object) ?? [];
      return {
        cells: columns.map(({ cell }) => cell(object, options.now)),
        ...(rowConditions.length === 0 ? {} : { conditions: rowConditions }),
        object: rowObject(served, object, options.includeObject),
      };
    }),
  };
}

const BUILT_IN_PRINTERS: TablePrintersByKind = {
  ...CORE_PRINTERS,
  ...NETWORK_PRINTERS,
  ...STORAGE_PRINTERS,
  ...WORKLOAD_PRINTERS,
  Pod: POD_PRINTER,
};

/** The fallback table printer, for kinds without a specific printer. It shows the name and the creation time. */
const DEFAULT_PRINTER: TablePrinter = {
  columns: [NAME_COLUMN, tableColumn('Created At', textAt('metadata.creationTimestamp'), 'date')],
};

function printerFor(served: ServedResourceType): TablePrinter {
  if (served.definition !== undefined) return crdTablePrinter(served.definition);
  return BUILT_IN_PRINTERS[served.type.kind] ?? DEFAULT_PRINTER;
}

function rowObject({ type }: ServedResourceType, object: KubeObject, include: IncludeObject): object | null {
  if (include === 'None') return null;
  if (include === 'Object') return { ...object, kind: type.kind, apiVersion: apiVersionOf(type) };
  return { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata: object.metadata };
}
