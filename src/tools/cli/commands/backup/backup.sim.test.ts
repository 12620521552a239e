import { beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../../kube/errors.ts';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import {
  backupSpec,
  readRequest,
  restoreSpec,
  startCloud,
  type Cloud,
  checkOutputWith,
} from '../../../../../test/support/backup-cloud.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { simulatedContainerLog } from '../../../sandbox/http/logs.ts';
import type { CliEnvironment } from '../../environment.ts';
import { runCli } from '../../run.ts';
import { passWith } from '../../../sandbox/nodes/behavior.ts';

let cloud: Cloud;

beforeEach(async () => {
  cloud = await startCloud();
});

async function run(args: string, overrides: Partial<CliEnvironment> = {}): Promise<{ code: number; output: string }> {
  let [output, code] = ['', -1];
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), overrides);
  void runCli(args.split(' '), cli).then((result) => (code = result));
  await cloud.until(() => code >= 0);
  return { code, output };
}

const readLog = fakeLogReader(() => {
  const pod = cloud.world.api.store
    .list(Builtin.Pod)
    .find(({ metadata }) => metadata.name.startsWith('openstack-backup-') && !metadata.deletionTimestamp);
  return simulatedContainerLog(pod!, new URLSearchParams());
});

const addSchedule = (name = 's', spec: object = {}) =>
  cloud.apply('OpenStackBackupSchedule', name, { ...backupSpec, schedule: '0 0 1 7 *', ...spec });

async function backUp(): Promise<string> {
  await addSchedule();
  const { output } = await run('backup');
  return /Backup (\S+) is verified/.exec(output)?.[1] ?? expect.fail(output);
}

