// @module-tag data-safety
/** Restores a cloud in place after its instances, volumes, images, ports and keys have changed, and undoes the restore. */
import { execFileSync } from 'node:child_process';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import {
  addFloatingIP,
  api,
  apiText,
  bootInstance,
  cloudName,
  computeNodes,
  controlPlane,
  create as createInNeutron,
  find,
  namespace,
  openstack,
  outside,
  resetApiClient,
  type Instance,
} from '../guest/cloud.ts';
import { listLibvirtPods } from '../guest/libvirt.ts';
import { readSecretData, waitForCondition } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, listObjects, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { applyBackupSchedule } from '../support/reference-cloud.ts';
import { create, ensureCephCloud, getServer, liveMigrate, waitForStatus } from './guest-cloud.ts';

const [firstNode, secondNode] = computeNodes;

beforeAll(ensureCephCloud);
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

async function runPlugin(exitCode: number, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await spawnKubectlPlugin(readClusterInfo().kubeconfig, ...args, '-n', namespace)
    .exited;
  console.log(`$ kubectl openstack ${args.join(' ')}\n${stdout}${stderr}`);
  expect(code).toBe(exitCode);
  return stdout;
}

/** Runs the audit, and returns its differences as `DIFFERENCE TYPE ID`. */
async function audit(exitCode: number): Promise<string[]> {
  const { items } = JSON.parse(await runPlugin(exitCode, 'audit', '-o', 'json')) as { items: Record<string, string>[] };
  return items.map(({ difference, type, id }) => `${difference} ${type} ${id}`).toSorted();
}

/** Lists the QEMU processes of all nodes, which share the host's kernel, as `INSTANCE PID`. */
function listQemuProcesses(): string[] {
  const processes = execFileSync('ps', ['-ww', '-eo', 'pid=,args='], { encoding: 'utf8' });
  return Array.from(
    processes.matchAll(/^ *(\d+) \S*qemu-system.* -uuid (\S+)/gm),
    ([, pid, id]) => `${id} ${pid}`,
  ).toSorted();
}

const isReachable = (address: string): Promise<boolean> =>
  outside('timeout 3 bash -c "exec 3<>/dev/tcp/$1/7000"', address).then(
    () => true,
    () => false,
  );
const waitUntilReachable = (address: string) =>
  waitFor(`${address} to accept connections`, 60, () => isReachable(address), 1000);
const act = (id: string, action: object) => api('compute', 'POST', `/servers/${id}/action`, action);
const waitForServer = (id: string, field: string, value: unknown) =>
  waitFor(`${field} of ${id} to be ${String(value)}`, 120, async () => (await getServer(id))[field] === value, 1000);
const updatePort = ({ portId }: Instance, port: object) => api('network', 'PUT', `/ports/${portId}`, { port });
const readKek = async () => (await readSecretData(namespace, `${cloudName}-barbican-kek`))['kek'];
const readSecret = (id: string) => apiText('keyManager', `/secrets/${id}/payload`);
const getDataCondition = async () => conditionOf(await getObject(namespace, 'oscp', cloudName), 'DataConsistent');

async function storeSecret(payload: string): Promise<string> {
  const body = { payload, payload_content_type: 'text/plain' };
  return (await api<{ secret_ref: string }>('keyManager', 'POST', '/secrets', body)).secret_ref.slice(-36);
}

const uploadImage = (name: string) =>
  openstack(`echo ${name} >/tmp/raw; openstack image create --file /tmp/raw ${name} -f value -c id`);

async function extendVolume(id: string, size = 3): Promise<void> {
  await api('volume', 'POST', `/volumes/${id}/action`, { 'os-extend': { new_size: size } });
  await waitForStatus('volume', id);
}

/** Creates a security group that admits the outside through an address group. */
async function createOutsideGroup(): Promise<string> {
  const addresses = await createInNeutron('address_group', { name: 'outside', addresses: ['203.0.113.0/24'] });
  const { id } = await createInNeutron('security_group', { name: 'outside' });
  const rule = { security_group_id: id, direction: 'ingress', remote_address_group_id: addresses.id };
  await createInNeutron('security_group_rule', rule);
  return id;
}

