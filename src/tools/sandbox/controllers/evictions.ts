import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { isNodeReady, isOutOfService } from '../nodes/instances.ts';
import { unfinishedPodsOnNode } from '../nodes/node-faults.ts';
import { toleratesTaint } from '../nodes/nodes.ts';
import { objectStoreKey } from '../store/store.ts';
import { SimulatedController, type RequeueHandle, enqueueObject, objectRefFromKey } from './controller.ts';
import { isPodFinished, isTerminating, hasNodeChanged } from './pods.ts';

/**
 * Starts the controller that evicts Pods from nodes with a `NoExecute` taint. It deletes a Pod immediately or after the
 * Pod's `tolerationSeconds`. Like the Pod garbage collector, it removes a terminating Pod from a node that is out of service.
 */
export function startTaintEvictionController(
  api: SandboxApi,
  delayMs: () => number,
  msPerSecond: () => number,
): SimulatedController {
  const taintedSince = new Map<string, number>();
  const reconcile = (key: string, queue: RequeueHandle): void => {
    const pod = api.find(Builtin.Pod, objectRefFromKey(key));
    if (pod !== undefined && isTerminating(pod) && isOnPoweredOffNode(api, pod)) {
      if (!isPodFinished(pod))
        api.setStatus(Builtin.Pod, pod.metadata, { ...recordAt(pod, 'status'), phase: 'Failed' });
      if (pod.metadata.deletionGracePeriodSeconds !== 0) api.delete(Builtin.Pod, pod.metadata, { graceSeconds: 0 });
    }
    const seconds = pod === undefined || isTerminating(pod) ? undefined : evictionDelaySeconds(api, pod);
    if (pod === undefined || seconds === undefined) {
      taintedSince.delete(key);
      return;
    }
    const startedAt = taintedSince.get(key) ?? api.clock.monotonic();
    taintedSince.set(key, startedAt);
    const remainingMs = startedAt + seconds * msPerSecond() - api.clock.monotonic();
    if (remainingMs <= 0) api.delete(Builtin.Pod, pod.metadata);
    else if (remainingMs < Number.POSITIVE_INFINITY) queue.addAfter(key, remainingMs);
  };
  return new SimulatedController({ api, delayMs, reconcile })
    .on(Builtin.Node, ({ object }) => unfinishedPodsOnNode(api, object.metadata.name).map(objectStoreKey))
    .on(Builtin.Pod, (event) =>
      hasNodeChanged(event) || (isTerminating(event.object) && isOnPoweredOffNode(api, event.object))
        ? enqueueObject(event)
        : [],
    );
}

function isOnPoweredOffNode(api: SandboxApi, pod: KubeObject): boolean {
  const node = api.find(Builtin.Node, { name: String(recordAt(pod, 'spec')['nodeName']) });
  return node !== undefined && isOutOfService(node) && !isNodeReady(node);
}

/**
 * Returns the seconds until a `NoExecute` taint evicts the Pod. Returns undefined if the Pod's node has no such taint.
 */
function evictionDelaySeconds(api: SandboxApi, pod: KubeObject): number | undefined {
  const node = api.find(Builtin.Node, { name: String(recordAt(pod, 'spec')['nodeName']) });
  const taints = recordsAt(node, 'spec', 'taints').filter(({ effect }) => effect === 'NoExecute');
  if (taints.length === 0) return undefined;
  return Math.min(...taints.map((taint) => toleratedSeconds(recordsAt(pod, 'spec', 'tolerations'), taint)));
}

function toleratedSeconds(tolerations: readonly JsonObject[], taint: JsonObject): number {
  const matching = tolerations.filter((toleration) => toleratesTaint(toleration, taint));
  // Evict a Pod immediately if it has no matching toleration. The taints in `DEFAULT_TOLERATED_TAINTS` are an
  // exception: a real cluster lets every Pod tolerate them for 300 seconds.
  if (matching.length === 0) return DEFAULT_TOLERATED_TAINTS.has(String(taint['key'])) ? 300 : 0;
  return Math.min(...matching.map(({ tolerationSeconds }) => Number(tolerationSeconds ?? Number.POSITIVE_INFINITY)));
}

const DEFAULT_TOLERATED_TAINTS = new Set(['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']);
