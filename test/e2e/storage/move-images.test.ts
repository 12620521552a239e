/** Follows the steps of docs/operate/change-storage.md for Glance. */
import { expect, it } from 'vitest';
import { confirmStorageChange, startCeph, waitForReadyReason } from '../support/ceph.ts';
import { deployControlPlane, patchControlPlaneSpec } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { waitFor } from '../support/kubectl.ts';
import {
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runAdminScript,
} from '../support/minimal-control-plane.ts';

useDeploymentFixture([namespace], deployControlPlane);

it('moves an image from the volume of Glance to Ceph', async () => {
  const ceph = await startCeph(namespace);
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
