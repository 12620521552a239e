import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RealCluster } from './real-cluster.ts';

/** The state of a whole cluster at one moment: as a snapshot of etcd, taken from a process that stands still meanwhile. */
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
   * Puts it back under whatever runs on the cluster. `everything`: all of the control plane is started anew, as it should
   * be; `etcd`: the API server is left running, and lists from then on what was undone. Resolves when it answers.
   */
  async restore(restart: 'everything' | 'etcd'): Promise<void> {
    if (restart === 'everything') this.stop();
    else await this.#killEtcd();
    rmSync(this.#dataDir, { recursive: true });
    cpSync(this.#snapshotDir, this.#dataDir, { recursive: true });
    this.start();
  }

  /** All of the control plane, its data kept. */
  stop(): void {
    execFileSync('bash', ['cluster/stop.sh', '--name', this.#cluster.name]);
  }

  /** What does not run of it. */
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
