import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { glance } from '../../src/machines/glance.ts';
import { run } from './program.ts';
import { Server } from './server.ts';
import { filesOf } from './written.ts';

/** Glance's file in the image, with one application for all that it has. */
const ofImage = `[composite:glance-api-keystone]
paste.composite_factory = glance.api:root_app_factory
/ = api

[app:api]
paste.app_factory = glance.api:made
`;

/** As glance-api loads and serves its application; one request for readiness, and others while it is waited for. */
const serve = `
import eventlet
eventlet.patcher.monkey_patch()
import http.client, json, sys, types
import paste.urlmap
from eventlet import wsgi
from paste.deploy import loadapp

api = types.ModuleType("glance.api")
api.root_app_factory = lambda loader, conf, **paths: paste.urlmap.urlmap_factory(loader, conf, **paths)
def answer(environ, start_response):
    start_response("200 OK", [])
    return [environ["PATH_INFO"].encode()]
api.made = lambda conf: answer
sys.modules.update({"glance": types.ModuleType("glance"), "glance.api": api})

listener = eventlet.listen(("127.0.0.1", 0))
eventlet.spawn(wsgi.server, listener, loadapp("config:" + sys.argv[1], name="glance-api-keystone"), log_output=False)

def ask(path):
    connection = http.client.HTTPConnection(*listener.getsockname())
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.read().decode()

ready = eventlet.spawn(ask, "/readyz")
eventlet.sleep(0)
path = ask("/v2/images")
is_open = not ready.dead
print(json.dumps({"ready": ready.wait()[0], "path": path, "isFirst": is_open}))
`;

let server: Server;
let folder: string;
beforeAll(async () => {
  server = await Server.start('pw');
  await server.query(`CREATE DATABASE glance; GRANT ALL ON glance.* TO glance@'%' IDENTIFIED BY 'pw'`);
  folder = mkdtempSync(join(tmpdir(), 'values-'));
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

/** What Glance answers whose database is at this port. */
async function asked(port?: number): Promise<unknown> {
  const secrets = {
    'glance-db-password': { password: 'pw' },
    'glance-service-password': { password: 'x', 'cache-key': 'x' },
  };
  const files = await filesOf({ kind: glance, name: 'glance', secrets }, (text) => {
    const placed = text.replaceAll(/\/etc\/(glance|ready)/g, folder);
    return port === undefined ? server.place(placed) : placed.replaceAll('mariadb.ns.svc:3306', `127.0.0.1:${port}`);
  });
  for (const file of ['glance-api.conf', 'ready.py', 'paste.ini']) writeFileSync(join(folder, file), files[file] ?? '');
  writeFileSync(join(folder, 'glance-api-paste.ini'), ofImage);
  const command = [process.env['TEST_PYTHON'] ?? '', '-c', serve, join(folder, 'paste.ini')];
  const { code, stdout, stderr } = await run(command, '', { PYTHONPATH: folder });
  if (code !== 0) throw new Error(stderr);
  return JSON.parse(stdout);
}

describe('Glance under eventlet', () => {
  const path = [200, '/v2/images'];

  it('is ready while its database answers, and serves what the image has', async () => {
    expect(await asked()).toMatchObject({ ready: 204, path });
  });

  it('is not ready while its database is silent, and answers others meanwhile', async () => {
    const silent = createServer(() => {});
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    expect(await asked((silent.address() as AddressInfo).port)).toEqual({ ready: 503, path, isFirst: true });
    silent.close();
  });
});
