import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MariaDBTestServer } from './mariadb-server.ts';
import { runSubprocess } from './subprocess.ts';

const poll = { timeout: 120_000, interval: 200 };

it('does not block other clients while the upgrade of the system tables waits for a lock', async () => {
  const server = await MariaDBTestServer.start('password');
  onTestFinished(() => server.stop());
  const countQueries = async (condition: string): Promise<number> =>
    (await server.query(`SELECT 1 FROM information_schema.processlist WHERE ${condition}`)).length;

  // This client keeps a shared lock on a system table until its input ends.
  const [command = '', ...options] = server.clientCommand('admin.cnf');
  const holder = spawn(command, options, { stdio: ['pipe', 'ignore', 'inherit'] });
  onTestFinished(() => void holder.kill());
  holder.stdin.write('HANDLER mysql.help_topic OPEN; USE sys;\n');
  await expect.poll(() => countQueries("db = 'sys'"), poll).toBe(1);

  // A state transfer omits the file in which MariaDB records the version of its system tables.
  const data = join(server.folder, 'lib/data');
  const versionFile = join(data, readdirSync(data).find((name) => name.endsWith('_upgrade_info')) ?? 'missing');
  rmSync(versionFile);
  const upgrade = runSubprocess(['bash', join(server.folder, 'etc/upgrade.sh')]);
  await expect.poll(() => countQueries("state = 'Waiting for table metadata lock'"), poll).toBe(1);

  // This query waits behind the upgrade's request for an exclusive lock.
  await server.query('SET lock_wait_timeout = 60; SELECT COUNT(*) FROM mysql.help_topic');
  expect(readFileSync(versionFile, 'utf8')).toBe('');

  holder.stdin.end();
  expect(await upgrade).toMatchObject({ code: 0, stdout: expect.stringContaining('next attempt') as unknown });
  expect(readFileSync(versionFile, 'utf8')).toContain('MariaDB');
});
