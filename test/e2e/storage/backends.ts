/** Tests that a broken Cinder backend does not affect the others. */
import type { V1PodStatus } from '@kubernetes/client-node';
import { expect } from 'vitest';
import type { RealCeph } from '../../support/real-ceph.ts';
import { confirmStorageChange, waitForReadyReason } from '../support/ceph.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runAdminScript,
} from '../support/minimal-control-plane.ts';

const cinder = 'cinder/cloud-cinder';
const selectorOf = (backend: string) => `app.kubernetes.io/component=volume-rbd-${backend}`;

async function getContainerStatus(backend: string) {
  const [pod] = await listObjects(namespace, 'pods', '-l', selectorOf(backend));
  return (pod?.['status'] as V1PodStatus | undefined)?.containerStatuses?.[0];
}

/** Creates a volume, and returns the name of its RBD image. */
async function createVolume(type: string): Promise<string> {
  const [id] = await runAdminScript(`openstack volume create --size 1 --type ${type} -f value -c id ${type}`);
  return `volume-${id}`;
}

/** Adds a backend, removes its pool, and restarts all backends. Afterwards, the cloud has its original backend. */
export async function expectIndependentBackends(ceph: RealCeph): Promise<void> {
  const [healthy, broken] = [
    { name: 'ceph', pool: 'volumes' },
    { name: 'broken', pool: 'fragile' },
  ];
  const expectVolumeIn = async ({ name, pool }: typeof healthy) => {
    const image = await createVolume(name);
    await waitFor(`${image} in the pool ${pool}`, 60, async () => ceph.listImages(pool).includes(image), 2000);
  };
  const waitForBackend = (name: string, seconds: number) =>
    waitFor(`the backend ${name} to be ready`, seconds, async () => (await getContainerStatus(name))?.ready, 3000);
  ceph.run('ceph', 'osd', 'pool', 'create', broken.pool);
  ceph.run('rbd', 'pool', 'init', broken.pool);
  ceph.setCapabilities(
    'cinder',
    'profile rbd pool=volumes, profile rbd pool=fragile, profile rbd-read-only pool=images',
  );
  await patchControlPlaneSpec({ cinder: { backends: [healthy, broken] } });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready', 400);

  ceph.run('ceph', 'osd', 'pool', 'rename', broken.pool, 'renamed');
  await kubectl([
    'delete',
    'pods',
    '-n',
    namespace,
    '-l',
    'app.kubernetes.io/component in (volume-rbd-ceph, volume-rbd-broken)',
  ]);
  await waitForBackend(healthy.name, 180);
  await waitForReadyReason(namespace, cinder, 'CephPoolNotFound');
  await expectVolumeIn(healthy);
  // The startup probe restarts the broken backend after five minutes.
  const hasRestarted = async () => ((await getContainerStatus(broken.name))?.restartCount ?? 0) > 0;
  await waitFor('the restart of the broken backend', 600, hasRestarted, 5000);
  expect(await getContainerStatus(broken.name)).toMatchObject({ ready: false });
  expect(await getContainerStatus(healthy.name)).toMatchObject({ ready: true, restartCount: 0 });
  await expectVolumeIn(healthy);

  ceph.run('ceph', 'osd', 'pool', 'rename', 'renamed', broken.pool);
  await waitForBackend(broken.name, 600);
  await expectVolumeIn(broken);
  await runAdminScript('openstack volume delete broken');
  await patchControlPlaneSpec({ cinder: { backends: [healthy] } });
  await confirmStorageChange(namespace, cinder);
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready', 400);
  expect(await getContainerStatus(broken.name)).toBeUndefined();
  expect(await runAdminScript('openstack volume service list --service cinder-volume -f value -c Host')).toEqual([
    'cinder@rbd-ceph',
  ]);
}
