/** Runs the certificate reload through the launcher, as a container does, but without its pauses. */
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { launchCommand } from '../../src/machines/resources/pods/launch.ts';
import { withCertificateReload, type CertificateReload } from '../../src/machines/openstack/tls/certificate-reload.ts';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { startContainerProcess } from './container-process.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { reservePort } from './reserve-port.ts';
import { hostCommand } from '../support/programs.ts';

const ca = await createTestCa();
const issue = (notAfter?: number) => issueTestTlsSecretData(ca, ['localhost'], notAfter);

/** Creates a directory whose files change atomically, like those of a Secret volume. The first certificate has expired. */
async function createVolume() {
  const root = mkdtempSync(join(tmpdir(), 'reload-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'data');
  const mount = (files: Record<string, string>): void => {
    const version = mkdtempSync(join(root, 'version-'));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(version, name), text);
    symlinkSync(version, `${directory}.new`);
    renameSync(`${directory}.new`, directory);
  };
  mount(await issue(Date.UTC(2021, 0, 1)));
  return { directory, mount };
}

/** Starts the shell command `server` and waits until it logs "listening". The first member restarts after two failures. */
async function start(server: string, reload: CertificateReload, pod = 'db-0') {
  const { prelude = '', env } = withCertificateReload({
    ...reload,
    name: '',
    image: '',
    user: 0,
    command: [],
    mounts: [],
  });
  const faster = (text: string) => text.replace('sleep 20', 'sleep 0.1').replace('30 + 30', '2 + 2');
  const command = hostCommand(
    launchCommand('direct', ['sh', '-c', server], [], false, `hostname ${pod}\n${prelude}`),
    faster,
  );
  // A server may listen on only the second address of a dual-stack Pod.
  const variables = ['POD_IPS=127.0.0.2,127.0.0.1', `TLS_LISTENERS=${env?.['TLS_LISTENERS'] as string}`];
  // `timeout` is the init process.
  const container = startContainerProcess(['--uts', 'timeout', '600', 'env', ...variables, ...command]);
  await container.waitForLog('listening');
  return container;
}

async function startMemcached(listener: Partial<CertificateReload['tlsListeners'][number]>, pod?: string) {
  const [{ directory, mount }, port] = [await createVolume(), await reservePort()];
  const tls = `ssl_chain_cert=${directory}/tls.crt,ssl_key=${directory}/tls.key`;
  const server = `exec memcached -vv -u root -l 127.0.0.1 -p ${port} --enable-ssl -o ${tls}`;
  return { mount, ...(await start(server, { tlsListeners: [{ port, directory, ...listener }] }, pod)) };
}

it('reloads Memcached, and neither reloads nor restarts it while the key does not match', async () => {
  const { mount, waitFor, countInLog, waitForLog } = await startMemcached({ protocol: 'memcached' });
  mount({ ...(await issue()), 'tls.key': ca.key });
  await waitFor(() => countInLog('no valid key pair') > 2);
  expect(countInLog('refresh_certs')).toBe(0);
  mount(await issue());
  await waitForLog('Verified');
});

it.each([
  ['db-0', 2],
  ['db-1', 4],
])('stops the server of %s after %i handshakes with the old certificate', async (pod, attempts) => {
  const { mount, waitForExit, countInLog, readLog } = await startMemcached({}, pod);
  mount(await issue());
  await waitForExit();
  expect(countInLog('Verified')).toBe(0);
  expect(
    readLog()
      .split('Restarting')[0]
      ?.match(/Waiting for/g),
  ).toHaveLength(attempts);
});

it('does not stop a server that has not opened its port yet', async () => {
  const { mount, waitFor, countInLog } = await startMemcached({ port: await reservePort() });
  mount(await issue());
  await waitFor(() => countInLog('does not respond') > 2);
  expect(countInLog('Restarting')).toBe(0);
});

it('reloads the Galera agent', async () => {
  const [{ directory, mount }, port] = [await createVolume(), await reservePort()];
  const program = `from galera_agent import *
server = StateServer(("127.0.0.1", ${port}), StateHandler)
server.tls_directory = "${directory}"
print("listening", flush=True)
server.serve_forever()`;
  const server = `cd src/machines/openstack/kinds/mariadb/scripts; exec python3 -Bc '${program}'`;
  const { waitFor, countInLog } = await start(server, { tlsListeners: [{ port, directory }] });
  for (const renewals of [1, 2]) {
    mount(await issue());
    await waitFor(() => countInLog('Verified') === renewals);
  }
});

it('reloads MariaDB', async () => {
  const server = await MariaDBTestServer.start('password');
  onTestFinished(() => server.stop());
  const { waitForLog } = await start('echo listening; exec sleep infinity', {
    tlsListeners: [
      { protocol: 'mysql', port: Number(server.rewriteForHost('3306')), directory: join(server.folder, 'etc') },
    ],
    reloadCommand: [...server.clientCommand('local.cnf'), '--execute', 'FLUSH SSL'],
  });
  for (const [file, text] of Object.entries(await issue(Date.UTC(2077, 0, 1)))) server.writeConfigFile(file, text);
  await waitForLog('Verified');
  expect(await server.query("SHOW STATUS LIKE 'Ssl_server_not_after'")).toEqual([expect.stringContaining('2077')]);
});
