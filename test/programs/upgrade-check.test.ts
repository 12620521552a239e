import { chmodSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { releaseBeforeRestoreEntry } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { prepareSchemaJob } from './schema-job.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { applyCheckpointPatches, emptyCheckpoint } from '../../src/machines/engine/checkpoint.ts';

/* The `db-sync` Job of an upgrade, with a real MariaDB and substitutes for `keystone-status` and `keystone-manage`. */

let server: MariaDBTestServer;
let runJob: Awaited<ReturnType<typeof prepareSchemaJob>>;
let firstMigration: Awaited<ReturnType<typeof upgrade>>;
const path = (name: string) => join(server.folder, 'bin', name);

beforeAll(async () => {
  server = await MariaDBTestServer.start('root');
  mkdirSync(path(''));
  writeProgram('python3', `#!/bin/sh\nexec ${pythonPathForRelease('2026.2')} "$@"\n`);
  runJob = await prepareSchemaJob(server, keystone, { release: '2026.2', bin: path('') });
  firstMigration = await upgrade('exit 255');
});
afterAll(() => server.stop());

function writeProgram(name: string, text: string): void {
  writeFileSync(path(name), text);
  chmodSync(path(name), 0o755);
}

/**
 * Runs Keystone's schema upgrade Job with fake programs. The fake `keystone-status` runs the shell code `check`. The
 * fake `keystone-manage` runs the Python code `migration` and then records the migration as complete.
 */
async function upgrade(check: string, migration = '') {
  rmSync(path('migrated'), { force: true });
  writeProgram('keystone-status', `#!/bin/sh\n${check}\n`);
  writeProgram('keystone-manage', `import os, signal\n${migration}\nopen("${path('migrated')}", "w").close()\n`);
  const { code } = await runJob('2026.1');
  return { succeeded: code === 0, migrated: existsSync(path('migrated')) };
}

it('skips the upgrade check for an empty database', () => {
  expect(firstMigration).toEqual({ succeeded: true, migrated: true });
});

it.each([
  ['succeeds', 'echo "| Result: Success |"'],
  ['reports only warnings', 'echo "| Result: Warning |"; exit 1'],
])('migrates the schema when the upgrade check %s', async (_, check) => {
  expect(await upgrade(check)).toEqual({ succeeded: true, migrated: true });
});

it.each([
  ['reports a failure', 'echo "| Result: Warning |"; echo "| Result: Failure |"; exit 2'],
  ['crashes', 'exit 255'],
  ['raises an exception at startup', 'echo "Traceback (most recent call last):" >&2; exit 1'],
  ['is killed', 'kill -KILL $$'],
  ['is running when the Pod is deleted', 'kill -TERM $PPID'],
])('does not migrate the schema when the upgrade check %s', async (_, check) => {
  expect(await upgrade(check)).toEqual({ succeeded: false, migrated: false });
});

it('completes a migration that is running when the Pod is deleted', async () => {
  const terminate = 'for pid in (os.getppid(), os.getpid()): os.kill(pid, signal.SIGTERM)';
  expect(await upgrade('exit 0', terminate)).toEqual({ succeeded: true, migrated: true });
});

it('rejects an empty database after a restore and leaves it unchanged', async () => {
  const checkpoint = applyCheckpointPatches(emptyCheckpoint, { entries: releaseBeforeRestoreEntry.write('2026.1') });
  await upgrade('exit 0');
  expect(await runJob('', checkpoint)).toMatchObject({ code: 0 });

  const runOnEmpty = await prepareSchemaJob(server, keystone, { release: '2026.1', bin: path('') });
  expect(await runOnEmpty('', checkpoint)).toMatchObject({ code: 1, stderr: expect.stringContaining('=empty') });
  expect(await server.query('SHOW TABLES FROM r20261__keystone')).toEqual([]);
});

it('drops the tables of an interrupted initial migration, but never those of a completed one', async () => {
  const migrate = await prepareSchemaJob(server, keystone, { release: '2025.2', bin: path('') });
  const exitCodeAfter = async (migration: string) => {
    writeProgram('keystone-manage', migration);
    return (await migrate()).code;
  };
  const createTable = () => server.query('CREATE TABLE r20252__keystone.project (id INT)');
  const hasTable = async () => (await server.query("SHOW TABLES FROM r20252__keystone LIKE 'project'")).length > 0;

  expect(await exitCodeAfter('raise SystemExit(3)')).toBe(3);
  await createTable();
  expect(await exitCodeAfter('')).toBe(0);
  expect(await hasTable()).toBe(false);

  await createTable();
  expect([await exitCodeAfter('raise SystemExit(3)'), await exitCodeAfter('')]).toEqual([3, 0]);
  expect(await hasTable()).toBe(true);
});
