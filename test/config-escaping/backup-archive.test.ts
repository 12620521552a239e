/** Runs the backup and restore programs with a real MariaDB and a directory as the storage. */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { decryptBackupKeys } from '../../src/effects/backup-keys.ts';
import { asset } from '../../src/machines/engine/asset.ts';
import { jobOutputPatterns } from '../../src/machines/openstack/job-outputs.ts';
import { generateBackupKeyPair } from '../support/backup-keys.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { runSubprocess } from './subprocess.ts';

const scripts = new URL('../../src/machines/kinds/backup/scripts/', import.meta.url).href;
const keyPair = generateBackupKeyPair();
const succeeded = { code: 0, stderr: '' };
/** The rows exceed one chunk of the encryption even when they are compressed. */
const schema = `CREATE DATABASE keystone; USE keystone;
  CREATE TABLE alembic_version (version_num VARCHAR(32)); INSERT INTO alembic_version VALUES ('r1');
  CREATE TABLE role (id TEXT, name TEXT, domain_id TEXT); INSERT INTO role VALUES ('cloud-1', 'admin', '<<null>>');
  CREATE TABLE data (value BLOB) SELECT RANDOM_BYTES(1024) AS value FROM seq_1_to_1500`;

let server: MariaDBTestServer;
let dumped: string;
const path = (...parts: string[]): string => join(server.folder, ...parts);

function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(path(directory), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(path(directory, name), text);
}

function runShell(script: 'dump.sh' | 'import.sh', work: string, env: Record<string, string> = {}) {
  const command = ['bash', '--norc', '-c', asset(scripts, script), script, server.clientCommand('admin.cnf')[1] ?? ''];
  const PATH = `${path('bin')}:${process.env['PATH']}:/usr/sbin`;
  return runSubprocess(command, '', { PATH, WORK: work, KEYS: path('keys'), KEYSTONE_DATABASE: 'keystone', ...env });
}

function runArchive(command: string, backup: object = {}, work = mkdtempSync(path('work-'))) {
  return runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', asset(scripts, 'archive.py'), command], '', {
    BACKUP: JSON.stringify({ controlPlane: 'c', series: 's', releases: { keystone: '2026.1' }, ...backup }),
    STORAGE: JSON.stringify({ path: path('storage') }),
    SECRETS: path('secrets'),
    WORK: work,
    OUTPUT: path('output'),
  });
}

async function upload(id: string, { cloud = 'cloud-1', ...fields }: { cloud?: string; series?: string } = {}) {
  const work = mkdtempSync(path('work-'));
  cpSync(dumped, work, { recursive: true });
  writeFileSync(join(work, 'cloud-id'), cloud);
  expect(await runArchive('upload', { id, ...fields }, work)).toMatchObject(succeeded);
}

async function createBackup(id: string, fields: Parameters<typeof upload>[1] = {}): Promise<void> {
  await upload(id, fields);
  expect(await runArchive('verify', { id })).toMatchObject(succeeded);
}

function truncateDump(id: string): void {
  const file = path('storage', id, 'databases.sql.gz.enc');
  writeFileSync(file, readFileSync(file).subarray(0, 256 + 2 ** 20 + 16));
}

beforeAll(async () => {
  server = await MariaDBTestServer.start('root');
  await server.query(schema);
  writeFiles('keys/barbican-kek', { kek: 'current', 'old-kek': 'previous' });
  dumped = mkdtempSync(path('work-'));
  expect(await runShell('dump.sh', dumped, { TEST_RESTORE: 'true' })).toMatchObject(succeeded);
});
beforeEach(() => {
  for (const directory of ['storage', 'bin']) {
    rmSync(path(directory), { recursive: true, force: true });
    mkdirSync(path(directory));
  }
  writeFiles('secrets/encryption', keyPair);
});
afterAll(() => server.stop());

