import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import {
  getServiceDatabase,
  createDatabaseSql,
  dropDatabaseSql,
  type ServiceDatabase,
} from '../../src/machines/openstack/database/database.ts';
import { createRenderContext } from '../support/render-context.ts';
import { runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { renderJobContainer } from './render.ts';
import { renderTemplate } from '../support/secret-template.ts';

/**
 * These tests check which databases each service user can access. The services have very similar names and share one
 * MariaDB.
 */
const databasesByKind: Readonly<Record<string, readonly string[]>> = {
  Keystone: [],
  Nova: ['nova_api', 'nova', 'nova_cell0'],
};
const namePart = fc.string({ unit: fc.constantFrom(...'ax'), minLength: 1, maxLength: 2 });
/**
 * Generates pairs of similar resource names, such as `a-x` and `a0x`. In the database name, `-` becomes `_`. GRANT
 * treats an unescaped `_` as a wildcard, which would match both databases.
 */
const similarNamePairs = fc.array(namePart, { minLength: 2, maxLength: 4 }).chain((parts) =>
  fc.tuple(
    fc.constant(parts.join('-')),
    fc.constantFrom('x', '-', '0').map((separator) => parts.join(separator)),
  ),
);
const names = [...new Set((await fc.sample(similarNamePairs, { seed: 1, numRuns: 15 })).flat())];
const allServices = [...names, 'nova', 'keystone'].flatMap((name) =>
  Object.keys(databasesByKind).map((kind) => databaseFor(kind, name)),
);
const [first, ...others] = allServices;
if (first === undefined) throw new Error('there are no services');
let server: MariaDBTestServer;

beforeAll(async () => {
  server = await MariaDBTestServer.start('root');
  // Create users whose grants are too broad. The database names are not escaped, so GRANT treats each `_` as a
  // wildcard.
  await executeSql(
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
  await executeSql([
    "CREATE USER 'person'; GRANT SELECT ON `nova_%`.* TO 'person'; GRANT SELECT ON `a_x__nova`.* TO 'person';",
  ]);
});
afterAll(() => server.stop());

it('the test names are similar enough that wildcard grants expose other databases', async () => {
  const visible = await Promise.all(others.map((service) => visibleDatabases(service)));
  expect(
    visible.filter((databases, index) => databases.length > (others[index]?.names.length ?? 0)).length,
  ).toBeGreaterThan(10);
});

it('restricts every service to its own databases after any one db-create Job runs', async () => {
  await runDbCreate([first]);
  await expectOnlyOwnDatabases(allServices);
});

it('stays exact after a wildcard grant is repeated', async () => {
  await executeSql(first.names.map((name) => `GRANT ALL PRIVILEGES ON \`${name}\`.* TO '${first.user}'@'%';\n`));
  for (const _ of ['once', 'again']) await runDbCreate(allServices);
  await expectOnlyOwnDatabases(allServices);
});

it('keeps grants that an administrator created', async () => {
  expect(await server.query("SELECT Db FROM mysql.db WHERE User = 'person' ORDER BY Db")).toEqual([
    'a_x__nova',
    'nova_%',
  ]);
});

it('removes only the grants of a deleted service', async () => {
  const [deleted, remaining] = [
    allServices.filter((_, index) => index % 2 === 0),
    allServices.filter((_, index) => index % 2 === 1),
  ];
  await executeSql(deleted.map((database) => renderTemplate(dropDatabaseSql(database), () => 'pw')));
  await expectOnlyOwnDatabases(remaining);
  const users = await server.query("SELECT DISTINCT User FROM mysql.db WHERE Host = '%' AND User <> 'person'");
  expect(users.toSorted()).toEqual(remaining.map(({ user }) => user).toSorted());
});

function databaseFor(kind: string, name: string): ServiceDatabase {
  return getServiceDatabase(createRenderContext({ kind, name, spec: { database: {} } }), databasesByKind[kind]);
}

/** Runs the real `db-create` command on the concatenated SQL files of all databases. */
async function runDbCreate(databases: readonly ServiceDatabase[]): Promise<void> {
  server.writeConfigFile(
    'database.sql',
    databases.map((database) => renderTemplate(createDatabaseSql(database), () => 'pw')).join(''),
  );
  const secrets = { 'a-db-password': { password: 'pw' }, 'a-admin-password': { password: 'pw' } };
  const { command } = await renderJobContainer(
    { kind: keystone, name: 'a', secrets },
    'db-create',
    server.rewriteForHost,
  );
  expect(await runSubprocess(command)).toEqual({ code: 0, stdout: '', stderr: '' });
}

async function executeSql(sql: readonly string[]): Promise<void> {
  const path = server.writeConfigFile('test.sql', sql.join(''));
  expect(await runSubprocess([...server.clientCommand('admin.cnf'), '-e', `source ${path}`])).toEqual({
    code: 0,
    stdout: '',
    stderr: '',
  });
}

async function expectOnlyOwnDatabases(services: readonly ServiceDatabase[]): Promise<void> {
  const visible = await Promise.all(services.map(async (service) => [service.user, await visibleDatabases(service)]));
  expect(visible).toEqual(services.map(({ user, names: own }) => [user, own.toSorted()]));
}

/** Returns the databases that `SHOW DATABASES` lists for the user. */
async function visibleDatabases({ user }: ServiceDatabase): Promise<string[]> {
  const login = [...server.clientCommand('admin.cnf'), `--user=${user}`, '--password=pw', '--skip-column-names'];
  const { stdout, stderr } = await runSubprocess([...login, '-e', 'SHOW DATABASES']);
  expect(stderr, user).toBe('');
  return stdout
    .split('\n')
    .filter((name) => name !== '' && name !== 'information_schema')
    .toSorted();
}
