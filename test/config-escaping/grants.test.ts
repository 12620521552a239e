import fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fill } from '../../src/machines/engine/text.ts';
import { keystone } from '../../src/machines/keystone.ts';
import { databaseOf, databaseSql, dropSql, type Database } from '../../src/machines/parts/data/database.ts';
import { scopeWith } from '../support/scope.ts';
import { run } from './program.ts';
import { Server } from './server.ts';
import { programOf } from './written.ts';

/** Which databases the user of a service opens, on one MariaDB with others whose names are as close as names can be. */
const kinds: Readonly<Record<string, readonly string[]>> = { Keystone: [], Nova: ['nova_api', 'nova', 'nova_cell0'] };
const part = fc.string({ unit: fc.constantFrom(...'ax'), minLength: 1, maxLength: 2 });
/** `a-x`, and the same with another character where MariaDB has a `_`. */
const pairs = fc.array(part, { minLength: 2, maxLength: 4 }).chain((parts) =>
  fc.tuple(
    fc.constant(parts.join('-')),
    fc.constantFrom('x', '-', '0').map((by) => parts.join(by)),
  ),
);
const names = [...new Set(fc.sample(pairs, { seed: 1, numRuns: 15 }).flat())];
const all = [...names, 'nova', 'keystone'].flatMap((name) => Object.keys(kinds).map((kind) => of(kind, name)));
const [first, ...others] = all;
if (first === undefined) throw new Error('there are no services');
let server: Server;

beforeAll(async () => {
  server = await Server.start('root');
  // A plain GRANT treats `_` as a wildcard.
  await execute(
    others.map(({ user, names: databases }) =>
      [
        `CREATE USER '${user}'@'%' IDENTIFIED BY 'pw'`,
        ...databases.flatMap((name) => [
          `CREATE DATABASE \`${name}\``,
          `GRANT ALL PRIVILEGES ON \`${name}\`.* TO '${user}'@'%'`,
        ]),
        '',
      ].join(';\n'),
    ),
  );
  await execute([
    "CREATE USER 'person'; GRANT SELECT ON `nova_%`.* TO 'person'; GRANT SELECT ON `a_x__nova`.* TO 'person';",
  ]);
});
afterAll(() => server.stop());

it('was open to others before: names are as close as they have to be', async () => {
  const seen = await Promise.all(others.map((service) => seenBy(service)));
  expect(seen.filter((databases, at) => databases.length > (others[at]?.names.length ?? 0)).length).toBeGreaterThan(10);
});

it('is its own only, for every service, once any one of them was made', async () => {
  await make([first]);
  await expectOwnOnly(all);
});

it('stays exact after a wildcard grant is repeated', async () => {
  await execute(first.names.map((name) => `GRANT ALL PRIVILEGES ON \`${name}\`.* TO '${first.user}'@'%';\n`));
  for (const _ of ['once', 'again']) await make(all);
  await expectOwnOnly(all);
});

it('leaves alone what a person has granted', async () => {
  expect(await server.query("SELECT Db FROM mysql.db WHERE User = 'person' ORDER BY Db")).toEqual([
    'a_x__nova',
    'nova_%',
  ]);
});

it('is all that goes when a service goes', async () => {
  const [gone, left] = [all.filter((_, at) => at % 2 === 0), all.filter((_, at) => at % 2 === 1)];
  await execute(gone.map((database) => fill(dropSql(database), () => 'pw')));
  await expectOwnOnly(left);
  const users = await server.query("SELECT DISTINCT User FROM mysql.db WHERE Host = '%' AND User <> 'person'");
  expect(users.toSorted()).toEqual(left.map(({ user }) => user).toSorted());
});

function of(kind: string, name: string): Database {
  return databaseOf(scopeWith({ kind, name, spec: { database: {} } }), kinds[kind]);
}

/** By the Job that makes a database, with its own command; the files of many in one. */
async function make(databases: readonly Database[]): Promise<void> {
  server.write('database.sql', databases.map((database) => fill(databaseSql(database), () => 'pw')).join(''));
  const secrets = { 'a-db-password': { password: 'pw' }, 'a-admin-password': { password: 'pw' } };
  const { command } = await programOf({ kind: keystone, name: 'a', secrets }, 'db-create', server.place);
  expect(await run(command)).toEqual({ code: 0, stdout: '', stderr: '' });
}

async function execute(sql: readonly string[]): Promise<void> {
  const path = server.write('test.sql', sql.join(''));
  expect(await run([...server.client('admin.cnf'), '-e', `source ${path}`])).toEqual({
    code: 0,
    stdout: '',
    stderr: '',
  });
}

async function expectOwnOnly(services: readonly Database[]): Promise<void> {
  const seen = await Promise.all(services.map(async (service) => [service.user, await seenBy(service)]));
  expect(seen).toEqual(services.map(({ user, names: own }) => [user, own.toSorted()]));
}

/** What it may open, as MariaDB itself tells it. */
async function seenBy({ user }: Database): Promise<string[]> {
  const login = [...server.client('admin.cnf'), `--user=${user}`, '--password=pw', '--skip-column-names'];
  const { stdout, stderr } = await run([...login, '-e', 'SHOW DATABASES']);
  expect(stderr, user).toBe('');
  return stdout
    .split('\n')
    .filter((name) => name !== '' && name !== 'information_schema')
    .toSorted();
}
