import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** The MySQL server of `cluster/mysql.sh`. */
export interface MySQLServer {
  readonly host: string;
  readonly port: number;
  /** The account that can create users, and databases whose names start with `cloud_`. */
  readonly admin: { readonly user: string; readonly password: string };
  /** The CA certificate in PEM format. */
  readonly ca: string;
  /** Runs statements as root and returns one string per row. */
  readonly query: (statements: string) => Promise<string[]>;
  /** Stops the server and deletes its data. */
  readonly stop: () => Promise<void>;
}

/** Starts MySQL 8.4, or returns the running server. `variables` are the environment variables of `cluster/mysql.sh`. */
export async function startMySQL(variables: Readonly<Record<string, string>> = {}): Promise<MySQLServer> {
  const runScript = (action: string) => run('cluster/mysql.sh', [action], { env: { ...process.env, ...variables } });
  const { host, port, caFile, socket } = JSON.parse((await runScript('up')).stdout) as {
    host: string;
    port: number;
    caFile: string;
    socket: string;
  };
  const login = ['--no-defaults', `--socket=${socket}`, '--user=root', '--batch', '--skip-column-names'];
  return {
    host,
    port,
    admin: { user: 'admin', password: 'test-admin-password' },
    ca: await readFile(caFile, 'utf8'),
    query: async (statements) => (await run('mariadb', [...login, '-e', statements])).stdout.split('\n').slice(0, -1),
    stop: async () => {
      await runScript('wipe');
    },
  };
}
