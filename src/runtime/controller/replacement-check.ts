/** Queries the API server to find out whether a running Pod can be replaced (ADR 9). It changes no object. */
import { isDeepStrictEqual } from 'node:util';
import type { KubeClient, ListOptions } from '../../kube/client.ts';
import { ignoreApiError, isApiError } from '../../kube/errors.ts';
import {
  describeAmount,
  findMisfit,
  findNodeObstacle,
  sumPodLimits,
  sumPodRequests,
  type Node,
} from '../../kube/node-fit.ts';
import { matchesTerm } from '../../kube/node-selector-terms.ts';
import { Builtin, omitUndefined, PersistentVolume, type Pod } from '../../kube/object.ts';
import { parseQuantity } from '../../kube/quantity.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import type { PodReplacement, ReplacementVerdict } from '../../machines/engine/pod-replacement.ts';

type Client = Pick<KubeClient, 'list' | 'get' | 'create'>;
type Amounts = Readonly<Record<string, number>>;
type PodSpec = NonNullable<Pod['spec']>;

/**
 * Resolves to the verdict, or to undefined if the old Pod no longer exists. A check without permission passes.
 *
 * @throws ApiError if the API server is unavailable.
 */
export async function checkReplacement(
  client: Client,
  namespace: string,
  { pod, template }: PodReplacement,
  signal: AbortSignal,
): Promise<ReplacementVerdict | undefined> {
  const [old] =
    typeof pod === 'string'
      ? (await client.list(Builtin.Pod, { namespace, fieldSelector: `metadata.name=${pod}`, signal })).items
      : [pod];
  if (old === undefined) return undefined;
  const replacement = buildReplacement(old, template);
  const submitted = await submitPod(client, replacement, old, signal);
  // A user can skip the admission check, so a rejected Pod also needs a node.
  const [{ spec }, admission] = typeof submitted === 'string' ? [replacement, { rejection: submitted }] : [submitted];
  // A node agent preempts other Pods, and tolerates all taints.
  if (getControllerRef(old)?.kind === 'DaemonSet' || spec === undefined) return { ...admission };
  return { ...admission, ...(await checkPlacement(client, spec, old, signal)) };
}

/** The new Pod has the owner and the PVCs of the old one, because a policy may reject a Pod without a controller. */
function buildReplacement(old: Pod, { metadata, spec }: PodReplacement['template']): Pod {
  const { volumes = [] } = spec ?? {};
  const claims = old.spec?.volumes?.filter(
    (each) => each.persistentVolumeClaim !== undefined && !volumes.some(({ name }) => name === each.name),
  );
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: omitUndefined({
      name: `${old.metadata.name}-next`,
      namespace: old.metadata.namespace,
      labels: metadata?.labels,
      annotations: metadata?.annotations,
      // Setting `blockOwnerDeletion` can require another permission.
      ownerReferences: old.metadata.ownerReferences?.map(({ blockOwnerDeletion: _, ...owner }) => owner),
    }),
    spec: { ...spec, volumes: [...volumes, ...(claims ?? [])] },
  } as Pod;
}

/**
 * Resolves to the admitted Pod, or to the reason for its rejection. The API server reports a missing permission, an
 * exceeded quota and a denial by a policy with the same status, so only the message distinguishes them. The same holds for an
 * unreachable webhook and a failure of the API server.
 */
async function submitPod(client: Client, pod: Pod, old: Pod, signal: AbortSignal): Promise<Pod | string> {
  try {
    return await client.create(Builtin.Pod, pod, { dryRun: true, signal });
  } catch (error) {
    if (!isApiError(error)) throw error;
    const { name, namespace } = pod.metadata;
    const message = error.message
      .replace(`create pods ${namespace}/${name}: `, '')
      .replace(`pods "${name}" is forbidden: `, '');
    if (message.includes('cannot create resource "pods"') || fitsQuotaAfterRelease(message, old)) return pod;
    const isRejection = ['Forbidden', 'Invalid', 'BadRequest'].includes(error.reason) || message.includes('webhook');
    if (isRejection) return message;
    throw error;
  }
}

/**
 * Returns true if `message` reports an exceeded quota that suffices once the old Pod has stopped. The quota is the last
 * admission check, so the Pod has passed all others.
 */
