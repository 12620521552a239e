import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { TEMPLATE_GENERATION_ANNOTATION } from '../api/defaults.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import {
  hasSameSchedulingProperties,
  toleratesNodeTaints,
  matchesNodeSelection,
  requiredNodeNames,
} from '../nodes/nodes.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { objectStoreKey } from '../store/store.ts';
import { claimObjects, SimulatedController, enqueueOwner, createObjectController } from './controller.ts';
import { type DaemonSetPlacement, REVISION_HASH_LABEL, daemonSetRevisionHash } from './daemonset-placement.ts';
import { selectPodsForRollingUpdate } from './daemonset-rollout.ts';
import { writeDaemonSetStatus } from './daemonset-status.ts';
import { createPodFromTemplate, isPodFinished, isTerminating } from './pods.ts';

/**
 * Starts the DaemonSet controller, which runs one Pod on every eligible node. After a template change, a rolling update
 * replaces the Pods. With `OnDelete`, a Pod is replaced only after it is deleted. The controller compares Pods only by
 * template hash. The sandbox has no ControllerRevisions, so `kubectl rollout undo` does not work.
 */
export function startDaemonSetController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.DaemonSet, delayMs, reconcile)
    .on(Builtin.Pod, enqueueOwner('DaemonSet'))
    .on(Builtin.Node, ({ object, previous }) =>
      previous !== undefined && hasSameSchedulingProperties(object, previous)
        ? []
        : api.store.list(Builtin.DaemonSet).map(objectStoreKey),
    );
}

function reconcile(api: SandboxApi, daemonSet: KubeObject): void {
  const { selector } = recordAt(daemonSet, 'spec');
  const claimPods = (): KubeObject[] =>
    claimObjects(api, Builtin.Pod, Builtin.DaemonSet, daemonSet, (pod) => matchesLabelSelector(pod, selector));
  const pods = claimPods();
  if (isTerminating(daemonSet)) return;
  try {
    const placements = computePlacements(api, daemonSet, pods);
    for (const placement of placements) syncNodePods(api, daemonSet, placement);
    const nodeNames = new Set(placements.map(({ node }) => node.metadata.name));
    for (const pod of pods) {
      // Delete an unscheduled Pod whose target node no longer exists, because it can never be scheduled.
      const targetsMissingNode = recordAt(pod, 'spec')['nodeName'] === undefined && !nodeNames.has(nodeNameOf(pod));
      if (targetsMissingNode && !isTerminating(pod)) api.delete(Builtin.Pod, pod.metadata);
    }
    for (const pod of selectPodsForRollingUpdate(daemonSet, computePlacements(api, daemonSet, claimPods())))
      api.delete(Builtin.Pod, pod.metadata);
  } finally {
    writeDaemonSetStatus(api, daemonSet, computePlacements(api, daemonSet, claimPods()));
  }
}

function computePlacements(api: SandboxApi, daemonSet: KubeObject, pods: readonly KubeObject[]): DaemonSetPlacement[] {
  const byNode = Map.groupBy(pods, nodeNameOf);
  const podSpec = recordAt(daemonSet, 'spec', 'template', 'spec');
  const tolerations = daemonTolerations(podSpec);
  return api.store.list(Builtin.Node).map((node) => ({
    node,
    pods: byNode.get(node.metadata.name) ?? [],
    shouldRun: matchesNodeSelection(podSpec, node) && toleratesNodeTaints(node, tolerations),
  }));
}

/** Returns the node that a Pod is bound to, or the node that its affinity targets. */
function nodeNameOf(pod: KubeObject): string {
  const spec = recordAt(pod, 'spec');
  return String(spec['nodeName'] ?? requiredNodeNames(spec)[0] ?? '');
}

function syncNodePods(api: SandboxApi, daemonSet: KubeObject, { node, pods, shouldRun }: DaemonSetPlacement): void {
  if (shouldRun && pods.length === 0) {
    createDaemonPod(api, daemonSet, node);
    return;
  }
  const nonTerminating = pods.filter((pod) => !isTerminating(pod));
  // If the node matches the node selection, delete only its finished and duplicate Pods. If it does not match, delete
  // all of its Pods. Ignore taints, because a NoSchedule taint does not remove an existing Pod.
  const podSpec = recordAt(daemonSet, 'spec', 'template', 'spec');
  const toDelete = matchesNodeSelection(podSpec, node)
    ? [...nonTerminating.filter(isPodFinished), ...nonTerminating.filter((pod) => !isPodFinished(pod)).slice(1)]
    : nonTerminating;
  for (const pod of toDelete) api.delete(Builtin.Pod, pod.metadata);
}

function createDaemonPod(api: SandboxApi, daemonSet: KubeObject, node: KubeObject): void {
  const labels = {
    [REVISION_HASH_LABEL]: daemonSetRevisionHash(daemonSet),
    'pod-template-generation': daemonSet.metadata.annotations?.[TEMPLATE_GENERATION_ANNOTATION],
  };
  const tolerations = daemonTolerations(recordAt(daemonSet, 'spec', 'template', 'spec'));
  const spec = { affinity: { nodeAffinity: nodeNameAffinity(node) }, tolerations };
  createPodFromTemplate(api, Builtin.DaemonSet, daemonSet, { metadata: { labels }, spec });
}

function nodeNameAffinity(node: KubeObject): JsonObject {
  const field = { key: 'metadata.name', operator: 'In', values: [node.metadata.name] };
  return { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields: [field] }] } };
}

/**
 * Returns the template's tolerations plus the default DaemonSet tolerations. The defaults keep a Pod on an unhealthy or
 * cordoned node.
 */
function daemonTolerations(podSpec: JsonObject): readonly JsonObject[] {
  const tolerate = (effect: string, name: string): JsonObject => ({
    effect,
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
  });
  const added = [
    tolerate('NoExecute', 'not-ready'),
    tolerate('NoExecute', 'unreachable'),
    ...['disk-pressure', 'memory-pressure', 'pid-pressure', 'unschedulable'].map((name) =>
      tolerate('NoSchedule', name),
    ),
    ...(podSpec['hostNetwork'] === true ? [tolerate('NoSchedule', 'network-unavailable')] : []),
  ];
  const isSameTaint = (a: JsonObject, b: JsonObject): boolean => a['key'] === b['key'] && a['effect'] === b['effect'];
  const specified = recordsAt(podSpec, 'tolerations');
  return [...specified.filter((toleration) => !added.some((other) => isSameTaint(toleration, other))), ...added];
}