async function changeCloudAfterBackup() {
  await applyBackupSchedule(namespace);
  await createOutsideGroup();
  const closed = await createInNeutron('security_group', { name: 'closed' });
  const [moved, repaired, started, filtered] = await Promise.all([
    bootInstance('moved', { host: firstNode }),
    bootInstance('repaired', { host: firstNode }),
    bootInstance('started', { host: secondNode, securityGroup: 'outside' }),
    bootInstance('filtered', { host: firstNode, securityGroup: closed.id }),
  ]);
  const addresses = {
    moved: await addFloatingIP(moved),
    repaired: await addFloatingIP(repaired),
    started: await addFloatingIP(started),
    filtered: await addFloatingIP(filtered),
  };
  const [attached, kept] = await Promise.all([create('volume', { size: 1 }), create('volume', { size: 1 })]);
  await api('compute', 'POST', `/servers/${filtered.id}/os-volume_attachments`, {
    volumeAttachment: { volumeId: kept },
  });
  await waitForStatus('volume', kept, 'in-use');
  await act(started.id, { 'os-stop': null });
  await act(filtered.id, { lock: { locked_reason: 'in use' } });
  const [extended, deletedVolume, deletedImage, oldSecret, oldKek] = await Promise.all([
    create('volume', { size: 1 }),
    create('volume', { size: 1 }),
    uploadImage('deleted'),
    storeSecret('old'),
    readKek(),
  ]);
  await waitForServer(started.id, 'status', 'SHUTOFF');
  const { backupID } = JSON.parse(await runPlugin(0, 'backup', '-o', 'json')) as { backupID: string };

  await act(started.id, { 'os-start': null });
  for (const { id } of [moved, repaired]) await liveMigrate(id);
  await updatePort(filtered, { security_groups: [], port_security_enabled: false });
  await extendVolume(extended);
  await api('volume', 'DELETE', `/volumes/${deletedVolume}`);
  await api('image', 'DELETE', `/images/${deletedImage}`);
  await runPlugin(0, 'rotate', `barbican/${cloudName}-barbican`, 'kek');
  const [created, newVolume, newImage] = await Promise.all([
    bootInstance('created', { host: secondNode }),
    create('volume', { size: 1 }),
    uploadImage('new'),
  ]);
  const volumeAttachment = { volumeId: attached };
  await api('compute', 'POST', `/servers/${created.id}/os-volume_attachments`, { volumeAttachment });
  await waitForStatus('volume', attached, 'in-use');
  const isRotated = async () => 'retired-kek' in (await readSecretData(namespace, `${cloudName}-barbican-kek`));
  await waitFor('the rotation of the key', 300, isRotated, 2000);
  await waitForCondition(namespace, controlPlane, 'Ready', 180);
  for (const address of Object.values(addresses)) await waitUntilReachable(address);
  const [newSecret, newKek] = [await storeSecret('new'), await readKek()];
  const storage = { attached, kept, extended, deletedVolume, deletedImage, newVolume, newImage };
  return {
    backupID,
    moved,
    repaired,
    started,
    filtered,
    created,
    addresses,
    ...storage,
    oldSecret,
    newSecret,
    oldKek,
    newKek,
  };
}