describe('kubectl openstack backup', () => {
  it('uses the settings of the schedule without its retention', async () => {
    const id = await backUp();
    const backup = cloud.cr('OpenStackBackup', cloud.names('OpenStackBackup')[0] ?? '');
    expect(backup).toMatchObject({ spec: backupSpec, status: { backupID: id } });
    expect(backup?.spec).not.toHaveProperty('keep');
  });

  it('fails for a backup with missing keys, and warns before its restore', async () => {
    cloud.override(
      'verify',
      passWith({ sizeBytes: 1, releases: { keystone: '2025.2' }, missingKeys: ['barbican-kek'] }),
    );
    await addSchedule();
    const { code, output } = await run('backup');
    expect([code, output]).toEqual([1, expect.stringContaining('barbican-kek cannot decrypt')]);
    cloud.override('check', checkOutputWith({ missingKeys: ['barbican-kek'] }));
    // As in a new cluster, no OpenStackBackup has this ID.
    expect((await run('restore b-1 --private-key-secret keys')).output).toMatch(/Keys: +MISSING, because barbican-kek/);
  });

  it('has no availability in the output of status', async () => {
    await backUp();
    await cloud.apply('Keystone', 'waiting', { mariadbRef: 'missing' });
    const { output } = await run('status');
    expect(output).toContain('AVAILABLE');
    expect(output).toMatch(/OpenStackBackup\/\S+ +Succeeded +\S+ ago/);
  });

  it('needs exactly one location', async () => {
    expect(await run('backup')).toMatchObject({ code: 3, output: expect.stringContaining('OpenStackBackupSchedule') });
    await addSchedule();
    await addSchedule('other', { storage: { claimName: 'other' } });
    expect(await run('backup list')).toMatchObject({ code: 3, output: expect.stringContaining('--from') });
    expect(cloud.names('OpenStackBackup')).toEqual([]);
  });

  it('does not guess between two public keys', async () => {
    await addSchedule();
    await addSchedule('other', { publicKeySecretName: 'retired' });
    expect(await run('backup')).toMatchObject({ code: 3, output: expect.stringContaining('--from') });
    expect(await run('backup list')).toMatchObject({ code: 0 });
  });

  it('lists the backups of the sandbox', async () => {
    const id = await backUp();
    expect((await run('backup list', { readLog })).output).toContain(id);
  });

  it('lists the backups in a bucket whose fields are not in the order of the schema', async () => {
    const stringData = { accessKeyID: 'id', secretAccessKey: 'key' };
    const metadata = { namespace, name: 's3' };
    await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData });
    await addSchedule('s', { storage: { s3: { bucket: 'backups', secretName: 's3', endpoint: 'https://s3.test' } } });
    const { output } = await run('backup');
    const id = /Backup (\S+) is verified/.exec(output)?.[1] ?? expect.fail(output);
    expect((await run('backup list', { readLog })).output).toContain(id);
  });

  it('deletes a confirmed backup, but not the newest one or one that a restore needs', async () => {
    const [old, restored, newest] = [await backUp(), await backUp(), await backUp()];
    await cloud.apply('OpenStackRestore', 'r', { ...restoreSpec, backupID: restored });
    for (const [args, code, text] of [
      [old, 1, '--yes'],
      ['--yes', 3, 'backup ID'],
      ['--yes typo', 3, 'no verified backup'],
      [`--yes ${newest}`, 1, '--force'],
      [`--yes --force ${restored}`, 1, 'OpenStackRestore/r'],
      [`--yes ${old}`, 0, 'Deleted'],
    ] as const)
      expect(await run(`backup delete ${args}`, { readLog })).toEqual({ code, output: expect.stringContaining(text) });
    expect((await run('backup list', { readLog })).output.match(/^manual-\S+/gm)).toEqual([restored, newest]);
    expect(cloud.names('OpenStackBackup')).toHaveLength(2);
  });

  it.each(['old', 'new'])('warns that the %s backup has the last copy of a key, and needs --force', async (id) => {
    await addSchedule();
    const own = { createdAt: '2026-01-02T03:04:05.678Z', writer: cloud.controlPlane()?.metadata.uid };
    const log = ['old', 'new'].map((each) => JSON.stringify({ ...own, id: each, isNeededForKey: true })).join('\n');
    const remove = (flags: string) => run(`backup delete ${id} ${flags}`, { readLog: fakeLogReader(() => log) });
    expect(await remove('--yes')).toEqual({ code: 1, output: expect.stringMatching(/encryption key.*--force/) });
    expect(await remove('--yes --force')).toEqual({
      code: 0,
      output: expect.stringMatching(/encryption key.*Deleted/s),
    });
  });

  it('stops counting a deleted backup for BackedUp', async () => {
    const readTime = () => cloud.cr('MariaDB', 'c-mariadb')?.status?.['lastBackupTime'];
    const untilReason = (reason: string) =>
      cloud.until(() => conditionOf(cloud.controlPlane(), 'BackedUp')?.reason === reason);
    const remove = async (id: string) =>
      expect(await run(`backup delete --yes --force ${id}`, { readLog })).toMatchObject({ code: 0 });
    const old = await backUp();
    await untilReason('BackupRecorded');
    const oldTime = readTime();
    const newest = await backUp();
    await cloud.until(() => readTime() !== oldTime);
    await remove(newest);
    await cloud.until(() => readTime() === oldTime);
    await remove(old);
    await untilReason('NoBackupRecorded');
    await backUp();
    await untilReason('BackupRecorded');
  });

  it('keeps ten of its resources, and all that it did not create', async () => {
    await cloud.apply('OpenStackBackup', 'manual', backupSpec);
    const names: string[] = [];
    while (names.length < 11) names.push((await backUp()).slice(0, -9));
    await cloud.until(() => cloud.job(`${names[0]}-upload`) === undefined);
    expect(cloud.names('OpenStackBackup')).toEqual(['manual', ...names.slice(1)]);
  });

  it('lists the manifests in the log of its Job, and deletes that Job', async () => {
    await addSchedule();
    const own = {
      id: 'new',
      format: 2,
      createdAt: '2026-01-02T03:04:05.678Z',
      writer: cloud.controlPlane()?.metadata.uid,
    };
    const log = [
      { ...own, id: 'drill', writer: 'x' },
      { ...own, dumpBytes: 2048 },
    ];
    const { output } = await run('backup list', {
      readLog: fakeLogReader(() => log.map((each) => JSON.stringify(each)).join('\n')),
    });
    expect(output).toMatch(/drill .*another installation.*\nnew .*2\.0 KiB +this installation/);
    expect(cloud.names('OpenStackBackup')).toEqual([]);
    expect(cloud.world.api.store.list(Builtin.Job).filter(({ metadata }) => metadata.name.includes('list'))).toEqual(
      [],
    );
  });

  it('does not report an unreadable backup as missing', async () => {
    await addSchedule();
    const warning = { warning: 'Skipping new/manifest.json, because it cannot be read: AccessDenied' };
    const old = { id: 'old', createdAt: '2026-01-02T03:04:05.678Z' };
    for (const [args, log, expected] of [
      ['list', [warning], /AccessDenied/],
      ['list', [warning, old], /AccessDenied.*\nold /s],
      ['delete --yes new', [warning, old], /AccessDenied/],
    ] as const) {
      const readLog = fakeLogReader(() => log.map((each) => JSON.stringify(each)).join('\n'));
      const { code, output } = await run(`backup ${args}`, { readLog });
      expect([code, output]).toEqual([1, expect.stringMatching(expected)]);
      expect(output).not.toContain('no verified backup');
    }
  });
});

