// @module-tag data-safety
/** Volumes and backups on local PersistentVolumes of the only compute node, used by a project member. */
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  actAsMember,
  api,
  computeNodes,
  controlPlane,
  deleteInstance,
  ensureCloud,
  namespace,
  patchSpec,
  powerOn,
  tempestGuestFlags,
} from '../guest/cloud.ts';
import { runOnHypervisor } from '../guest/libvirt.ts';
import { confirmStorageChange, waitForReadyReason } from '../support/ceph.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, kubectl, listObjects, runPluginIn, waitFor } from '../support/kubectl.ts';
import { runClusterScript } from '../support/node.ts';
import { runTempest } from '../support/tempest.ts';
import { isInNightlySample } from '../../support/tier.ts';
import {
  bootGuest,
  create,
  getServer,
  readChecksum,
  readVolume,
  waitForStatus,
  withVolume,
  writeVolume,
  type Guest,
} from './guest-cloud.ts';

const [node] = computeNodes;
const cinder = 'cinder/cloud-cinder';
const local = { name: 'local', storage: { size: '10Gi' } };
const small = { name: 'small', storage: { size: '3Gi' } };
const selectorOf = (component: string) => `app.kubernetes.io/component=${component}`;

let guest: Guest;

beforeAll(async () => {
  const spec = { nova: { virtType: 'qemu' }, cinder: { backends: [local], backup: { storage: { size: '2Gi' } } } };
  await ensureCloud(async () => spec, [node]);
  await actAsMember();
  guest = await bootGuest('claims', undefined, {});
  return () => deleteInstance(guest);
}, 1_500_000);
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

/** Runs a script in the directory of a backend, and returns its output. */
async function runInBackend(name: string, script: string): Promise<string> {
  const target = [`deployment/cloud-cinder-volume-file-${name}`, '-c', 'worker'];
  return (
    await kubectl(['exec', '-n', namespace, ...target, '--', 'sh', '-ec', `cd /mnt/volumes-${name}; ${script}`])
  ).trim();
}

const act = (id: string, action: object) => api('volume', 'POST', `/volumes/${id}/action`, action);

async function remove(type: 'volume' | 'snapshot' | 'backup', ...ids: string[]): Promise<void> {
  for (const id of ids) {
    await api('volume', 'DELETE', `/${type}s/${id}`);
    const isGone = () =>
      api<Record<string, { status: string }>>('volume', 'GET', `/${type}s/${id}`).then(
        (found) => expect(found[type]?.status).not.toBe('error_deleting'),
        (error: Error) => error.message.includes('HTTP 404'),
      );
    await waitFor(`${type} ${id} to be deleted`, 240, isGone, 1000);
  }
}

async function setPower(action: 'os-stop' | 'os-start', status: string): Promise<void> {
  await api('compute', 'POST', `/servers/${guest.id}/action`, { [action]: null });
  await waitFor(`the guest to be ${status}`, 240, async () => (await getServer(guest.id))['status'] === status, 1000);
}

/** Returns the checksum of a temporary volume that is created with `fields`. */
async function readCopy(fields: object): Promise<string> {
  const copy = await create('volume', { size: 1, ...fields });
  const checksum = await readVolume(guest, copy);
  await remove('volume', copy);
  return checksum;
}

async function restore(backup: string, volume?: string): Promise<string> {
  type Restore = { restore: { volume_id: string } };
  const { restore: result } = await api<Restore>('volume', 'POST', `/backups/${backup}/restore`, {
    restore: { volume_id: volume },
  });
  await waitForStatus('volume', result.volume_id);
  await waitForStatus('backup', backup);
  return result.volume_id;
}

const snapshotOf = (volume: string) => create('snapshot', { volume_id: volume, force: true });
const readSize = async () => Number(await guest.run('cat /sys/block/vdb/size')) / 2 ** 21;

