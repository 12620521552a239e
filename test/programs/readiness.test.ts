import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { barbican } from '../../src/machines/openstack/kinds/barbican/index.ts';
import { projectKeysScript } from '../../src/machines/openstack/kinds/barbican/kek.ts';
import { glance } from '../../src/machines/openstack/kinds/glance/index.ts';
import { runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles, renderJobContainer, type ResourceFixture, type HostPathRewriter } from './render.ts';
import { hostProgram } from '../support/programs.ts';
import { listUwsgiEnv } from '../support/projected-files.ts';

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

/** Writes the files of a service to `folder`, and calls the readiness application with the settings of its API. */
async function runProbeOf(fixture: ResourceFixture, rewriteAddresses: HostPathRewriter) {
  const rewrite = (text: string) => rewriteAddresses(text.replaceAll(`/etc/${fixture.name}`, folder));
  for (const [file, text] of Object.entries(await renderConfigFiles(fixture, rewrite)))
    writeFileSync(join(folder, file), text);
  const { command } = await renderJobContainer(fixture, 'api', rewrite);
  const env = { ...listUwsgiEnv({ command }), PYTHONPATH: command[command.indexOf('--pythonpath') + 1] ?? '' };
  return runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', probe], '', env);
}

/** Returns the status code of Glance's readiness endpoint. `port` replaces the port of the database. */
async function readinessStatus(port?: number): Promise<number> {
  const secrets = {
    'glance-db-password': { password: 'pw' },
    'glance-service-password': { password: 'x', 'cache-key': 'x' },
    'glance-app-credential': { password: 'x' },
  };
  const { code, stdout, stderr } = await runProbeOf({ kind: glance, name: 'glance', secrets }, (text) =>
    port === undefined ? server.rewriteForHost(text) : text.replaceAll('mariadb.ns.svc:3306', `127.0.0.1:${port}`),
  );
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

describe("Barbican's project keys", () => {
  const python = process.env['TEST_PYTHON'] ?? '';
  const [oldKey = '', newKey = '', lostKey = ''] = [1, 2, 3].map(
    (byte) => `${Buffer.alloc(32, byte).toString('base64url')}=`,
  );

  /** Replaces the project keys with one for each given KEK. The project of the first one is `project0`. */
  async function storeProjectKeys(...keks: string[]): Promise<void> {
    const encrypt =
      'import sys; from cryptography.fernet import Fernet; print(*(Fernet(k).encrypt(b"x").decode() for k in sys.argv[1:]))';
    const tokens = (await runSubprocess([python, '-c', encrypt, ...keks])).stdout.trim().split(' ');
    await server.query(`CREATE OR REPLACE DATABASE barbican; GRANT ALL ON barbican.* TO barbican@'%' IDENTIFIED BY 'pw'; USE barbican;
      CREATE TABLE projects AS SELECT seq AS id, CONCAT('project', seq) AS external_id FROM seq_0_to_9;
      CREATE TABLE kek_data (id INT, project_id INT, deleted BOOL, plugin_meta TEXT);
      INSERT INTO kek_data VALUES (9, 9, 0, NULL), ${tokens.map((token, id) => `(${id}, ${id}, 0, '${token}')`).join(', ')}`);
  }

  function runProbe(keys: Record<string, string>) {
    const secrets = {
      'barbican-db-password': { password: 'pw' },
      'barbican-service-password': { password: 'x', 'cache-key': 'x' },
      'barbican-app-credential': { password: 'x' },
      'barbican-kek': keys,
    };
    for (const [file, text] of Object.entries(keys)) writeFileSync(join(folder, file), text);
    return runProbeOf({ kind: barbican, name: 'barbican', secrets }, server.rewriteForHost);
  }

  async function rewrap() {
    await runProbe({ kek: newKey, 'old-kek': oldKey });
    return runSubprocess([
      python,
      hostProgram(projectKeysScript),
      folder,
      '--config-file',
      join(folder, 'barbican.conf'),
    ]);
  }

  it('stop the API if no configured key decrypts one of them, or if a key is malformed', async () => {
    await storeProjectKeys(newKey, oldKey);
    expect(await runProbe({ kek: newKey, 'old-kek': oldKey })).toMatchObject({ code: 0, stdout: '204\n' });
    expect(await runProbe({ kek: newKey })).toEqual({
      code: 22,
      stdout: '',
      stderr: expect.stringMatching(/1 of 2 .* project1\b/),
    });
    expect(await runProbe({ kek: 'ab'.repeat(32) })).toMatchObject({
      code: 22,
      stderr: expect.stringContaining('base64'),
    });
  });

  it('need only the new key after a re-encryption that resumes an interrupted one', async () => {
    await storeProjectKeys(newKey, oldKey, oldKey);
    expect(await rewrap()).toMatchObject({ code: 0, stderr: '' });
    expect(await runProbe({ kek: newKey })).toMatchObject({ code: 0, stdout: '204\n' });
  });

  it('fail the re-encryption if neither key decrypts one of them', async () => {
    await storeProjectKeys(oldKey, lostKey, oldKey);
    expect(await rewrap()).toMatchObject({ code: 1, stderr: expect.stringMatching(/1 of 3 .* project1\b/) });
  });
});
