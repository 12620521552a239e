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
import { cpuSeconds } from './cpu.ts';
import { startRealCluster, type RealCluster } from '../test/support/real-cluster.ts';

const limitMiB = 384;
const patienceMs = 180_000;

export const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A real API server with simulated nodes, and no operator yet. */
export interface Place {
  readonly cluster: RealCluster;
  readonly client: HttpKubeClient;
}

/** Bundles the operator of this tree. */
export function build(folder: string): void {
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });
}

/** What Node is given to run that bundle as its image and its manifest would; `more` wins. */
export function asInstalled(folder: string, ...more: readonly string[]): string[] {
  const entry = /^ENTRYPOINT (.*)$/m.exec(readFileSync(join(folder, 'Dockerfile'), 'utf8'))?.[1] ?? '';
  const flags = (JSON.parse(entry) as string[]).slice(1, -1);
  return ['--max-old-space-size=192', ...flags, ...more, join(folder, 'dist', 'operator.js')];
}

/** Until it has listed all. */
export async function synced({ url }: OperatorProcess): Promise<void> {
  while (!(await fetch(`${url}/readyz`)).ok) await wait(50);
}

/** Until it has done next to nothing for half a second. */
export async function idle({ pid }: OperatorProcess): Promise<void> {
  for (let seen = -1; cpuSeconds(pid) - seen > 0.035; await wait(500)) seen = cpuSeconds(pid);
}

function isReady(cr: KubeObject): boolean {
  const { conditions = [] } = (cr['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

/**
 * Makes these resources and resolves when each was Ready; `ahead`: so many are on their way at most. By a watch: to ask again
 * and again costs the API server more than what is measured. Throws when nothing is heard of them for three minutes.
 */
export async function bringUp(
  { client }: Place,
  type: ResourceType,
  resources: readonly Pick<KubeObject, 'metadata' | 'spec'>[],
  ahead = Infinity,
): Promise<void> {
  const keyOf = ({ metadata }: Pick<KubeObject, 'metadata'>): string => `${metadata.namespace}/${metadata.name}`;
  const [left, awaited] = [resources.toReversed(), new Set<string>()];
  const goOn = async (): Promise<void> => {
    for (let next; awaited.size < ahead && (next = left.pop()) !== undefined;) {
      awaited.add(keyOf(next));
      await client.create(type, { apiVersion: `${type.group}/${type.version}`, kind: type.kind, ...next });
    }
  };
  let { resourceVersion } = (await client.list(type, { limit: 1 })).metadata;
  await goOn();
  while (awaited.size > 0) {
    let isHeard = false;
    for await (const event of client.watch(type, { resourceVersion, timeoutSeconds: patienceMs / 1000 })) {
      if (event.type === 'BOOKMARK') continue;
      [isHeard, resourceVersion] = [true, event.object.metadata.resourceVersion ?? resourceVersion];
      if (isReady(event.object) && awaited.delete(keyOf(event.object))) await goOn();
      if (awaited.size === 0) return;
    }
    if (!isHeard) throw new Error(`not Ready: ${[...awaited].join(', ')}`);
  }
}

export async function onCluster(
  run: (place: Place) => Promise<void>,
  { name = 'bench-bounds', nodes = 2, of = '.' } = {},
): Promise<void> {
  const cluster = startRealCluster(name, { nodes, of });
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
export function write({ cluster }: Place, input: string, namespace: string, which: 'all' | 'ours' | 'others'): Load {
  const writer = fork(join(import.meta.dirname, 'writer.ts'), [cluster.kubeconfig, input, namespace, which]);
  const ended = once(writer, 'exit').then(([code]) => {
    if (code !== 0) throw new Error(`the writer of ${input} ended with ${code}`);
  });
  ended.catch(() => {});
  const load = { written: 0, ended, end: () => (writer.disconnect(), ended) };
  writer.on('message', (written: number) => (load.written = written));
  return load;
}

export interface Load {
  /** How many objects so far. */
  readonly written: number;
  readonly ended: Promise<void>;
  end(): Promise<void>;
}

export async function makeNamespace(
  { client }: Place,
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
  while ((await client.list(Builtin.ServiceAccount, { namespace: name })).items.length === 0) await wait(50);
}

/** With all that is in it. */
export async function removeNamespace({ client }: Place, name: string): Promise<void> {
  await client.delete(Builtin.Namespace, { name });
  for (;;) {
    const gone = await client.get(Builtin.Namespace, { name }).then(
      () => false,
      (error: unknown) => isApiError(error, 'NotFound'),
    );
    if (gone) return;
    await wait(200);
  }
}

/** The seconds that a whole control plane takes in a namespace of its own; infinite: it is never Ready. */
export async function readyIn(place: Place, operator: Watched, name: string): Promise<number> {
  await makeNamespace(place, name);
  const { client } = place;
  const { type } = openStackControlPlane;
  const apiVersion = `${type.group}/${type.version}`;
  const begun = clock.monotonic();
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  await client.create(type, { apiVersion, kind: type.kind, metadata: { namespace: name, name: 'cloud' }, spec });
  while (operator.ended === undefined && clock.monotonic() - begun < patienceMs) {
    const cr = await client.get(type, { namespace: name, name: 'cloud' });
    if (isReady(cr)) return (clock.monotonic() - begun) / 1000;
    await wait(100);
  }
  return Number.POSITIVE_INFINITY;
}

/** An operator whose memory is looked at, and that is ended at its limit as its Pod would be. */
export class Watched {
  readonly #process: OperatorProcess;
  #seen: number[] = [];
  #timer: NodeJS.Timeout | undefined;
  ended: string | undefined;

  constructor(folder: string) {
    this.#process = new OperatorProcess(asInstalled(folder));
  }

  get url(): string {
    return this.#process.url;
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Resolves when it is ready, or has ended. */
  async start(): Promise<void> {
    [this.#seen, this.ended] = [[], undefined];
    // It never resolves where the process ends later on; that is seen by its memory.
    await this.#process.start().catch((error: unknown) => (this.ended = String(error).split('\n')[0]));
    this.#timer = setInterval(() => this.#look(), 250);
    const end = clock.monotonic() + patienceMs;
    while (this.ended === undefined && clock.monotonic() < end) {
      if (
        await fetch(`${this.url}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        )
      )
        return;
      await wait(100);
    }
    this.ended ??= `not ready after ${patienceMs / 1000} s`;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#process.kill();
  }

  /** Its memory every two seconds, the most of it, and what became of it. */
  told(): string {
    const series = this.#seen.filter((_, index) => index % 8 === 0).map((mib) => mib.toFixed(0));
    const most = Math.max(0, ...this.#seen).toFixed(0);
    return `at most ${most} MiB (${series.join(' ')}); ${this.ended ?? 'it runs'}`;
  }

  #look(): void {
    if (this.ended !== undefined) return;
    try {
      const mib = this.#process.residentMiB();
      if (mib > 0) this.#seen.push(mib);
      if (mib === 0) this.ended = 'it ended: out of heap';
      if (mib <= limitMiB) return;
      this.ended = `ended at its limit of ${limitMiB} MiB`;
      void this.#process.kill();
    } catch {
      this.ended = 'it ended by itself';
    }
  }
}
