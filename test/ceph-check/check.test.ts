// The tests wait for the real timeouts of Ceph clients.
// @module-tag data-safety
/** Runs the program of the Ceph check against a real Ceph cluster on loopback. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { cephCheckScript as script } from '../../src/machines/openstack/ceph/check.ts';
import { cephClusterField, listMonitorAddresses } from '../../src/machines/openstack/ceph/spec.ts';
import { cephFaultCodes } from '../../src/tools/sandbox/faults/service-faults.ts';
import { RealCeph } from '../support/real-ceph.ts';
import { hostProgram } from '../support/programs.ts';
import { readResult } from '../support/results.ts';

const [address, deadMonitor] = ['127.0.0.46', '127.0.0.47'];
const wrongKey = 'AQAAAAAAAAAAABAAd3Jvbmcga2V5ICAgICAgIA==';
/** The type 2, a creation time of 0, the length 32, and that many bytes. */
const aes256kKey = Buffer.from(`0200${'00'.repeat(8)}2000${'61'.repeat(32)}`, 'hex').toString('base64');
const volumes = { user: 'cinder', pool: 'volumes' };
const shares = { user: 'manila', fileSystem: 'cephfs' };
const waiting = { timeout: 600_000, interval: 200 };

let ceph: RealCeph;
beforeAll(() => void (ceph = new RealCeph({ name: 'ceph-check', address, wipe: true })));
afterAll(() => void ceph.control('wipe'));

interface CheckInput {
  readonly fsid?: string;
  readonly monitors?: readonly string[];
  readonly targets?: readonly { user: string; pool?: string; fileSystem?: string }[];
  readonly key?: string;
}

