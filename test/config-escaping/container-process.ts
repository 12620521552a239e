import { execFileSync, spawn } from 'node:child_process';
import { expect, onTestFinished, vi } from 'vitest';

/** Shorter than the ten-minute timeouts of an API, which would otherwise end a hanging shutdown. */
const waitOptions = { timeout: 120_000 };

/** Runs a command as PID 1 of a new PID namespace, like a container runtime. Kills it when the test ends. */
export function startContainerProcess(command: readonly string[], cwd?: string) {
  const child = spawn('unshare', ['--pid', '--mount-proc', '--kill-child', ...command], { cwd });
  onTestFinished(() => void child.kill('SIGKILL'));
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
