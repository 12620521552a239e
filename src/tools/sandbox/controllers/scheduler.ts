import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt, recordsAt } from '../json.ts';
import {
  isBlockedByCordon,
  hasSameSchedulingProperties,
  toleratesNodeTaints,
  matchesNodeSelection,
  findPinnedNodeName,
} from '../nodes/nodes.ts';
import { SimulatedController, enqueueObject, objectRefFromKey } from './controller.ts';
import { recordWarningEvent } from './events.ts';
import { isPodFinished, isTerminating, getPodPhase, upsertCondition } from './pods.ts';
import { sumRequestsOnNode, findInsufficientResources } from './node-resources.ts';
import { pvcNamesOf } from './volumes.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/** Starts the scheduler. It binds a Pod to a feasible node once all of the Pod's PVCs are bound. */
export function startScheduler(api: SandboxApi, delayMs: () => number): SimulatedController {
  const unschedulable = new Set<string>();
  const unschedulableIn = (namespace: string | undefined): string[] =>
    [...unschedulable].filter((key) => key.startsWith(`${namespace}/`));
  return (
    new SimulatedController({
      api,
      delayMs,
      reconcile: (key) => {
        unschedulable.delete(key);
        if (!schedulePod(api, key)) unschedulable.add(key);
      },
    })
      .on(Builtin.Pod, (event) => (event.type === 'ADDED' || isTerminating(event.object) ? enqueueObject(event) : []))
      // A deleted or finished Pod frees its resources, so retry all unschedulable Pods.
      .on(Builtin.Pod, ({ type, object }) => (type === 'DELETED' || isPodFinished(object) ? [...unschedulable] : []))
      .on(Builtin.Node, ({ object, previous }) =>
        previous !== undefined && hasSameSchedulingProperties(object, previous) ? [] : [...unschedulable],
      )
      .on(Builtin.PersistentVolumeClaim, ({ object }) => unschedulableIn(object.metadata.namespace))
  );
}

/** Tries to bind a Pod to a node. Returns false if the Pod is unschedulable. */
function schedulePod(api: SandboxApi, key: string): boolean {
  const pod = api.find(Builtin.Pod, objectRefFromKey(key));
  if (pod === undefined || recordAt(pod, 'spec')['nodeName'] !== undefined) return true;
  if (isTerminating(pod)) {
    // Mark a terminating, unscheduled Pod as failed, because no kubelet will update its status. The real Pod garbage
    // collector does the same.
    if (!isPodFinished(pod)) api.setStatus(Builtin.Pod, pod.metadata, { ...recordAt(pod, 'status'), phase: 'Failed' });
    return true;
  }
  const requested = memoizeByIdentity((node: KubeObject) => sumRequestsOnNode(api, node));
  const pvcProblem = findPvcProblem(api, pod);
  const findViolation = checkPodAffinity(api, pod);
  const listRejections = (node: KubeObject) => filterNode(pod, node, requested, findViolation);
  const feasible = listCandidateNodes(api, pod).filter((node) => listRejections(node).length === 0);
  const node = pvcProblem === undefined ? leastLoadedNode(feasible, requested) : undefined;
  const now = toKubernetesTime(api.clock.now());
  if (node !== undefined) {
    const bound = api.mergePatch(Builtin.Pod, pod.metadata, { spec: { nodeName: node.metadata.name } });
    const scheduled = { type: 'PodScheduled', status: 'True', lastProbeTime: null, lastTransitionTime: now };
    api.setStatus(Builtin.Pod, bound.metadata, { ...recordAt(bound, 'status'), conditions: [scheduled] });
    return true;
  }
  const nodes = api.store.list(Builtin.Node);
  const message =
    nodes.length === 0
      ? 'no nodes available to schedule pods'
      : `0/${nodes.length} nodes are available: ${pvcProblem ?? `${summarizeReasons(nodes.flatMap(listRejections))}.`}`;
  const condition = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message, lastProbeTime: null };
  const conditions = upsertCondition(recordsAt(pod, 'status', 'conditions'), { ...condition, lastTransitionTime: now });
  api.setStatus(Builtin.Pod, pod.metadata, { ...recordAt(pod, 'status'), phase: getPodPhase(pod), conditions });
  recordWarningEvent(api, pod, 'FailedScheduling', message, 'default-scheduler');
  return false;
}

