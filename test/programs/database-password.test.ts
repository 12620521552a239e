import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { hostileValues, isRejectedByEncoding, randomAsciiPasswords } from '../configuration/hostile-values.ts';
import { parseWithPython, runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles, renderJobContainer, type ResourceFixture } from './render.ts';

/**
 * The results of two database logins: one with the right password and one with a wrong password.
 *
 * These tests check that a service's database password reaches both of its consumers unchanged. The `db-create` Job
 * passes it to the MariaDB client in SQL. The service reads it from keystone.conf with oslo.config, then logs in with
 * SQLAlchemy and PyMySQL.
 */
interface LoginResult {
  readonly validPassword: unknown;
  readonly invalidPassword: unknown;
}

const encodable = hostileValues.filter((row) => !isRejectedByEncoding(row, 'sql'));
const values = [...encodable.map(({ value }) => value), ...randomAsciiPasswords];
const resourceName = (index: number): string => `v${index}`;
const logins: LoginResult[] = [];
let server: MariaDBTestServer;

beforeAll(async () => {
  server = await MariaDBTestServer.start('root');
  for (const [index, { value }] of encodable.entries())
    await runJob([buildFixture(index, value)], 'db-create', 'database.sql');
  await runJob(
    values.map((value, index) => buildFixture(index, value)).slice(encodable.length),
    'db-create',
    'database.sql',
  );
  logins.push(...(await tryLogins(values)));
});
afterAll(() => server.stop());

it.each(encodable.map(({ description }, index) => ({ description, index })))(
  '$description: gives access to only its own database',
  ({ index }) => {
    expectLogin(index);
  },
);

it(`gives each of ${randomAsciiPasswords.length} random passwords access to only its own database`, () => {
  for (let index = encodable.length; index < values.length; index++) expectLogin(index);
});

