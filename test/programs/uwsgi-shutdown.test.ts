import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { kollaVenvPath } from '../../src/machines/openstack/pods/service-container.ts';
import { renderUwsgiConfig, uwsgiContainerOptions } from '../../src/machines/openstack/service/uwsgi.ts';
import { withConnectionDraining } from '../../src/machines/resources/pods/connection-draining.ts';
import { restrictedPodSpec } from '../../src/machines/resources/pods/pod-spec.ts';
import { apiCertificateDirectory } from '../../src/machines/openstack/tls/api-tls.ts';
import { createRenderContext } from '../support/render-context.ts';
import { startContainerProcess } from './container-process.ts';
import { reservePort } from './reserve-port.ts';
import { hostCommand } from '../support/programs.ts';

const servers = [
  { name: 'threads', hasTls: false },
  { name: 'threads and the TLS router', hasTls: true },
  { name: 'forked workers and the TLS router', hasTls: true, isSingleThreaded: true },
  { name: 'large transfers', hasTls: false, handlesLargeTransfers: true },
  { name: 'large transfers over TLS', hasTls: true, handlesLargeTransfers: true },
] as const;

const echoApplication = `
def application(environ, start_response):
    print("request started", flush=True)
    body = environ["wsgi.input"].read(4)
    start_response("200 OK", [("Content-Length", "4")])
    return [body]
`;
const requestHead = 'PUT / HTTP/1.1\r\nHost: api\r\nConnection: keep-alive\r\nContent-Length: 4\r\n\r\n';

let venv: string;
beforeAll(() => {
  const requirements = join(import.meta.dirname, 'uwsgi-requirements.txt');
  venv = dirname(dirname(execFileSync('bash', ['cluster/python.sh', requirements], { encoding: 'utf8' })));
});

/** Runs the container of an API on a loopback port. `onLoad` is Python source that runs as the application loads. */
async function startApi(server: (typeof servers)[number], onLoad = '', ...extraArguments: string[]) {
  const [directory, port] = [mkdtempSync(join(tmpdir(), 'uwsgi-')), await reservePort()];
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const forHost = (text: string) =>
    text
      .replaceAll('/tmp/uwsgi.sock', 'uwsgi.sock')
      .replaceAll(kollaVenvPath, venv)
      .replaceAll(apiCertificateDirectory, directory)
      .replace(/0\.0\.0\.0:\d+/, `127.0.0.1:${port}`)
      .replace(/(http-headers-timeout =) \d+/, '$1 4');
  const spec = server.hasTls ? ({ tls: { mode: 'Required' } } as const) : {};
  const files = {
    'uwsgi.ini': renderUwsgiConfig(createRenderContext(), { ...server, module: 'app:application', port: 5000 }, spec),
    'app.py': [`import atexit, signal, time\n${onLoad}`, echoApplication],
  };
  for (const [name, parts] of Object.entries(files))
    writeFileSync(join(directory, name), forHost(parts.filter((part) => typeof part === 'string').join('')));
  const newCertificate = 'req -x509 -newkey ed25519 -nodes -keyout tls.key -out tls.crt -subj /CN=api';
  execFileSync('openssl', newCertificate.split(' '), { cwd: directory, stdio: 'pipe' });

  const scope = createRenderContext({ spec });
  const options = uwsgiContainerOptions(scope, {
    component: 'api',
    container: 'api',
    directory,
    port: 5000,
    healthPaths: { startupPath: '/' },
    workers: { minimum: 2, memoryMiB: 1 },
  });
  const pod = restrictedPodSpec(scope, { ...options, name: 'api', image: 'api', user: 1, ports: { api: port } });
  const { command = [], lifecycle } = withConnectionDraining(pod, 600).containers[0] ?? {};
  const api = startContainerProcess(
    [...hostCommand(command, forHost), '--hook-accepting', 'print:serving', ...extraArguments],
    directory,
  );
  const open = async (): Promise<Socket> => {
    await api.waitForLog('serving');
    const address = { host: '127.0.0.1', port, allowHalfOpen: true };
    const socket = server.hasTls ? connectTls({ ...address, rejectUnauthorized: false }) : connect(address);
    onTestFinished(() => void socket.destroy());
    await once(socket, server.hasTls ? 'secureConnect' : 'connect');
    // The server may reset an idle connection.
    return socket.on('error', () => {}).resume();
  };
  return {
    ...api,
    open,
    /** Runs the preStop hook without its initial delay. */
    drain: () => startContainerProcess(lifecycle?.preStop?.exec?.command?.with(4, '0') ?? []).waitForExit(),
    /** Starts a request. The returned function sends its body and waits for the response. */
    startRequest: async () => {
      let response = '';
      const socket = (await open()).on('data', (chunk: Buffer) => (response += chunk.toString()));
      socket.write(requestHead);
      await api.waitForLog('request started');
      return async (): Promise<void> => {
        socket.write('body');
        await api.waitFor(() => /^HTTP\/1.1 200.*body$/s.test(response));
      };
    },
  };
}

describe.each(servers)('An API with $name', (server) => {
  it('exits on SIGTERM before the application loads', async () => {
    const api = await startApi(server, '', '--hook-pre-jail', 'wait_for_file:resume');
    await api.waitForLog('wait_for_file');
    api.terminate();
    expect(await api.waitForExit()).toBe(15);
  });

  it('exits on SIGTERM while the application loads', async () => {
    const api = await startApi(server, 'print("still loading", flush=True); time.sleep(3600)');
    await api.waitForLog('still loading');
    api.terminate();
    await api.waitForExit();
  });

  it('exits if the application fails to load', async () => {
    expect(await (await startApi(server, 'raise ImportError')).waitForExit()).toBe(22);
  });

  it('drains and exits while clients keep idle connections open', async () => {
    const api = await startApi(server);
    await (
      await api.startRequest()
    )();
    await api.open();
    expect(await api.drain()).toBe(0);
    api.terminate();
    expect(await api.waitForExit()).toBe(0);
  });

  it('finishes a request in flight, and then runs the cleanup of the application', async () => {
    const api = await startApi(server, 'atexit.register(print, "cleaned up", flush=True)');
    const finishRequest = await api.startRequest();
    api.terminate();
    await api.waitForLog('Gracefully killing worker');
    await finishRequest();
    await api.waitForLog('cleaned up');
    expect(await api.waitForExit()).toBe(0);
  });
});

it.each([servers[1], servers[4]])(
  'An API with $name keeps a paused upload that outlasts an idle connection',
  async (server) => {
    const api = await startApi(server);
    const finishRequest = await api.startRequest();
    const idle = await api.open();
    await api.waitFor(() => idle.readableEnded || idle.destroyed);
    await finishRequest();
  },
);

it('An API keeps its shutdown signals from the application', async () => {
  const onLoad =
    'signal.signal(signal.SIGHUP, print); print("replaced:", signal.getsignal(signal.SIGHUP) is print, flush=True)';
  await (await startApi(servers[0], onLoad)).waitForLog('replaced: False');
});

it('An API exits although the cleanup of the application is slow', async () => {
  const api = await startApi(servers[0], 'atexit.register(time.sleep, 3600)');
  await (
    await api.startRequest()
  )();
  api.terminate();
  expect(await api.waitForExit()).toBe(0);
});
