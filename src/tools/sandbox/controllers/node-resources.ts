import type { KubeObject } from '../../../kube/object.ts';
import { parseQuantity } from '../../../kube/quantity.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { isPodFinished, isSidecar } from './pods.ts';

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

/**
 * Returns a Pod's effective requests. App containers and sidecars run concurrently and are summed. Init containers run sequentially,
 * so only the largest one counts.
 */
function requestsOf(pod: KubeObject): ResourceAmounts {
  const spec = recordAt(pod, 'spec');
  const cached = REQUESTS_CACHE.get(spec);
  if (cached !== undefined) return cached;
  const requestsIn = (containers: readonly JsonObject[]): ResourceAmounts[] =>
    containers.map((container) => parseAmounts(recordAt(container, 'resources', 'requests')));
  const init = recordsAt(spec, 'initContainers');
  const containerTotal = requestsIn([...recordsAt(spec, 'containers'), ...init.filter(isSidecar)]).reduce(sum, {});
  const peak = requestsIn(init).reduce(max, containerTotal);
  const requests = { ...sum(peak, parseAmounts(recordAt(spec, 'overhead'))), pods: 1 };
  REQUESTS_CACHE.set(spec, requests);
  return requests;
}

const REQUESTS_CACHE = new WeakMap<JsonObject, ResourceAmounts>();

function parseAmounts(quantities: JsonObject): ResourceAmounts {
  return Object.fromEntries(Object.entries(quantities).map(([name, text]) => [name, parseQuantity(text) ?? 0]));
}

function sum(a: ResourceAmounts = {}, b: ResourceAmounts = {}): ResourceAmounts {
  return combine(a, b, (x, y) => x + y);
}

function max(a: ResourceAmounts, b: ResourceAmounts): ResourceAmounts {
  return combine(a, b, Math.max);
}

function combine(a: ResourceAmounts, b: ResourceAmounts, operation: (x: number, y: number) => number): ResourceAmounts {
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return Object.fromEntries([...names].map((name) => [name, operation(a[name] ?? 0, b[name] ?? 0)]));
}
