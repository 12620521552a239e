import { execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { KubeObject } from '../../../src/kube/object.ts';
import { runKubectlPlugin } from '../../support/plugin.ts';
import { toolCacheDir } from '../../support/tools.ts';

interface ClusterInfo {
  readonly kubeconfig: string;
  readonly bin: string;
  /** Path of the containerd socket. */
  readonly containerd: string;
  readonly auditLog: string;
}

/** Returns the paths that are needed to access the running test cluster. */
export function readClusterInfo(): ClusterInfo {
  return JSON.parse(readFileSync(join(toolCacheDir, 'clusters', 'node', 'cluster.json'), 'utf8')) as ClusterInfo;
}

/**
 * Runs kubectl against the test cluster with `input` on stdin, and resolves to its stdout. Rejects with its error
 * output.
 */
export function kubectl(args: readonly string[], input?: string): Promise<string> {
  const { bin, kubeconfig } = readClusterInfo();
  return new Promise((resolve, reject) => {
    const child = execFile(
      join(bin, 'kubectl'),
      ['--kubeconfig', kubeconfig, ...args],
      { maxBuffer: 64 * 1024 * 1024 },
      (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`kubectl ${args.join(' ')}: ${stderr || stdout || error.message}`, { cause: error }));
      },
    );
    child.stdin?.end(input);
  });
}

/** Forwards a local port to `target` while `use` runs. `use` receives the local URL. */
export async function withPortForward<T>(
  namespace: string,
  target: string,
  port: number,
  use: (url: string) => Promise<T>,
): Promise<T> {
  const { bin, kubeconfig } = readClusterInfo();
  const args = ['--kubeconfig', kubeconfig, 'port-forward', '-n', namespace, target, `:${port}`];
  const child = spawn(join(bin, 'kubectl'), args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  const appendOutput = (chunk: Buffer): void => void (output += chunk.toString());
  child.stdout.on('data', appendOutput);
  child.stderr.on('data', appendOutput);
  try {
    const localPort = await waitFor(`kubectl port-forward ${target}`, 20, () =>
      Promise.resolve(/127\.0\.0\.1:(\d+) ->/.exec(output)?.[1]),
    );
    return await use(`http://127.0.0.1:${localPort}`);
  } finally {
    child.kill();
  }
}

export async function getObject(namespace: string, type: string, name: string): Promise<KubeObject | undefined> {
  const text = await kubectl(['get', '-n', namespace, type, name, '-o', 'json', '--ignore-not-found']);
  return text === '' ? undefined : (JSON.parse(text) as KubeObject);
}

export async function listObjects(namespace: string, types: string, ...selectors: string[]): Promise<KubeObject[]> {
  const text = await kubectl(['get', '-n', namespace, types, '-o', 'json', ...selectors]);
  return (JSON.parse(text) as { items: KubeObject[] }).items;
}

export function applyObject(object: object): Promise<string> {
  return kubectl(['apply', '-f', '-'], JSON.stringify(object));
}

/**
 * Multiplies all test timeouts. The timeouts assume an idle host, but on a busy host the Pods may get only a tenth of
 * the CPU time.
 */
const timeoutMultiplier = 4;

/** Returns kubectl's `--timeout` flag, scaled by `timeoutMultiplier`. */
export function kubectlTimeoutFlag(seconds: number): string {
  return `--timeout=${seconds * timeoutMultiplier}s`;
}

/**
 * Calls `poll` until it returns a value other than undefined, null or false, and returns that value.
 * @throws After `seconds` multiplied by `timeoutMultiplier`. The error message contains `description`.
 */
export async function waitFor<T>(
  description: string,
  seconds: number,
  poll: () => Promise<T | undefined | false>,
  intervalMs = 200,
): Promise<NonNullable<T>> {
  const limitSeconds = seconds * timeoutMultiplier;
  const deadline = Date.now() + limitSeconds * 1000;
  for (;;) {
    const result = await poll();
    if (result !== undefined && result !== false && result !== null) return result;
    if (Date.now() > deadline) throw new Error(`timed out after ${limitSeconds} s waiting for ${description}`);
    await pause(intervalMs);
  }
}

/** Runs `kubectl openstack` in a namespace of the test cluster. Returns and throws like `runKubectlPlugin`. */
export function runPluginIn(namespace: string, ...args: readonly string[]): Promise<string> {
  return runKubectlPlugin(readClusterInfo().kubeconfig, ...args, '-n', namespace);
}
