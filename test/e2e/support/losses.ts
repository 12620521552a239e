import { execFileSync } from 'node:child_process';
import { quantityValue } from '../../../src/kube/quantity.ts';
import { containerOf, ctr } from './cloud.ts';
import { get, kubectl, list } from './kubectl.ts';

/** Its program stands still: what asks it waits, and no connection ends. In a container that is paused no probe runs at all. */
export function freeze(container: string): void {
  ctr('task', 'kill', '--signal', 'SIGSTOP', container);
}

export function thaw(container: string): void {
  ctr('task', 'kill', '--signal', 'SIGCONT', container);
}

/** From this Pod no packet comes to that one any more; returns how that ends. */
export async function cutOff(namespace: string, pod: string, from: string): Promise<() => void> {
  const container = await containerOf(namespace, pod);
  const running = ctr('task', 'ls').split('\n');
  const [, pid = ''] = running.find((line) => line.startsWith(container ?? ' '))?.split(/\s+/) ?? [];
  const { podIP = '' } = ((await get(namespace, 'pod', from))?.['status'] ?? {}) as { podIP?: string };
  const route = (verb: 'add' | 'del'): void => {
    execFileSync('nsenter', ['-t', pid, '-n', 'ip', 'route', verb, 'blackhole', `${podIP}/32`], { stdio: 'pipe' });
  };
  route('add');
  return () => route('del');
}

/** Service → how many of its Pods answer. */
export async function endpoints(namespace: string): Promise<Record<string, number>> {
  const slices = await list(namespace, 'endpointslices');
  const counts = slices.map((slice): [string, number] => {
    const all = (slice['endpoints'] ?? []) as { conditions?: { ready?: boolean } }[];
    const service = slice.metadata.labels?.['kubernetes.io/service-name'] ?? '';
    return [service, all.filter(({ conditions }) => conditions?.ready === true).length];
  });
  return Object.fromEntries(counts);
}

interface Use {
  readonly container: string;
  readonly requestMiB: number;
  readonly usedMiB: number;
}

interface Summary {
  readonly pods: {
    readonly podRef: { readonly name: string; readonly namespace: string };
    readonly containers: { readonly name: string; readonly memory?: { readonly rssBytes?: number } }[];
  }[];
}

/** What the containers that run ask for and have in memory, as the kubelet counts it. */
export async function memory(namespace: string): Promise<Use[]> {
  const [node] = await list(namespace, 'nodes');
  const summary = await kubectl(['get', '--raw', `/api/v1/nodes/${node?.metadata.name}/proxy/stats/summary`]);
  const stats = (JSON.parse(summary) as Summary).pods.filter(({ podRef }) => podRef.namespace === namespace);
  const pods = await list(namespace, 'pods', '--field-selector=status.phase=Running');
  return pods.flatMap((pod) => {
    const { containers } = pod['spec'] as { containers: Container[] };
    const found = stats.find(({ podRef }) => podRef.name === pod.metadata.name)?.containers ?? [];
    return containers.map(({ name, resources }) => ({
      container: `${pod.metadata.name}/${name}`,
      requestMiB: inMiB(quantityValue(resources?.requests?.memory ?? '0') ?? 0),
      usedMiB: inMiB(found.find((one) => one.name === name)?.memory?.rssBytes ?? 0),
    }));
  });
}

interface Container {
  readonly name: string;
  readonly resources?: { readonly requests?: { readonly memory?: string } };
}

function inMiB(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
