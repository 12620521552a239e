import { spawn, type ChildProcess } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { toolCacheDir } from './tools.ts';

const pluginPath = join(import.meta.dirname, '..', '..', 'bin', 'kubectl-openstack');
/**
 * The directory that contains kubectl. It is added to the PATH of the `kubectl openstack` plugin, which runs kubectl for
 * some commands.
 */
const kubectlDir = join(toolCacheDir, 'bin');

/**
 * Runs `kubectl openstack` and returns its standard output. Unready resources do not count as a failure. Throws if the
 * plugin is killed or exits with code 3 or higher.
 */
export async function runKubectlPlugin(kubeconfig: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await spawnKubectlPlugin(kubeconfig, ...args).exited;
  if (code !== null && code < 3) return stdout;
  throw new Error(`kubectl openstack ${args.join(' ')}: ${stderr}`);
}

export interface PluginResult {
  /** The exit code, or null if a signal killed the process. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export function spawnKubectlPlugin(kubeconfig: string, ...args: readonly string[]) {
  return spawnKubectlPluginWithInput(kubeconfig, args);
}

export function spawnKubectlPluginWithInput(
  kubeconfig: string,
  args: readonly string[],
  input?: string,
): { readonly child: ChildProcess; readonly exited: Promise<PluginResult> } {
  const env = { ...process.env, PATH: [kubectlDir, process.env['PATH']].join(delimiter) };
  const child = spawn(pluginPath, ['--kubeconfig', kubeconfig, ...args], { env });
  child.stdin.end(input);
  const code = new Promise<number | null>((resolve, reject) => child.once('exit', resolve).once('error', reject));
  const exited = Promise.all([code, text(child.stdout), text(child.stderr)]).then(([exitCode, stdout, stderr]) => ({
    code: exitCode,
    stdout,
    stderr,
  }));
  return { child, exited };
}
