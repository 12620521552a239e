import { type KubeObject, ofType, Builtin } from '../../../kube/object.ts';
import { parseQuantity } from '../../../kube/quantity.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt } from '../json.ts';
import { isPodFinished } from './pods.ts';
import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { sumPodRequests, type PodPlacement } from '../../../kube/node-fit.ts';

/** Quantities by resource name, such as `cpu`, `memory` and `pods`. */
type ResourceAmounts = Record<string, number>;

/** Sums the resource requests of the unfinished Pods on a node. */
export function sumRequestsOnNode(api: SandboxApi, { metadata }: KubeObject, except?: KubeObject): ResourceAmounts {
  return api.store
    .podsOnNode(metadata.name)
    .filter((pod) => pod !== except && !isPodFinished(pod))
    .map(requestsOf)
    .reduce(sum, {});
}

/**
 * Returns one scheduler message for each insufficient resource, such as memory. A resource is insufficient if the Pod's
 * request exceeds the node's free amount.
 */
export function findInsufficientResources(pod: KubeObject, node: KubeObject, requested: ResourceAmounts): string[] {
  const allocatable = recordAt(node, 'status', 'allocatable');
  return Object.entries(requestsOf(pod))
    .filter(([name, amount]) => amount > 0 && (parseQuantity(allocatable[name]) ?? 0) < (requested[name] ?? 0) + amount)
    .map(([name]) => (name === 'pods' ? 'Too many pods' : `Insufficient ${name}`));
}

/** Returns a Pod's effective requests, including the Pod itself. */
function requestsOf(pod: KubeObject): ResourceAmounts {
  return sumSpecRequests(ofType(Builtin.Pod, pod)?.spec ?? {});
}

/** A Pod that stands for several Pods requests their number as `pods`. */
const sumSpecRequests = memoizeByIdentity((spec: PodPlacement) => ({ pods: 1, ...sumPodRequests(spec) }));

function sum(a: ResourceAmounts, b: ResourceAmounts): ResourceAmounts {
  return Object.fromEntries(Object.keys({ ...a, ...b }).map((name) => [name, (a[name] ?? 0) + (b[name] ?? 0)]));
}
