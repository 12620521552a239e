// @module-tag data-safety
// @module-tag gate
/** Restores a backup of each format with the plugin. The cluster is simulated, but its Jobs run with a real MariaDB. */

import { spawnSync } from 'node:child_process';
import { createCipheriv, createHash, publicEncrypt, randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { runCli } from '../../src/tools/cli/run.ts';
import { Builtin, ofType, type KubeObject } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import type { PodBehavior } from '../../src/tools/sandbox/nodes/behavior.ts';
import { backupSpec, restoreSpec, startCloud, type Cloud } from '../support/backup-cloud.ts';
import { createTestCli } from '../support/cli.ts';
import { launchedCommand } from '../support/launched-command.ts';
import { fakeLogReader } from '../support/pod-log.ts';
import { isReady, namespace } from '../support/test-cluster.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { hostCommand } from '../support/programs.ts';

const fixtures = join(import.meta.dirname, 'backup-formats');
const privateKey = readFileSync(join(fixtures, 'private.pem'), 'utf8');
const [format1, format2, authenticated] = ['v0-1-0', 'v0-2-0', 'v0-3-0'];
const keyNames = { 'keystone-credential-keys': ['0', '1'], 'barbican-kek': ['kek'], 'heat-encryption-key': ['key'] };
const lockReason = 'Locked by a restore until the compute node confirms the instance';

let server: MariaDBTestServer;
let cloud: Cloud;
let lastOutput = '';
const path = (...parts: string[]): string => join(server.folder, ...parts);
const sha256 = (data: string | Buffer): Buffer => createHash('sha256').update(data).digest();

/** Runs the containers of a Pod on this host, with local paths in place of its mounts. */
function runPod(pod: KubeObject): PodBehavior {
  const { initContainers = [], containers = [] } = ofType(Builtin.Pod, pod)?.spec ?? {};
  const work = mkdtempSync(path('work-'));
  const output = join(work, 'output');
  const paths = {
    WORK: work,
    TERMINATION_LOG: output,
    SECRETS: path('secrets'),
    STORAGE: JSON.stringify({ path: path('storage') }),
  };
  for (const { env = [], ...container } of [...initContainers, ...containers]) {
    const [program = '', ...args] = hostCommand(launchedCommand(container));
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    const { status, stdout, stderr } = spawnSync(
      program.endsWith('python3') ? (process.env['TEST_PYTHON'] ?? '') : program,
      args.map((arg) => (arg.startsWith('--') ? server.rewriteForHost(arg) : arg)),
      {
        env: { ...variables, ...paths, PATH: process.env['PATH'] },
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
    lastOutput = stdout;
    if (status !== 0) return { exitCode: 1, log: stderr };
  }
  return { terminationMessage: existsSync(output) ? readFileSync(output, 'utf8') : '' };
}

/** Replaces the simulation of the Jobs that read the storage. */
function runJobsOnHost({ world }: Cloud): void {
  const started = new Set<string | undefined>();
  world.api.store.subscribe(Builtin.Pod, ({ object }) => {
    const { uid, labels = {} } = object.metadata;
    if (started.has(uid) || !['check', 'import', 'list', 'delete'].includes(labels[Label.component] ?? '')) return;
    started.add(uid);
    world.overridePodBehavior(({ metadata }) => metadata.uid === uid, runPod(object));
  });
}

async function runPlugin(args: string): Promise<{ code: number; output: string }> {
  let [output, code] = ['', -1];
  const readLog = fakeLogReader(() => lastOutput);
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), { readLog });
  void runCli(args.split(' '), cli).then((result) => (code = result));
  await cloud.until(() => code >= 0);
  return { code, output };
}

/** Starts a restore without confirming it. Returns its status once it has passed or failed its check. */
async function check(backupID: string, allowUnauthenticated: boolean) {
  const name = `check-${backupID}`;
  await cloud.apply('OpenStackRestore', name, {
    ...restoreSpec,
    backupID,
    privateKeySecretName: 'private',
    allowUnauthenticated,
  });
  const status = () => cloud.cr('OpenStackRestore', name)?.status;
  await cloud.until(() => ['JobFailed', 'ConfirmationRequired'].includes(status()?.cause?.reason ?? ''));
  return { reason: status()?.cause?.reason, message: status()?.waitingFor };
}

/** Replaces files of the stored format 1 backup, and corrects the checksums in its manifest. */
function replaceFiles(files: Readonly<Record<string, Buffer>>): void {
  const manifestFile = path('storage', format1, 'manifest.json');
  const manifest = JSON.parse(readFileSync(manifestFile, 'utf8')) as { sha256: Record<string, string> };
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(path('storage', format1, name), content);
    manifest.sha256[name] = sha256(content).toString('hex');
  }
  writeFileSync(manifestFile, JSON.stringify(manifest));
}