it('rejects a password with one extra character', () => {
  for (const { invalidPassword } of logins) expect(invalidPassword).toMatch(/^\(1045, "Access denied for user/);
});

it('creates only the requested users and databases', async () => {
  const users = await server.query("SELECT User FROM mysql.global_priv WHERE User LIKE 'v%' ORDER BY User");
  expect(users).toEqual(values.map((_, index) => `v${index}__keystone`).sort());
  expect(await server.query("SHOW DATABASES LIKE 'v%'")).toEqual(users);
});

it('accepts the new password and rejects the old one after a rotation', async () => {
  const rotated = values.slice(0, 40).toReversed();
  await runJob(
    rotated.map((value, index) => buildFixture(index, value)),
    'db-create',
    'database.sql',
  );
  const before = await tryLogins(values.slice(0, 40), 'old');
  expect(before.filter(({ validPassword }) => typeof validPassword !== 'string')).toEqual([]);
  const after = await tryLogins(rotated);
  for (const [index, { validPassword }] of after.entries()) expect(validPassword).toEqual(expectedSession(index));
});

it('fails no login with the old password during a rotation, and rejects it afterwards', async () => {
  const [old, rotated] = [values.slice(0, 10), values.slice(10, 20)];
  const apply = (current: readonly string[], previous: readonly string[] = []) =>
    runJob(
      current.map((value, index) => buildFixture(index, value, previous[index])),
      'db-create',
      'database.sql',
    );
  const denied = expect.stringMatching(/^\(1045, /);
  const accepted = old.map((_, index) => ({ validPassword: expectedSession(index), invalidPassword: denied }));
  await apply(old);
  for (const _ of ['first', 'again']) await apply(rotated, old);
  expect([await tryLogins(old), await tryLogins(rotated)]).toEqual([accepted, accepted]);
  await apply(rotated);
  expect(await tryLogins(rotated)).toEqual(accepted);
  expect(await tryLogins(old)).toMatchObject(old.map(() => ({ validPassword: denied })));
});

it('drops only the requested database and user', async () => {
  for (const [index, value] of values.slice(0, 10).entries())
    await runJob([buildFixture(index, value)], 'db-drop', 'drop.sql');
  const remaining = values
    .map((_, index) => `v${index}__keystone`)
    .slice(10)
    .sort();
  expect(await server.query("SELECT User FROM mysql.global_priv WHERE User LIKE 'v%' ORDER BY User")).toEqual(
    remaining,
  );
  expect(await server.query("SHOW DATABASES LIKE 'v%'")).toEqual(remaining);
});

it.each([
  { id: 'db-create', file: 'database.sql', privileges: 'CREATE' },
  { id: 'db-create', file: 'database.sql', privileges: 'CREATE USER, INSERT' },
  { id: 'db-drop', file: 'drop.sql', privileges: 'DROP' },
])(
  '$id fails without the privileges $privileges, and does not print the password',
  async ({ id, file, privileges }) => {
    const fixture = buildFixture(10, 'must-not-be-printed');
    server.writeConfigFile(file, (await renderConfigFiles(fixture, server.rewriteForHost))[file] ?? '');
    const { command } = await renderJobContainer(fixture, id, server.rewriteForHost);
    const runLocally = (sql: string) => runSubprocess([...server.clientCommand('local.cnf'), '-e', sql]);
    await runLocally(`REVOKE ${privileges} ON *.* FROM 'root'@'%'`);
    onTestFinished(async () => {
      await runLocally(`GRANT ${privileges} ON *.* TO 'root'@'%'`);
    });
    const { code, stdout, stderr } = await runSubprocess(command);
    expect.soft(code).toBe(1);
    expect(stderr).toContain('Access denied');
    expect(stdout + stderr).not.toContain('must-not-be-printed');
  },
);

function buildFixture(index: number, value: string, previous?: string): ResourceFixture {
  const name = resourceName(index);
  const secrets = {
    mine: { password: value, ...(previous && { 'previous-password': previous }) },
    [`${name}-admin-password`]: { password: 'x' },
  };
  return { kind: keystone, name, spec: { database: { secretName: 'mine' } }, secrets };
}

/**
 * Joins the SQL files of all fixtures and runs a database Job's real command on the result. This exposes quoting bugs,
 * because a badly quoted value breaks the later statements.
 */
async function runJob(fixtures: readonly ResourceFixture[], id: 'db-create' | 'db-drop', file: string): Promise<void> {
  const [first] = fixtures;
  if (first === undefined) throw new Error('at least one fixture is required');
  const texts = await Promise.all(
    fixtures.map(async (fixture) => (await renderConfigFiles(fixture, server.rewriteForHost))[file] ?? ''),
  );
  server.writeConfigFile(file, texts.join(''));
  const { command } = await renderJobContainer(first, id, server.rewriteForHost);
  const { code, stdout, stderr } = await runSubprocess(command);
  expect({ code, stdout, stderr }, JSON.stringify(first.secrets)).toEqual({ code: 0, stdout: '', stderr: '' });
}

/** Logs in with the connection URL in each rendered keystone.conf. */
async function tryLogins(passwords: readonly string[], suffix = ''): Promise<LoginResult[]> {
  const files = await Promise.all(
    passwords.map((value, index) => renderConfigFiles(buildFixture(index, value), server.rewriteForHost)),
  );
  const paths = files.map((file, index) =>
    server.writeConfigFile(`${resourceName(index)}${suffix}.conf`, file['keystone.conf'] ?? ''),
  );
  return parseWithPython<LoginResult>(
    'login',
    paths.map((path) => [path]),
  );
}

function expectLogin(index: number): void {
  expect(logins[index]?.validPassword, JSON.stringify(values[index])).toEqual(expectedSession(index));
}

function expectedSession(index: number): object {
  const database = `v${index}__keystone`;
  return { 'CURRENT_USER()': `${database}@%`, 'DATABASE()': database };
}
