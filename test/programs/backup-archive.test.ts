// @module-tag gate
/** Runs the backup and restore programs with a real MariaDB and a directory as the storage. */

import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { decryptBackupKeys, deriveAuthenticationKey } from '../../src/effects/backup-keys.ts';
import { asset } from '../../src/machines/engine/asset.ts';
import { archiveScript, checkResult, verificationResult } from '../../src/machines/openstack/backup/archive.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { commandsUnderHeadings } from '../e2e/support/docs-shell.ts';
import { generateBackupKeyPair } from '../support/backup-keys.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { runSubprocess } from './subprocess.ts';
import { maxRetiredKeys } from '../../src/machines/openstack/credentials/data-key.ts';
import { kindsWithDatabase } from '../support/services.ts';
import { hostProgram } from '../support/programs.ts';
import { readParams } from '../support/results.ts';

const scripts = new URL('../../src/machines/openstack/backup/scripts/', import.meta.url).href;
const keyPair = generateBackupKeyPair();
const succeeded = { code: 0, stderr: '' };
const failedWith = (error: RegExp) => ({ code: 1, stderr: expect.stringMatching(error) });
/** The rows exceed one chunk of the encryption even when they are compressed. */
const schema = `CREATE DATABASE keystone; USE keystone;
  CREATE TABLE alembic_version (version_num VARCHAR(32)); INSERT INTO alembic_version VALUES ('r1');
  CREATE TABLE role (id TEXT, name TEXT, domain_id TEXT); INSERT INTO role VALUES ('cloud-1', 'admin', '<<null>>');
  CREATE TABLE data (value BLOB) SELECT RANDOM_BYTES(1024) AS value FROM seq_1_to_1500;
  CREATE DATABASE deleted__barbican; CREATE TABLE deleted__barbican.secrets (id INT)`;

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
  const databases = {
    KEYSTONE_DATABASE: 'keystone',
    ENCRYPTED_DATABASES: '(^|__)(keystone|barbican)$',
    DATABASES_WITH_KEYS: 'keystone',
  };
  return runSubprocess(command, '', { PATH, WORK: work, KEYS: path('keys'), ...databases, ...env });
}

function runArchive(command: string, backup: object = {}, work = mkdtempSync(path('work-'))) {
  return runSubprocess([process.env['TEST_PYTHON'] ?? '', hostProgram(archiveScript), command], '', {
    BACKUP: JSON.stringify({
      controlPlane: 'c',
      writer: 'uid-1',
      series: 's',
      releases: { keystone: '2026.1' },
      createdAt: new Date().toISOString(),
      ...backup,
    }),
    STORAGE: JSON.stringify({ path: path('storage') }),
    SECRETS: path('secrets'),
    KEYS: path('mounted'),
    WORK: work,
    TERMINATION_LOG: path('output'),
  });
}

async function upload(
  id: string,
  {
    cloud = 'cloud-1',
    keys = {},
    ...fields
  }: { cloud?: string; series?: string; writer?: string; keep?: number; keys?: Record<string, string> } = {},
) {
  const work = mkdtempSync(path('work-'));
  cpSync(dumped, work, { recursive: true });
  writeFileSync(join(work, 'cloud-id'), cloud);
  for (const [secret, key] of Object.entries(keys)) writeFiles(join(basename(work), 'keys', secret), { key });
  expect(await runArchive('upload', { id, ...fields }, work)).toMatchObject(succeeded);
}

async function createBackup(id: string, fields: Parameters<typeof upload>[1] = {}): Promise<void> {
  await upload(id, fields);
  expect(await runArchive('verify', { id })).toMatchObject(succeeded);
}

/** Returns the IDs of the backups that `kubectl openstack backup delete` protects because of their keys. */
async function listNeededForKey(): Promise<string[]> {
  const lines = (await runArchive('list')).stdout.trim().split('\n');
  const manifests = lines.map((line) => JSON.parse(line) as { id: string; isNeededForKey: boolean });
  return manifests.flatMap(({ id, isNeededForKey }) => (isNeededForKey ? id : []));
}