describe('A volume on a claim', () => {
  it('keeps each snapshot while others are created and deleted, with a running, stopped or no guest', async () => {
    const volume = await create('volume', { size: 1 });
    const { snapshots, latest } = await withVolume(guest, volume, async () => {
      const taken = [];
      for (let count = 0; count < 6; count++)
        taken.push({ checksum: await writeVolume(guest), id: await snapshotOf(volume) });
      const checksum = await writeVolume(guest);
      await remove('snapshot', taken.pop()!.id, taken.shift()!.id);
      expect(await guest.run(readChecksum)).toBe(checksum);
      await setPower('os-stop', 'SHUTOFF');
      await remove('snapshot', taken.pop()!.id, taken.shift()!.id);
      taken.push({ checksum, id: await snapshotOf(volume) });
      await setPower('os-start', 'ACTIVE');
      expect(await guest.run(readChecksum)).toBe(checksum);
      return { snapshots: taken, latest: await writeVolume(guest) };
    });
    for (const { id, checksum } of snapshots) {
      expect(await readCopy({ snapshot_id: id })).toBe(checksum);
      await remove('snapshot', id);
    }
    expect(await readVolume(guest, volume)).toBe(latest);
    expect(await runInBackend('local', `ls */data | grep ${volume} | grep -cv info`)).toBe('1');
    await remove('volume', volume);
    expect(await runInBackend('local', 'ls */data')).not.toContain(volume);
  }, 1_200_000);

  it('is cloned, extended and backed up while it is attached, and reverted and restored afterwards', async () => {
    const volume = await create('volume', { size: 1 });
    const { checksum, clone, backup } = await withVolume(guest, volume, async () => {
      const written = await writeVolume(guest);
      const copies = {
        clone: await create('volume', { size: 1, source_volid: volume }),
        backup: await create('backup', { volume_id: volume, force: true }),
      };
      await waitForStatus('volume', volume, 'in-use');
      await act(volume, { 'os-extend': { new_size: 2 } });
      await waitFor('the guest to see the new size', 120, async () => (await readSize()) === 2, 1000);
      return { checksum: written, ...copies };
    });
    expect(await readVolume(guest, clone)).toBe(checksum);
    await remove('volume', clone);

    const changed = await withVolume(guest, volume, () => writeVolume(guest));
    const snapshot = await snapshotOf(volume);
    await restore(backup, volume);
    expect(await withVolume(guest, volume, async () => [await guest.run(readChecksum), await readSize()])).toEqual([
      checksum,
      2,
    ]);
    await act(volume, { revert: { snapshot_id: snapshot } });
    await waitForStatus('volume', volume);
    expect(await readVolume(guest, volume)).toBe(changed);

    const second = await create('backup', { volume_id: volume });
    await remove('snapshot', snapshot);
    await remove('volume', volume);
    const restored = await restore(second);
    expect(await withVolume(guest, restored, async () => [await guest.run(readChecksum), await readSize()])).toEqual([
      changed,
      2,
    ]);
    await remove('volume', restored);
    await remove('backup', backup, second);
  }, 1_200_000);

  it('stays raw if its guest stores a qcow2 image on it', async () => {
    const volume = await create('volume', { size: 1 });
    await runInBackend(
      'local',
      `qemu-img create -f qcow2 /tmp/image 1M; dd if=/tmp/image of=$(ls */data/volume-${volume}) conv=notrunc`,
    );
    const checksum = await readVolume(guest, volume);
    const snapshot = await snapshotOf(volume);
    expect(await readCopy({ snapshot_id: snapshot })).toBe(checksum);
    await remove('snapshot', snapshot);
    expect(await withVolume(guest, volume, async () => [await guest.run(readChecksum), await readSize()])).toEqual([
      checksum,
      1,
    ]);
    await remove('volume', volume);
  }, 600_000);

  it('boots an instance from an image, and passes verify', async () => {
    const { images } = await api<{ images: { id: string }[] }>('image', 'GET', '/images?name=guest');
    const volume = await create('volume', { size: 1, imageRef: images[0]?.id });
    const booted = await bootGuest('from-volume', volume, {});
    const marker = await booted.run('tee /disk/marker </proc/sys/kernel/random/uuid; sync');
    expect(await runInBackend('local', `head -c 8388608 */data/volume-${volume} | grep -ac ${marker}`)).not.toBe('0');
    await deleteInstance(booted);
    await waitForStatus('volume', volume);
    await remove('volume', volume);
    expect(await runPluginIn(namespace, 'verify')).toMatch(/volume +passed/i);
  }, 900_000);
});