describe('kubectl openstack restore', () => {
  it('shows the impact, and changes nothing without a confirmation', async () => {
    const { code, output } = await run(`restore --private-key-secret keys ${await backUp()}`);
    expect([code, output]).toEqual([1, expect.stringMatching(/Lost: +Every change since 20.*Traffic: +Not affected/s)]);
    await cloud.until(() => cloud.names('OpenStackRestore').length === 0);
    expect([cloud.names('OpenStackBackup').length, isReady(cloud.controlPlane())]).toEqual([1, true]);
  });

  it('restores after a confirmation, and prints a command that undoes it', async () => {
    const { code, output } = await run(`restore --private-key-secret keys ${await backUp()}`, {
      prompt: async () => true,
    });
    expect([code, isReady(cloud.controlPlane())]).toEqual([0, true]);
    const undo = /run: kubectl openstack (restore .*)/.exec(output)?.[1];
    expect(await run(`${undo} --yes --allow-unauthenticated`)).toMatchObject({ code: 0 });
    const jobs = cloud.names('OpenStackRestore').flatMap((name) => [`${name}-check`, `${name}-import`]);
    expect(jobs.map((job) => readRequest(cloud, job)['allowUnauthenticated'])).toEqual([false, false, true, true]);
  });

  it('does not restore later after it has reported a failed undo backup', async () => {
    const id = await backUp();
    const repair = cloud.override('upload', { exitCode: 1 });
    const result = await run(`restore --yes --private-key-secret keys ${id}`);
    repair();
    await cloud.clock.advance(5 * 60_000);
    expect([cloud.names('OpenStackRestore'), cloud.job('c-glance-audit')]).toEqual([[], undefined]);
    expect(result).toMatchObject({ code: 2, output: expect.stringContaining('--no-backup') });
  });

  it('does not report a stalled restore as ended', async () => {
    const id = await backUp();
    const { admin, world } = cloud;
    const unsubscribe = world.api.store.subscribe(Builtin.Pod, ({ object: { metadata } }) => {
      if (!metadata.name.includes('-import-') || cloud.get(Builtin.Pod, metadata.name)?.status?.phase !== 'Running')
        return;
      unsubscribe();
      void admin.delete(Builtin.Secret, { namespace, name: 'keys' });
    });
    const result = await run(`restore --yes --private-key-secret keys ${id}`);
    expect(result).toMatchObject({ code: 2, output: expect.stringMatching(/continues.*Secret\/keys/) });
  });

  it.each([
    { args: 'typo --private-key-secret keys', error: 'no verified backup typo' },
    { args: 'typo', error: 'Secret/backup-private-key' },
  ])('reports "$error", and deletes its restore', async ({ args, error }) => {
    await addSchedule();
    expect(await run(`restore --yes ${args}`)).toMatchObject({ code: 2, output: expect.stringContaining(error) });
    await cloud.until(() => cloud.names('OpenStackRestore').length === 0);
  });
});

describe('kubectl openstack audit', () => {
  const difference = { type: 'image', id: 'i-1', difference: 'missing', detail: 'Gone.', remedy: 'Delete it.' };

  it.each([
    { log: '', code: 0, text: '0 differences' },
    { log: JSON.stringify({ ...difference, dangerous: false }), code: 0, text: '1 difference.' },
    { log: JSON.stringify({ ...difference, dangerous: true }), code: 2, text: 'MISSING image i-1' },
    { log: new ApiError('Forbidden', 'no access'), code: 1, text: 'unreadable' },
    { log: new ApiError('Network', 'Unable to connect'), code: 1, text: 'unreadable: Unable to connect' },
    { log: 'unable to retrieve container logs for containerd://1', code: 1, text: 'unreadable: unable to retrieve' },
  ])('exits with $code and prints "$text"', async ({ log, code, text }) => {
    const result = await run('audit', { readLog: fakeLogReader(() => log) });
    expect(result).toMatchObject({ code, output: expect.stringContaining(text) });
  });

  it('runs a new Job for each request', async () => {
    await run('audit');
    const first = cloud.job('c-glance-audit')?.metadata.uid;
    await run('audit');
    expect([undefined, first]).not.toContain(cloud.job('c-glance-audit')?.metadata.uid);
  });
});