/** Prepares the files of a check Pod. Each call of `start` is one run of its container. */
function createPod({ key, targets = [volumes], ...cluster }: CheckInput, overrides: object = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'ceph-check-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const keyring = targets.map(({ user }) => `[client.${user}]\nkey = ${key ?? ceph.keyOf(user)}\n`).join('');
  writeFileSync(join(directory, 'keyring'), keyring);
  // Ceph's default is also a list of paths, most of which do not exist.
  writeFileSync(join(directory, 'ceph.conf'), `[global]\nkeyring = ${directory}/$name.keyring,${directory}/keyring\n`);
  const settings = JSON.stringify({ ...ceph.spec, ...cluster, targets });
  const env = {
    CEPH_CHECK: settings,
    CEPH_CONF: join(directory, 'ceph.conf'),
    TMPDIR: directory,
    INSTALLATION: 'original',
    OWNER_MARKER: 'owner',
    TERMINATION_LOG: join(directory, 'result'),
    ...overrides,
  };
  const isReady = (): boolean => existsSync(join(directory, 'passed'));
  const start = () => {
    const child = spawn('/usr/bin/python3', [hostProgram(script)], { env, stdio: ['ignore', 'inherit', 'inherit'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    /** The code of the result, or the exit code if there is none. */
    const outcome = once(child, 'exit').then(([code]) => readResult(env.TERMINATION_LOG)?.code ?? Number(code ?? NaN));
    return { child, outcome };
  };
  return {
    start,
    readResult: () => readResult(env.TERMINATION_LOG),
    isReady,
    waitUntilReady: () => vi.waitUntil(isReady, waiting),
  };
}

it('passes although one monitor is down, leaves no image behind and exits on SIGTERM', async () => {
  const pod = createPod({
    monitors: [deadMonitor, `${address}:3300`],
    targets: [volumes, { user: 'glance', pool: 'images' }],
  });
  const { child, outcome } = pod.start();
  await pod.waitUntilReady();
  child.kill('SIGTERM');
  expect(await outcome).toBe(0);
  expect(ceph.run('rbd', 'ls', 'volumes') + ceph.run('rbd', 'trash', 'ls', 'volumes')).toBe('');
});

it('passes with the monitor address that ceph mon dump prints', async () => {
  const [, printed] = /^0: (\S+) mon\./m.exec(ceph.run('ceph', 'mon', 'dump')) ?? [];
  const pod = createPod({
    monitors: listMonitorAddresses(cephClusterField.parse({ ...ceph.spec, monitors: [printed] })),
  });
  const { outcome } = pod.start();
  expect(await Promise.race([pod.waitUntilReady(), outcome])).toBe(true);
});

it.each([
  { fault: 'an unreachable monitor', input: { monitors: [deadMonitor] }, cause: 'unreachable' },
  { fault: 'a wrong key', input: { key: wrongKey }, cause: 'wrong-key' },
  {
    fault: 'a wrong key and a dead monitor',
    input: { key: wrongKey, monitors: [deadMonitor, address] },
    cause: 'wrong-key',
  },
  { fault: 'a key of the type aes256k', input: { key: aes256kKey }, cause: 'key-type' },
  { fault: 'a truncated key', input: { key: wrongKey.slice(0, 37) }, cause: 'wrong-key' },
  {
    fault: 'an unknown user',
    input: { key: wrongKey, targets: [{ ...volumes, user: 'unknown' }] },
    cause: 'wrong-key',
  },
  { fault: 'a wrong FSID', input: { fsid: '11111111-2222-4333-8444-555555555555' }, cause: 'wrong-fsid' },
  { fault: 'a missing pool', input: { targets: [{ ...volumes, pool: 'missing' }] }, cause: 'no-pool' },
  { fault: 'a missing file system', input: { targets: [{ ...shares, fileSystem: 'missing' }] }, cause: 'no-pool' },
  { fault: 'no manager capabilities', input: { targets: [{ ...shares, user: 'cinder' }] }, cause: 'no-permission' },
  { fault: 'no capabilities', input: { targets: [{ ...volumes, pool: 'backups' }] }, cause: 'no-permission' },
  { fault: 'read-only capabilities', input: { targets: [{ ...volumes, pool: 'images' }] }, cause: 'no-permission' },
])('reports $fault as $cause', async ({ input, cause }) => {
  const pod = createPod(input);
  expect(await pod.start().outcome).toBe(cephFaultCodes[cause]);
  expect(pod.isReady()).toBe(false);
});

it.each([
  { subject: 'pool', input: { targets: [volumes, { ...volumes, pool: 'missing' }] }, code: 'notFound' },
  { subject: 'monitor', input: { monitors: [address, 'mon.invalid'] }, code: 'unresolvable' },
])('identifies the second $subject in the result', async ({ input, code }) => {
  const pod = createPod(input);
  await pod.start().outcome;
  expect(pod.readResult()).toMatchObject({ code, params: { index: 1 } });
});

it('uses the file system of another installation only after a takeover', async () => {
  const run = (INSTALLATION: string, TAKE_OVER_FROM = '') =>
    createPod({ targets: [shares] }, { INSTALLATION, TAKE_OVER_FROM, CHECK_ONCE: 'true' }).start().outcome;
  expect([await run('original'), await run('original'), await run('copy')]).toEqual([0, 0, 'storeInUse']);
  expect([await run('copy', 'original'), await run('original')]).toEqual([0, 'storeInUse']);
});

it('reports a file system without an active MDS', async () => {
  ceph.run('ceph', 'fs', 'fail', 'cephfs');
  onTestFinished(() => void ceph.run('ceph', 'fs', 'set', 'cephfs', 'joinable', 'true'));
  expect(await createPod({ targets: [shares] }).start().outcome).toBe('failing');
});

it('uses the pool of another installation only after a takeover', async () => {
  const marker = { OWNER_MARKER: 'contested' };
  const readOwner = () => ceph.run('rados', '-p', 'volumes', 'get', 'contested', '-');
  const original = createPod({}, marker);
  const { outcome } = original.start();
  await original.waitUntilReady();
  const targets = [{ user: 'glance', pool: 'images' }, volumes];
  const createCopy = (TAKE_OVER_FROM: string) =>
    createPod({ targets }, { ...marker, INSTALLATION: 'copy', TAKE_OVER_FROM });
  expect([await createCopy('third').start().outcome, readOwner()]).toEqual(['storeInUse', 'original']);
  const successor = createCopy('third,original');
  successor.start();
  await successor.waitUntilReady();
  expect([await outcome, readOwner()]).toEqual(['storeInUse', 'copy']);
});

it('detects a key that is revoked after the check has passed', async () => {
  ceph.setCapabilities('revoked', 'profile rbd pool=volumes');
  const pod = createPod({ targets: [{ ...volumes, user: 'revoked' }] });
  const { outcome } = pod.start();
  await pod.waitUntilReady();
  ceph.run('ceph', 'auth', 'rm', 'client.revoked');
  expect(await outcome).toBe(cephFaultCodes['wrong-key']);
});

it('reports a full pool once, and then passes without another restart when the quota is removed', async () => {
  const pod = createPod({ targets: [{ user: 'nova', pool: 'vms' }] });
  ceph.run('rbd', 'create', '--size=1M', 'vms/disk');
  ceph.setFull('vms', true);
  await vi.waitUntil(() => ceph.run('ceph', 'osd', 'dump').includes('full_quota'), { ...waiting, interval: 3000 });
  expect(await pod.start().outcome).toBe(cephFaultCodes['pool-full']);
  const { child } = pod.start();
  ceph.setFull('vms', false);
  await pod.waitUntilReady();
  expect(child.exitCode).toBeNull();
  expect(ceph.listImages('vms')).toEqual(['disk']);
});

it('reports an OSD that does not serve requests', async () => {
  ceph.run('ceph', 'osd', 'pause');
  onTestFinished(() => void ceph.run('ceph', 'osd', 'unpause'));
  expect(await createPod({}).start().outcome).toBe(cephFaultCodes['osds-down']);
});
