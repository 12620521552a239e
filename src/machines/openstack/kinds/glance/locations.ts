import { rbdLocation, s3Location, type StorageLocations } from '../../ceph/storage-change.ts';
import { usesFileStore, type GlanceSpec } from './spec.ts';

export const imageLocations: StorageLocations<GlanceSpec> = {
  contents: 'images',
  initial: 'pvc',
  list: (spec) => [
    ...(usesFileStore(spec) ? ['pvc'] : []),
    ...(spec.ceph && spec.rbd ? [rbdLocation(spec.ceph.fsid, spec.rbd.pool)] : []),
    ...(spec.s3 ? [s3Location(spec.s3)] : []),
  ],
};
