/** Decides whether the nodes of a cluster can run a Pod. This module performs no I/O. */
import type { V1Container, V1Node, V1PodSpec, V1Taint, V1Toleration } from '@kubernetes/client-node';
import type { ApiObject, Wire } from './object.ts';
import { formatBytes, parseQuantity } from './quantity.ts';

export type Node = ApiObject<'Node', V1Node>;
type Containers = readonly Pick<V1Container, 'resources' | 'restartPolicy'>[];

/** The fields of a Pod spec that select its nodes. */
export type PodPlacement = Pick<V1PodSpec, 'nodeSelector' | 'tolerations' | 'affinity'> & {
  readonly containers?: Containers;
  readonly initContainers?: Containers;
};

/** Why Pods cannot be scheduled. */
export interface Misfit {
  /** The setting that excludes the nodes. */
  readonly field: 'nodeSelector' | 'tolerations' | 'resources' | 'replicas' | 'topologyKey';
  /** A clause such as "no node has the labels role=control". */
  readonly message: string;
}

export const architectureLabel = 'kubernetes.io/arch';
export const hostnameLabel = 'kubernetes.io/hostname';

/** Matches the taints of a node that is cordoned, unhealthy, starting or being replaced. */
const temporaryTaint =
  /^(node\.(cloudprovider\.)?kubernetes\.io\/|node\.cilium\.io\/|karpenter\.sh\/|medik8s\.io\/|ToBeDeletedBy)/;

/**
 * Returns why `replicas` copies of a Pod cannot be scheduled, or undefined if nothing rules it out. Only lasting causes
 * count: cordons, node health and the requests of other Pods are ignored, and so is node affinity. A required
 * anti-affinity is assumed to select the Pod's own replicas.
 */
export function findMisfit(pod: PodPlacement, nodes: readonly Node[], replicas = 1): Misfit | undefined {
  if (replicas === 0) return undefined;
  if (nodes.length === 0) return { field: 'replicas', message: 'the cluster has no nodes' };
  const terms = pod.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const needed = terms.length === 0 ? 1 : replicas;
  const spread = `${needed} Pods need one node each`;
  if (nodes.length < needed) return { field: 'replicas', message: `${spread}, but the cluster has ${nodes.length}` };
  let candidates = nodes;
  for (const { field, accepts, describe } of listFilters(pod)) {
    const accepted = candidates.filter(accepts);
    if (accepted.length < needed) {
      const requirement = describe(candidates.filter((node) => !accepts(node)));
      const noun = candidates.length < nodes.length ? 'matching node' : 'node';
      const count = `${spread}, but only ${accepted.length} ${noun}${accepted.length === 1 ? ' has' : 's have'}`;
      return { field, message: `${accepted.length === 0 ? `no ${noun} has` : count} ${requirement}` };
    }
    candidates = accepted;
  }
  for (const { topologyKey } of terms.filter((term) => term.topologyKey !== hostnameLabel)) {
    // Anti-affinity does not restrict a node without the label, so each such node counts as a domain.
    const { size } = new Set(candidates.map((node) => node.metadata.labels?.[topologyKey] ?? node));
    const message = `${needed} Pods need one value of the label ${topologyKey} each, but the matching nodes have ${size}`;
    if (size < needed) return { field: 'topologyKey', message };
  }
  return undefined;
}

const cordonTaint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

/** Returns a clause such as "Node/a is cordoned" if a cordon, its health or a taint keeps the Pod off the node. */
export function findNodeObstacle(pod: PodPlacement, node: Node): string | undefined {
  const name = `Node/${node.metadata.name}`;
  if (node.spec?.unschedulable === true && repels(cordonTaint, pod)) return `${name} is cordoned`;
  if (node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status !== 'True'))
    return `${name} is not ready`;
  const taint = node.spec?.taints?.find((each) => repels(each, pod));
  return taint && `${name} has the taint ${taint.key}`;
}

