import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isApiError } from '../src/kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../src/kube/object.ts';
import { openStackControlPlane } from '../src/machines/openstackcontrolplane.ts';
import { HttpKubeClient } from '../src/runtime/client/client.ts';
import { loadKubeConfig } from '../src/runtime/client/config.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { readCpuSeconds } from './cpu.ts';
import { startRealCluster, type RealCluster } from '../test/support/real-cluster.ts';

const memoryLimitMiB = 384;
const timeoutMs = 180_000;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A real API server with simulated nodes, and no operator yet. */
export interface BenchHarness {
  readonly cluster: RealCluster;
  readonly client: HttpKubeClient;
}

/** Bundles the operator of this tree. */
export function buildOperatorBundle(folder: string): void {
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });
}

/** What Node is given to run that bundle as its image and its manifest would; `more` wins. */
export function productionNodeArgs(folder: string, ...extraFlags: readonly string[]): string[] {
  const entry = /^ENTRYPOINT (.*)$/m.exec(readFileSync(join(folder, 'Dockerfile'), 'utf8'))?.[1] ?? '';
  const flags = (JSON.parse(entry) as string[]).slice(1, -1);
  return ['--max-old-space-size=192', ...flags, ...extraFlags, join(folder, 'dist', 'operator.js')];
}

/** Until it has listed all. */
export async function waitForCacheSync({ url }: OperatorProcess): Promise<void> {
  while (!(await fetch(`${url}/readyz`)).ok) await sleep(50);
}

/** Until it has done next to nothing for half a second. */
export async function waitForOperatorIdle({ pid }: OperatorProcess): Promise<void> {
  for (let previousCpuSeconds = -1; readCpuSeconds(pid) - previousCpuSeconds > 0.035; await sleep(500))
    previousCpuSeconds = readCpuSeconds(pid);
}

function isReady(cr: KubeObject): boolean {
  const { conditions = [] } = (cr['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

/**
 * Makes these resources and resolves when each was Ready; `ahead`: so many are on their way at most. By a watch: to ask again
 * and again costs the API server more than what is measured. Throws when nothing is heard of them for three minutes.
 */
export async function createAndWaitForReady(
  { client }: BenchHarness,
  type: ResourceType,
  resources: readonly Pick<KubeObject, 'metadata' | 'spec'>[],
  maxInFlight = Infinity,
): Promise<void> {
  const keyOf = ({ metadata }: Pick<KubeObject, 'metadata'>): string => `${metadata.namespace}/${metadata.name}`;
  const [remaining, inFlight] = [resources.toReversed(), new Set<string>()];
  const createNextBatch = async (): Promise<void> => {
    for (let next; inFlight.size < maxInFlight && (next = remaining.pop()) !== undefined;) {
      inFlight.add(keyOf(next));
      await client.create(type, { apiVersion: `${type.group}/${type.version}`, kind: type.kind, ...next });
    }
  };
  let { resourceVersion } = (await client.list(type, { limit: 1 })).metadata;
  await createNextBatch();
  while (inFlight.size > 0) {
    let hasReceivedEvent = false;
    for await (const event of client.watch(type, { resourceVersion, timeoutSeconds: timeoutMs / 1000 })) {
      if (event.type === 'BOOKMARK') continue;
      [hasReceivedEvent, resourceVersion] = [true, event.object.metadata.resourceVersion ?? resourceVersion];
      if (isReady(event.object) && inFlight.delete(keyOf(event.object))) await createNextBatch();
      if (inFlight.size === 0) return;
    }
    if (!hasReceivedEvent) throw new Error(`not Ready: ${[...inFlight].join(', ')}`);
  }
}

export async function withBenchCluster(
  run: (harness: BenchHarness) => Promise<void>,
  { name = 'bench-bounds', nodes = 2, of = '.' } = {},
): Promise<void> {
  const cluster = startRealCluster(name, { nodes, sourceTree: of });
  process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
  process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
  const access = await loadKubeConfig({ clock, kubeconfig: cluster.kubeconfig });
  const client = new HttpKubeClient(access, { clock, connections: 8 });
  try {
    await run({ cluster, client });
  } finally {
    await client.close();
    cluster.stop();
  }
}

/** What somebody writes, by a process of its own: see `writer.ts`. */
export function startLoadWriter(
  { cluster }: BenchHarness,
  profile: string,
  namespace: string,
  mode: 'all' | 'ours' | 'others',
): LoadWriter {
  const writer = fork(join(import.meta.dirname, 'writer.ts'), [cluster.kubeconfig, profile, namespace, mode]);
  const exited = once(writer, 'exit').then(([code]) => {
    if (code !== 0) throw new Error(`the writer of ${profile} ended with ${code}`);
  });
  exited.catch(() => {});
  const load = { written: 0, exited, stop: () => (writer.disconnect(), exited) };
  writer.on('message', (written: number) => (load.written = written));
  return load;
}

export interface LoadWriter {
  /** How many objects so far. */
  readonly written: number;
  readonly exited: Promise<void>;
  stop(): Promise<void>;
}

export async function createSimulatedNamespace(
  { client }: BenchHarness,
  name: string,
  delays: Readonly<Record<string, string>> = {},
): Promise<void> {
  const annotations = {
    'sim/ready-delay': '0s',
    'sim/run-time': '0s',
    // What the program of this Job says as it ends well: images have no programs here.
    'cell-setup.sim/message': '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77',
    ...delays,
  };
  await client.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name, annotations } });
  while ((await client.list(Builtin.ServiceAccount, { namespace: name })).items.length === 0) await sleep(50);
}