const [dumpFile, keyFile] = ['databases.sql.gz.age', 'keys.json.age'];
const sha256 = (data: Buffer): string => createHash('sha256').update(data).digest('hex');

/** Truncates the dump after its first chunk. */
function truncateDump(id: string): void {
  const content = readFileSync(path('storage', id, dumpFile));
  const payload = content.indexOf('\n', content.indexOf('\n---') + 1) + 17;
  writeFileSync(path('storage', id, dumpFile), content.subarray(0, payload + 2 ** 16 + 16));
}

/** Changes fields of a manifest, corrects its checksums and removes its HMAC, as any writer of the storage can. */
function editManifest(id: string, fields: object = {}): void {
  const file = path('storage', id, 'manifest.json');
  const stored = readdirSync(path('storage', id)).map((name) => [
    name,
    sha256(readFileSync(path('storage', id, name))),
  ]);
  const manifest = JSON.parse(readFileSync(file, 'utf8')) as object;
  writeFileSync(
    file,
    JSON.stringify({ ...manifest, hmacSHA256: undefined, sha256: Object.fromEntries(stored) as object, ...fields }),
  );
}

/** Checks and downloads a backup, and imports it. Returns the fields of the result of the check. */
async function restore(id: string) {
  expect(await runArchive('check', { id })).toMatchObject(succeeded);
  const [fields, work] = [readParams(checkResult, path('output')), mkdtempSync(path('work-'))];
  expect(await runArchive('download', { id, keys: fields.keys }, work)).toMatchObject(succeeded);
  expect(await runShell('import.sh', work)).toMatchObject(succeeded);
  return fields;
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

it('restores the rows and the keys of a backup, drops newer tables, and leaves a database without keys alone', async () => {
  const checksum = await server.query('CHECKSUM TABLE keystone.data');
  await createBackup('b');
  expect(readParams(verificationResult, path('output')).sizeBytes).toBeGreaterThan(0);
  await server.query(
    'DELETE FROM keystone.data; CREATE TABLE keystone.later (id INT); INSERT INTO deleted__barbican.secrets VALUES (1)',
  );

  const { id, releases, keys, writer, dumpBytes, dataBytes } = await restore('b');
  // The rows have 1.5 MB, and cannot be compressed.
  expect(`${dumpBytes},${dataBytes}`).toMatch(/^1\d{6},[1-9]\d{4,6}$/);
  expect([id, releases, writer]).toEqual(['b', { keystone: '2026.1' }, 'uid-1']);
  expect(decryptBackupKeys(keys, keyPair['private.pem'], 'barbican-kek')).toEqual({
    kek: 'current',
    'old-kek': 'previous',
  });
  expect(JSON.parse(readFileSync(path('storage/b/manifest.json'), 'utf8'))).toMatchObject({
    schemaRevisions: { keystone: ['r1'] },
  });
  expect(readFileSync(join(dumped, 'cloud-id'), 'utf8')).toBe('cloud-1\n');
  expect(await server.query('CHECKSUM TABLE keystone.data')).toEqual(checksum);
  expect(await server.query("SHOW TABLES FROM keystone LIKE 'later'")).toEqual([]);
  expect(await server.query('SELECT id FROM deleted__barbican.secrets')).toHaveLength(1);
});

it('lists only verified backups, and never selects one that is not named', async () => {
  await createBackup('old');
  await createBackup('damaged');
  await upload('unverified');
  writeFiles('storage/damaged', { 'manifest.json': '{' });
  expect((await runArchive('list')).stdout.match(/"id": "\w+"/g)).toEqual(['"id": "old"']);
  for (const id of [undefined, 'damaged', 'unverified'])
    expect(await runArchive('check', { id })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no verified'),
    });
});

