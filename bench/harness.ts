import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Builtin, type KubeObject, type ResourceType } from '../src/kube/object.ts';
import { HttpKubeClient } from '../src/runtime/client/client.ts';
import { loadKubeConfig } from '../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import type { OperatorProcess } from '../test/api-server/operator.ts';
import { readCpuSeconds } from './cpu.ts';
import { startRealCluster, type RealCluster } from '../test/support/real-cluster.ts';
import { MANAGED_BY, ENABLED_LABEL } from '../src/machines/openstack/operator.ts';
import { passWith } from '../src/tools/sandbox/nodes/behavior.ts';

const timeoutMs = 180_000;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A real API server with simulated nodes, and a client for it. Each benchmark starts its own operator. */
export interface BenchHarness {
  readonly cluster: RealCluster;
  readonly client: HttpKubeClient;
}

/** Builds the operator bundle of the checkout in `folder`. */
export function buildOperatorBundle(folder: string): void {
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });
}

/**
 * Returns the Node.js arguments for running the operator bundle. The flags come from the Dockerfile and the Deployment
 * manifest.
 */
export function productionNodeArgs(folder: string): string[] {
  const entry = /^ENTRYPOINT (.*)$/m.exec(readFileSync(join(folder, 'Dockerfile'), 'utf8'))?.[1] ?? '';
  const flags = (JSON.parse(entry) as string[]).slice(1, -1);
  return ['--max-old-space-size=384', ...flags, join(folder, 'dist', 'operator.js')];
}

/** Returns the environment variables of the operator image, such as the settings of the allocator. */
export function productionEnv(folder: string): Record<string, string> {
  const lines = readFileSync(join(folder, 'Dockerfile'), 'utf8').match(/^ENV .*/gm) ?? [];
  const variables = [...lines.join(' ').matchAll(/(\w+)=(\S+)/g)].map(([, name = '', value = '']) => [name, value]);
  // The image has no additional CAs, which Node.js would parse at the start.
  return { NODE_EXTRA_CA_CERTS: '', ...Object.fromEntries(variables) };
}

/** Waits until the operator has listed all watched resources. */
export async function waitForCacheSync({ url }: OperatorProcess): Promise<void> {
  while (!(await fetch(`${url}/readyz`)).ok) await sleep(50);
}

/** Waits until the operator has used almost no CPU time for half a second. */
export async function waitForOperatorIdle({ pid }: OperatorProcess): Promise<void> {
  for (let previousCpuSeconds = -1; readCpuSeconds(pid) - previousCpuSeconds > 0.035; await sleep(500))
    previousCpuSeconds = readCpuSeconds(pid);
}

function isReady(cr: KubeObject): boolean {
  const { conditions = [] } = (cr['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

/**
 * Creates the resources and resolves when each has been Ready. At most `maxInFlight` resources are pending at a time.
 * Uses a watch, because polling would cost the API server more than the measured work.
 * @throws If the watch delivers no event for three minutes.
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

/** Starts a cluster, calls `run`, and stops the cluster afterwards. */
export async function withBenchCluster(
  run: (harness: BenchHarness) => Promise<void>,
  { name, nodes, checkout }: { name: string; nodes: number; checkout: string },
): Promise<void> {
  const cluster = startRealCluster(name, { nodes, sourceTree: checkout });
  process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
  process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
  const access = await loadKubeConfig({ clock, kubeconfig: cluster.kubeconfig });
  const client = new HttpKubeClient(access, { fieldManager: MANAGED_BY, clock, connections: 8 });
  try {
    await run({ cluster, client });
  } finally {
    await client.close();
    cluster.stop();
  }
}

/**
 * Creates a namespace in which simulated Pods and Jobs finish immediately. `delays` holds namespace annotations that
 * slow them down.
 */
export async function createSimulatedNamespace(
  { client }: BenchHarness,
  name: string,
  delays: Readonly<Record<string, string>> = {},
): Promise<void> {
  const annotations = {
    'sim/ready-delay': '0s',
    'sim/run-time': '0s',
    // Set the output of Nova's simulated cell-setup Job. Simulated Pods run no process, so this annotation supplies
    // their output.
    'cell-setup.sim/message': passWith({ uuid: '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77' }).terminationMessage,
    ...delays,
  };
  await client.create(Builtin.Namespace, {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { [ENABLED_LABEL]: 'true' }, annotations },
  });
  while ((await client.list(Builtin.ServiceAccount, { namespace: name })).items.length === 0) await sleep(50);
}
