import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { SimulatedController, enqueueObject, objectRefFromKey } from '../controllers/controller.ts';
import { isJsonEqual, type JsonObject, recordAt, recordsAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import { architectureLabel } from '../../../kube/node-fit.ts';

/** The definition of a node in the simulated cluster. */
export interface SimulatedNode {
  readonly name: string;
  /** The internal IP address. Defaults to 127.0.0.1. */
  readonly address?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly taints?: readonly { readonly key: string; readonly value?: string; readonly effect: 'NoSchedule' }[];
}

/**
 * Creates the initial nodes and starts the node controller. Nodes that are added later also become ready. Deleting a
 * node deletes its Pods.
 */
export function startNodeController(
  api: SandboxApi,
  nodes: readonly SimulatedNode[],
  delayMs: () => number,
): SimulatedController {
  const controller = new SimulatedController({ api, delayMs, reconcile: (key) => reconcile(api, key) }).on(
    Builtin.Node,
    enqueueObject,
  );
  for (const { name, labels, taints, address } of nodes) {
    const created = api.create(Builtin.Node, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels: { ...kubeletLabels(name), ...labels } },
      spec: taints === undefined ? {} : { taints },
    });
    // Mark each initial node as ready immediately, without waiting for the node controller.
    markNodeReady(api, created, address);
  }
  return controller;
}

