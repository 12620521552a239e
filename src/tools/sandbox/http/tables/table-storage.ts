import type { KubeObject } from '../../../../kube/object.ts';
import { valueAt } from '../../json.ts';
import {
  AGE_COLUMN,
  tableColumn,
  NAME_COLUMN,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  wideTableColumn,
  textAt,
} from './table-printer.ts';
import { isTerminating } from '../../controllers/pods.ts';
import { DEFAULT_STORAGE_CLASS_ANNOTATION } from '../../api/admission.ts';

const UNSET = '<unset>';

export const STORAGE_PRINTERS: TablePrintersByKind = {
  PersistentVolumeClaim: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status', (claim) => (isTerminating(claim) ? 'Terminating' : textAt('status.phase')(claim))),
      tableColumn('Volume', textAt('spec.volumeName')),
      tableColumn('Capacity', textAt('status.capacity.storage')),
      tableColumn('Access Modes', formatAccessModes),
      tableColumn('StorageClass', textAt('spec.storageClassName')),
      tableColumn('VolumeAttributesClass', textAt('spec.volumeAttributesClassName', UNSET)),
      AGE_COLUMN,
      wideTableColumn('VolumeMode', textAt('spec.volumeMode', UNSET)),
    ],
  },
  StorageClass: {
    columns: [
      { ...NAME_COLUMN, cell: formatClassName },
      tableColumn('Provisioner', textAt('provisioner')),
      tableColumn('ReclaimPolicy', textAt('reclaimPolicy')),
      tableColumn('VolumeBindingMode', textAt('volumeBindingMode')),
      tableColumn('AllowVolumeExpansion', ({ allowVolumeExpansion }) => allowVolumeExpansion === true),
      AGE_COLUMN,
    ],
  },
};

const ACCESS_MODES: Readonly<Record<string, string>> = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};

function formatAccessModes(claim: KubeObject): string {
  const modes = stringArrayOrEmpty(valueAt(claim, 'status.accessModes'));
  return Object.entries(ACCESS_MODES)
    .filter(([mode]) => modes.includes(mode))
    .map(([, short]) => short)
    .join();
}

function formatClassName({ metadata: { name, annotations } }: KubeObject): string {
  return annotations?.[DEFAULT_STORAGE_CLASS_ANNOTATION] === 'true' ? `${name} (default)` : name;
}
