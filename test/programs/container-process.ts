import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, vi } from 'vitest';

/** Shorter than the ten-minute timeouts of an API, which would otherwise end a hanging shutdown. */
const waitOptions = { timeout: 120_000 };

/** Kills the PID namespace that `unshare --pid --kill-child` has created, and waits until all its processes are gone. */
export async function killPidNamespace(unshare: ChildProcess): Promise<void> {
  if (unshare.exitCode !== null || unshare.signalCode !== null) return;
  const exit = once(unshare, 'exit');
  // A killed unshare exits while the processes still hold their ports. PID 1 exits only after the other processes.
  if (spawnSync('pkill', ['-KILL', '--parent', String(unshare.pid)]).status !== 0) unshare.kill('SIGKILL');
  await exit;
}

/** Runs a command as PID 1 of a new PID namespace, like a container runtime. Kills it when the test ends. */
export function startContainerProcess(command: readonly string[], cwd?: string) {
  const child = spawn('unshare', ['--pid', '--mount-proc', '--kill-child', ...command], { cwd });
  onTestFinished(() => killPidNamespace(child));
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const waitFor = (condition: () => boolean) => vi.waitFor(() => expect(condition(), log).toBe(true), waitOptions);
  return {
    waitFor,
    readLog: () => log,
    countInLog: (text: string) => log.split(text).length - 1,
    waitForLog: (text: string) => waitFor(() => log.includes(text)),
    waitForExit: async (): Promise<number | null> => {
      await waitFor(() => child.exitCode !== null);
      return child.exitCode;
    },
    terminate: (): void => {
      const children = execFileSync('pgrep', ['--parent', String(child.pid)], { encoding: 'utf8' });
      process.kill(Number.parseInt(children), 'SIGTERM');
    },
  };
}