it('downloads only the backup that it has checked', async () => {
  await createBackup('b');
  await runArchive('check', { id: 'b' });
  const { keys } = readParams(checkResult, path('output'));
  rmSync(path('storage/b'), { recursive: true });
  await createBackup('b', { cloud: 'cloud-2' });
  expect(await runArchive('download', { id: 'b', keys })).toMatchObject(failedWith(/replaced/));
  editManifest('b');
  expect(await runArchive('download', { id: 'b', keys })).toMatchObject(failedWith(/allowUnauthenticated/));
});

it('opens a backup with the documented commands', async () => {
  await createBackup('b');
  writeFiles('storage/b', { 'private.pem': keyPair['private.pem'] });
  const commands = commandsUnderHeadings('docs/reference/backup-format.md', 'Open a backup');
  const result = await runSubprocess([
    'bash',
    '--norc',
    '-eo',
    'pipefail',
    '-c',
    [`cd ${path('storage/b')}`, ...commands].join('\n'),
  ]);
  expect(result).toMatchObject({
    ...succeeded,
    stdout: 'manifest.json: OK\ndatabases.sql.gz: OK\nmanifest.canonical: OK\n',
  });
  expect(readFileSync(path('storage/b/databases.sql'), 'utf8')).toContain('CREATE TABLE `role`');
  expect(JSON.parse(readFileSync(path('storage/b/keys.json'), 'utf8'))).toMatchObject({
    secrets: { 'barbican-kek': { kek: 'current' } },
  });
});

it.each<{ problem: string; damage: () => unknown; error: RegExp }>([
  {
    problem: 'another key',
    damage: () => writeFiles('secrets/encryption', generateBackupKeyPair()),
    error: /another key/,
  },
  { problem: 'a truncated dump', damage: () => truncateDump('b'), error: /checksum/ },
  { problem: 'a missing file', damage: () => rmSync(path('storage/b', keyFile)), error: /incomplete/ },
  {
    problem: 'a dump that is truncated between two chunks and matches its checksum',
    damage: () => {
      truncateDump('b');
      editManifest('b');
    },
    error: /cannot be decrypted/,
  },
  {
    problem: 'an edited manifest',
    damage: () => editManifest('b', { releases: { keystone: '2025.1' } }),
    error: /do not belong together/,
  },
  {
    problem: 'the key file of another backup',
    damage: async () => {
      await createBackup('other');
      cpSync(path('storage/other', keyFile), path('storage/b', keyFile));
      editManifest('b');
    },
    error: /do not belong together/,
  },
  {
    problem: 'the dump of another backup',
    damage: async () => {
      const work = mkdtempSync(path('work-'));
      cpSync(dumped, work, { recursive: true });
      writeFileSync(join(work, 'databases.sql.gz'), gzipSync('SELECT 1'));
      await runArchive('upload', { id: 'other' }, work);
      cpSync(path('storage/other', dumpFile), path('storage/b', dumpFile));
      editManifest('b');
    },
    error: /do not belong together/,
  },
  { problem: 'another format', damage: () => editManifest('b', { format: 3 }), error: /unknown format/ },
])('rejects a backup with $problem', async ({ damage, error }) => {
  await createBackup('b');
  await damage();
  expect(await runArchive('check', { id: 'b', allowUnauthenticated: true })).toMatchObject(failedWith(error));
});

it('rejects a complete backup that lacks its own HMAC', async () => {
  await createBackup('b');
  const { hmacSHA256 } = JSON.parse(readFileSync(path('storage/b/manifest.json'), 'utf8'));
  rmSync(path('storage/b'), { recursive: true });
  // The public key is enough to create everything else.
  await createBackup('b');
  editManifest('b');
  expect(await runArchive('check', { id: 'b' })).toMatchObject(failedWith(/not authenticated/));
  editManifest('b', { hmacSHA256 });
  expect(await runArchive('check', { id: 'b', allowUnauthenticated: true })).toMatchObject(failedWith(/HMAC/));
});

