import { expect, it } from 'vitest';
import { restrictedPodSpec } from '../../src/machines/resources/pod-spec.ts';
import { createRenderContext } from '../support/render-context.ts';
import { startContainerProcess } from './container-process.ts';
import { runSubprocess } from './subprocess.ts';

function containerCommand(script: string, restartPolicy?: 'Never'): string[] {
  const container = { name: 'a', image: 'a', user: 1, command: ['/bin/sh', '-c', script], mounts: [] };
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