function fitsQuotaAfterRelease(message: string, { spec }: Pod): boolean {
  const lists = /exceeded quota: \S+, requested: (\S+), used: (\S+), limited: (\S+)/.exec(message)?.slice(1) ?? [];
  const [requested, used, limited] = lists.map(parseAmounts);
  if (requested === undefined) return false;
  const [requests, limits] = [sumPodRequests(spec ?? {}), sumPodLimits(spec ?? {})];
  const releasedOf = (name: string): number => {
    if (name === 'pods' || name === 'count/pods') return 1;
    return (name.startsWith('limits.') ? limits : requests)[name.replace(/^(limits|requests)\./, '')] ?? 0;
  };
  return Object.entries(requested).every(([name, amount]) =>
    isWithin((used?.[name] ?? 0) - releasedOf(name) + amount, limited?.[name] ?? 0),
  );
}

/** Parses a list such as `pods=1,requests.memory=1Gi`. */
function parseAmounts(list: string): Amounts {
  const pairs = list.split(',').map((pair) => pair.split('='));
  return Object.fromEntries(pairs.map(([name = '', quantity]) => [name, parseQuantity(quantity) ?? 0]));
}

/** Compares sums of quantities, whose smallest unit is one thousandth. */
const isWithin = (amount: number, limit: number): boolean => amount - limit < 0.0005;

/** Resolves to the reason why no node could run a Pod with this spec after `old` has stopped. */
async function checkPlacement(
  client: Client,
  spec: PodSpec,
  old: Pod,
  signal: AbortSignal,
): Promise<ReplacementVerdict> {
  const [needed, released] = [sumPodRequests(spec), sumPodRequests(old.spec ?? {})];
  const grown = Object.keys(needed).filter((name) => !isWithin(needed[name] ?? 0, released[name] ?? 0));
  if (grown.length === 0 && (await canStay(client, spec, old, signal))) return {};
  const nodes = await listNodes(client, { signal });
  const isOwn = ({ metadata }: Node) => metadata.name === old.spec?.nodeName;
  // A taint that was added after the old Pod started is not a fault of the new spec.
  const isNewlyTainted = (node: Node) => isOwn(node) && findMisfit(old.spec ?? {}, [node])?.field === 'tolerations';
  const matching = nodes.filter(
    (node) => findMisfit(spec, [isNewlyTainted(node) ? { ...node, spec: {} } : node]) === undefined,
  );
  // The caller reports a Pod that fits no empty node.
  if (matching.length === 0) return {};
  const volumeTerms = await listVolumeTerms(client, old, signal);
  const accessible = matching.filter(({ metadata }) =>
    volumeTerms.every((terms) => terms.some((term) => matchesTerm(term, metadata.labels))),
  );
  if (accessible.length === 0) return { misfit: 'no matching node has access to the volume' };
  const isOccupied = await findOccupiedDomains(client, spec, old, nodes, signal);
  const rank = (node: Node) => (findNodeObstacle(spec, node) === undefined ? 0 : 2) + (isOwn(node) ? 0 : 1);
  const candidates = accessible.filter((node) => isOwn(node) || !isOccupied(node));
  const noun = volumeTerms.length === 0 ? 'matching node' : 'node with access to the volume';
  let misfit: string | undefined;
  for (const node of candidates.toSorted((a, b) => rank(a) - rank(b))) {
    const lacking = await findLackingResource(
      client,
      spec,
      old,
      node,
      isOwn(node) ? grown : Object.keys(needed),
      signal,
    );
    if (lacking === undefined) return omitUndefined({ obstacle: findNodeObstacle(spec, node) });
    misfit ??= `no ${noun} has ${describeAmount(lacking, needed[lacking] ?? 0, 'free')}`;
  }
  return { misfit: misfit ?? `each ${noun} is taken by another member` };
}

/** Resolves to no Nodes if the operator may not list them. */
async function listNodes(client: Client, options: ListOptions): Promise<readonly Node[]> {
  return (await ignoreApiError(client.list(Builtin.Node, options), 'Forbidden'))?.items ?? [];
}