it('accepts only the authentication key that the documented command derives from the private key', async () => {
  const commands = commandsUnderHeadings('docs/operate/backup.md', 'Create the keys and credentials');
  writeFiles('secrets/encryption', { authenticationKey: generateBackupKeyPair().authenticationKey });
  expect(await runArchive('upload', { id: 'b' })).toMatchObject(failedWith(/authenticationKey does not match/));
  execFileSync('sh', ['-c', commands.find((each) => each.includes('-sign')) ?? ''], {
    cwd: path('secrets/encryption'),
  });
  expect(readFileSync(path('secrets/encryption/authenticationKey'), 'utf8')).toBe(
    deriveAuthenticationKey(keyPair['private.pem']),
  );
});

it('reads a public key that is indented and has Windows line endings', async () => {
  const save = (pem: string): string => `\uFEFFBag Attributes\n${pem}`.replaceAll('\n', '\r\n  ');
  writeFiles('secrets/encryption', { 'public.pem': save(keyPair['public.pem']) });
  await upload('b');
  expect(await runArchive('verify', { id: 'b' })).toMatchObject(succeeded);
});

it('backs up only the keys of a cloud with an external database, including all retired keys', async () => {
  const largePair = generateBackupKeyPair(4096);
  const fill = (names: string[]) => Object.fromEntries(names.map((name) => [name, name.padEnd(44, '=')]));
  const numbers = Array.from({ length: maxRetiredKeys }, (_, index) => index + 10);
  const secrets = {
    'keystone-credential-keys': fill(['0', '1', ...numbers.map((number) => `-${number}`)]),
    'barbican-kek': fill(['kek', ...numbers.map((number) => `retired-kek-${number}`)]),
    'heat-encryption-key': fill(['auth_encryption_key']),
  };
  // The layout of a Secret volume.
  for (const [name, entries] of Object.entries(secrets)) {
    writeFiles(`mounted/${name}/..1`, entries);
    symlinkSync('..1', path('mounted', name, '..data'));
  }
  writeFiles('secrets/encryption', largePair);
  const releases = Object.fromEntries(kindsWithDatabase.map((kind) => [kind.toLowerCase(), '2026.1']));
  const request = { id: 'b'.repeat(54), writer: 'w'.repeat(36), releases, keysOnly: true };
  for (const command of ['upload', 'verify', 'check'])
    expect(await runArchive(command, request)).toMatchObject(succeeded);
  const output = readFileSync(path('output'), 'utf8');
  // The digest of a dump adds at most 108 characters, and its sizes add 30.
  expect(output.length).toBeLessThanOrEqual(4096 - 138);
  const { keys } = readParams(checkResult, path('output'));
  for (const [name, entries] of Object.entries(secrets))
    expect(decryptBackupKeys(keys, largePair['private.pem'], name)).toEqual(entries);
  expect(await runArchive('check', { id: request.id })).toMatchObject(failedWith(/only keys/));
});

