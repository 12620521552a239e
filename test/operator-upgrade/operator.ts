import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { OperatorVersion } from './version.ts';

/** Runs one version of the operator as a child process, with leader election as in its Deployment. */
export class VersionedOperatorProcess {
  readonly version: OperatorVersion;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #output = '';

  constructor(version: OperatorVersion, kubeconfig: string, flags: readonly string[]) {
    this.version = version;
    const args = ['--kubeconfig', kubeconfig, '--http-port', '0', '--log-format', 'json', ...flags];
    // Versions up to 0.3.0 start from `src/main.ts`.
    const oldEntry = join(version.folder, 'src/main.ts');
    const entry = existsSync(oldEntry) ? oldEntry : join(version.folder, 'src/entry/operator.ts');
    this.#child = spawn(process.execPath, [entry, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#exited = once(this.#child, 'exit');
    const appendOutput = (chunk: Buffer): void => void (this.#output += chunk.toString());
    this.#child.stdout?.on('data', appendOutput);
    this.#child.stderr?.on('data', appendOutput);
  }

  get output(): string {
    return this.#output;
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Returns true if the caches are synced. The process may be the leader or a standby. */
  async isReady(): Promise<boolean> {
    return this.#url !== undefined && (await fetch(`${this.#url}/readyz`)).ok;
  }

  /** The part of the Lease's `holderIdentity` that identifies this process. */
  get leaseIdentityPart(): string {
    return `_${this.#child.pid}_`;
  }

  /** The log lines that report an error or belong to a stack trace. */
  get errors(): string[] {
    return this.#output.split('\n').filter((line) => /"level":"(error|fatal)"/.test(line) || /^\s+at /.test(line));
  }

  /** Returns true if the operator is idle and each controller has run at least the number of reconciles in `counts`. */
  async hasReconciled(counts: ReadonlyMap<string, number>): Promise<boolean> {
    const metrics = await this.#fetchMetrics();
    const sum = (name: string, labels = ''): number => {
      const lines = metrics.split('\n').filter((line) => line.startsWith(`${name}{`) && line.includes(labels));
      return lines.reduce((total, line) => total + Number(line.split(' ').at(-1)), 0);
    };
    const hasReconciledAll = [...counts].every(
      ([kind, count]) => sum('controller_runtime_reconcile_total', `controller="${kind}"`) >= count,
    );
    return hasReconciledAll && sum('workqueue_depth') + sum('controller_runtime_active_workers') === 0;
  }

  /** Sends SIGTERM, as a kubelet does, and resolves with the exit code. */
  async stop(): Promise<number | null> {
    this.#child.kill('SIGTERM');
    await this.#exited;
    return this.#child.exitCode;
  }

  /** Sends SIGKILL, so the operator cannot shut down gracefully. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  async #fetchMetrics(): Promise<string> {
    if (this.#url === undefined || this.hasExited) return '';
    const response = await fetch(`${this.#url}/metrics`);
    return response.text();
  }

  get #url(): string | undefined {
    return /"http":"(http:[^"]+)"/.exec(this.#output)?.[1];
  }
}
