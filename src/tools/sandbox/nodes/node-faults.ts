import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordWarningEvent } from '../controllers/events.ts';
import { isPodFinished, upsertCondition } from '../controllers/pods.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { markNodeReady } from './nodes.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/**
 * Marks a node as unreachable and its Pods as not ready, like the node lifecycle controller. The returned function
 * makes the node ready again. If the node was deleted, that function also recreates it.
 */
export function markNodeUnreachable(api: SandboxApi, node: KubeObject): () => void {
  const { name } = node.metadata;
  const unknownReason = { reason: 'NodeStatusUnknown', message: 'Kubelet stopped posting node status.' };
  setConditions(api, name, (type) => ({ type, status: 'Unknown', ...unknownReason }));
  setTaints(api, name, UNREACHABLE_TAINTS, true);
  for (const pod of unfinishedPodsOnNode(api, name)) {
    const ready = recordsAt(pod, 'status', 'conditions').find(({ type }) => type === 'Ready');
    if (ready === undefined || ready['status'] === 'False') continue;
    setPodCondition(api, pod, { ...ready, status: 'False' });
    recordWarningEvent(api, pod, 'NodeNotReady', 'Node is not ready', 'node-controller');
  }
  return () => {
    const { apiVersion, kind, metadata } = node;
    const labels = metadata.labels ?? {};
    if (api.find(Builtin.Node, { name }) === undefined) {
      api.create(Builtin.Node, { apiVersion, kind, metadata: { name, labels }, spec: {} });
    }
    setTaints(api, name, UNREACHABLE_TAINTS, false);
    markNodeReady(api, api.get(Builtin.Node, { name }));
  };
}

/** Puts a node under memory pressure, so it accepts no new Pods until the returned function is called. */
export function applyMemoryPressure(api: SandboxApi, name: string): () => void {
  const setPressure = (status: string, reason: string): void => {
    setConditions(api, name, (type) => (type === 'MemoryPressure' ? { type, status, reason } : undefined));
    setTaints(api, name, MEMORY_PRESSURE_TAINTS, status === 'True');
  };
  setPressure('True', 'KubeletHasInsufficientMemory');
  return () => setPressure('False', 'KubeletHasSufficientMemory');
}

const UNREACHABLE_TAINTS = ['NoSchedule', 'NoExecute'].map((effect) => ({
  key: 'node.kubernetes.io/unreachable',
  effect,
}));
const MEMORY_PRESSURE_TAINTS = [{ key: 'node.kubernetes.io/memory-pressure', effect: 'NoSchedule' }];

export function unfinishedPodsOnNode(api: SandboxApi, node: string): KubeObject[] {
  return api.store.list(Builtin.Pod).filter((pod) => recordAt(pod, 'spec')['nodeName'] === node && !isPodFinished(pod));
}

function setConditions(api: SandboxApi, name: string, next: (type: unknown) => JsonObject | undefined): void {
  const node = api.find(Builtin.Node, { name });
  if (node === undefined) return;
  const lastTransitionTime = toKubernetesTime(api.clock.now());
  const conditions = recordsAt(node, 'status', 'conditions').map((old) => {
    const changed = next(old['type']);
    return changed === undefined ? old : { ...old, ...changed, lastTransitionTime };
  });
  const status = { ...recordAt(node, 'status'), conditions };
  api.setStatus(Builtin.Node, { name }, status);
}

function setTaints(api: SandboxApi, name: string, taints: readonly JsonObject[], shouldBePresent: boolean): void {
  if (api.find(Builtin.Node, { name }) === undefined) return;
  api.update(Builtin.Node, { name }, (live) => {
    const { taints: _, ...spec } = recordAt(live, 'spec');
    const others = recordsAt(live, 'spec', 'taints').filter(({ key }) => key !== taints[0]?.['key']);
    const all = shouldBePresent ? [...others, ...taints] : others;
    return { ...live, spec: all.length === 0 ? spec : { ...spec, taints: all } };
  });
}

export function setPodCondition(api: SandboxApi, pod: KubeObject, condition: JsonObject): void {
  const next = { ...condition, lastTransitionTime: toKubernetesTime(api.clock.now()) };
  const status = {
    ...recordAt(pod, 'status'),
    conditions: upsertCondition(recordsAt(pod, 'status', 'conditions'), next),
  };
  api.setStatus(Builtin.Pod, pod.metadata, status);
}
