// @module-tag data-safety
/**
 * One instance with a volume, in a cloud that the baseline version has deployed behind node ports. The instance lives
 * through an upgrade of the operator and through changes of what it relies on. Each test continues the previous one.
 */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { checkOutBaselineVersion } from '../../operator-upgrade/version.ts';
import { RealCeph } from '../../support/real-ceph.ts';
import { api, cloudName, computeNodes, controlPlane, ensureCloud, namespace, patchSpec } from '../guest/cloud.ts';
import { listLibvirtPods, runOnHypervisor } from '../guest/libvirt.ts';
import { bootGuest, create, getServer, waitForStatus, type Guest } from '../storage/guest-cloud.ts';
import { startCeph, storeCephKey, waitForReadyReason } from '../support/ceph.ts';
import { listJobRuns, operatorNamespace, waitForLeaderPod } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { kubectl, kubectlTimeoutFlag, listObjects, runPluginIn, waitFor } from '../support/kubectl.ts';
import { buildOperatorImage, runClusterScript } from '../support/node.ts';
import { listUnreadyResources } from '../support/readiness.ts';
import { installChart } from '../support/reference-cloud.ts';

const nodeAddress = '10.88.0.1';
const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova', 'cinder', 'novnc'];
const chartValues = ['clouds.allowPrivileged=true'];
const run = promisify(execFile);

let ceph: RealCeph;
let guest: Guest;
let firstBootId: string;
/** The checksum of the data on each attached volume, by device. */
const checksums: Record<string, string> = {};

beforeAll(async () => {
  const checkout = checkOutBaselineVersion().folder;
  buildOperatorImage(checkout);
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  installChart(checkout, chartValues);
  const hosts = Object.fromEntries(apis.map((name) => [name, [nodeAddress]]));
  await ensureCloud(async () => ({
    ceph: (await startCeph(namespace)).spec,
    glance: { rbd: {} },
    cinder: {},
    nova: { virtType: 'qemu', rbd: {} },
    endpoints: { public: { hosts, consoles: true, service: { type: 'NodePort' } } },
  }));
  ceph = new RealCeph();
  guest = await bootGuest('survivor');
  await attachVolume('vdb');
  firstBootId = await readBootId();
}, 2_700_000);
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));
// The next files need the current image, even if this one has failed.
afterAll(() => buildOperatorImage('.'));

/** Attaches a new volume, and writes random data to it. */
async function attachVolume(device: string): Promise<void> {
  const volumeId = await create('volume', { size: 1 });
  await api('compute', 'POST', `/servers/${guest.id}/os-volume_attachments`, { volumeAttachment: { volumeId } });
  await waitForStatus('volume', volumeId, 'in-use');
  const isDetected = async () => (await guest.run(`ls /dev/${device}`)) === `/dev/${device}`;
  await waitFor('the guest to detect the volume', 60, isDetected, 1000);
  checksums[device] = await guest.run(`head -c 1048576 /dev/urandom | tee /dev/${device} | sha256sum; sync`);
  expect(checksums[device]).toMatch(/^[0-9a-f]{64} /);
}

async function expectIntactVolumes(): Promise<void> {
  for (const [device, checksum] of Object.entries(checksums)) {
    const read = `echo 3 >/proc/sys/vm/drop_caches; head -c 1048576 /dev/${device} | sha256sum`;
    expect(await guest.run(read), device).toBe(checksum);
  }
}

const readBootId = () => guest.run('cat /proc/sys/kernel/random/boot_id');
const readHost = async () => String((await getServer(guest.id))['OS-EXT-SRV-ATTR:host']);
const readStatus = (path: string) => kubectl(['get', '-n', namespace, controlPlane, '-o', `jsonpath={.status${path}}`]);

/** Returns the Ceph user of each disk of the instance. */
async function listCephUsers(): Promise<string[]> {
  const xml = await runOnHypervisor(await readHost(), `virsh dumpxml ${guest.id}`);
  return [...xml.matchAll(/<auth username='([^']+)'/g)].map(([, user = '']) => user);
}

/** A hard reboot starts a new QEMU process, which must log in to Ceph again. */
async function hardReboot(): Promise<void> {
  const bootId = await readBootId();
  await api('compute', 'POST', `/servers/${guest.id}/action`, { reboot: { type: 'HARD' } });
  const isActive = async () => {
    const { status } = await getServer(guest.id);
    expect(status).not.toBe('ERROR');
    return status === 'ACTIVE';
  };
  await waitFor('the hard reboot', 180, isActive, 2000);
  expect(await readBootId()).not.toBe(bootId);
}

async function waitUntilSettled(): Promise<void> {
  await waitFor('the cloud to settle', 600, async () => (await listUnreadyResources(namespace)).length === 0, 5000);
}