function repels(taint: Wire<V1Taint>, { tolerations = [] }: PodPlacement): boolean {
  return taint.effect !== 'PreferNoSchedule' && !tolerations.some((toleration) => isTolerated(taint, toleration));
}

interface NodeFilter {
  readonly field: Misfit['field'];
  readonly accepts: (node: Node) => boolean;
  /** Completes the clause "no node has". */
  readonly describe: (rejected: readonly Node[]) => string;
}

function listFilters(pod: PodPlacement): NodeFilter[] {
  const { [architectureLabel]: architecture, ...selector } = pod.nodeSelector ?? {};
  const labels = Object.entries(selector);
  const findUntolerated = ({ spec }: Node) =>
    spec?.taints?.find((taint) => !temporaryTaint.test(taint.key) && repels(taint, pod));
  return [
    {
      field: 'nodeSelector',
      accepts: ({ metadata }) => labels.every(([key, value]) => metadata.labels?.[key] === value),
      describe: () => `the label${labels.length === 1 ? '' : 's'} ${labels.map((pair) => pair.join('=')).join(', ')}`,
    },
    {
      field: 'nodeSelector',
      accepts: ({ metadata }) => architecture === undefined || metadata.labels?.[architectureLabel] === architecture,
      describe: () => `the label ${architectureLabel}=${architecture}`,
    },
    {
      field: 'tolerations',
      accepts: (node) => findUntolerated(node) === undefined,
      describe: ([node]) => `taints that are all tolerated (${node && findUntolerated(node)?.key} is not)`,
    },
    ...Object.entries(sumPodRequests(pod)).map(([name, amount]): NodeFilter => ({
      field: 'resources',
      // A node that has just registered does not report its resources yet.
      accepts: ({ status }) =>
        status?.allocatable === undefined || amount <= (parseQuantity(status.allocatable[name]) ?? 0),
      describe: () => describeAmount(name, amount, 'allocatable'),
    })),
  ];
}

/** Returns a phrase such as "2 free CPUs" or "1 GiB of free memory". */
export function describeAmount(name: string, amount: number, adjective: string): string {
  if (name === 'cpu') return `${amount} ${adjective} CPUs`;
  return `${name.includes('/') ? amount : formatBytes(amount)} of ${adjective} ${name}`;
}

function isTolerated(taint: Wire<V1Taint>, { key = '', operator, value = '', effect = '' }: V1Toleration): boolean {
  if (effect !== '' && effect !== taint.effect) return false;
  return operator === 'Exists' ? key === '' || key === taint.key : key === taint.key && value === (taint.value ?? '');
}

/**
 * Returns the requests of a Pod in CPUs and bytes, by resource name: the sum of its containers and sidecars, or its largest init
 * container if that is more. A limit without a request counts as the request, as in Kubernetes.
 */
export function sumPodRequests(pod: PodPlacement): Record<string, number> {
  return sumResources(pod, (resources) => ({ ...resources?.limits, ...resources?.requests }));
}

/** Like `sumPodRequests`, for the limits. */
export function sumPodLimits(pod: PodPlacement): Record<string, number> {
  return sumResources(pod, (resources) => resources?.limits ?? {});
}

function sumResources(
  { containers = [], initContainers = [] }: PodPlacement,
  select: (resources: V1Container['resources']) => Readonly<Record<string, string>>,
): Record<string, number> {
  const totals = new Map<string, number>();
  const add = (list: Containers, combine: (total: number, amount: number) => number): void => {
    for (const { resources } of list)
      for (const [name, quantity] of Object.entries(select(resources)))
        totals.set(name, Number(combine(totals.get(name) ?? 0, parseQuantity(quantity) ?? 0).toFixed(3)));
  };
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  add([...containers, ...sidecars], (total, amount) => total + amount);
  add(initContainers, Math.max);
  return Object.fromEntries(totals);
}
