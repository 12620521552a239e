/** Runs HAProxy with the operator's configuration in front of the state server of the Galera agent. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { mariadbFixture } from './mariadb-server.ts';
import { renderConfigFiles } from './render.ts';
import { reservePort } from './reserve-port.ts';

const waitOptions = { timeout: 60_000 };

/**
 * Serves the state of a writer, which resigns on SIGUSR1 and is elected on SIGUSR2. Prints a dot when it listens, and for
 * each request.
 */
const agentProgram = `import os, signal, sys
import galera_agent as agent
agent.StateServer.tls_directory = "."
agent.publish_role(writer=True)
server = agent.StateServer(("127.0.0.1", int(sys.argv[1])), agent.StateHandler)
respond = agent.StateHandler.do_GET
agent.StateHandler.do_GET = lambda self: (os.write(1, b"."), respond(self))
agent.HEALTH_CHECK_HOLD_SECONDS = 600
signal.signal(signal.SIGUSR1, lambda *_: agent.publish_role(writer=False))
signal.signal(signal.SIGUSR2, lambda *_: agent.publish_role(writer=True))
os.write(1, b".")
server.serve_forever()`;

async function startProxy({ isTrusted = true } = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'galera-proxy-'));
  const [proxyPort, healthPort, agentPort, databasePort] = [
    await reservePort(),
    await reservePort(),
    await reservePort(),
    await reservePort(),
  ];
  const certificate = await issueTestTlsSecretData(await createTestCa(), ['localhost']);
  const trusted = isTrusted ? certificate : await issueTestTlsSecretData(await createTestCa(), ['localhost']);
  const rewriteForHost = (text: string): string =>
    text
      .replace(/"m-0\..*"/, `127.0.0.1:${databasePort}`)
      .replaceAll(/ +server m-[1-4] .*\n/g, '')
      .replace('0.0.0.0:3306', `127.0.0.1:${proxyPort}`)
      .replace('0.0.0.0:8404', `127.0.0.1:${healthPort}`)
      .replaceAll('4569', String(agentPort))
      .replace('/etc/members.crt', join(cwd, 'ca.crt'));
  const fixture = { ...mariadbFixture('m', 'password'), spec: { galeraEnabled: true, replicas: 3 } };
  const config = await renderConfigFiles(fixture, rewriteForHost, 'proxy-config');
  for (const [name, text] of Object.entries({ ...certificate, 'ca.crt': trusted['ca.crt'] ?? '', ...config }))
    writeFileSync(join(cwd, name), text);

  const database = createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(databasePort);
  const env = { ...process.env, PYTHONPATH: join(process.cwd(), 'src/machines/openstack/kinds/mariadb/scripts') };
  const agent = spawn('python3', ['-Bc', agentProgram, String(agentPort)], { cwd, env });
  await once(agent.stdout, 'data');
  const proxy = spawn('/usr/sbin/haproxy', ['-db', '-f', 'haproxy.cfg'], { cwd });
  let log = '';
  proxy.stderr.on('data', (chunk) => (log += String(chunk)));
  onTestFinished(() => {
    for (const child of [agent, proxy]) child.kill('SIGKILL');
    database.close();
    rmSync(cwd, { recursive: true });
  });
  const isReady = async () => (await fetch(`http://127.0.0.1:${healthPort}/ready`)).ok;
  const openSession = async () => {
    await expect.poll(isReady, waitOptions).toBe(true);
    // HAProxy tolerates no failure until the first check has passed.
    for (let count = 0; count < 2; count++) await once(agent.stdout, 'data');
    const session = connect(proxyPort, '127.0.0.1').on('error', () => {});
    session.write('query');
    await once(session, 'data');
    return session;
  };
  return { agent, isReady, openSession, readLog: () => log };
}

it('keeps the sessions of a writer whose node is too slow to respond for four seconds', async () => {
  const { agent, openSession, readLog } = await startProxy();
  const session = await openSession();
  agent.kill('SIGSTOP');
  await sleep(4000);
  agent.kill('SIGCONT');
  await sleep(1000);
  expect(session.closed, readLog()).toBe(false);
});

it.each([
  { event: 'resigns', signal: 'SIGUSR1', reason: /Layer7 wrong status/ },
  { event: 'exits', signal: 'SIGKILL', reason: /Layer4 connection problem/ },
  { event: 'hangs', signal: 'SIGSTOP', reason: /Layer6 timeout/ },
] as const)('closes the sessions of a writer that $event, and logs the reason', async ({ signal, reason }) => {
  const { agent, openSession, readLog } = await startProxy();
  const session = await openSession();
  agent.kill(signal);
  await expect.poll(() => session.closed, waitOptions).toBe(true);
  await expect.poll(readLog, waitOptions).toMatch(reason);
});

it('holds the check of a member that is down, and passes it when the member is elected', async () => {
  const { agent, isReady, openSession, readLog } = await startProxy();
  await openSession();
  agent.kill('SIGUSR1');
  await expect.poll(isReady, waitOptions).toBe(false);
  await once(agent.stdout, 'data');
  await sleep(500);
  agent.kill('SIGUSR2');
  await expect.poll(readLog, waitOptions).toMatch(/is UP.*check duration: ([5-9]\d\d|\d{4})ms/);
});

it('sends no client to a member whose certificate is from another CA', async () => {
  const { isReady, readLog } = await startProxy({ isTrusted: false });
  await expect.poll(readLog, waitOptions).toMatch(/is DOWN.*SSL handshake failure/);
  expect(await isReady()).toBe(false);
});