it('keeps the instance running and its clients connected during an upgrade of the operator', async () => {
  const listMigrations = async () =>
    (await listJobRuns(namespace)).filter(({ name }) => /-(db-sync|cell-setup)$/.test(name)).map(({ uid }) => uid);
  const [migrations, url] = [await listMigrations(), await readStatus('.publicEndpoint')];
  expect(migrations).not.toEqual([]);
  expect(url).toMatch(/^http:\/\//);
  const oldLibvirtPods = (await listLibvirtPods()).map(({ metadata }) => metadata.name);

  const oldPods = (await listObjects(operatorNamespace, 'pods')).map(({ metadata }) => metadata.name);
  buildOperatorImage('.');
  // Both versions have the same image tag, so the annotation ensures that the Pods are replaced.
  installChart('.', [...chartValues, 'podAnnotations.version=next']);
  await waitForLeaderPod(...oldPods);
  const hasNewLibvirt = async () =>
    (await listLibvirtPods()).every(({ metadata }) => !oldLibvirtPods.includes(metadata.name));
  await waitFor('new libvirt Pods', 900, hasNewLibvirt, 5000);
  await waitForReadyReason(namespace, controlPlane, 'PasswordsUnencrypted', 600);

  expect(await readBootId()).toBe(firstBootId);
  await expectIntactVolumes();
  expect(await listMigrations()).toEqual(migrations);
  expect(await readStatus('.publicEndpoint')).toBe(url);
  expect(await (await fetch(url)).json()).toMatchObject({ version: { status: 'stable' } });
});

it('lets the openstack client log in through a node port with a verified certificate', async () => {
  const { port } = new URL(await readStatus('.publicEndpoint'));
  await patchSpec({ endpoints: { public: { service: { backendTLS: true } } } });
  await waitUntilSettled();
  // Every Pod now has the template of this version.
  expect(await readBootId()).toBe(firstBootId);
  expect(await readStatus('.publicEndpoint')).toBe(`https://${nodeAddress}:${port}/v3`);
  await expect(fetch(`http://${nodeAddress}:${port}/v3`).then((response) => response.json())).rejects.toThrow();

  const folder = mkdtempSync(join(tmpdir(), 'client-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.stubEnv('XDG_CONFIG_HOME', folder);
  const cloudsYaml = await runPluginIn(namespace, 'clouds-yaml');
  vi.unstubAllEnvs();
  const client = join(dirname(runClusterScript('python.sh', 'test/e2e/gateway/requirements.txt').trim()), 'openstack');
  const openstack = async (config: string, ...args: string[]) => {
    writeFileSync(join(folder, 'clouds.yaml'), config, { mode: 0o600 });
    const options = { cwd: folder, env: { HOME: folder, OS_CLOUD: cloudName } };
    return (await run(client, [...args, '-f', 'value'], options)).stdout.trim();
  };
  expect(await openstack(cloudsYaml, 'server', 'list', '-c', 'ID')).toBe(guest.id);
  expect(await openstack(cloudsYaml, 'volume', 'list', '-c', 'Status')).toBe('in-use');
  const withoutCa = cloudsYaml.replace(/^ *cacert:.*\n/m, '');
  await expect(openstack(withoutCa, 'token', 'issue')).rejects.toThrow('CERTIFICATE_VERIFY_FAILED');

  const consoleUrl = await openstack(cloudsYaml, 'console', 'url', 'show', guest.id, '-c', 'url');
  const [caFile = ''] = readdirSync(join(folder, 'openstack'));
  const env = { NODE_EXTRA_CA_CERTS: join(folder, 'openstack', caFile) };
  const screen = run(process.execPath, ['test/e2e/guest/screen.ts'], { env });
  screen.child.stdin?.end(consoleUrl);
  expect((await screen).stdout).toMatch(/^\d+x\d+ QEMU /);
});

it("survives a hard reboot after a change of Cinder's Ceph user", async () => {
  ceph.setCapabilities('cinder.2', 'profile rbd pool=volumes, profile rbd-read-only pool=images');
  await storeCephKey(namespace, 'cinder-2', ceph.keyOf('cinder.2'));
  await patchSpec({ cinder: { rbd: { user: 'cinder.2', secretName: 'ceph-cinder-2' } } });
  await waitUntilSettled();
  await attachVolume('vdc');
  await hardReboot();
  expect(await listCephUsers()).toEqual(['nova', 'cinder', 'cinder.2']);
  await expectIntactVolumes();
});

it("survives a hard reboot after a restart of libvirt while Cinder's Secret is missing", async () => {
  const [host, uuid] = [computeNodes[0], randomUUID()];
  // Nova stores the passphrase of an encrypted volume in such a secret.
  const xml = `<secret><uuid>${uuid}</uuid><usage type='volume'><volume>${uuid}</volume></usage></secret>`;
  await runOnHypervisor(
    host,
    `cd /tmp; echo "${xml}" >secret.xml; printf passphrase >value
     virsh secret-define secret.xml; virsh secret-set-value ${uuid} --file value --plain`,
  );
  await kubectl(['delete', 'secret', '-n', namespace, 'ceph-cinder', 'ceph-cinder-2']);
  await waitForReadyReason(namespace, `cinder/${cloudName}-cinder`, 'SecretNotFound');
  // A reboot of the node loses the keys that libvirt has stored, so the new Pod must get them from the operator.
  await runOnHypervisor(host, `rm $(ls /etc/libvirt/secrets/* | grep -v ${uuid})`);

  const bootId = await readBootId();
  const selector = ['-n', namespace, '-l', 'app.kubernetes.io/component=libvirt'];
  await kubectl(['delete', 'pod', ...selector]);
  const hasPods = async () => (await listLibvirtPods()).length === computeNodes.length;
  await waitFor('new libvirt Pods', 60, hasPods, 1000);
  await kubectl(['wait', 'pod', ...selector, '--for=condition=Ready', kubectlTimeoutFlag(180)]);
  expect(await readBootId()).toBe(bootId);
  expect(await runOnHypervisor(host, `virsh secret-get-value ${uuid} --plain`)).toBe('passphrase');

  await hardReboot();
  await expectIntactVolumes();
});
