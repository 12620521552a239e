import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { SandboxApi } from '../../src/tools/sandbox/api/api.ts';
import { evictPod } from '../../src/tools/sandbox/http/eviction.ts';
import { recordAt, recordsAt } from '../../src/tools/sandbox/json.ts';
import { toleratesTaint } from '../../src/tools/sandbox/nodes/nodes.ts';
import { StatusError } from '../../src/tools/sandbox/status-errors.ts';

/** A model of a tool that drains nodes through the Eviction API. No model evicts the Pods of DaemonSets. */
export interface DrainTool {
  readonly cordons?: true;
  /** The key of a `NoSchedule` taint that the tool adds to the node. */
  readonly taint?: string;
  /** Set if the tool lists the Pods before each attempt. Otherwise, it waits only for the Pods of its first list. */
  readonly relists?: true;
  readonly ignores?: (pod: KubeObject) => boolean;
  /** Selects the Pods that the tool waits for, but does not evict. */
  readonly spares?: (pod: KubeObject) => boolean;
}

const karpenterTaint = { key: 'karpenter.sh/disrupted', effect: 'NoSchedule' };

export const drainTools = {
  // kured uses the drain library of kubectl.
  kubectl: { cordons: true },
  medik8s: { cordons: true, taint: 'medik8s.io/drain', relists: true },
  // Source: "Machine deletion process" in the Cluster API book.
  'Cluster API': {
    cordons: true,
    relists: true,
    ignores: ({ metadata }) => metadata.labels?.['cluster.x-k8s.io/drain'] === 'skip',
  },
  // Source: core/scaledown/actuation/drain.go.
  'Cluster Autoscaler': { taint: 'ToBeDeletedByClusterAutoscaler' },
  // Source: pkg/utils/pod/scheduling.go.
  Karpenter: {
    taint: karpenterTaint.key,
    relists: true,
    ignores: (pod) => recordsAt(pod, 'spec', 'tolerations').some((each) => toleratesTaint(each, karpenterTaint)),
    spares: ({ metadata }) => metadata.annotations?.['karpenter.sh/do-not-disrupt'] === 'true',
  },
} satisfies Record<string, DrainTool>;

/**
 * Cordons or taints a node. Each call of the returned function tries to evict all remaining Pods, and returns true if
 * the tool considers the node drained.
 */
export function startDrain(api: SandboxApi, name: string, tool: DrainTool = drainTools.kubectl): () => boolean {
  if (tool.taint !== undefined) {
    const taints = recordsAt(api.get(Builtin.Node, { name }), 'spec', 'taints');
    api.mergePatch(
      Builtin.Node,
      { name },
      { spec: { taints: [...taints, { key: tool.taint, effect: 'NoSchedule' }] } },
    );
  }
  if (tool.cordons) api.mergePatch(Builtin.Node, { name }, { spec: { unschedulable: true } });
  const listPods = () =>
    api.store
      .list(Builtin.Pod)
      .filter((pod) => recordAt(pod, 'spec')['nodeName'] === name)
      .filter((pod) => pod.metadata.ownerReferences?.[0]?.kind !== 'DaemonSet' && tool.ignores?.(pod) !== true);
  const initial = listPods();
  return () => {
    const remaining = tool.relists
      ? listPods()
      : initial.flatMap(({ metadata }) => api.find(Builtin.Pod, metadata) ?? []);
    for (const pod of remaining) {
      if (pod.metadata.deletionTimestamp !== undefined || tool.spares?.(pod) === true) continue;
      try {
        evictPod(api, pod.metadata, { dryRun: false });
      } catch (error) {
        if (!(error instanceof StatusError && error.reason === 'TooManyRequests')) throw error;
      }
    }
    return remaining.length === 0;
  };
}
