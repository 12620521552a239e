/** Instances in QEMU whose disks and volumes are in a real Ceph cluster. */
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { RealCeph } from '../../support/real-ceph.ts';
import {
  api,
  connectHostToExternalNetwork,
  deleteInstance,
  namespace,
  openstack,
  tempestGuestFlags,
} from '../guest/cloud.ts';
import { dumpClusterState } from '../support/dump.ts';
import { kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { runTempest } from '../support/tempest.ts';
import { bootGuest, create, ensureCephCloud, liveMigrate, waitForStatus, type Guest } from './guest-cloud.ts';

const readChecksum = 'echo 3 >/proc/sys/vm/drop_caches; head -c 4194304 /dev/vdb | sha256sum';

let ceph: RealCeph;
let imageId: string;

beforeAll(async () => {
  await ensureCephCloud();
  ceph = new RealCeph();
  imageId = (await api<{ images: { id: string }[] }>('image', 'GET', '/images?name=guest')).images[0]?.id ?? '';
});
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

/** Attaches a volume as `/dev/vdb` while `use` runs. */
async function withVolume<T>(guest: Guest, volumeId: string, use: () => Promise<T>): Promise<T> {
  const path = `/servers/${guest.id}/os-volume_attachments`;
  await api('compute', 'POST', path, { volumeAttachment: { volumeId } });
  await waitForStatus('volume', volumeId, 'in-use');
  await waitFor(
    'the guest to detect the volume',
    60,
    async () => (await guest.run('ls /dev/vdb')) === '/dev/vdb',
    1000,
  );
  const result = await use();
  await api('compute', 'DELETE', `${path}/${volumeId}`);
  await waitForStatus('volume', volumeId);
  return result;
}

/** Writes random data to the attached volume and returns its checksum. */
async function writeVolume(guest: Guest): Promise<string> {
  const checksum = await guest.run('head -c 4194304 /dev/urandom | tee /dev/vdb | sha256sum; sync');
  expect(checksum).toMatch(/^[0-9a-f]{64} /);
  return checksum;
}

const readVolume = (guest: Guest, id: string) => withVolume(guest, id, () => guest.run(readChecksum));

function parentOf(rbdImage: string): string {
  const { parent } = JSON.parse(ceph.run('rbd', 'info', '--format=json', rbdImage)) as {
    parent?: { pool: string; image: string };
  };
  return `${parent?.pool}/${parent?.image}`;
}

describe('An instance on Ceph', () => {
  it('boots from a clone of the image, and keeps its disk and its volume during a live migration', async () => {
    const guest = await bootGuest('migrating');
    expect(parentOf(`vms/${guest.id}_disk`)).toBe(`images/${imageId}`);
    await withVolume(guest, await create('volume', { size: 1 }), async () => {
      const checksum = await writeVolume(guest);
      const bootId = await guest.run('tee /disk/marker </proc/sys/kernel/random/boot_id');
      await liveMigrate(guest.id);
      expect(await guest.run(readChecksum)).toBe(checksum);
      expect(await guest.run('cat /disk/marker /proc/sys/kernel/random/boot_id')).toBe(`${bootId}\n${bootId}`);
    });
    await deleteInstance(guest);
    expect(ceph.listImages('vms')).not.toContain(`${guest.id}_disk`);
  });

  it('reads equal contents from a volume, its snapshot and its restored backup, also after cinder-volume has moved', async () => {
    const guest = await bootGuest('volumes');
    const volume = await create('volume', { size: 1 });
    const checksum = await withVolume(guest, volume, () => writeVolume(guest));
    const snapshot = await create('snapshot', { volume_id: volume });
    const backup = await create('backup', { volume_id: volume });

    const selector = ['-l', 'app.kubernetes.io/name=cinder,app.kubernetes.io/component=volume'];
    const getNode = async () =>
      ((await listObjects(namespace, 'pods', ...selector))[0]?.['spec'] as { nodeName: string } | undefined)?.nodeName;
    const oldNode = (await getNode()) ?? '';
    await kubectl(['cordon', oldNode]);
    await kubectl(['delete', 'pod', '-n', namespace, ...selector]);
    await kubectl(['wait', '-n', namespace, 'pod', ...selector, '--for=condition=Ready', kubectlTimeoutFlag(120)]);
    await kubectl(['uncordon', oldNode]);
    expect(await getNode()).not.toBe(oldNode);

    const restored = await create('volume', { size: 1 });
    await api('volume', 'POST', `/backups/${backup}/restore`, { restore: { volume_id: restored } });
    await waitForStatus('volume', restored);
    for (const id of [volume, await create('volume', { snapshot_id: snapshot }), restored])
      expect(await readVolume(guest, id), id).toBe(checksum);
    await deleteInstance(guest);
  });

  it('boots from a volume, whose data outlives the instance', async () => {
    const volume = await create('volume', { size: 1, imageRef: imageId });
    expect(parentOf(`volumes/volume-${volume}`)).toBe(`images/${imageId}`);
    const first = await bootGuest('first', volume);
    await first.run(`echo ${first.id} >/disk/marker; sync`);
    await deleteInstance(first);
    await waitForStatus('volume', volume);
    const second = await bootGuest('second', volume);
    expect(await second.run('cat /disk/marker')).toBe(first.id);
    await deleteInstance(second);
  });

  it("clones a tenant's private image, and converts its qcow2 image", async () => {
    const output = await openstack(
      `cd /tmp; head -c 1048576 /dev/urandom >raw; qemu-img convert -O qcow2 raw qcow2
       tenant=tenant-$RANDOM; openstack project create $tenant >/dev/null
       openstack role add --user admin --project $tenant member; export OS_PROJECT_NAME=$tenant
       for format in raw qcow2; do
         image=$(openstack image create --private --disk-format $format --file $format $format -f value -c id)
         echo $image $(openstack volume create --size 1 --image $image $format -f value -c id)
       done`,
    );
    const [image, clone = '', , converted = ''] = output.split(/\s+/);
    for (const id of [clone, converted]) await waitForStatus('volume', id);
    expect(parentOf(`volumes/volume-${clone}`)).toBe(`images/${image}`);
    // The clone must keep its contents after its image is deleted.
    await api('image', 'DELETE', `/images/${image}`);
    const guest = await bootGuest('reader');
    expect(await readVolume(guest, converted)).toBe(await readVolume(guest, clone));
    await deleteInstance(guest);
  });

  // The first four tests complete the interoperability guideline, whose other tests pass with the fake driver.
  it('passes the Tempest tests of instance snapshots and of images that have clones', async () => {
    await connectHostToExternalNetwork();
    const filter = [
      'ImagesOneServerTestJSON.test_create_(delete_image|image_specify_multibyte)',
      'ServersTestJSON.test_(host_name_is_same_as_server_name|verify_created_server_vcpus)',
      'ImageDependencyTests',
    ].join('|');
    const results = await runTempest(namespace, 'api', '--filter', filter, '--rbd-disks', ...tempestGuestFlags);
    expect(results).toMatchObject({ failed: [], skipped: [], excluded: [] });
  });
});
