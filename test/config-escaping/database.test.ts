import { afterAll, beforeAll, expect, it } from 'vitest';
import { keystone } from '../../src/machines/keystone.ts';
import { hostileValues, isRejectedByEncoding, randomAsciiPasswords } from './hostile.ts';
import { parseWithPython, runSubprocess } from './program.ts';
import { MariaDBTestServer } from './server.ts';
import { renderConfigFiles, renderJobContainer, type ResourceFixture } from './written.ts';

/**
 * The password of a service's database user: written into SQL, run by MariaDB's client as the Job runs it; written into
 * keystone.conf, read by oslo.config, and used by SQLAlchemy and PyMySQL to log in.
 */
interface LoginResult {
  readonly right: unknown;
  readonly wrong: unknown;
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

it.each(encodable.map(({ description }, index) => ({ what: description, index })))(
  '$what: opens its own database only',
  ({ index }) => {
    expectLogin(index);
  },
);

it(`lets each of ${randomAsciiPasswords.length} random passwords open its own database only`, () => {
  for (let index = encodable.length; index < values.length; index++) expectLogin(index);
});

it('is the whole password: one that is longer by a character opens nothing', () => {
  for (const { wrong } of logins) expect(wrong).toMatch(/^\(1045, "Access denied for user/);
});

it('makes no user and no database but the one that was asked for', async () => {
  const users = await server.query("SELECT User FROM mysql.global_priv WHERE User LIKE 'v%' ORDER BY User");
  expect(users).toEqual(values.map((_, index) => `v${index}__keystone`).sort());
  expect(await server.query("SHOW DATABASES LIKE 'v%'")).toEqual(users);
});

it('is another one after a rotation, and the old one opens nothing', async () => {
  const rotated = values.slice(0, 40).toReversed();
  await runJob(
    rotated.map((value, index) => buildFixture(index, value)),
    'db-create',
    'database.sql',
  );
  const before = await tryLogins(values.slice(0, 40), 'old');
  expect(before.filter(({ right }) => typeof right !== 'string')).toEqual([]);
  const after = await tryLogins(rotated);
  for (const [index, { right }] of after.entries()) expect(right).toEqual(expectedSession(index));
});

it('does not keep its database from being dropped, and no other goes with it', async () => {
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

function buildFixture(index: number, value: string): ResourceFixture {
  const name = resourceName(index);
  const secrets = { mine: { password: value }, [`${name}-admin-password`]: { password: 'x' } };
  return { kind: keystone, name, spec: { database: { secretName: 'mine' } }, secrets };
}

/** The Job with its own command; the files of many in one, so that a value that breaks out shows in its neighbours. */
async function runJob(fixtures: readonly ResourceFixture[], id: 'db-create' | 'db-drop', file: string): Promise<void> {
  const [first] = fixtures;
  if (first === undefined) throw new Error('a Job of nobody');
  const texts = await Promise.all(
    fixtures.map(async (fixture) => (await renderConfigFiles(fixture, server.rewriteForHost))[file] ?? ''),
  );
  server.writeConfigFile(file, texts.join(''));
  const { command } = await renderJobContainer(first, id, server.rewriteForHost);
  const { code, stdout, stderr } = await runSubprocess(command);
  expect({ code, stdout, stderr }, JSON.stringify(first.secrets)).toEqual({ code: 0, stdout: '', stderr: '' });
}

/** What each says when it logs in as its keystone.conf tells. */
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
  expect(logins[index]?.right, JSON.stringify(values[index])).toEqual(expectedSession(index));
}

function expectedSession(index: number): object {
  const database = `v${index}__keystone`;
  return { 'CURRENT_USER()': `${database}@%`, 'DATABASE()': database };
}
