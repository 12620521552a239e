import type { KubeObject } from '../../../../kube/object.ts';
import { recordAt } from '../../json.ts';
import {
  AGE_COLUMN,
  formatObjectAge,
  tableColumn,
  NAME_COLUMN,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  stringOrEmpty,
  wideTableColumn,
} from './table-printer.ts';

const UNSET = '<unset>';

export const STORAGE_PRINTERS: TablePrintersByKind = {
  PersistentVolumeClaim: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status'),
      tableColumn('Volume'),
      tableColumn('Capacity'),
      tableColumn('Access Modes'),
      tableColumn('StorageClass'),
      tableColumn('VolumeAttributesClass'),
      AGE_COLUMN,
      wideTableColumn('VolumeMode'),
    ],
    cells: pvcCells,
  },
  StorageClass: {
    columns: [
      NAME_COLUMN,
      tableColumn('Provisioner'),
      tableColumn('ReclaimPolicy'),
      tableColumn('VolumeBindingMode'),
      tableColumn('AllowVolumeExpansion'),
      AGE_COLUMN,
    ],
    cells: (object, now) => [
      object.metadata.name + (isDefaultStorageClass(object) ? ' (default)' : ''),
      stringOrEmpty(object['provisioner']),
      stringOrEmpty(object['reclaimPolicy'] ?? 'Delete'),
      stringOrEmpty(object['volumeBindingMode'] ?? 'Immediate'),
      object['allowVolumeExpansion'] === true,
      formatObjectAge(object, now),
    ],
  },
};

function pvcCells(object: KubeObject, now: number): unknown[] {
  const spec = recordAt(object, 'spec');
  const status = recordAt(object, 'status');
  const isBound = stringOrEmpty(spec['volumeName']) !== '';
  const phase = object.metadata.deletionTimestamp === undefined ? stringOrEmpty(status['phase']) : 'Terminating';
  return [
    object.metadata.name,
    phase,
    stringOrEmpty(spec['volumeName']),
    isBound ? stringOrEmpty(recordAt(status, 'capacity')['storage']) || '0' : '',
    isBound ? formatAccessModes(stringArrayOrEmpty(status['accessModes'])) : '',
    stringOrEmpty(object.metadata.annotations?.['volume.beta.kubernetes.io/storage-class'] ?? spec['storageClassName']),
    stringOrEmpty(spec['volumeAttributesClassName']) || UNSET,
    formatObjectAge(object, now),
    stringOrEmpty(spec['volumeMode']) || UNSET,
  ];
}

const ACCESS_MODES: Readonly<Record<string, string>> = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};

function formatAccessModes(modes: readonly string[]): string {
  return Object.entries(ACCESS_MODES)
    .filter(([mode]) => modes.includes(mode))
    .map(([, short]) => short)
    .join();
}

function isDefaultStorageClass({ metadata }: KubeObject): boolean {
  return ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class'].some(
    (annotation) => metadata.annotations?.[annotation] === 'true',
  );
}
