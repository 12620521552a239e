import { afterEach, beforeEach, expect, it } from 'vitest';
import { runSubprocess } from './subprocess.ts';
import { mariadbFixture, MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles } from './render.ts';

const [oldPassword, newPassword] = ['old-password', String.raw`new '"\ password`];
let server: MariaDBTestServer;

beforeEach(async () => {
  server = await MariaDBTestServer.start(oldPassword);
});
afterEach(() => server.stop());

/** Returns true if a Job can log in as root when its `admin.cnf` contains this password. */
async function acceptsRoot(password: string): Promise<boolean> {
  server.writeConfigFile(
    'job.cnf',
    (await renderConfigFiles(mariadbFixture('mariadb', password), server.rewriteForHost))['admin.cnf'] ?? '',
  );
  return (await runSubprocess([...server.clientCommand('job.cnf'), '-e', 'SELECT 1'])).code === 0;
}

async function localSql(statements: string): Promise<string> {
  const { code, stdout, stderr } = await runSubprocess([...server.clientCommand('local.cnf'), '-Ne', statements]);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function expectOnlyNewPassword(): Promise<void> {
  await expect.poll(() => acceptsRoot(newPassword), { timeout: 60_000, interval: 500 }).toBe(true);
  expect(await acceptsRoot(oldPassword)).toBe(false);
  expect(server.log).not.toContain(newPassword);
}

it('does not lock out probes, backups or Jobs when the Secret changes and the server is not restarted', async () => {
  await server.remountSecret(newPassword);
  await localSql('SELECT 1');
  await expectOnlyNewPassword();
});

it('does not return to the old root password when the accounts of an older dump are restored', async () => {
  await localSql('CREATE DATABASE dump; CREATE TABLE dump.accounts AS SELECT * FROM mysql.global_priv');
  await server.restart(newPassword);
  await localSql('REPLACE INTO mysql.global_priv SELECT * FROM dump.accounts; FLUSH PRIVILEGES');
  await localSql('SELECT 1');
  await expectOnlyNewPassword();
});

it('rejects the local account over the network', async () => {
  const overTcp = [...server.clientCommand('admin.cnf').slice(0, 2), '--password=', '-e', 'SELECT 1'];
  const [user = ''] = (await localSql('SELECT CURRENT_USER()')).split('@');
  expect((await runSubprocess([...overTcp, `--user=${user}`])).stderr).toMatch(/^ERROR (1045|1698) /m);
});
