import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, dirname, resolve } from 'node:path';
import { expect, onTestFailed, onTestFinished, vi } from 'vitest';
import { kubectlPath } from './sandbox.ts';

export interface RunningCommand {
  /** The exit code, and the standard output mixed with the standard error. */
  readonly result: Promise<{ code: number | null; output: string }>;
  readonly pressCtrlC: () => RunningCommand['result'];
  /** Resolves to the first match in the output. Rejects if the command exits without one. */
  readonly waitFor: (pattern: RegExp) => Promise<string>;
}

/**
 * Starts a shell command in its own process group, as a terminal does, with kubectl and the plugin of this checkout. The
 * end of the test interrupts it.
 */
export function startCommand(line: string, { kubeconfig }: { readonly kubeconfig: string }, cwd = '.'): RunningCommand {
  const PATH = [resolve('bin'), dirname(kubectlPath), process.env['PATH']].join(delimiter);
  const env = { ...process.env, PATH, KUBECONFIG: kubeconfig };
  const child = spawn('bash', ['-o', 'pipefail', '-c', line], { cwd, env, detached: true });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  const result = once(child, 'close').then(() => ({ code: child.exitCode, output }));
  const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null;
  const pressCtrlC = () => {
    if (!hasExited()) process.kill(-child.pid!, 'SIGINT');
    return result;
  };
  onTestFailed(() => console.log(`$ ${line}\n${output}`));
  onTestFinished(async () => {
    await pressCtrlC();
  });
  const waitFor = async (pattern: RegExp): Promise<string> => {
    await vi.waitUntil(() => pattern.test(output) || hasExited(), { timeout: 600_000, interval: 500 });
    expect(output).toMatch(pattern);
    return pattern.exec(output)![0];
  };
  return { result, pressCtrlC, waitFor };
}
