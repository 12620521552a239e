import { Builtin, type KubeObject } from '../../kube/object.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import { daemonSetRevisionHash, REVISION_HASH_LABEL } from '../sandbox/controllers/daemonset-placement.ts';
import { findInsufficientResources, sumRequestsOnNode } from '../sandbox/controllers/node-resources.ts';
import { isPodReady, isTerminating } from '../sandbox/controllers/pods.ts';
import { resolveIntOrPercent } from '../sandbox/controllers/replicas.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { toleratesNodeTaints } from '../sandbox/nodes/nodes.ts';

/** After this many Pods, a rollout has passed its canary node. */
const simulatedPods = 10;

/**
 * Completes the rolling update of a large DaemonSet in one step, after its first Pods have become ready. Each simulated
 * step would reconcile all nodes, so the cost of a plan would grow with the square of their number.
 */
export class RolloutShortcut {
  /** The milliseconds that the skipped steps would have taken. Concurrent rollouts overlap. */
  skippedMs = 0;
  readonly #world: SimulatedCluster;
  readonly #replacementMs: (pod: KubeObject) => number;
  /** The state at the start of each DaemonSet's latest rollout, by UID. */
  readonly #starts = new Map<string, { revision: string; updated: number; skippedMs: number }>();
  #createdPods = 0;

  constructor(world: SimulatedCluster, replacementMs: (pod: KubeObject) => number) {
    [this.#world, this.#replacementMs] = [world, replacementMs];
  }

  /** Call this after each change of a DaemonSet. Returns true if it has replaced the remaining ready Pods. */
  advance({ metadata: { uid = '' } }: KubeObject): boolean {
    const { store } = this.#world.api;
    const daemonSet = store.byUid(uid);
    const { maxUnavailable } = recordAt(daemonSet, 'spec', 'updateStrategy', 'rollingUpdate');
    if (daemonSet === undefined || recordAt(daemonSet, 'spec', 'updateStrategy')['type'] === 'OnDelete') return false;
    const revision = daemonSetRevisionHash(daemonSet);
    const pods = store.dependents(uid);
    const { updated = [], outdated = [] } = Object.groupBy(
      pods.filter((pod) => isPodReady(pod) && !isTerminating(pod)),
      ({ metadata }) => (metadata.labels?.[REVISION_HASH_LABEL] === revision ? 'updated' : 'outdated'),
    );
    let start = this.#starts.get(uid);
    if (start?.revision !== revision)
      this.#starts.set(uid, (start = { revision, updated: updated.length, skippedMs: this.skippedMs }));
    // Pods that were updated before the plan do not count, because their rollout may be stuck.
    const model = updated[start.updated + simulatedPods - 1];
    if (model === undefined) return false;
    // The simulated controllers handle the other Pods, and report why they cannot be replaced.
    const skipped = outdated.filter((pod) => this.#canReplace(pod, model));
    if (skipped.length < simulatedPods) return false;

    const steps = skipped.length / resolveIntOrPercent(pods.length, maxUnavailable, Math.ceil);
    this.skippedMs = Math.max(this.skippedMs, start.skippedMs + steps * this.#replacementMs(model));
    for (const pod of skipped) this.#replace(pod, model);
    return true;
  }

  /** Returns true if a copy of `model` can run on the node of `pod` after `pod` has stopped. */
  #canReplace(pod: KubeObject, model: KubeObject): boolean {
    const { api } = this.#world;
    const node = api.find(Builtin.Node, { name: String(recordAt(pod, 'spec')['nodeName']) });
    return (
      node !== undefined &&
      toleratesNodeTaints(node, recordsAt(model, 'spec', 'tolerations')) &&
      findInsufficientResources(model, node, sumRequestsOnNode(api, node, pod)).length === 0
    );
  }

  /** Replaces `pod` with a copy of `model` on the same node. */
  #replace(pod: KubeObject, model: KubeObject): void {
    const { nodeName, affinity } = recordAt(pod, 'spec');
    const { initContainerStatuses, containerStatuses } = recordAt(model, 'status');
    const name = `${model.metadata.name}-${this.#createdPods++}`;
    this.#world.api.store.remove(Builtin.Pod, pod);
    this.#world.import([
      {
        ...model,
        metadata: { ...model.metadata, name, uid: name },
        spec: { ...recordAt(model, 'spec'), nodeName, affinity },
        status: { ...recordAt(pod, 'status'), initContainerStatuses, containerStatuses },
      },
    ]);
  }
}
