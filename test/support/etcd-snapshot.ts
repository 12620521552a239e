import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RealCluster } from './real-cluster.ts';

/** A snapshot of the etcd data of a real cluster. The constructor suspends etcd while it copies the data directory. */
export class EtcdSnapshot {
  readonly #cluster: RealCluster;

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
    const pid = this.#pidOf('etcd');
    process.kill(pid, 'SIGSTOP');
    try {
      rmSync(this.#snapshotDir, { recursive: true, force: true });
      cpSync(this.#dataDir, this.#snapshotDir, { recursive: true });
    } finally {
      process.kill(pid, 'SIGCONT');
    }
  }

  /**
   * Restores the snapshot while the cluster's clients keep running. Resolves when the API server is available.
   *
   * `restart` selects what restarts:
   *
   * - `everything`: the whole Kubernetes control plane. This is the correct procedure.
   * - `etcd`: only etcd. The API server then keeps listing objects from before the restore.
   */
  async restore(restart: 'everything' | 'etcd'): Promise<void> {
    if (restart === 'everything') this.stop();
    else await this.#killEtcd();
    rmSync(this.#dataDir, { recursive: true });
    cpSync(this.#snapshotDir, this.#dataDir, { recursive: true });
    this.start();
  }

  /** Stops the Kubernetes control plane and keeps its data. */
  stop(): void {
    execFileSync('bash', ['cluster/stop.sh', '--name', this.#cluster.name]);
  }

  /** Starts the control plane components that are not running. */
  start(): void {
    const { name, nodes } = this.#cluster;
    execFileSync('bash', ['cluster/start.sh', '--name', name, '--kwok', String(nodes)]);
  }

  async #killEtcd(): Promise<void> {
    const pid = this.#pidOf('etcd');
    process.kill(pid, 'SIGKILL');
    while (isRunning(pid)) await new Promise((resolve) => setTimeout(resolve, 20));
  }

  #pidOf(daemon: string): number {
    return Number(readFileSync(join(this.#cluster.dir, 'run', `${daemon}.pid`), 'utf8').split(' ')[0]);
  }

  get #dataDir(): string {
    return join(this.#cluster.dir, 'etcd');
  }

  get #snapshotDir(): string {
    return join(this.#cluster.dir, 'etcd-copy');
  }
}

function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