/** Returns the node to which the Pod is pinned, or else all nodes. */
function listCandidateNodes(api: SandboxApi, pod: KubeObject): KubeObject[] {
  const name = findPinnedNodeName(recordAt(pod, 'spec'));
  return name === undefined ? api.store.list(Builtin.Node) : [api.find(Builtin.Node, { name }) ?? []].flat();
}

function findPvcProblem(api: SandboxApi, pod: KubeObject): string | undefined {
  const { namespace = '' } = pod.metadata;
  const claims = pvcNamesOf(pod).map(
    (name) => [name, api.find(Builtin.PersistentVolumeClaim, { namespace, name })] as const,
  );
  for (const [name, claim] of claims) {
    if (claim === undefined) return `persistentvolumeclaim "${name}" not found.`;
    if (isTerminating(claim)) return `persistentvolumeclaim "${name}" is being deleted.`;
  }
  const isUnbound = claims.some(([, claim]) => recordAt(claim, 'status')['phase'] !== 'Bound');
  return isUnbound ? 'pod has unbound immediate PersistentVolumeClaims.' : undefined;
}

/**
 * Returns the reasons why the Pod cannot run on the node, or an empty list if it can. Only the first failing scheduler
 * filter is reported.
 */
function filterNode(
  pod: KubeObject,
  node: KubeObject,
  requested: RequestedByNode,
  findViolation: (node: KubeObject) => string | undefined,
): readonly string[] {
  const spec = recordAt(pod, 'spec');
  const tolerations = recordsAt(spec, 'tolerations');
  if (isBlockedByCordon(node, tolerations)) return ['node(s) were unschedulable'];
  if (!toleratesNodeTaints(node, tolerations)) return ['node(s) had untolerated taint(s)'];
  if (!matchesNodeSelection(spec, node)) return ["node(s) didn't match Pod's node affinity/selector"];
  const shortages = findInsufficientResources(pod, node, requested(node));
  const violation = findViolation(node);
  return shortages.length === 0 && violation !== undefined ? [violation] : shortages;
}

/**
 * Returns a function that gives the reason why a node violates the Pod's required affinity or anti-affinity. Affinity
 * needs a matching Pod in the node's topology domain, and anti-affinity needs none.
 */
function checkPodAffinity(api: SandboxApi, pod: KubeObject): (node: KubeObject) => string | undefined {
  const rules = (['podAntiAffinity', 'podAffinity'] as const).flatMap((kind) =>
    recordsAt(pod, 'spec', 'affinity', kind, 'requiredDuringSchedulingIgnoredDuringExecution').map((term) => {
      const zoneOf = (node: KubeObject | undefined) => node?.metadata.labels?.[String(term['topologyKey'])];
      const occupiedZones = new Set(
        api.store
          .selectPods(pod.metadata.namespace, term['labelSelector'])
          .filter((other) => !isPodFinished(other))
          .map((other) => zoneOf(api.store.get(Builtin.Node, `/${recordAt(other, 'spec')['nodeName']}`))),
      );
      const isOccupied = (node: KubeObject) => zoneOf(node) !== undefined && occupiedZones.has(zoneOf(node));
      const reason = `node(s) didn't match pod ${kind === 'podAffinity' ? '' : 'anti-'}affinity rules`;
      return { reason, isViolated: (node: KubeObject) => isOccupied(node) !== (kind === 'podAffinity') };
    }),
  );
  return (node) => rules.findLast(({ isViolated }) => isViolated(node))?.reason;
}

type RequestedByNode = (node: KubeObject) => ReturnType<typeof sumRequestsOnNode>;

/** Returns the node with the fewest Pods. */
function leastLoadedNode(nodes: readonly KubeObject[], requested: RequestedByNode): KubeObject | undefined {
  const podCount = (node: KubeObject): number => requested(node)['pods'] ?? 0;
  return nodes.toSorted((a, b) => podCount(a) - podCount(b))[0];
}

/**
 * Summarizes why nodes were rejected, with a count per reason, such as `1 node(s) were unschedulable, 2 Insufficient
 * memory`.
 */
function summarizeReasons(reasons: readonly string[]): string {
  return [...Map.groupBy(reasons, (reason) => reason)]
    .map(([reason, { length }]) => `${length} ${reason}`)
    .sort()
    .join(', ');
}
