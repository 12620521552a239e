/** Checks that the nodes have room for the workloads of a cloud, and for its largest Job. */
import type { KubeClient } from '../../../../kube/client.ts';
import { findMisfit, sumPodRequests, type Misfit, type PodPlacement, type Node } from '../../../../kube/node-fit.ts';
import {
  Builtin,
  ofType,
  type DaemonSet,
  type Deployment,
  type Job,
  type KubeObject,
  type StatefulSet,
} from '../../../../kube/object.ts';
import { formatBytes, parseQuantity } from '../../../../kube/quantity.ts';
import { hasTerminalPhase } from '../../../../machines/resources/pods/pods.ts';
import { isNodeReady, matchesLabelSelector } from './objects.ts';
import { failed, formatNames, passed, type Finding } from './result.ts';

type Replicated = Deployment | StatefulSet;
type Workload = Replicated | DaemonSet;

const remedies: Record<Misfit['field'], string> = {
  nodeSelector: 'Correct nodeSelector in the manifest, or label the nodes.',
  tolerations: 'Add tolerations to the manifest, or remove the taint.',
  resources: 'Add capacity, or lower the resource requests in the manifest.',
  replicas: 'Add nodes, or lower availability or replicas in the manifest.',
  topologyKey: 'Add nodes in other failure domains, or change topologyKey in the manifest.',
};

const resourceNames = ['cpu', 'memory', 'pods'] as const;
type Amounts = Record<(typeof resourceNames)[number], number>;

const podOf = ({ spec }: Workload | Job): PodPlacement => spec?.template.spec ?? {};
const replicasOf = ({ spec }: Replicated): number => spec?.replicas ?? 1;
const requestOf = (pod: PodPlacement, name: string): number => (name === 'pods' ? 1 : (sumPodRequests(pod)[name] ?? 0));
const allocatableOf = ({ status }: Node, name: string): number => parseQuantity(status?.allocatable?.[name]) ?? 0;
const formatAmounts = ({ cpu, memory, pods }: Amounts): string =>
  `${cpu} CPUs, ${formatBytes(memory)} and ${pods} Pods`;

function sumAmounts<T>(items: readonly T[], amountOf: (item: T, name: string) => number): Amounts {
  const sum = (name: string) => Number(items.reduce((total, item) => total + amountOf(item, name), 0).toFixed(3));
  return { cpu: sum('cpu'), memory: sum('memory'), pods: sum('pods') };
}

export async function checkCapacity(client: KubeClient, objects: readonly KubeObject[]): Promise<readonly Finding[]> {
  const workloads = objects.flatMap(
    (object) => ofType(Builtin.Deployment, object) ?? ofType(Builtin.StatefulSet, object) ?? [],
  );
  if (workloads.length === 0) return [];
  const agents = objects.flatMap((object) => ofType(Builtin.DaemonSet, object) ?? []);
  const jobs = objects.flatMap((object) => ofType(Builtin.Job, object) ?? []);
  const { items: allNodes } = await client.list(Builtin.Node);
  const lasting = reportMisfits(workloads, allNodes, '');
  if (lasting.length > 0) return lasting;
  const nodes = await subtractOtherPods(
    client,
    allNodes.filter((node) => isNodeReady(node) && node.spec?.unschedulable !== true),
    [...workloads, ...agents],
  );
  const current = reportMisfits(
    workloads,
    nodes,
    ' This excludes unready and cordoned nodes, and the requests of other Pods.',
  );
  if (current.length > 0) return current;

  // Each set of nodes must have room for all workloads that can run nowhere else.
  const placements = workloads.map((workload) => ({
    workload,
    pool: nodes.filter((node) => findMisfit(podOf(workload), [node]) === undefined),
  }));
  const compare = (available: ReadonlySet<Node>): Finding => {
    const confined = placements.filter(({ pool }) => pool.every((node) => available.has(node)));
    const pods = [
      ...confined.flatMap(({ workload }) => Array<PodPlacement>(replicasOf(workload)).fill(podOf(workload))),
      ...[...available].flatMap((node) => agents.map(podOf).filter((pod) => findMisfit(pod, [node]) === undefined)),
      // Jobs can run one after the other, but the cloud never becomes Ready if one of them does not fit.
      ...jobs
        .map(podOf)
        .filter((pod) => nodes.every((node) => available.has(node) || findMisfit(pod, [node]) !== undefined))
        .toSorted((a, b) => requestOf(b, 'cpu') - requestOf(a, 'cpu'))
        .slice(0, 1),
    ];
    const needed = sumAmounts(pods, requestOf);
    const free = sumAmounts([...available], allocatableOf);
    const names = formatNames([...available].map(({ metadata }) => metadata.name));
    const message = `The workloads and the largest Job need ${formatAmounts(needed)}. Their nodes (${names}) have room for ${formatAmounts(free)}.`;
    return resourceNames.every((name) => needed[name] <= free[name])
      ? passed(message)
      : failed(message, remedies.resources);
  };
  const shortage = placements.map(({ pool }) => compare(new Set(pool))).find(({ status }) => status === 'failed');
  return [shortage ?? compare(new Set(placements.flatMap(({ pool }) => pool)))];
}

function reportMisfits(workloads: readonly Replicated[], nodes: readonly Node[], note: string): Finding[] {
  const misfits = workloads.flatMap((workload) => {
    const misfit = findMisfit(podOf(workload), nodes, replicasOf(workload));
    return misfit === undefined ? [] : [{ ...misfit, name: workload.metadata.name }];
  });
  return [...Map.groupBy(misfits, ({ message }) => message)].map(([message, group]) =>
    failed(
      `${formatNames(group.map(({ name }) => name))} cannot be scheduled: ${message}.${note}`,
      remedies[group[0]!.field],
    ),
  );
}

/** Returns copies of the nodes in which `allocatable` is the amount that other Pods leave for the workloads. */
async function subtractOtherPods(
  client: KubeClient,
  nodes: readonly Node[],
  workloads: readonly Workload[],
): Promise<Node[]> {
  const isOwn = ({ metadata: { namespace, labels } }: KubeObject): boolean =>
    workloads.some(
      ({ metadata, spec }) => metadata.namespace === namespace && matchesLabelSelector(spec?.selector ?? {}, labels),
    );
  const { items } = await client.list(Builtin.Pod);
  const podsByNode = Map.groupBy(
    items.filter((pod) => !hasTerminalPhase(pod) && !isOwn(pod)),
    ({ spec }) => spec?.nodeName,
  );
  return nodes.map((node) => {
    const used = sumAmounts(podsByNode.get(node.metadata.name) ?? [], ({ spec }, name) => requestOf(spec ?? {}, name));
    const free = resourceNames.map(
      (name) => [name, Math.max(0, allocatableOf(node, name) - used[name]).toFixed(3)] as const,
    );
    return { ...node, status: { allocatable: { ...node.status?.allocatable, ...Object.fromEntries(free) } } };
  });
}