/** With all that is in it. */
export async function deleteNamespaceAndWait({ client }: BenchHarness, name: string): Promise<void> {
  await client.delete(Builtin.Namespace, { name });
  for (;;) {
    const isDeleted = await client.get(Builtin.Namespace, { name }).then(
      () => false,
      (error: unknown) => isApiError(error, 'NotFound'),
    );
    if (isDeleted) return;
    await sleep(200);
  }
}

/** The seconds that a whole control plane takes in a namespace of its own; infinite: it is never Ready. */
export async function measureSecondsToReady(
  harness: BenchHarness,
  operator: MonitoredOperator,
  name: string,
): Promise<number> {
  await createSimulatedNamespace(harness, name);
  const { client } = harness;
  const { type } = openStackControlPlane;
  const apiVersion = `${type.group}/${type.version}`;
  const startedAt = clock.monotonic();
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  await client.create(type, { apiVersion, kind: type.kind, metadata: { namespace: name, name: 'cloud' }, spec });
  while (operator.exitReason === undefined && clock.monotonic() - startedAt < timeoutMs) {
    const cr = await client.get(type, { namespace: name, name: 'cloud' });
    if (isReady(cr)) return (clock.monotonic() - startedAt) / 1000;
    await sleep(100);
  }
  return Number.POSITIVE_INFINITY;
}

/** An operator whose memory is looked at, and that is ended at its limit as its Pod would be. */
export class MonitoredOperator {
  readonly #process: OperatorProcess;
  #samplesMiB: number[] = [];
  #timer: NodeJS.Timeout | undefined;
  exitReason: string | undefined;

  constructor(folder: string) {
    this.#process = new OperatorProcess(productionNodeArgs(folder));
  }

  get url(): string {
    return this.#process.url;
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Resolves when it is ready, or has ended. */
  async start(): Promise<void> {
    [this.#samplesMiB, this.exitReason] = [[], undefined];
    // It never resolves where the process ends later on; that is seen by its memory.
    await this.#process.start().catch((error: unknown) => (this.exitReason = String(error).split('\n')[0]));
    this.#timer = setInterval(() => this.#sampleMemory(), 250);
    const deadline = clock.monotonic() + timeoutMs;
    while (this.exitReason === undefined && clock.monotonic() < deadline) {
      if (
        await fetch(`${this.url}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        )
      )
        return;
      await sleep(100);
    }
    this.exitReason ??= `not ready after ${timeoutMs / 1000} s`;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#process.kill();
  }

  /** Its memory every two seconds, the most of it, and what became of it. */
  formatMemoryReport(): string {
    const series = this.#samplesMiB.filter((_, index) => index % 8 === 0).map((mib) => mib.toFixed(0));
    const peak = Math.max(0, ...this.#samplesMiB).toFixed(0);
    return `at most ${peak} MiB (${series.join(' ')}); ${this.exitReason ?? 'it runs'}`;
  }

  #sampleMemory(): void {
    if (this.exitReason !== undefined) return;
    try {
      const mib = this.#process.residentMiB();
      if (mib > 0) this.#samplesMiB.push(mib);
      if (mib === 0) this.exitReason = 'it ended: out of heap';
      if (mib <= memoryLimitMiB) return;
      this.exitReason = `ended at its limit of ${memoryLimitMiB} MiB`;
      void this.#process.kill();
    } catch {
      this.exitReason = 'it ended by itself';
    }
  }
}
