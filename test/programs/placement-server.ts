import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';

/** Serves Placement on a free port, which it prints. It treats each client as an administrator. */
const servePlacement = `from wsgiref.simple_server import make_server
from placement.wsgi import init_application
application = init_application()
server = make_server("127.0.0.1", 0, lambda env, start: application({**env, "HTTP_X_AUTH_TOKEN": "admin"}, start))
print(server.server_port, flush=True)
server.serve_forever()
`;

/** Starts the real Placement API of the oldest supported release, with an SQLite database in `folder`. */
export async function startPlacement(folder: string) {
  const database = `connection = sqlite:///${folder}/placement.db\nsync_on_startup = true`;
  writeFileSync(
    join(folder, 'placement.conf'),
    `[DEFAULT]\nuse_stderr = true\n[api]\nauth_strategy = noauth2\n[placement_database]\n${database}\n`,
  );
  const python = pythonPathForRelease(Object.keys(supportedReleases)[0] ?? '');
  const env = { OS_PLACEMENT_CONFIG_DIR: folder };
  const child = spawn(python, ['-c', servePlacement], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const exited = once(child, 'close');
  const port = await new Promise<string>((resolve, reject) => {
    child.stdout.once('data', (chunk: Buffer) => resolve(chunk.toString().trim()));
    child.once('close', () => reject(new Error(`Placement exited: ${log}`)));
  });
  const url = `http://127.0.0.1:${port}`;
  return {
    url,
    /** Returns the parsed response body, or undefined if it is empty. Throws if Placement rejects the request. */
    async request(method: string, path: string, body?: object): Promise<unknown> {
      const headers = { 'Content-Type': 'application/json', 'OpenStack-API-Version': 'placement 1.19' };
      const response = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
      const text = await response.text();
      if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
      return text === '' ? undefined : JSON.parse(text);
    },
    async stop(): Promise<void> {
      child.kill();
      await exited;
    },
  };
}
