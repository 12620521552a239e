import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { anAuthority } from '../support/certificates.ts';
import { run } from './program.ts';
import { Server } from './server.ts';

let server: Server;
beforeAll(async () => {
  server = await Server.start('pw');
});
afterAll(() => server.stop());

/** By which TLS a client that trusts this authority is answered. */
async function spoken(authority: string) {
  const client = server.client('admin.cnf');
  return run([...client, `--ssl-ca=${authority}`, '--skip-column-names', '-e', "SHOW STATUS LIKE 'Ssl_version'"]);
}

it('is spoken with clients that trust the authority of this server, and with no others', async () => {
  expect(await spoken(join(server.folder, 'etc', 'ca.crt'))).toMatchObject({
    code: 0,
    stdout: 'Ssl_version\tTLSv1.3\n',
  });
  const other = await spoken(server.write('other.crt', (await anAuthority()).certificate));
  expect(other).toMatchObject({ code: 1, stderr: expect.stringContaining('TLS/SSL error') as string });
});
