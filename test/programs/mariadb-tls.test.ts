import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createTestCa } from '../support/certificates.ts';
import { runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';

let server: MariaDBTestServer;
beforeAll(async () => {
  server = await MariaDBTestServer.start('pw');
});
afterAll(() => server.stop());

/** Queries the negotiated TLS version with a client that trusts the CA at `caPath`. */
async function queryTlsVersion(caPath: string) {
  const client = server.clientCommand('admin.cnf');
  return runSubprocess([
    ...client,
    `--ssl-ca=${caPath}`,
    '--skip-column-names',
    '-e',
    "SHOW STATUS LIKE 'Ssl_version'",
  ]);
}

it('the test server does not share its temporary directory with other servers', async () => {
  expect(await server.query('SELECT @@tmpdir')).toEqual([join(server.folder, 'tmp')]);
});

it('only clients that trust the CA of the server can connect over TLS', async () => {
  expect(await queryTlsVersion(join(server.folder, 'etc', 'ca.crt'))).toMatchObject({
    code: 0,
    stdout: 'Ssl_version\tTLSv1.3\n',
  });
  const untrusted = await queryTlsVersion(server.writeConfigFile('other.crt', (await createTestCa()).certificate));
  expect(untrusted).toMatchObject({ code: 1, stderr: expect.stringContaining('TLS/SSL error') as string });
});

it('the server rejects a valid password without TLS', async () => {
  const logIn = (option: string) => runSubprocess([...server.clientCommand('admin.cnf'), option, '-e', 'DO 0']);
  expect(await logIn('--ssl')).toMatchObject({ code: 0 });
  expect((await logIn('--skip-ssl')).stderr).toMatch(/^ERROR (1045|3159) /m);
});