/** Resolves to true if the new Pod selects the same nodes as the old one, whose node still accepts it. */
async function canStay(client: Client, spec: PodSpec, old: Pod, signal: AbortSignal): Promise<boolean> {
  const fields = ['nodeSelector', 'tolerations'] as const;
  if (fields.some((field) => !isDeepStrictEqual(spec[field], old.spec?.[field]))) return false;
  const name = old.spec?.nodeName;
  const own = name === undefined ? [] : await listNodes(client, { fieldSelector: `metadata.name=${name}`, signal });
  return own.every((node) => (findMisfit(spec, [node]) ?? findNodeObstacle(spec, node)) === undefined);
}

/** Resolves to a test of whether the required anti-affinity of the new Pod excludes a node. */
async function findOccupiedDomains(
  client: Client,
  { affinity }: PodSpec,
  { metadata: { namespace = '', uid } }: Pod,
  nodes: readonly Node[],
  signal: AbortSignal,
): Promise<(node: Node) => boolean> {
  const terms = affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const occupied = await Promise.all(
    terms.map(async ({ topologyKey, labelSelector: { matchLabels } = {} }) => {
      if (matchLabels === undefined) return [];
      const labelSelector = Object.entries(matchLabels)
        .map((pair) => pair.join('='))
        .join(',');
      const { items } = await client.list(Builtin.Pod, { namespace, labelSelector, signal });
      const hosts = new Set(items.filter(({ metadata }) => metadata.uid !== uid).map(({ spec }) => spec?.nodeName));
      const values = nodes.flatMap(
        ({ metadata }) => (hosts.has(metadata.name) && metadata.labels?.[topologyKey]) || [],
      );
      return values.map((value) => ({ topologyKey, value }));
    }),
  );
  return ({ metadata }) => occupied.flat().some(({ topologyKey, value }) => metadata.labels?.[topologyKey] === value);
}

/** Resolves to the first of the resources in `names` of which the node has too little left for the new Pod. */
async function findLackingResource(
  client: Client,
  spec: PodSpec,
  old: Pod,
  node: Node,
  names: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const needed = sumPodRequests(spec);
  const others = (await listPodsOnNode(client, node.metadata.name, old, signal))
    // The scheduler preempts Pods with a lower priority.
    .filter(
      (pod) =>
        spec.preemptionPolicy === 'Never' || (pod.spec?.priority ?? 0) >= (spec.priority ?? old.spec?.priority ?? 0),
    )
    .map((pod) => sumPodRequests(pod.spec ?? {}));
  return names.find((name) => {
    const total = others.reduce((sum, requests) => sum + (requests[name] ?? 0), needed[name] ?? 0);
    return !isWithin(total, parseQuantity(node.status?.allocatable?.[name]) ?? Infinity);
  });
}

/** Resolves to the node affinity of each bound volume that has one, as a list of alternative terms. */
async function listVolumeTerms(client: Client, { metadata: { namespace = '' }, spec }: Pod, signal: AbortSignal) {
  const names = spec?.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [];
  const volumes = await Promise.all(
    names.map(async (name) => {
      const claim = await ignoreApiError(
        client.get(Builtin.PersistentVolumeClaim, { namespace, name }, { signal }),
        'NotFound',
      );
      const ref = { name: claim?.spec?.volumeName ?? '' };
      if (ref.name === '') return undefined;
      return await ignoreApiError(
        client.get(PersistentVolume, ref, { signal }),
        'NotFound',
        'Forbidden',
        'Unsupported',
      );
    }),
  );
  return volumes.flatMap((volume) => {
    const terms = volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms;
    return terms === undefined ? [] : [terms.map(({ matchExpressions = [] }) => matchExpressions)];
  });
}

/** Resolves to the Pods that keep their room on a node. A namespace-scoped operator finds only its own namespace's. */
async function listPodsOnNode(client: Client, node: string, old: Pod, signal: AbortSignal): Promise<Pod[]> {
  const options = { fieldSelector: `spec.nodeName=${node},status.phase!=Succeeded,status.phase!=Failed`, signal };
  const { items } =
    (await ignoreApiError(client.list(Builtin.Pod, options), 'Forbidden')) ??
    (await client.list(Builtin.Pod, { ...options, namespace: old.metadata.namespace ?? '' }));
  return items.filter(({ metadata }) => metadata.uid !== old.metadata.uid && metadata.deletionTimestamp === undefined);
}