/** Returns the labels with which a simulated kubelet registers its node. */
export function kubeletLabels(name: string): Record<string, string> {
  return { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux', [architectureLabel]: 'amd64' };
}

/** Returns true if two versions of a node have the same labels, spec and allocatable resources. */
export function hasSameSchedulingProperties(a: KubeObject | undefined, b: KubeObject | undefined): boolean {
  const allocatableOf = (node: KubeObject | undefined): unknown => recordAt(node, 'status')['allocatable'];
  return (
    isJsonEqual(a?.metadata.labels, b?.metadata.labels) &&
    isJsonEqual(a?.['spec'], b?.['spec']) &&
    isJsonEqual(allocatableOf(a), allocatableOf(b))
  );
}

/** Returns true if the node is cordoned, unless a toleration matches the unschedulable taint. */
export function isBlockedByCordon(node: KubeObject, tolerations: readonly JsonObject[]): boolean {
  return (
    recordAt(node, 'spec')['unschedulable'] === true &&
    !tolerations.some((toleration) => toleratesTaint(toleration, UNSCHEDULABLE_TAINT))
  );
}

/** Returns true if the node matches the Pod's node selector and its required node affinity. */
export function matchesNodeSelection(podSpec: JsonObject, node: KubeObject): boolean {
  const selector = Object.entries(recordAt(podSpec, 'nodeSelector'));
  if (!selector.every(([key, value]) => node.metadata.labels?.[key] === value)) return false;
  const terms = requiredNodeTerms(podSpec);
  return (
    terms.length === 0 ||
    requiredNodeNames(podSpec).includes(node.metadata.name) ||
    terms.some((term) => recordsAt(term, 'matchExpressions').length > 0 && matchesLabelSelector(node, term))
  );
}

function requiredNodeTerms(podSpec: JsonObject): readonly JsonObject[] {
  const required = recordAt(podSpec, 'affinity', 'nodeAffinity', 'requiredDuringSchedulingIgnoredDuringExecution');
  return recordsAt(required, 'nodeSelectorTerms');
}

/** Returns the node names in the Pod's required node affinity. */
export function requiredNodeNames(podSpec: JsonObject): readonly unknown[] {
  return requiredNodeTerms(podSpec)
    .flatMap((term) => recordsAt(term, 'matchFields'))
    .flatMap(({ values }) => (Array.isArray(values) ? (values as unknown[]) : []));
}

/** Returns the name of the only node that the Pod's required node affinity permits, as in the Pod of a DaemonSet. */
export function findPinnedNodeName(podSpec: JsonObject): string | undefined {
  const [name, ...others] = requiredNodeNames(podSpec);
  const hasLabelTerm = requiredNodeTerms(podSpec).some((term) => recordsAt(term, 'matchExpressions').length > 0);
  return typeof name === 'string' && others.length === 0 && !hasLabelTerm ? name : undefined;
}

/** Returns true if the tolerations cover all `NoSchedule` and `NoExecute` taints of the node. */
export function toleratesNodeTaints(node: KubeObject, tolerations: readonly JsonObject[]): boolean {
  return recordsAt(node, 'spec', 'taints')
    .filter(({ effect }) => effect === 'NoSchedule' || effect === 'NoExecute')
    .every((taint) => tolerations.some((toleration) => toleratesTaint(toleration, taint)));
}

export function toleratesTaint(
  { key, operator = 'Equal', value = '', effect }: JsonObject,
  taint: JsonObject,
): boolean {
  if (effect !== undefined && effect !== '' && effect !== taint['effect']) return false;
  if (key === undefined || key === '') return operator === 'Exists';
  return key === taint['key'] && (operator === 'Exists' || value === (taint['value'] ?? ''));
}

function reconcile(api: SandboxApi, key: string): void {
  const node = api.find(Builtin.Node, objectRefFromKey(key));
  if (node === undefined) {
    const { name } = objectRefFromKey(key);
    for (const pod of api.store.list(Builtin.Pod)) {
      if (recordAt(pod, 'spec')['nodeName'] === name) api.delete(Builtin.Pod, pod.metadata, { graceSeconds: 0 });
    }
    return;
  }
  if (node['status'] === undefined || recordsAt(node, 'status', 'conditions').length === 0) markNodeReady(api, node);
  const spec = recordAt(node, 'spec');
  const others = recordsAt(spec, 'taints').filter((taint) => taint['key'] !== UNSCHEDULABLE_TAINT.key);
  const { taints: _, ...rest } = spec;
  const taints = spec['unschedulable'] === true ? [...others, UNSCHEDULABLE_TAINT] : others;
  if (taints.length === recordsAt(spec, 'taints').length) return;
  api.update(Builtin.Node, node.metadata, (live) => ({
    ...live,
    spec: taints.length === 0 ? rest : { ...rest, taints },
  }));
}

const UNSCHEDULABLE_TAINT = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

/** Returns the first internal IP address of a node. A node without one has the loopback address. */
export function getNodeAddress(node: KubeObject | undefined): string {
  const internal = recordsAt(node, 'status', 'addresses').find(({ type }) => type === 'InternalIP');
  return String(internal?.['address'] ?? '127.0.0.1');
}

/** Writes the node status that a healthy kubelet reports after it starts. */
export function markNodeReady(api: SandboxApi, node: KubeObject, address = getNodeAddress(node)): void {
  const now = toKubernetesTime(api.clock.now());
  const condition = (type: string, status: string, reason: string, message: string): JsonObject => ({
    type,
    status,
    reason,
    message,
    lastHeartbeatTime: now,
    lastTransitionTime: now,
  });
  const resources = { cpu: '64', memory: '512Gi', 'ephemeral-storage': '1Ti', pods: '1k' };
  const status = {
    addresses: [
      { type: 'InternalIP', address },
      { type: 'Hostname', address: node.metadata.name },
    ],
    capacity: resources,
    allocatable: resources,
    conditions: [
      condition('MemoryPressure', 'False', 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'),
      condition('DiskPressure', 'False', 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'),
      condition('PIDPressure', 'False', 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'),
      condition('Ready', 'True', 'KubeletReady', 'kubelet is posting ready status'),
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: 0 } },
    nodeInfo: { architecture: node.metadata.labels?.[architectureLabel] ?? 'amd64', ...NODE_INFO },
  };
  api.setStatus(Builtin.Node, node.metadata, status);
}

const NODE_INFO = {
  bootID: '',
  containerRuntimeVersion: 'sandbox',
  kernelVersion: 'sandbox',
  kubeProxyVersion: '',
  kubeletVersion: 'v1.36.3',
  machineID: '',
  operatingSystem: 'linux',
  osImage: 'sandbox',
  systemUUID: '',
};