beforeAll(async () => {
  server = await MariaDBTestServer.start('root');
  server.writeConfigFile('ca.crt', readFileSync(path('etc/database.crt'), 'utf8'));
  mkdirSync(path('secrets/encryption'), { recursive: true });
  writeFileSync(path('secrets/encryption/private.pem'), privateKey);
});
afterAll(() => server.stop());

beforeEach(async () => {
  rmSync(path('storage'), { recursive: true, force: true });
  cpSync(join(fixtures, 'storage'), path('storage'), { recursive: true });
  cloud = await startCloud({ release: '2026.1', heat: {} });
  runJobsOnHost(cloud);
  const secret = { metadata: { namespace, name: 'private' }, stringData: { 'private.pem': privateKey } };
  await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', ...secret });
  await cloud.apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '0 0 1 7 *' });
});

it.each([
  { id: format1, flags: ' --allow-unauthenticated' },
  { id: format2, flags: ' --allow-unauthenticated' },
  { id: authenticated, flags: '' },
])('restores the rows and the keys of the backup $id, and locks its instances once', async ({ id, flags }) => {
  const { code, output } = await runPlugin(`restore ${id} --yes --private-key-secret private${flags}`);
  expect(code, output).toBe(0);
  await cloud.until(() => isReady(cloud.controlPlane()));

  for (const [secret, keys] of Object.entries(keyNames)) {
    const expected = keys.map((key) => [key, btoa(`${sha256(`${id}/${secret}/${key}`).toString('base64url')}=`)]);
    expect(cloud.get(Builtin.Secret, `c-${secret}`)?.data, secret).toEqual(Object.fromEntries(expected));
  }
  expect(await server.query('SELECT id FROM c_keystone__keystone.role')).toEqual([id]);
  const locks = await server.query(`USE c_nova__nova; SELECT CONCAT_WS(' ', uuid, locked, locked_by, value)
    FROM instances LEFT JOIN instance_system_metadata ON uuid = instance_uuid ORDER BY 1`);
  expect(locks).toEqual([
    `a 1 admin ${lockReason}`,
    `b 1 admin ${lockReason}; previous lock: owner: mine`,
    `c 1 admin ${lockReason}`,
    `d 1 admin ${lockReason}`,
    'e 0',
  ]);
  const nextID = await server.query("INSERT INTO c_nova__nova.instances (uuid) VALUES ('new') RETURNING id");
  expect(Number(nextID)).toBeGreaterThan(100_000);
});

it('accepts the backups of versions 0.1.0 and 0.2.0 only with allowUnauthenticated', async () => {
  for (const id of [format1, format2])
    expect(await check(id, false)).toEqual({
      reason: 'JobFailed',
      message: expect.stringMatching(/allowUnauthenticated/),
    });
});

it('lists the backups of all formats, and deletes every file of an old one', async () => {
  const { output } = await runPlugin('backup list');
  expect(output.match(/^v0-.*/gm)).toEqual([
    expect.stringMatching(/^v0-1-0 .* 2026\.1 .*another installation \(unknown\) +not authenticated/),
    expect.stringMatching(/^v0-2-0 .* 2026\.1 .*another installation \(uid-0\) +not authenticated/),
    expect.stringMatching(/^v0-3-0 .* 2026\.1 .*another installation \(uid-0\) *$/),
  ]);
  expect(await runPlugin(`backup delete ${format1} --yes --force`)).toMatchObject({ code: 0 });
  expect(readdirSync(path('storage')).toSorted()).toEqual([format2, authenticated]);
});

it('rejects the files of a newer backup that are disguised as format 1', async () => {
  const read = (name: string) => readFileSync(path('storage', authenticated, `${name}.age`));
  replaceFiles({ 'databases.sql.gz.enc': read('databases.sql.gz'), 'keys.json.enc': read('keys.json') });
  expect(await check(format1, true)).toEqual({
    reason: 'JobFailed',
    message: expect.stringMatching(/cannot be decrypted/),
  });
});

// The fixture has only one chunk. This dump is encrypted as docs/reference/backup-format.md describes.
it('reads a format 1 dump with several chunks', async () => {
  const [key, dump] = [randomBytes(32), gzipSync(Buffer.alloc(2 ** 20), { level: 0 })];
  const chunks = [dump.subarray(0, 2 ** 20), dump.subarray(2 ** 20)].flatMap((chunk, index) => {
    const cipher = createCipheriv('aes-256-gcm', key, Buffer.concat([Buffer.alloc(10), Buffer.of(index, index)]));
    return [cipher.update(chunk), cipher.final(), cipher.getAuthTag()];
  });
  const wrappedKey = publicEncrypt({ key: privateKey, oaepHash: 'sha256' }, key);
  replaceFiles({ 'databases.sql.gz.enc': Buffer.concat([wrappedKey, ...chunks]) });
  expect(await check(format1, true)).toMatchObject({ reason: 'ConfirmationRequired' });
});