describe('A running guest', () => {
  it('keeps its volume while the Pods of its node are replaced, and attaches one of a later backend', async () => {
    const first = await create('volume', { size: 1 });
    const domain = await runOnHypervisor(node, `virsh domid ${guest.id}`);
    const checksum = await withVolume(guest, first, async () => {
      await kubectl([
        'delete',
        'pods',
        '-n',
        namespace,
        '-l',
        'app.kubernetes.io/component in (libvirt, mount-local, compute-node)',
      ]);
      const written = await writeVolume(guest);
      await patchSpec({ cinder: { backends: [local, small] } });
      await waitForReadyReason(namespace, controlPlane, 'Ready', 600);
      expect(await guest.run(readChecksum)).toBe(written);
      return written;
    });
    const second = await create('volume', { size: 1, volume_type: small.name });
    const other = await withVolume(guest, second, () => writeVolume(guest));
    expect(await runInBackend('small', `head -c 4194304 */data/volume-${second} | sha256sum`)).toBe(other);
    expect(await readVolume(guest, first)).toBe(checksum);
    expect(await runOnHypervisor(node, `virsh domid ${guest.id}`)).toBe(domain);
    await remove('volume', first, second);
  }, 1_200_000);

  it('gets its volume back after a power failure of the node', async () => {
    const volume = await create('volume', { size: 1 });
    await withVolume(guest, volume, async () => {
      const snapshot = await snapshotOf(volume);
      const checksum = await writeVolume(guest);
      runClusterScript('node-join.sh', '--power-off', node.slice(-1));
      powerOn(node);
      const isBack = () => runOnHypervisor(node, `virsh domstate ${guest.id}`).catch(() => '');
      await waitFor('the guest to start', 600, async () => (await isBack()) === 'running', 5000);
      expect(await guest.run(readChecksum)).toBe(checksum);
      await waitForReadyReason(namespace, controlPlane, 'Ready', 600);
      await remove('snapshot', snapshot);
    });
    await remove('volume', volume);
  }, 1_500_000);
});

describe('A backend on a claim', () => {
  it('never promises more than the size of the claim, and counts snapshots', async () => {
    const volume = await create('volume', { size: 1, volume_type: small.name });
    const snapshots = [await snapshotOf(volume), await snapshotOf(volume)];
    for (const [type, fields] of [
      ['volume', { size: 1, volume_type: small.name }],
      ['snapshot', { volume_id: volume }],
    ] as const) {
      const { id = '' } =
        (await api<Record<string, { id: string }>>('volume', 'POST', `/${type}s`, { [type]: fields }))[type] ?? {};
      await expect(waitForStatus(type, id)).rejects.toThrow('error');
      await remove(type, id);
    }
    expect(Number(await runInBackend('small', 'du -sm . | cut -f1'))).toBeLessThanOrEqual(3 * 1024 + 1);
    await remove('snapshot', ...snapshots);
    await remove('volume', volume);
  }, 600_000);

  it('does not start with an empty directory, and restores a backup from S3 after the loss is confirmed', async () => {
    const endpoint = runClusterScript('s3.sh').trim();
    const stringData = { accessKeyID: 'test-access-key', secretAccessKey: 'test-secret-key' };
    await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'backup-s3' }, stringData });
    await patchSpec({
      cinder: { backup: { storage: null, s3: { endpoint, bucket: 'backups', secretName: 'backup-s3' } } },
    });
    await confirmStorageChange(namespace, cinder);
    await waitForReadyReason(namespace, controlPlane, 'Ready', 600);
    const volume = await create('volume', { size: 1, volume_type: small.name });
    const checksum = await withVolume(guest, volume, () => writeVolume(guest));
    const backup = await create('backup', { volume_id: volume });

    await runInBackend('small', 'rm -r volumes-small');
    const message = await waitForReadyReason(namespace, cinder, 'StorageEmpty');
    await remove('volume', await create('volume', { size: 1 }));
    expect(await runInBackend('small', 'ls')).toBe('');
    await kubectl([
      'annotate',
      '--overwrite',
      '-n',
      namespace,
      cinder,
      /openstack\.k8s\.io\/\S+=[-\w]+/.exec(message)?.[0] ?? '',
    ]);
    await waitForReadyReason(namespace, controlPlane, 'Ready', 600);
    expect(await runPluginIn(namespace, 'audit').catch(String)).toMatch(
      new RegExp(`${volume}.*missing|missing.*${volume}`),
    );
    await remove('volume', volume);
    const restored = await restore(backup, await create('volume', { size: 1, volume_type: small.name }));
    expect(await readVolume(guest, restored)).toBe(checksum);
    await remove('volume', restored);
    await remove('backup', backup);
    const [pod] = await listObjects(namespace, 'pods', '-l', selectorOf('volume-file-small'));
    expect(pod?.['spec']).toMatchObject({ nodeName: node });
  }, 1_800_000);

  it.runIf(isInNightlySample('claims-tempest'))(
    "passes Tempest's volume tests",
    async () => {
      const results = await runTempest(namespace, 'api', '--filter', String.raw`\.api\.volume\.`, ...tempestGuestFlags);
      expect(results.failed).toEqual([]);
    },
    7_200_000,
  );
});
