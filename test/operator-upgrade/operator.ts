import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { OperatorVersion } from './version.ts';

/** A version of the operator as a process of its own, as its Deployment would run it. */
export class VersionedOperatorProcess {
  readonly version: OperatorVersion;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #output = '';

  constructor(version: OperatorVersion, kubeconfig: string) {
    this.version = version;
    const args = ['--kubeconfig', kubeconfig, '--http-port', '0', '--log-format', 'json'];
    this.#child = spawn(process.execPath, [join(version.folder, 'src', 'main.ts'), ...args], {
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

  /** Its caches are filled; it may lead or wait for the lead. */
  async isReady(): Promise<boolean> {
    return this.#url !== undefined && (await fetch(`${this.#url}/readyz`)).ok;
  }

  /** What it holds the Lease by has this in it. */
  get leaseIdentityPart(): string {
    return `_${this.#child.pid}_`;
  }

  /** Its log's lines that are errors: what a person would be called for. */
  get errors(): string[] {
    return this.#output.split('\n').filter((line) => /"level":"(error|fatal)"/.test(line) || /^\s+at /.test(line));
  }

  /** Whether it has looked at so many resources of each kind, and has nothing more to look at. */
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

  /** SIGTERM, as a kubelet ends it; its exit code. */
  async stop(): Promise<number | null> {
    this.#child.kill('SIGTERM');
    await this.#exited;
    return this.#child.exitCode;
  }

  /** SIGKILL: it does nothing more from here on. */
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
