/** Moves data from the MariaDB 10.11 of this host to the MariaDB 11.8 of the test images. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { createDatabaseSql } from '../../src/machines/openstack/database/database.ts';
import { ImageChroot } from '../e2e/schema-compatibility/chroot.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { runSubprocess } from './subprocess.ts';

let server: MariaDBTestServer;
let chroot: ImageChroot | undefined;

/** Creates a database with the server's default collation, as version 0.2.0 did. */
const createDatabase = (name: string) =>
  server.query(`CREATE DATABASE ${name} CHARACTER SET utf8mb3; GRANT ALL ON ${name}.* TO service`);

function createDatabaseAsOperator(name: string) {
  const password = () => ({ secret: 'service', key: 'password', encoding: 'sql' }) as const;
  const sql = createDatabaseSql({ host: '', port: 0, isExternal: false, user: 'service', names: [name], password });
  return server.query(sql.map((part) => (typeof part === 'string' ? part : 'service')).join(''));
}

/** Runs a statement as a service. Its migrations name the character set of a table, but no collation. */
async function createTable(database: string, definition: string): Promise<void> {
  const login = [...server.clientCommand('admin.cnf'), '--user=service', '--password=service', database];
  expect(await runSubprocess(login, `CREATE TABLE ${definition} CHARSET=utf8`)).toMatchObject({ code: 0, stderr: '' });
}

const parentTable = 'networks (id VARCHAR(36) PRIMARY KEY)';
const childTable = 'ports (network VARCHAR(36), FOREIGN KEY (network) REFERENCES networks (id))';

beforeAll(async () => {
  server = await MariaDBTestServer.start('password');
  expect(await server.query('SELECT VERSION()')).toEqual([expect.stringMatching(/^10\.11\./)]);
  await server.query("CREATE USER service IDENTIFIED BY 'service'");
  for (const name of ['upgraded', 'restored']) {
    await createDatabase(name);
    await createTable(name, parentTable);
  }
  const [, login = ''] = server.clientCommand('admin.cnf');
  const dump = await runSubprocess(['mariadb-dump', login, '--add-drop-database', '--databases', 'restored']);
  await server.query('DROP DATABASE restored');
  await server.terminate();

  chroot = await ImageChroot.open();
  chroot.copyFromHost(server.folder);
  chroot.start('bash', `${server.folder}/etc/start.sh`);
  const version = await vi.waitFor(() => server.query('SELECT VERSION()'), { timeout: 300_000, interval: 500 });
  expect(version).toEqual([expect.stringMatching(/^11\.8\./)]);
  for (const name of ['restored', 'created']) await createDatabaseAsOperator(name);
  await createDatabase('inherited');
  for (const name of ['created', 'inherited']) await createTable(name, parentTable);
  expect(await runSubprocess(server.clientCommand('admin.cnf'), dump.stdout)).toMatchObject({ code: 0 });
});

afterAll(async () => {
  await chroot?.close();
  await server.stop();
});

it.each([
  { database: 'upgraded', collation: 'utf8mb3_general_ci' },
  { database: 'restored', collation: 'utf8mb3_general_ci' },
  // Galera replicates a conversion correctly only for this collation.
  { database: 'created', collation: 'utf8mb3_general_ci' },
  { database: 'inherited', collation: 'utf8mb3_uca1400_ai_ci' },
])('adds a table with a foreign key to a database that was $database', async ({ database, collation }) => {
  await createTable(database, childTable);
  const query = `SELECT table_collation FROM information_schema.tables WHERE table_schema = '${database}'`;
  expect(await server.query(query)).toEqual([collation, collation]);
});