it('keeps working on a full volume, and never deletes its last verified backup', async () => {
  const size = (backups: number) => `size=${Math.round(backups * statSync(join(dumped, 'databases.sql.gz')).size)}`;
  const list = () => readdirSync(path('storage')).toSorted();
  execFileSync('mount', ['-t', 'tmpfs', '-o', size(2.5), 'none', path('storage')]);
  onTestFinished(() => void execFileSync('umount', [path('storage')]));
  await createBackup('a');
  await upload('interrupted');
  await createBackup('b');
  for (const keep of [undefined, 3])
    expect(await runArchive('upload', { id: 'c', keep }, dumped)).toMatchObject(failedWith(/volume is full/));
  expect(list()).toEqual(['a', 'b']);
  await createBackup('c', { keep: 2 });
  expect(list()).toEqual(['b', 'c']);

  expect(() => writeFileSync(path('storage/filler'), Buffer.alloc(2 ** 22))).toThrow('ENOSPC');
  expect(await runArchive('delete', { id: 'b', controlPlane: 'other' })).toMatchObject(failedWith(/no verified/));
  expect(await runArchive('delete', { id: 'b' })).toMatchObject(succeeded);
  execFileSync('mount', ['-o', `remount,${size(1.8)}`, path('storage')]);
  expect(await runArchive('upload', { id: 'd', keep: 1 }, dumped)).toMatchObject(failedWith(/volume is full/));
  expect(list()).toEqual(['c', 'filler']);
  expect(await runArchive('check', { id: 'c' })).toMatchObject(succeeded);

  rmSync(path('storage/filler'));
  execFileSync('mount', ['-o', `remount,${size(2.5)}`, path('storage')]);
  editManifest('c', { keyIDs: { lost: ['last-copy'] } });
  await createBackup('d');
  expect(await runArchive('upload', { id: 'e', keep: 1 }, dumped)).toMatchObject(failedWith(/volume is full/));
  expect(list()).toEqual(['c', 'd']);
});

it.each([
  { days: 29, kept: ['expired', 'foreign', 'last-key', 'manual', 'own', 'restored', 'second', 'third'] },
  { days: 31, kept: ['foreign', 'last-key', 'manual', 'own', 'restored', 'second', 'third'] },
])('bounds undo backups that are $days days old', async ({ days, kept }) => {
  await createBackup('own', { series: 'OpenStackRestore/own' });
  for (const [index, id] of ['foreign', 'last-key', 'manual', 'restored', 'expired', 'third', 'second'].entries()) {
    cpSync(path('storage/own'), path('storage', id), { recursive: true });
    const createdAt = new Date(Date.now() - days * 86_400_000 + index * 1000).toISOString();
    const series = `${id === 'manual' ? 'OpenStackBackup' : 'OpenStackRestore'}/${id}`;
    const fields = { foreign: { writer: 'uid-2' }, 'last-key': { keyIDs: { kek: ['replaced'] } } }[id];
    editManifest(id, { id, createdAt, series, ...fields });
  }
  expect(await runArchive('prune', { id: 'own', restoredID: 'restored' })).toMatchObject(succeeded);
  expect(readdirSync(path('storage')).toSorted()).toEqual(kept);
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

it('writes, prunes and reads backups while the manifest of another one cannot be read', async () => {
  await createBackup('first');
  for (const file of ['manifest.json', 'unverified.json']) mkdirSync(path('storage/other', file), { recursive: true });
  await createBackup('second');
  expect(await runArchive('prune', { id: 'second', keep: 1 })).toMatchObject(succeeded);
  expect(readdirSync(path('storage')).toSorted()).toEqual(['other', 'second']);
  expect(await runArchive('check', { id: 'second' })).toMatchObject(succeeded);
  expect(await runArchive('check', { id: 'other' })).toMatchObject(failedWith(/other\/manifest\.json/));
  const lines = (await runArchive('list')).stdout.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { warning: expect.stringContaining('other/manifest.json') },
    { id: 'second' },
  ]);
});

it('does not delete the last copy of a key whose Secret was recreated, reverted or removed', async () => {
  await createBackup('without-heat', { keys: { kek: 'lost' } });
  await createBackup('real-key', { keys: { kek: 'lost', heat: 'same' } });
  for (const id of ['placeholder-1', 'placeholder-2']) {
    await createBackup(id, { keys: { kek: 'recreated', heat: 'same' } });
    expect(await runArchive('prune', { id, keep: 1 })).toMatchObject(succeeded);
    expect(readdirSync(path('storage')).toSorted()).toEqual([id, 'real-key']);
  }
  await createBackup('removed-services');
  expect(await runArchive('prune', { id: 'removed-services', keep: 1 })).toMatchObject(succeeded);
  expect(readdirSync(path('storage')).toSorted()).toEqual(['placeholder-2', 'real-key', 'removed-services']);
  expect(await runArchive('check', { id: 'real-key' })).toMatchObject(succeeded);
});

