/** What the steps of both quickstarts share: the cluster, the flags, and the way to print and run commands. */
import { delimiter, resolve } from 'node:path';
import { parseOperatorFlags, type OperatorFlags } from '../../entry/flags.ts';
import type { KubeClient } from '../../kube/client.ts';
import { UsageError } from '../../runtime/usage-error.ts';
import type { CommonFlags } from './installation.ts';
import { runPlugin } from './processes.ts';
import { exportPluginPath, quote } from './shell.ts';

export interface DeployFlags extends CommonFlags {
  readonly namespace?: string;
  readonly operatorFlags?: string;
}

export interface Session extends DeployFlags {
  readonly client: KubeClient;
  readonly namespace: string;
  /** Aborts when the user interrupts the command, or when the operator cannot run. */
  readonly signal: AbortSignal;
}

export const interruption: Error = new Error('The command was interrupted.');

/** Returns a controller that aborts with `interruption`. */
export function trapInterruptions(): AbortController {
  const stop = new AbortController();
  // Ctrl+C arrives twice, from the terminal and from npm, so the handlers must stay installed.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => stop.abort(interruption));
  return stop;
}

/** Throws if `--operator-flags` is invalid, or contains one of the `fixed` flags, which the quickstart controls. */
export function splitOperatorFlags(text: string, fixed: readonly string[]): { args: string[]; parsed: OperatorFlags } {
  const args = text.split(/\s+/).filter(Boolean);
  const reserved = ['--kubeconfig', ...fixed].find((name) => args.some((arg) => arg.startsWith(name)));
  if (reserved !== undefined) throw new UsageError(`--operator-flags must not contain ${reserved}.`);
  return { args, parsed: parseOperatorFlags(args) };
}

/** Names the context, because the user can switch the current one while the quickstart runs. */
export function runCommand({ context, namespace, signal, timeout }: Session, ...args: string[]): Promise<boolean> {
  return runPlugin([...args, '--context', context, '--namespace', namespace], signal, timeout);
}

/** Formats commands of the plugin, preceded by the environment that they need in a new terminal. */
export function formatCommands({ context, namespace }: Session, commands: readonly string[]): string {
  const files = (process.env['KUBECONFIG'] ?? '').split(delimiter).flatMap((file) => (file ? resolve(file) : []));
  const lines = [
    ...(files.length > 0 ? [`export KUBECONFIG=${quote(files.join(delimiter))}`] : []),
    exportPluginPath,
    ...commands.map((command) => `kubectl openstack ${command} -n ${namespace} --context ${quote(context)}`),
  ];
  return lines.map((line) => `  ${line}\n`).join('');
}

export const printStep = (title: string): void => console.log(`\n==> ${title}`);
