import { Builtin, type KubeObject } from '../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { timestamp } from '../api/deletion.ts';
import { recordAt, recordsAt } from '../json.ts';
import { hasLabels } from '../store/selector.ts';
import { isCordoned, isSameNode, isTolerated, isWanted } from '../nodes/nodes.ts';
import { Controller, own, refFrom } from './controller.ts';
import { warn } from './events.ts';
import { isFinished, isTerminating, phaseOf, withCondition } from './pods.ts';
import { heldOnNodes, shortagesFor } from './room.ts';
import { claimsOf } from './volumes.ts';

/** Binds Pods to a node: once their claims are bound and there is one that has what they ask for. */
export function startScheduler(api: SandboxApi, delayMs: () => number): Controller {
  const waiting = new Set<string>();
  const retry = (namespace: string | undefined): string[] =>
    [...waiting].filter((key) => key.startsWith(`${namespace}/`));
  return (
    new Controller({
      api,
      delayMs,
      reconcile: (key) => {
        waiting.delete(key);
        if (!bind(api, key)) waiting.add(key);
      },
    })
      .on(Builtin.Pod, (event) => (event.type === 'ADDED' || isTerminating(event.object) ? own(event) : []))
      // What it held is free again.
      .on(Builtin.Pod, ({ type, object }) => (type === 'DELETED' || isFinished(object) ? [...waiting] : []))
      .on(Builtin.Node, ({ object, previous }) =>
        previous !== undefined && isSameNode(object, previous) ? [] : [...waiting],
      )
      .on(Builtin.PersistentVolumeClaim, ({ object }) => retry(object.metadata.namespace))
  );
}

/** False when the Pod has to wait. */
function bind(api: SandboxApi, key: string): boolean {
  const pod = api.find(Builtin.Pod, refFrom(key));
  if (pod === undefined || recordAt(pod, 'spec')['nodeName'] !== undefined) return true;
  if (isTerminating(pod)) {
    // Nobody else ends a Pod that never had a node; the Pod collector of a real cluster does the same.
    if (!isFinished(pod)) setStatus(api, pod, { ...recordAt(pod, 'status'), phase: 'Failed' });
    return true;
  }
  const nodes = api.store.list(Builtin.Node);
  const held = heldOnNodes(api);
  const unbound = claimProblem(api, pod);
  const shunned = nodesToShun(api, pod);
  const obstacles = nodes.map((node) => obstaclesOf(pod, node, held, shunned));
  const able = nodes.filter((_, i) => obstacles[i]?.length === 0);
  const node = unbound === undefined ? emptiest(able, held) : undefined;
  const now = timestamp(api.clock.now());
  if (node !== undefined) {
    const bound = api.update(Builtin.Pod, pod.metadata, (live) => ({
      ...live,
      spec: { ...recordAt(live, 'spec'), nodeName: node.metadata.name },
    }));
    const scheduled = { type: 'PodScheduled', status: 'True', lastProbeTime: null, lastTransitionTime: now };
    setStatus(api, bound, { ...recordAt(bound, 'status'), conditions: [scheduled] });
    return true;
  }
  const message =
    nodes.length === 0
      ? 'no nodes available to schedule pods'
      : `0/${nodes.length} nodes are available: ${unbound ?? `${countsOf(obstacles.flat())}.`}`;
  const condition = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message, lastProbeTime: null };
  const conditions = withCondition(recordsAt(pod, 'status', 'conditions'), { ...condition, lastTransitionTime: now });
  setStatus(api, pod, { ...recordAt(pod, 'status'), phase: phaseOf(pod), conditions });
  warn(api, pod, 'FailedScheduling', message, 'default-scheduler');
  return false;
}

function setStatus(api: SandboxApi, pod: KubeObject, status: object): void {
  api.update(Builtin.Pod, pod.metadata, (live) => ({ ...live, status }), { subresource: 'status' });
}

function claimProblem(api: SandboxApi, pod: KubeObject): string | undefined {
  const { namespace = '' } = pod.metadata;
  const claims = claimsOf(pod).map(
    (name) => [name, api.find(Builtin.PersistentVolumeClaim, { namespace, name })] as const,
  );
  for (const [name, claim] of claims) {
    if (claim === undefined) return `persistentvolumeclaim "${name}" not found.`;
    if (isTerminating(claim)) return `persistentvolumeclaim "${name}" is being deleted.`;
  }
  const isUnbound = claims.some(([, claim]) => recordAt(claim, 'status')['phase'] !== 'Bound');
  return isUnbound ? 'pod has unbound immediate PersistentVolumeClaims.' : undefined;
}

/** What the first of the scheduler's filters that is against the node says of it; nothing where it will do. */
function obstaclesOf(pod: KubeObject, node: KubeObject, held: Held, shunned: ReadonlySet<unknown>): readonly string[] {
  const spec = recordAt(pod, 'spec');
  const tolerations = recordsAt(spec, 'tolerations');
  if (isCordoned(node, tolerations)) return ['node(s) were unschedulable'];
  if (!isTolerated(node, tolerations)) return ['node(s) had untolerated taint(s)'];
  if (!isWanted(spec, node)) return ["node(s) didn't match Pod's node affinity/selector"];
  const shortages = shortagesFor(pod, node, held.get(node.metadata.name));
  if (shortages.length === 0 && shunned.has(node.metadata.name))
    return ["node(s) didn't match pod anti-affinity rules"];
  return shortages;
}

/** Nodes that have a label in common with one on which is a Pod beside which this one may not run. */
function nodesToShun(api: SandboxApi, pod: KubeObject): ReadonlySet<unknown> {
  const rule = recordAt(pod, 'spec', 'affinity', 'podAntiAffinity');
  const terms = recordsAt(rule, 'requiredDuringSchedulingIgnoredDuringExecution');
  if (terms.length === 0) return new Set();
  const others = api.store.list(Builtin.Pod, pod.metadata.namespace).filter((other) => !isFinished(other));
  const nodes = api.store.list(Builtin.Node);
  const shunned = terms.flatMap(({ labelSelector, topologyKey }) => {
    const zoneOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[String(topologyKey)];
    const hosts = others.flatMap((other) =>
      hasLabels(other, labelSelector) ? recordAt(other, 'spec')['nodeName'] : [],
    );
    const taken = nodes.filter(({ metadata }) => hosts.includes(metadata.name)).map(zoneOf);
    return nodes.filter((node) => zoneOf(node) !== undefined && taken.includes(zoneOf(node)));
  });
  return new Set(shunned.map(({ metadata }) => metadata.name));
}

type Held = ReturnType<typeof heldOnNodes>;

/** The node with the fewest Pods. */
function emptiest(nodes: readonly KubeObject[], held: Held): KubeObject | undefined {
  const pods = ({ metadata }: KubeObject): number => held.get(metadata.name)?.['pods'] ?? 0;
  return nodes.toSorted((a, b) => pods(a) - pods(b))[0];
}

/** `2 Insufficient memory, 1 node(s) were unschedulable` */
function countsOf(reasons: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const reason of reasons) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  return [...counts]
    .map(([reason, count]) => `${count} ${reason}`)
    .sort()
    .join(', ');
}