it('lists a backup as needed until another backup of the same installation has its keys', async () => {
  const keys = { kek: 'lost' };
  await createBackup('first', { keys });
  await createBackup('foreign', { keys, writer: 'uid-2' });
  await createBackup('placeholder', { keys: { kek: 'recreated' } });
  expect(await listNeededForKey()).toEqual(['first', 'foreign', 'placeholder']);
  await createBackup('repaired', { keys, series: 'manual' });
  expect(await listNeededForKey()).toEqual(['foreign', 'placeholder']);
  editManifest('repaired', { keyIDs: null });
  expect(await listNeededForKey()).toHaveLength(4);
});

it('reports a key that an etcd restore has reverted, and keeps the last backup that can decrypt its data', async () => {
  const [first = '', second = ''] = [1, 2].map(() => `${randomBytes(32).toString('base64url')}=`);
  const encryptWith = (key: string) => {
    const script = 'import sys, cryptography.fernet as f; print(f.Fernet(input()).encrypt(b"secret").decode())';
    const token = execFileSync(process.env['TEST_PYTHON'] ?? '', ['-c', script], { input: key, encoding: 'utf8' });
    return server.query(`CREATE OR REPLACE TABLE keystone.credential SELECT '${token.trim()}' AS encrypted_blob`);
  };
  onTestFinished(async () => {
    await server.query('DROP TABLE keystone.credential');
  });
  const query = keystone.service.encryptedValues?.['credential-keys'];
  const env = { KEYS: path('rotated'), ENCRYPTED_VALUES: `lost keystone SELECT * FROM lost\nkeys keystone ${query}` };
  /** Returns the Secrets with missing keys, and the stored backups. */
  const backUp = async (id: string, entries: Record<string, string>) => {
    rmSync(env.KEYS, { recursive: true, force: true });
    writeFiles('rotated/keys', entries);
    const work = mkdtempSync(path('work-'));
    expect(await runShell('dump.sh', work, env)).toMatchObject({ code: 0 });
    for (const command of ['upload', 'verify', 'prune'])
      expect(await runArchive(command, { id, keep: 1 }, work)).toMatchObject(succeeded);
    return [
      readParams(verificationResult, path('output')).missingKeys.join() || undefined,
      readdirSync(path('storage')).toSorted(),
    ];
  };

  await encryptWith(first);
  expect(await backUp('a', { '0': first })).toEqual([undefined, ['a']]);
  // No backup runs between the rotation and the etcd restore.
  await encryptWith(second);
  expect(await backUp('b', { '0': first })).toEqual(['keys', ['a', 'b']]);
  expect(await backUp('c', { '0': first })).toEqual(['keys', ['a', 'c']]);
  expect(await listNeededForKey()).toEqual(['a']);
  expect((await restore('c')).missingKeys).toEqual(['keys']);
  expect(await backUp('d', { '0': first, '-2': second })).toEqual([undefined, ['d']]);
  const failingCheck = { ...env, ENCRYPTED_VALUES: 'keys keystone SELECT other FROM credential' };
  expect(await runShell('dump.sh', mkdtempSync(path('work-')), failingCheck)).toMatchObject(failedWith(/ERROR 1054/));
});

it('keeps the backups of another installation, and the newest one of each key', async () => {
  await createBackup('production', { writer: 'uid-2' });
  await createBackup('old-key-1');
  await createBackup('old-key-2');
  writeFiles('secrets/encryption', generateBackupKeyPair());
  await createBackup('new-key-1');
  await createBackup('new-key-2');
  expect(await runArchive('prune', { id: 'new-key-2', keep: 1 })).toMatchObject(succeeded);
  expect(readdirSync(path('storage')).toSorted()).toEqual(['new-key-2', 'old-key-2', 'production']);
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
