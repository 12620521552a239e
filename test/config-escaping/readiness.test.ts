import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { glance } from '../../src/machines/kinds/glance/index.ts';
import { runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles } from './render.ts';

/** Calls the WSGI application once and prints the HTTP status code. */
const probe = 'import ready; ready.application({}, lambda status, headers: print(status.split()[0]))';

let server: MariaDBTestServer;
let folder: string;
beforeAll(async () => {
  server = await MariaDBTestServer.start('pw');
  await server.query(`CREATE DATABASE glance; GRANT ALL ON glance.* TO glance@'%' IDENTIFIED BY 'pw'`);
  folder = mkdtempSync(join(tmpdir(), 'values-'));
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

/** Returns the status code of Glance's readiness endpoint. `port` replaces the port of the database. */
async function readinessStatus(port?: number): Promise<number> {
  const secrets = {
    'glance-db-password': { password: 'pw' },
    'glance-service-password': { password: 'x', 'cache-key': 'x' },
  };
  const files = await renderConfigFiles({ kind: glance, name: 'glance', secrets }, (text) => {
    const rewritten = text.replaceAll('/etc/glance', folder);
    return port === undefined
      ? server.rewriteForHost(rewritten)
      : rewritten.replaceAll('mariadb.ns.svc:3306', `127.0.0.1:${port}`);
  });
  for (const file of ['glance-api.conf', 'ready.py', 'ready.json'])
    writeFileSync(join(folder, file), files[file] ?? '');
  const command = [process.env['TEST_PYTHON'] ?? '', '-c', probe];
  const { code, stdout, stderr } = await runSubprocess(command, '', { PYTHONPATH: folder });
  if (code !== 0) throw new Error(stderr);
  return Number(stdout);
}

describe('the readiness endpoint', () => {
  it('returns 204 while the database responds', async () => {
    expect(await readinessStatus()).toBe(204);
  });

  it('returns 503 if the database accepts connections but does not respond', async () => {
    const unresponsiveServer = createServer(() => {});
    await new Promise<void>((resolve) => unresponsiveServer.listen(0, '127.0.0.1', resolve));
    expect(await readinessStatus((unresponsiveServer.address() as AddressInfo).port)).toBe(503);
    unresponsiveServer.close();
  });
});
