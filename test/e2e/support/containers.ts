import { execFileSync } from 'node:child_process';
import { parseQuantity } from '../../../src/kube/quantity.ts';
import { getRunningContainerId, runContainerdCli } from './cluster.ts';
import { getObject, kubectl, listObjects } from './kubectl.ts';

/**
 * Freezes all processes of a container with SIGSTOP. Requests then hang, and connections stay open. containerd's pause
 * command is unsuitable, because probes do not run in a paused container.
 */
export function freezeContainer(container: string): void {
  runContainerdCli('task', 'kill', '--all', '--signal', 'SIGSTOP', container);
}

export function thawContainer(container: string): void {
  runContainerdCli('task', 'kill', '--all', '--signal', 'SIGCONT', container);
}

/** Drops all packets from `pod` to `targetPod`. Returns a function that restores the connection. */
export async function blockPodTraffic(namespace: string, pod: string, targetPod: string): Promise<() => void> {
  const container = await getRunningContainerId(namespace, pod);
  const running = runContainerdCli('task', 'ls').split('\n');
  const [, pid = ''] = running.find((line) => line.startsWith(container ?? ' '))?.split(/\s+/) ?? [];
  const { podIP = '' } = ((await getObject(namespace, 'pod', targetPod))?.['status'] ?? {}) as { podIP?: string };
  const route = (verb: 'add' | 'del'): void => {
    execFileSync('nsenter', ['-t', pid, '-n', 'ip', 'route', verb, 'blackhole', `${podIP}/32`], { stdio: 'pipe' });
  };
  route('add');
  return () => route('del');
}

/** Maps each Service name to its number of ready endpoints. */
export async function countReadyEndpoints(namespace: string): Promise<Record<string, number>> {
  const slices = await listObjects(namespace, 'endpointslices');
  const counts = slices.map((slice): [string, number] => {
    const all = (slice['endpoints'] ?? []) as { conditions?: { ready?: boolean } }[];
    const service = slice.metadata.labels?.['kubernetes.io/service-name'] ?? '';
    return [service, all.filter(({ conditions }) => conditions?.ready === true).length];
  });
  return Object.fromEntries(counts);
}

interface ContainerMemoryUsage {
  readonly container: string;
  readonly requestMiB: number;
  readonly usedMiB: number;
}

interface KubeletStatsSummary {
  readonly pods: {
    readonly podRef: { readonly name: string; readonly namespace: string };
    readonly containers: { readonly name: string; readonly memory?: { readonly rssBytes?: number } }[];
  }[];
}

/** Returns the memory request and the resident memory of each running container, as reported by the kubelet. */
export async function getContainerMemoryUsage(namespace: string): Promise<ContainerMemoryUsage[]> {
  const [node] = await listObjects(namespace, 'nodes');
  const summary = await kubectl(['get', '--raw', `/api/v1/nodes/${node?.metadata.name}/proxy/stats/summary`]);
  const stats = (JSON.parse(summary) as KubeletStatsSummary).pods.filter(
    ({ podRef }) => podRef.namespace === namespace,
  );
  const pods = await listObjects(namespace, 'pods', '--field-selector=status.phase=Running');
  return pods.flatMap((pod) => {
    const { containers } = pod['spec'] as { containers: Container[] };
    const containerStats = stats.find(({ podRef }) => podRef.name === pod.metadata.name)?.containers ?? [];
    return containers.map(({ name, resources }) => ({
      container: `${pod.metadata.name}/${name}`,
      requestMiB: toMiB(parseQuantity(resources?.requests?.memory ?? '0') ?? 0),
      usedMiB: toMiB(containerStats.find((entry) => entry.name === name)?.memory?.rssBytes ?? 0),
    }));
  });
}

interface Container {
  readonly name: string;
  readonly resources?: { readonly requests?: { readonly memory?: string } };
}

function toMiB(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
