import { userInfo } from 'node:os';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TerminalError } from '../../src/kube/errors.ts';
import { hostileValues, isRejectedByEncoding, randomAsciiPasswords } from '../configuration/hostile-values.ts';
import { runSubprocess } from './subprocess.ts';
import { mariadbFixture, MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles } from './render.ts';

/**
 * The values to test as the MariaDB root password. The password is written to init.sql, which the server reads at
 * startup, and to the client option files. A single init.sql creates one account per value, so the server starts only
 * once.
 */
const encodable = hostileValues.filter((row) => !isRejectedByEncoding(row, 'sql', 'option'));
const values = [...encodable.map(({ value }) => value), ...randomAsciiPasswords];
const hostilePassword = String.raw`'; -- "\' \" $x %(y)s # [client] \s\t` + '`';
const localAccount = `${userInfo().username}@localhost`;
let server: MariaDBTestServer;

beforeAll(async () => {
  server = await MariaDBTestServer.start(hostilePassword, async ({ rewriteForHost }) => {
    const files = await Promise.all(values.map((value, index) => renderFilesForAccount(index, value, rewriteForHost)));
    return files.map((each) => each['init.sql'] ?? '').join('');
  });
});
afterAll(() => server.stop());

it.each(encodable.map(({ description, value }, index) => ({ description, value, index })))(
  '$description: logs in',
  async ({ value, index }) => {
    expect(await login(index, value)).toBe(`r${index}@%\n`);
  },
);

it(`logs in with each of ${randomAsciiPasswords.length} random passwords`, async () => {
  for (let index = encodable.length; index < values.length; index++) {
    expect(await login(index, values[index] ?? ''), JSON.stringify(values[index])).toBe(`r${index}@%\n`);
  }
});

it('rejects a wrong password', async () => {
  for (let index = 0; index < encodable.length; index++)
    expect(await login(index, `${values[index]?.slice(0, 1000)}x`)).toContain('Access denied');
});

it('runs every statement in init.sql and creates no extra accounts', async () => {
  expect(server.log).not.toMatch(/\[ERROR\]|syntax/);
  const accounts = await server.query("SELECT CONCAT(User, '@', Host) FROM mysql.global_priv ORDER BY 1");
  const testAccounts = values.map((_, index) => `r${index}@%`);
  expect(accounts.sort()).toEqual([...testAccounts, 'mariadb.sys@localhost', 'root@%', localAccount].sort());
});

it('rejects a long password, because the client would parse its tail as a separate option', async () => {
  const value = `${'x'.repeat(4082)}init-command=DROP`;
  const longFile = server.writeConfigFile('long.cnf', `[client]\npassword = "${value}"\n`);
  const { stdout } = await runSubprocess(['mariadb', `--defaults-file=${longFile}`, '--print-defaults']);
  expect(stdout).toContain(' --init-command=DROP"');
  await expect(renderFilesForAccount(0, value)).rejects.toThrow(TerminalError);
});

it('uses the new password after a restart with a changed Secret, and keeps socket access', async () => {
  const oldFile = server.writeConfigFile(
    'old.cnf',
    (await renderConfigFiles(mariadbFixture('mariadb', hostilePassword), server.rewriteForHost))['admin.cnf'] ?? '',
  );
  for (const password of [encodable.at(-1)?.value ?? '', 'Abc123', [...hostilePassword].toReversed().join('')]) {
    await server.restart(password);
    expect((await runSubprocess([...server.clientCommand('local.cnf'), '-Ne', 'SELECT CURRENT_USER()'])).stdout).toBe(
      `${localAccount}\n`,
    );
    expect(await server.query('SELECT CURRENT_USER()')).toEqual(['root@%']);
    expect((await runSubprocess(['mariadb', `--defaults-file=${oldFile}`, '-e', 'SELECT 1'])).stderr).toContain(
      'Access denied',
    );
  }
});

/** Renders the MariaDB configuration files with the root account renamed to `r<index>`. */
function renderFilesForAccount(
  index: number,
  value: string,
  place = server.rewriteForHost,
): Promise<Record<string, string>> {
  return renderConfigFiles(mariadbFixture('mariadb', value), (text) =>
    place(text.replaceAll("'root'", `'r${index}'`).replaceAll('user = root', `user = r${index}`)),
  );
}

async function login(index: number, value: string): Promise<string> {
  server.writeConfigFile(`r${index}.cnf`, (await renderFilesForAccount(index, value))['admin.cnf'] ?? '');
  const { stdout, stderr } = await runSubprocess([
    ...server.clientCommand(`r${index}.cnf`),
    '-Ne',
    'SELECT CURRENT_USER()',
  ]);
  return stdout + stderr;
}
