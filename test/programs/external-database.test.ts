// @module-tag gate
/** Runs `external_server.sh` against real servers, with the files that the operator renders. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  checkCommand,
  describeServerFailure,
  externalServerFiles,
} from '../../src/machines/openstack/kinds/mariadb/external.ts';
import { databaseSqlFiles } from '../../src/machines/openstack/database/database.ts';
import { externalServerCommand } from '../../src/machines/openstack/clients/external-server.ts';
import { createTestCa } from '../support/certificates.ts';
import { startMySQL, type MySQLServer } from '../support/mysql-server.ts';
import { renderTemplate } from '../support/secret-template.ts';
import { byTier } from '../support/tier.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { reservePort } from './reserve-port.ts';
import { runSubprocess } from './subprocess.ts';
import { readResult, validateParams } from '../support/results.ts';
import { failureResult } from '../../src/machines/resources/pods/result.ts';

const printableAscii = Array.from({ length: 95 }, (_, index) => String.fromCharCode(32 + index)).join('');

async function startMariaDB(): Promise<MySQLServer> {
  const server = await MariaDBTestServer.start('root');
  await server.query(`CREATE USER admin IDENTIFIED BY 'admin'; GRANT CREATE USER ON *.* TO admin;
    GRANT ALL PRIVILEGES ON \`cloud\\_%\`.* TO admin WITH GRANT OPTION`);
  return {
    host: 'localhost',
    port: Number(server.rewriteForHost('3306')),
    admin: { user: 'admin', password: 'admin' },
    ca: readFileSync(join(server.folder, 'etc', 'database.crt'), 'utf8'),
    query: (statements) => server.query(statements),
    stop: () => server.stop(),
  };
}

const mariadb = {
  product: 'MariaDB',
  start: startMariaDB,
  otherHost: '127.0.0.1',
  settings: ['read_only', 'innodb_force_primary_key', 'innodb_snapshot_isolation'],
};
const mysql = {
  product: 'MySQL',
  start: async () => {
    const port = String(await reservePort());
    return startMySQL({ MYSQL_NAME: `mysql-${process.pid}`, MYSQL_ADDRESS: '127.0.0.1', MYSQL_PORT: port });
  },
  otherHost: 'localhost',
  settings: ['read_only', 'sql_require_primary_key'],
};

describe.each(byTier({ gate: [mariadb], nightly: [mariadb, mysql] }))('$product', ({ start, ...product }) => {
  const folder = mkdtempSync(join(tmpdir(), 'external-'));
  let server: MySQLServer;
  beforeAll(async () => void (server = await start()));
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  type Login = Partial<Pick<MySQLServer, 'host' | 'port' | 'ca'> & MySQLServer['admin']>;

  /** Runs a command of the script. `service` is the user of the service and its password. */
  async function run(
    command: readonly string[],
    login: Login = {},
    [name = '', servicePassword = 'unused', previous = '']: readonly string[] = [],
  ) {
    const { host, port, user, password, ca } = { ...server, ...server.admin, ...login };
    const spec = { host, port, user, secretName: 'password', caSecretName: 'ca' };
    const database = {
      host,
      port,
      isExternal: true,
      user: name,
      names: [],
      ...(previous && { previousPassword: { secret: 'previous', key: '', encoding: 'sql' as const } }),
    };
    const files = {
      ...externalServerFiles(spec),
      ...databaseSqlFiles({ ...database, password: (encoding) => ({ secret: 'service', key: '', encoding }) }),
    };
    const values: Record<string, string> = { password, ca, service: servicePassword, previous };
    for (const [file, template] of Object.entries(files))
      writeFileSync(
        join(folder, file),
        renderTemplate(template, ({ secret }) => values[secret] ?? ''),
      );
    for (const file of ['reported', 'result']) rmSync(join(folder, file), { force: true });
    // The check ends when it has passed, instead of repeating forever.
    const local = command.map((part) =>
      part.replaceAll(/\/etc\/database|\/tmp/g, folder).replace('sleep 10', '[ -n "$problem" ] || break'),
    );
    // Without SHLVL, Bash reads ~/.bashrc because its standard input is a socket.
    const result = await runSubprocess(local, '', { SHLVL: '1', TERMINATION_LOG: join(folder, 'result') });
    const { code = '', params = {} } = readResult(join(folder, 'result')) ?? {};
    const failure = describeServerFailure(spec, { code, params: validateParams(failureResult, params) });
    return { ...result, problem: { code, params }, failure };
  }

  const check = (login?: Login) => run(checkCommand('cloud-mariadb', 'a'), login);
  /** Runs an action for the user `name` and its databases `name_1` and `name_2`. */
  const runJob = (
    action: 'create' | 'update' | 'drop',
    owner: string,
    name: string,
    password = 'first',
    previous = '',
  ) => run(externalServerCommand(action, owner, name, `${name}_1`, `${name}_2`), {}, [name, password, previous]);
  const succeeded = { code: 0, stderr: '' };

  /** Returns the databases that a user can access, or the error code of the login. */
  async function logIn(user: string, password: string, tls = '--ssl') {
    const options = [`--host=${server.host}`, `--port=${server.port}`, '--protocol=tcp', `--user=${user}`, tls];
    const command = ['mariadb', '--no-defaults', ...options, '-BNe', "SHOW DATABASES LIKE 'cloud%'"];
    const { stdout, stderr } = await runSubprocess(command, '', { MYSQL_PWD: password });
    return /^ERROR \d+/m.exec(stderr)?.[0] ?? stdout.split('\n').slice(0, -1);
  }
  const listObjects = (prefix: string) =>
    server.query(`SHOW DATABASES LIKE '${prefix}%'; SELECT User FROM mysql.user WHERE User LIKE '${prefix}%'`);
  async function setGlobal(name: string, value: string): Promise<void> {
    await server.query(`SET GLOBAL ${name} = ${value}`);
    onTestFinished(async () => {
      await server.query(`SET GLOBAL ${name} = ${value === 'ON' ? 'OFF' : 'DEFAULT'}`);
    });
  }

  describe('the check', () => {
    it('passes with limited privileges, and leaves nothing behind', async () => {
      expect(await check()).toMatchObject(succeeded);
      expect([await listObjects('cloud_mariadb'), await listObjects('check')]).toEqual([[], []]);
    });

    it.each([
      { cause: 'a closed port', login: async () => ({ port: await reservePort() }), reason: 'DatabaseUnreachable' },
      { cause: 'a wrong password', login: () => ({ password: 'wrong' }), reason: 'DatabaseLoginRejected' },
      {
        cause: 'another CA',
        login: async () => ({ ca: (await createTestCa()).certificate }),
        reason: 'DatabaseTLSFailed',
      },
      {
        cause: 'a host that the certificate lacks',
        login: () => ({ host: product.otherHost }),
        reason: 'DatabaseTLSFailed',
      },
    ])('reports $cause as $reason', async ({ login, reason }) => {
      expect((await check(await login())).failure?.reason).toBe(reason);
    });

    it.each([
      { user: 'no_users', grants: ['ALL ON `cloud\\_%`.* TO no_users WITH GRANT OPTION'] },
      { user: 'no_databases', grants: ['CREATE USER ON *.* TO no_databases'] },
      { user: 'no_grants', grants: ['CREATE USER ON *.* TO no_grants', 'ALL ON `cloud\\_%`.* TO no_grants'] },
    ])('reports the missing privileges of $user', async ({ user, grants }) => {
      await server.query([`CREATE USER ${user} IDENTIFIED BY 'a'`, ...grants].join('; GRANT '));
      expect((await check({ user, password: 'a' })).failure?.reason).toBe('DatabasePermissionDenied');
      expect([await listObjects('cloud_mariadb'), await listObjects('check')]).toEqual([[], []]);
    });

    it.each(product.settings)('names the setting %s if it is enabled', async (setting) => {
      await setGlobal(setting, 'ON');
      expect((await check()).failure?.message).toContain(setting);
    });
  });

  it('creates a user that needs TLS and can access only its own databases', async () => {
    await setGlobal('sql_mode', "'NO_BACKSLASH_ESCAPES,ANSI_QUOTES'");
    await server.query('CREATE DATABASE cloud_ax1');
    for (const _ of ['first', 'again'])
      expect(await runJob('create', 'a', 'cloud_a', printableAscii)).toMatchObject(succeeded);
    expect(await logIn('cloud_a', printableAscii)).toEqual(['cloud_a_1', 'cloud_a_2']);
    expect(await logIn('cloud_a', printableAscii, '--skip-ssl')).toMatch(/^ERROR/);
  });

  it('changes the password, and drops the databases and the user', async () => {
    await runJob('create', 'a', 'cloud_b');
    expect(await runJob('update', 'a', 'cloud_b', 'second')).toMatchObject(succeeded);
    expect([await logIn('cloud_b', 'first'), await logIn('cloud_b', 'second')]).toEqual([
      'ERROR 1045',
      ['cloud_b_1', 'cloud_b_2'],
    ]);
    for (const _ of ['first', 'again']) expect(await runJob('drop', 'a', 'cloud_b')).toMatchObject(succeeded);
    expect(await listObjects('cloud_b')).toEqual([]);
  });

  it('neither takes over nor drops the databases of another cloud with the same name', async () => {
    await runJob('create', 'a', 'cloud_c');
    expect((await runJob('create', 'b', 'cloud_c', 'second')).stderr).toContain('cloud_c_1 already exists');
    expect(await runJob('drop', 'b', 'cloud_c')).toMatchObject(succeeded);
    expect(await logIn('cloud_c', 'first')).toEqual(['cloud_c_1', 'cloud_c_2']);
  });

  it('gives the databases to a copy only after a takeover, and then lets neither cloud drop them', async () => {
    const [original, copy] = [randomUUID(), randomUUID()];
    const command = externalServerCommand('create', copy, 'cloud_copy', 'cloud_copy_1', 'cloud_copy_2');
    const takeOver = (from: string) => run(['env', `TAKE_OVER_FROM=${from}`, ...command], {}, ['cloud_copy', 'second']);
    const ownedBy = (id: string) => ({
      code: 1,
      problem: { code: 'storeInUse', params: { owner: id } },
      stderr: expect.stringContaining(`installation ${id}`),
    });
    await runJob('create', original, 'cloud_copy');
    expect(await takeOver(randomUUID())).toMatchObject(ownedBy(original));
    expect(await runJob('drop', copy, 'cloud_copy')).toMatchObject(succeeded);
    expect(await logIn('cloud_copy', 'first')).toHaveLength(2);
    expect(await takeOver(original)).toMatchObject(succeeded);
    expect(await runJob('update', original, 'cloud_copy')).toMatchObject(ownedBy(copy));
    for (const owner of [original, copy]) expect(await runJob('drop', owner, 'cloud_copy')).toMatchObject(succeeded);
    expect(await logIn('cloud_copy', 'second')).toHaveLength(2);
  });

  it('fails no login with the old password during a rotation, and rejects it afterwards', async () => {
    const [user, databases] = ['cloud_r', ['cloud_r_1', 'cloud_r_2']];
    const logInWithBoth = async () => [await logIn(user, printableAscii), await logIn(user, 'second')];
    await runJob('create', 'a', user, printableAscii);
    for (const _ of ['first', 'again'])
      expect(await runJob('update', 'a', user, 'second', printableAscii)).toMatchObject(succeeded);
    expect(await logInWithBoth()).toEqual([databases, databases]);
    expect(await runJob('update', 'a', user, 'second')).toMatchObject(succeeded);
    expect(await logInWithBoth()).toEqual(['ERROR 1045', databases]);
  });

  it('neither changes nor drops a foreign user', async () => {
    await server.query("CREATE USER cloud_d IDENTIFIED BY 'foreign'");
    expect((await runJob('create', 'a', 'cloud_d')).stderr).toContain("The user 'cloud_d'@'%' already exists");
    expect(await runJob('drop', 'a', 'cloud_d')).toMatchObject(succeeded);
    expect(await logIn('cloud_d', 'foreign')).toEqual([]);
  });

  it('uses an existing database only after the printed statements have run, and never drops it', async () => {
    await server.query('CREATE DATABASE cloud_e_1');
    const [, statements = ''] = /run: (.*)/.exec((await runJob('create', 'a', 'cloud_e')).stderr) ?? [];
    expect(await listObjects('cloud_e')).toEqual(['cloud_e_1']);
    await server.query(statements);
    expect(await runJob('create', 'a', 'cloud_e')).toMatchObject(succeeded);
    expect(await runJob('drop', 'a', 'cloud_e')).toMatchObject(succeeded);
    expect(await logIn('cloud_e', 'first')).toEqual(['cloud_e_1']);
  });

  it('does not replace a lost database with an empty one', async () => {
    await runJob('create', 'a', 'cloud_f');
    await server.query('DROP DATABASE cloud_f_2');
    expect((await runJob('update', 'a', 'cloud_f')).stderr).toContain('cloud_f_2 no longer exists');
    expect(await listObjects('cloud_f')).toEqual(['cloud_f_1', 'cloud_f']);
  });

  it.runIf(product.product === 'MySQL')('grants access if partial_revokes disables wildcards', async () => {
    await setGlobal('partial_revokes', 'ON');
    await server.query('GRANT ALL ON *.* TO admin WITH GRANT OPTION');
    expect(await runJob('create', 'a', 'cloud_g')).toMatchObject(succeeded);
    expect(await logIn('cloud_g', 'first')).toEqual(['cloud_g_1', 'cloud_g_2']);
  });
});
