import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mariadb } from '../../src/machines/openstack/kinds/mariadb/index.ts';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { reservePort } from './reserve-port.ts';
import { runSubprocess } from './subprocess.ts';
import { renderConfigFiles, type ResourceFixture, type HostPathRewriter } from './render.ts';

type InitStatements = (server: MariaDBTestServer) => Promise<string>;
const noStatements: InitStatements = () => Promise.resolve('');

/**
 * A local MariaDB server for tests, which listens on the loopback interface. It is initialized and started with the
 * same files as a MariaDB Pod.
 */
export class MariaDBTestServer {
  readonly folder = mkdtempSync(join(tmpdir(), 'values-'));
  #port = 0;
  #child: ChildProcess | undefined;
  #spec: object = {};

  static async start(password: string, extraStatements: InitStatements = noStatements, spec: object = {}) {
    const server = new MariaDBTestServer();
    server.#spec = spec;
    server.#port = await reservePort();
    for (const folder of ['etc', 'lib', 'run', 'tmp']) mkdirSync(join(server.folder, folder));
    server.writeConfigFile('database.crt', serverCertificate['ca.crt']);
    for (const [file, text] of Object.entries(serverCertificate)) server.writeConfigFile(file, text);
    await server.restart(password, extraStatements);
    return server;
  }

  /** Replaces container paths, users and addresses with their local equivalents. */
  readonly rewriteForHost: HostPathRewriter = (text) =>
    text
      // Disable the host name check, because test clients connect to 127.0.0.1 and the server certificate does not
      // include that address.
      .replaceAll('?ssl_ca=', '?ssl_check_hostname=false&ssl_ca=')
      .replaceAll(/\/etc\/(mariadb-tls|mariadb|database|openstack)/g, join(this.folder, 'etc'))
      .replaceAll('/var/lib/mysql', join(this.folder, 'lib'))
      .replaceAll('/run/mysqld', join(this.folder, 'run'))
      .replaceAll("'mysql'@", `'${userInfo().username}'@`)
      .replaceAll('user = mysql', `user = ${userInfo().username}`)
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replaceAll('mariadb.ns.svc', '127.0.0.1')
      .replaceAll('3306', String(this.#port));

  /**
   * Restarts the server with a new root password, as a rotation does. `extraStatements` run before those in init.sql.
   */
  async restart(password: string, extraStatements: InitStatements = noStatements): Promise<void> {
    await this.terminate();
    const files = await renderConfigFiles(
      { ...mariadbFixture('mariadb', password), spec: this.#spec },
      this.rewriteForHost,
    );
    files['init.sql'] = (await extraStatements(this)) + (files['init.sql'] ?? '');
    if (process.getuid?.() === 0) files['my.cnf'] += 'user = root\n';
    // A starting server deletes all temporary tables in its `tmpdir`, including those of other servers.
    files['my.cnf'] += `tmpdir = ${join(this.folder, 'tmp')}\n`;
    // This option matters only if the host crashes. It comes first, so that the spec can override it.
    files['my.cnf'] = `[mariadbd]\ninnodb_flush_log_at_trx_commit = 0\n${files['my.cnf']}`;
    for (const [file, text] of Object.entries(files)) this.writeConfigFile(file, text);
    const log = openSync(join(this.folder, 'log'), 'a');
    const env = { PATH: `${process.env['PATH']}:/usr/sbin`, LC_ALL: 'C' };
    const child = spawn('bash', [join(this.folder, 'etc', 'start.sh')], {
      stdio: ['ignore', log, log],
      env,
      detached: true,
    });
    this.#child = child;
    // Kills the server's whole process group. This imitates a container, where child processes end when the main
    // process exits.
    const killProcessGroup = (): void => {
      process.off('exit', killProcessGroup);
      spawnSync('bash', ['-c', `kill -KILL -- -${child.pid}`]);
    };
    child.once('exit', killProcessGroup);
    closeSync(log);
    process.once('exit', killProcessGroup);
    await this.#waitUntilReady();
  }

  /** Replaces the mounted files without a restart, as the kubelet does when the Secret changes. */
  async remountSecret(password: string): Promise<void> {
    const files = await renderConfigFiles(mariadbFixture('mariadb', password), this.rewriteForHost);
    for (const file of ['local.cnf', 'init.sql', 'admin.cnf']) this.writeConfigFile(file, files[file] ?? '');
  }

  /** Writes a file to the configuration directory of the server and returns its path. */
  writeConfigFile(file: string, text: string): string {
    const path = join(this.folder, 'etc', file);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  /** Runs a statement as root and returns one string per row. */
  async query(statement: string): Promise<string[]> {
    const { code, stdout, stderr } = await runSubprocess([
      ...this.clientCommand('admin.cnf'),
      '--skip-column-names',
      '-e',
      statement,
    ]);
    if (code !== 0) throw new Error(stderr);
    return stdout.split('\n').slice(0, -1);
  }

  clientCommand(file: string): string[] {
    return ['mariadb', `--defaults-file=${join(this.folder, 'etc', file)}`, '--batch'];
  }

  get log(): string {
    return readFileSync(join(this.folder, 'log'), 'utf8');
  }

  async stop(): Promise<void> {
    await this.terminate();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Waits until the server responds. Throws if it exits first. The timeout of the test ends a start that hangs. */
  async #waitUntilReady(): Promise<void> {
    for (;;) {
      const { code, stderr } = await runSubprocess([...this.clientCommand('local.cnf'), '-e', 'SELECT 1']);
      if (code === 0) return;
      if (this.#child?.exitCode !== null || this.#child.signalCode !== null) {
        const message = `MariaDB exited before it responded: ${this.log.slice(-4000)}\n${stderr}`;
        await this.stop();
        throw new Error(message);
      }
      await sleep(100);
    }
  }

  /** Stops the server and keeps its files. */
  async terminate(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGTERM');
    await exited;
  }
}

/** Returns a MariaDB resource with the Secrets for its root password and its TLS certificate. */
export function mariadbFixture(name: string, password: string): ResourceFixture {
  return {
    kind: mariadb,
    name,
    secrets: { [`${name}-root-password`]: { password }, [`${name}-tls`]: serverCertificate },
  };
}

const serverCertificate = await issueTestTlsSecretData(await createTestCa(), ['localhost']);
