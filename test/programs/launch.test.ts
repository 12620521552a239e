import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { waitForServersScript } from '../../src/machines/resources/pods/launch.ts';
import { restrictedPodSpec } from '../../src/machines/resources/pods/pod-spec.ts';
import { createRenderContext } from '../support/render-context.ts';
import { startContainerProcess } from './container-process.ts';
import { runSubprocess } from './subprocess.ts';

function containerCommand(script: string, restartPolicy?: 'Never', servers: string[] = []): string[] {
  const container = { name: 'a', image: 'a', user: 1, command: ['/bin/sh', '-c', script], mounts: [], servers };
  return restrictedPodSpec(createRenderContext({}), container, restartPolicy).containers[0]?.command ?? [];
}

it('raises a low soft open-file limit, within the hard limit', async () => {
  const command = ['prlimit', '--nofile=1024:4096', ...containerCommand('ulimit -Sn; ulimit -Hn')];
  expect(await runSubprocess(command)).toMatchObject({ code: 0, stdout: '4096\n4096\n' });
});

it.each([524_288, 1_073_741_816])('lowers an open-file limit of %i', async (hard) => {
  // A test cannot raise its hard limit, so a function replaces the builtin.
  const ulimit = `ulimit() { if [ "$1" = -Hn ]; then echo ${hard}; else printf '%s ' "$@"; fi; }\n`;
  const command = containerCommand('true');
  expect(await runSubprocess(command.with(2, ulimit + command[2]))).toMatchObject({ code: 0, stdout: '-n 65536 ' });
});

it('stops a server that has not installed a SIGTERM handler yet', async () => {
  const container = startContainerProcess(containerCommand('echo starting; exec sleep infinity'));
  await container.waitForLog('starting');
  container.terminate();
  expect(await container.waitForExit()).toBe(143);
});

it('runs the program of a Job as PID 1, so that SIGTERM does not interrupt it', async () => {
  expect(await startContainerProcess(containerCommand('kill -TERM 1 $$; exit 7', 'Never')).waitForExit()).toBe(7);
});

it('starts a server in an image without dumb-init', async () => {
  const command = containerCommand('exit 7').with(0, '/bin/sh');
  expect(await runSubprocess(command, '', { PATH: '/nonexistent' })).toMatchObject({ code: 7 });
});

/** Starts a Job container whose server refuses connections, and waits until its first attempt has failed. */
async function startJobBeforeServer() {
  // The first listener reserves the port number. The container connects to another loopback address.
  const [reservation, server] = [createServer().listen(0, '127.0.0.1'), createServer((socket) => socket.end())];
  onTestFinished(() => [reservation, server].forEach((each) => each.close()));
  await once(reservation, 'listening');
  const { port } = reservation.address() as AddressInfo;
  const command = containerCommand(`bash -c ': <>/dev/tcp/127.0.0.2/${port}'`, 'Never', [`127.0.0.2:${port}`]);
  const container = startContainerProcess(command.with(2, command[2]!.replace('do sleep', 'do echo refused; sleep')));
  await container.waitForLog('refused');
  return { container, startServer: () => server.listen(port, '127.0.0.2') };
}

it('completes a Job that connects only once, although its server refuses the first connections', async () => {
  const { container, startServer } = await startJobBeforeServer();
  startServer();
  expect(await container.waitForExit()).toBe(0);
});

it('stops a container that is still waiting for its server', async () => {
  const { container } = await startJobBeforeServer();
  container.terminate();
  expect(await container.waitForExit()).toBe(143);
});

it('names an unreachable server and continues after the time limit', async () => {
  const result = await runSubprocess(['sh', '-ec', `${waitForServersScript}wait_for_servers 1 127.0.0.1:1; exit 7`]);
  expect(result).toMatchObject({ code: 7, stderr: expect.stringContaining('127.0.0.1:1 ') });
});
