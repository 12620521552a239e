import { defineCephClient } from '../../ceph/client.ts';
import { rbdLocation } from '../../ceph/storage-change.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import type { CinderSpec } from './spec.ts';

export const cinderUid = 42407;

export const cinderCeph = defineCephClient<CinderSpec>({
  users: {
    rbd: ({ rbd, backends }) => ({ ...rbd, pools: backends.map(({ pool }) => pool) }),
    backup: ({ backup }) => backup && { ...backup, pools: [backup.pool] },
  },
  // This value must never change, because existing attachments refer to it. It is also Cinder's default.
  firstSecretUuid: (fsid) => fsid,
  image: (scope) => relatedServiceImage(scope, 'cinder-api', 'cinder-volume'),
  uid: cinderUid,
  locations: {
    contents: 'volumes',
    // Include the backend name in the location. Cinder stores that name with each volume, so renaming a backend orphans
    // its volumes, just as changing its pool does.
    list: (spec) => spec.backends.map(({ name, pool }) => `${name}=${rbdLocation(spec.ceph.fsid, pool)}`),
  },
});
