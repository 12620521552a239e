import { expect, it } from 'vitest';
import { testCeph } from '../../../../../test/support/ceph.ts';
import { createRenderContext } from '../../../../../test/support/render-context.ts';
import { directSnapshotsConditions } from './snapshots.ts';
import type { StorageSpec } from './storage.ts';

const ceph = { ...testCeph, monitors: [...testCeph.monitors] };
const inCeph = { ceph, rbd: { pool: 'images' } };

it.each([
  ['2025.2', 'images', inCeph, /^$/],
  ['2025.2', undefined, inCeph, /snapshotPool.*images/],
  ['2025.2', 'other', inCeph, /snapshotPool.*images/],
  ['2025.2', 'images', {}, /Glance\//],
  ['2025.2', 'images', { ...inCeph, ceph: { fsid: 'other' } }, /Glance\//],
  ['2025.1', 'images', inCeph, /2025\.2/],
])('on %s with the snapshot pool %s and Glance %j, the warning matches %s', (release, snapshotPool, spec, warning) => {
  const rbd = { pool: 'vms', user: 'nova', secretName: 'ceph-nova', snapshotPool };
  const scope = createRenderContext<StorageSpec>({
    spec: { virtType: 'kvm', release, ceph, rbd },
    dependencies: {
      images: { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'Glance', metadata: { name: 'a' }, spec },
    },
  });
  expect(directSnapshotsConditions(scope)[0]?.message ?? '').toMatch(warning);
});
