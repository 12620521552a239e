/** The cloud with QEMU instances whose disks and volumes are in a real Ceph cluster. */
import { expect } from 'vitest';
import {
  addFloatingIP,
  api,
  bootInstance,
  computeNodes,
  ensureCloud,
  guestExec,
  namespace,
  type Instance,
} from '../guest/cloud.ts';
import { waitForMigrationCertificates } from '../guest/libvirt.ts';
import { startCeph } from '../support/ceph.ts';
import { waitFor } from '../support/kubectl.ts';

/**
 * Makes nova-compute enforce the recorded power states within seconds of its start, instead of minutes. It also confirms
 * migrations itself, for which it has no token of a user.
 */
const extraConfig = Object.entries({
  sync_power_state_interval: '10',
  periodic_fuzzy_delay: '0',
  resize_confirm_window: '1',
}).map(([key, value]) => ({
  file: 'nova.conf',
  section: 'DEFAULT',
  key,
  value,
}));

export function ensureCephCloud(): Promise<void> {
  return ensureCloud(async () => ({
    ceph: (await startCeph(namespace)).spec,
    glance: { rbd: {} },
    cinder: { backup: {} },
    barbican: {},
    nova: { virtType: 'qemu', rbd: {}, extraConfig },
  }));
}

export const getServer = async (id: string) =>
  (await api<{ server: Record<string, unknown> }>('compute', 'GET', `/servers/${id}`)).server;

/** Migrates an instance from the first compute node to the second one. */
export async function liveMigrate(id: string): Promise<void> {
  await waitForMigrationCertificates();
  await api('compute', 'POST', `/servers/${id}/action`, { 'os-migrateLive': { host: null, block_migration: false } });
  const hasMoved = async () => {
    const server = await getServer(id);
    return server['OS-EXT-SRV-ATTR:host'] === computeNodes[1] && server['OS-EXT-STS:task_state'] === null;
  };
  await waitFor('the live migration', 240, hasMoved, 2000);
}

export type Guest = Instance & { readonly run: (command: string) => Promise<string> };

export async function bootGuest(
  name: string,
  bootVolume?: string,
  placement: { host?: string } = { host: computeNodes[0] },
): Promise<Guest> {
  const instance = await bootInstance(name, { ...placement, ...(bootVolume && { bootVolume }) });
  const address = await addFloatingIP(instance);
  const attempt = (command: string) => guestExec(address, `${command}; echo`).catch(() => undefined);
  const run = async (command: string) =>
    (await waitFor(`${name} to run '${command}'`, 120, () => attempt(command), 1000)).trim();
  return { ...instance, run };
}

type CinderType = 'volume' | 'snapshot' | 'backup';

export async function waitForStatus(type: CinderType, id: string, status = 'available'): Promise<void> {
  const hasStatus = async () => {
    const current = (await api<Record<string, { status: string }>>('volume', 'GET', `/${type}s/${id}`))[type]?.status;
    expect(current, `${type} ${id}`).not.toMatch(/^error/);
    return current === status;
  };
  await waitFor(`${type} ${id} to be ${status}`, 240, hasStatus, 1000);
}

/** Creates a Cinder resource, waits until it is available and returns its ID. */
export async function create(type: CinderType, fields: object): Promise<string> {
  const { id = '' } =
    (await api<Record<string, { id: string }>>('volume', 'POST', `/${type}s`, { [type]: fields }))[type] ?? {};
  await waitForStatus(type, id);
  return id;
}

export const readChecksum = 'echo 3 >/proc/sys/vm/drop_caches; head -c 4194304 /dev/vdb | sha256sum';

/** Attaches a volume as `/dev/vdb` while `use` runs. */
export async function withVolume<T>(guest: Guest, volumeId: string, use: () => Promise<T>): Promise<T> {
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
export async function writeVolume(guest: Guest): Promise<string> {
  const checksum = await guest.run('head -c 4194304 /dev/urandom | tee /dev/vdb | sha256sum; sync');
  expect(checksum).toMatch(/^[0-9a-f]{64} /);
  return checksum;
}

export const readVolume = (guest: Guest, id: string) => withVolume(guest, id, () => guest.run(readChecksum));
