// @module-tag data-safety
/** Follows the steps of docs/operate/change-storage.md for Glance and Cinder. */
import { expect, it } from 'vitest';
import type { RealCeph } from '../../support/real-ceph.ts';
import { confirmStorageChange, startCeph, waitForReadyReason } from '../support/ceph.ts';
import { createRestrictedNamespace } from '../support/cluster.ts';
import { deployControlPlane, patchControlPlaneSpec } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, kubectlTimeoutFlag, waitFor } from '../support/kubectl.ts';
import {
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runAdminScript,
} from '../support/minimal-control-plane.ts';

let ceph: RealCeph;
useDeploymentFixture([namespace], async () => {
  await createRestrictedNamespace(namespace);
  ceph = await startCeph(namespace);
  await deployControlPlane();
});

it('moves an image from the volume of Glance to Ceph', async () => {
  const [id, checksum] = await runAdminScript(
    `cd /tmp; head -c 1048576 /dev/urandom >data
     openstack image create --disk-format raw --container-format bare --file data moved -f value -c id; sha256sum <data`,
  );
  await patchControlPlaneSpec({ ceph: ceph.spec, glance: { rbd: { keepFileStore: true } } });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready');
  await runAdminScript('openstack image import moved --method copy-image --store rbd');
  const isCopied = async () =>
    (await runAdminScript('openstack image show moved -c properties -f value')).join().includes('file,rbd');
  await waitFor('the image to be copied', 120, isCopied, 2000);
  await runAdminScript('openstack image delete --store file moved');

  await patchControlPlaneSpec({ glance: { replicas: 2, rbd: { keepFileStore: false } } });
  await confirmStorageChange(namespace, 'glance/cloud-glance');
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready');
  expect(ceph.listImages('images')).toEqual([id]);
  expect(await runAdminScript('openstack image save --file /tmp/data moved; sha256sum </tmp/data')).toEqual([checksum]);
});

it('moves a volume to another pool', async () => {
  const [oldBackend, newBackend] = [
    { name: 'old', pool: 'volumes' },
    { name: 'new', pool: 'vms' },
  ];
  ceph.setCapabilities('cinder', 'profile rbd pool=volumes, profile rbd pool=vms, profile rbd-read-only pool=images');
  // The monitor has the second volume.
  const waitForVolumes = (type: string) => {
    const list = () => runAdminScript('openstack volume list --all-projects --long -f value -c Status -c Type');
    const areAvailable = async () => (await list()).join() === `available ${type},available ${type}`;
    return waitFor(`two available volumes of type ${type}`, 120, areAvailable, 2000);
  };
  await patchControlPlaneSpec({ ceph: ceph.spec, cinder: { backends: [oldBackend] } });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready', 400);
  const [id] = await runAdminScript('openstack volume create --size 1 --type old moved -f value -c id');
  await waitForVolumes('old');
  // Write data to the volume, as an instance would.
  ceph.run('rbd', 'bench', '--io-type=write', '--io-total=1M', `volumes/volume-${id}`);
  const checksum = ceph.checksumOf('volumes', `volume-${id}`);

  await patchControlPlaneSpec({ cinder: { backends: [oldBackend, newBackend] } });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready');
  await runAdminScript(
    'openstack volume list --all-projects -f value -c ID | xargs -n 1 openstack volume set --type new --migration-policy on-demand',
  );
  await waitForVolumes('new');
  expect(ceph.listImages('vms').map((image) => ceph.checksumOf('vms', image))).toContain(checksum);
  await waitFor('the old copies to be deleted', 60, async () => ceph.listImages('volumes').length === 0, 2000);

  await patchControlPlaneSpec({ cinder: { backends: [newBackend] } });
  await confirmStorageChange(namespace, 'cinder/cloud-cinder');
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready');
  await runAdminScript('openstack volume type delete old; openstack volume delete moved');
  await waitFor('the volume to be deleted', 60, async () => ceph.listImages('vms').length === 1, 2000);
});

it('keeps the images and volumes in Ceph when the control plane is deleted with deletionPolicy Delete', async () => {
  const backends = [{ name: 'new', pool: 'vms' }];
  ceph.setCapabilities('cinder', 'profile rbd pool=vms, profile rbd-read-only pool=images');
  const hasImage = ceph.listImages('images').length > 0;
  await patchControlPlaneSpec({
    ceph: ceph.spec,
    cinder: { backends },
    ...(!hasImage && { glance: { rbd: { keepFileStore: true } } }),
  });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready', 400);
  await runAdminScript(
    `head -c 1048576 /dev/urandom | openstack image create --disk-format raw survivor
     openstack volume create --size 1 --type new survivor`,
  );
  await waitFor('the volume and that of the monitor', 60, async () => ceph.listImages('vms').length === 2, 2000);
  const listContents = () => ['images', 'vms'].map((pool) => ceph.listImages(pool));
  const contents = listContents();
  const volume: unknown = expect.stringMatching(/^volume-/);
  expect(contents).toEqual([expect.arrayContaining([expect.any(String)]), [volume, volume]]);
  await patchControlPlaneSpec({ deletionPolicy: 'Delete' });
  await waitForReadyReason(namespace, controlPlaneRef, 'Ready');
  await kubectl(['delete', '-n', namespace, controlPlaneRef, kubectlTimeoutFlag(300)]);
  expect(listContents()).toEqual(contents);
});
