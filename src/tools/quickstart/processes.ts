/** Runs the operator and the kubectl plugin as child processes. */
import { spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { distribution } from '../../entry/distribution.ts';

export const operatorLog: string = join(distribution.logDirectory, 'quickstart.log');

/** Resolves to true if the process succeeds. If `signal` aborts, it stops the process, waits for its exit and throws. */
export async function runProcess(
  command: string,
  args: readonly string[],
  signal: AbortSignal,
  options: SpawnOptions,
): Promise<boolean> {
  signal.throwIfAborted();
  const child = spawn(command, args, options);
  const stop = (): void => void child.kill();
  signal.addEventListener('abort', stop);
  await once(child, 'exit').finally(() => signal.removeEventListener('abort', stop));
  signal.throwIfAborted();
  return child.exitCode === 0;
}

/** Resolves to true if the command of the plugin succeeds within `timeout` milliseconds. */
export function runPlugin(args: readonly string[], signal: AbortSignal, timeout: number): Promise<boolean> {
  const plugin = join(distribution.pluginDirectory, 'kubectl-openstack');
  return runProcess(plugin, args, signal, { stdio: 'inherit', timeout });
}

/** Resolves when the operator exits. Its log is appended to `operatorLog`. */
export async function runOperatorProcess(args: readonly string[], signal: AbortSignal): Promise<void> {
  await mkdir(dirname(operatorLog), { recursive: true });
  const log = await open(operatorLog, 'a');
  try {
    await runProcess(process.execPath, [distribution.operator, ...args], signal, {
      // A credential plugin of the kubeconfig may need the terminal for a prompt.
      stdio: ['inherit', log.fd, 'inherit'],
    });
  } finally {
    await log.close();
  }
}

export async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