describe('A restore in place', () => {
  let cloud: Awaited<ReturnType<typeof changeCloudAfterBackup>>;
  let processes: string[];

  beforeAll(async () => {
    cloud = await changeCloudAfterBackup();
    processes = listQemuProcesses();
  });

  it('finds no difference before the restore', async () => {
    expect(await audit(0)).toEqual([]);
    expect(await runPlugin(0, 'backup', 'list')).toContain(cloud.backupID);
  });

  it('invalidates the tokens, restores the old key and retains the new one', async () => {
    await runPlugin(0, 'restore', '--yes', cloud.backupID);
    await expect(getServer(cloud.moved.id)).rejects.toThrow('HTTP 401');
    resetApiClient();
    expect([await readKek(), await readSecret(cloud.oldSecret)]).toEqual([cloud.oldKek, 'old']);
    const [retained] = await listObjects(namespace, 'secrets', '-l', 'app.kubernetes.io/component=replaced-keys');
    const keys = await readSecretData(namespace, retained?.metadata.name ?? '');
    expect(keys[`${cloudName}-barbican-kek.kek`] === cloud.newKek).toBe(true);
  });

  it('reports exactly the differences', async () => {
    expect(await getDataCondition()).toMatchObject({ status: 'False', reason: 'DifferencesFound' });
    const expected = [
      `busy volume ${cloud.attached}`,
      `changed instance ${cloud.started.id}`,
      `missing image ${cloud.deletedImage}`,
      `missing volume ${cloud.deletedVolume}`,
      `moved instance ${cloud.moved.id}`,
      `moved instance ${cloud.repaired.id}`,
      `moved volume ${cloud.attached}`,
      `orphaned image ${cloud.newImage}`,
      `orphaned instance ${cloud.created.id}`,
      `orphaned volume ${cloud.newVolume}`,
      `resized volume ${cloud.extended}`,
    ];
    expect(await audit(2)).toEqual(expected.toSorted());
  });

  it('keeps each instance running exactly once, and locks those that differ', async () => {
    const { moved, repaired, started, filtered, created } = cloud;
    for (const { id } of [moved, repaired, started, filtered, created])
      expect(processes.filter((entry) => entry.startsWith(id))).toHaveLength(1);
    expect(listQemuProcesses()).toEqual(processes);
    for (const { id } of [moved, started])
      expect(await getServer(id)).toMatchObject({ locked: true, locked_reason: expect.stringContaining('restore') });
    expect(await getServer(filtered.id)).toMatchObject({ locked: true, locked_reason: 'in use' });
  });

  it('refuses to delete, attach or truncate a volume whose record is outdated', async () => {
    const { attached, extended, filtered } = cloud;
    for (const id of [attached, extended]) {
      await expect(api('volume', 'DELETE', `/volumes/${id}`)).rejects.toThrow('is locked');
      await expect(api('volume', 'POST', `/volumes/${id}/action`, { 'os-force_delete': {} })).rejects.toThrow(
        'is locked',
      );
    }
    await expect(extendVolume(extended, 2)).rejects.toThrow('is locked');
    const attachment = { volumeAttachment: { volumeId: attached } };
    await expect(api('compute', 'POST', `/servers/${filtered.id}/os-volume_attachments`, attachment)).rejects.toThrow(
      'is locked',
    );
  });

  it('does not lock a volume that is detached from a confirmed instance', async () => {
    await api('compute', 'DELETE', `/servers/${cloud.filtered.id}/os-volume_attachments/${cloud.kept}`);
    await waitForStatus('volume', cloud.kept);
    // Only an unlocked volume can be reserved. The undo backup needs the attachment.
    const volumeAttachment = { volumeId: cloud.kept };
    await api('compute', 'POST', `/servers/${cloud.filtered.id}/os-volume_attachments`, { volumeAttachment });
    await waitForStatus('volume', cloud.kept, 'in-use');
  });

  it('enforces the restored firewall, and applies later updates', async () => {
    await waitUntilReachable(cloud.addresses.started);
    expect(await isReachable(cloud.addresses.filtered)).toBe(false);
    await updatePort(cloud.filtered, { security_groups: [(await find('security_group', 'name=open')).id] });
    await waitUntilReachable(cloud.addresses.filtered);
  });

  it('releases an instance and a volume after their remedies', async () => {
    const { started, repaired, addresses, extended } = cloud;
    await act(started.id, { 'os-resetState': { state: 'active' } });
    await extendVolume(extended);
    await waitForServer(started.id, 'locked', false);
    expect(listQemuProcesses()).toEqual(processes);

    const pod = (await listLibvirtPods()).find(({ spec }) => (spec as { nodeName: string }).nodeName === secondNode);
    const virsh = ['exec', '-n', namespace, pod?.metadata.name ?? '', '-c', 'nova-libvirt', '--', 'virsh'];
    await kubectl([...virsh, 'destroy', repaired.id]);
    await kubectl([...virsh, 'undefine', '--nvram', repaired.id]);
    await act(repaired.id, { reboot: { type: 'HARD' } });
    await waitUntilReachable(addresses.repaired);
    await waitForServer(repaired.id, 'locked', false);
    const remaining = await audit(2);
    expect(remaining.filter((line) => [started.id, repaired.id, extended].some((id) => line.endsWith(id)))).toEqual([]);
    await api('volume', 'POST', `/volumes/${extended}/action`, { 'os-reserve': {} });
    await api('volume', 'POST', `/volumes/${extended}/action`, { 'os-unreserve': {} });
  });

  it('is undone by a restore of its undo backup', async () => {
    const before = listQemuProcesses();
    const [restore]: StoredResource[] = await listObjects(namespace, 'openstackrestores');
    await runPlugin(0, 'restore', '--yes', String(restore?.status?.['undoBackupID']));
    resetApiClient();
    // The remedy has moved this instance since the undo backup.
    expect(await audit(2)).toEqual([`moved instance ${cloud.repaired.id}`]);
    expect([await readSecret(cloud.oldSecret), await readSecret(cloud.newSecret)]).toEqual(['old', 'new']);
    for (const name of ['moved', 'started', 'filtered'] as const) await waitUntilReachable(cloud.addresses[name]);
    for (const { id } of [cloud.moved, cloud.started, cloud.created])
      expect(await getServer(id)).toMatchObject({ status: 'ACTIVE', locked: false });
    expect(listQemuProcesses()).toEqual(before);
  });
});