it('restores the rows and the keys of the newest verified backup, and drops newer tables', async () => {
  const checksum = await server.query('CHECKSUM TABLE keystone.data');
  await createBackup('b-old');
  await createBackup('a-new');
  await upload('unverified');
  await server.query('DELETE FROM keystone.data; CREATE TABLE keystone.later (id INT)');

  expect(await runArchive('check')).toMatchObject(succeeded);
  const output = readFileSync(path('output'), 'utf8');
  expect(output).toMatch(jobOutputPatterns.backup);
  const [, id = '', releases, keys = ''] = output.split(' ');
  expect([id, releases]).toEqual(['a-new', 'keystone=2026.1']);
  expect(decryptBackupKeys(keys, keyPair['private.pem'], 'barbican-kek')).toEqual({
    kek: 'current',
    'old-kek': 'previous',
  });
  expect(JSON.parse(readFileSync(path('storage', id, 'manifest.json'), 'utf8'))).toMatchObject({
    schemaRevisions: { keystone: ['r1'] },
  });
  expect(readFileSync(join(dumped, 'cloud-id'), 'utf8')).toBe('cloud-1\n');

  const work = mkdtempSync(path('work-'));
  expect(await runArchive('download', { id }, work)).toMatchObject(succeeded);
  expect(await runShell('import.sh', work)).toMatchObject(succeeded);
  expect(await server.query('CHECKSUM TABLE keystone.data')).toEqual(checksum);
  expect(await server.query("SHOW TABLES FROM keystone LIKE 'later'")).toEqual([]);
});

it.each<{ problem: string; damage: () => unknown; error: RegExp }>([
  {
    problem: 'another key',
    damage: () => writeFiles('secrets/encryption', generateBackupKeyPair()),
    error: /another key/,
  },
  { problem: 'a truncated dump', damage: () => truncateDump('b'), error: /checksum/ },
  { problem: 'a missing file', damage: () => rmSync(path('storage/b/keys.json.enc')), error: /incomplete/ },
  {
    problem: 'a dump that is truncated between two chunks and matches its checksum',
    damage: async () => {
      const sha256 = async () => (await runSubprocess(['sha256sum', path('storage/b/databases.sql.gz.enc')])).stdout;
      const before = await sha256();
      truncateDump('b');
      const manifest = readFileSync(path('storage/b/manifest.json'), 'utf8');
      writeFiles('storage/b', {
        'manifest.json': manifest.replace(before.slice(0, 64), (await sha256()).slice(0, 64)),
      });
    },
    error: /cannot be decrypted/,
  },
])('rejects a backup with $problem', async ({ damage, error }) => {
  await createBackup('b');
  await damage();
  expect(await runArchive('check')).toMatchObject({ code: 1, stderr: expect.stringMatching(error) });
});

it('prunes only after a verified backup, and only the backups of the same series and cloud', async () => {
  await createBackup('first');
  await createBackup('manual', { series: 'manual' });
  await createBackup('other-cloud', { cloud: 'cloud-2' });
  await createBackup('second');
  await upload('damaged');
  truncateDump('damaged');
  expect((await runArchive('verify', { id: 'damaged' })).code).toBe(1);
  expect((await runArchive('prune', { id: 'damaged', keep: 1 })).code).toBe(1);
  expect(readdirSync(path('storage'))).toHaveLength(5);

  await createBackup('third');
  expect(await runArchive('prune', { id: 'third', keep: 2 })).toMatchObject(succeeded);
  expect(readdirSync(path('storage')).toSorted()).toEqual(['manual', 'other-cloud', 'second', 'third']);
});

it.each([
  { event: 'mariadb-dump fails after its output', after: 'exit 2', error: /^$/ },
  {
    event: 'a column is added',
    after: 'mariadb "$1" -e "ALTER TABLE keystone.role ADD x INT"',
    error: /schema changed/,
  },
  { event: 'a key is rotated', after: 'echo new >"$KEYS/barbican-kek/new-kek"', error: /key changed/ },
])('fails the dump if $event', async ({ after, error }) => {
  const wrapper = `#!/bin/sh\nPATH=\${PATH#*:} mariadb-dump "$@"\n${after}\n`;
  writeFileSync(path('bin/mariadb-dump'), wrapper, { mode: 0o755 });
  const { code, stderr } = await runShell('dump.sh', mkdtempSync(path('work-')));
  expect([code === 0, stderr]).toEqual([false, expect.stringMatching(error)]);
});
