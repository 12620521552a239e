import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { getControllerRef } from '../machines/engine/ownership.ts';
import { listEventsForObject } from '../runtime/loop/events.ts';
import type { ResourceRef } from '../web/cause.ts';
import { findFailingContainer } from '../web/children.ts';
import { summarizeEvents } from '../web/events.ts';

/** What a Pod in trouble says of itself, beyond what the status of its resource does. */
export interface PodReport {
  readonly name: string;
  /** It was to end then. */
  readonly endsSince?: string;
  readonly container?: string;
  readonly restarts: number;
  /** How the program ended last. */
  readonly ended?: { readonly at: string; readonly exitCode: number; readonly reason: string };
  /** The last failure of a probe. */
  readonly probe?: { readonly at: string; readonly message: string; readonly count: number };
  /** The node that it is on, where that does not answer. */
  readonly lostNode?: { readonly name: string; readonly since: string };
}

/** The last failure that counts comes before the Pod is told not to be ready. */
const probeLagMs = 60_000;

interface PodFields extends KubeObject {
  readonly spec?: { readonly nodeName?: string };
  readonly status?: {
    readonly conditions?: readonly { readonly type: string; readonly lastTransitionTime?: string }[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

interface ContainerStatus {
  readonly name: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: { readonly terminated?: ContainerTermination };
  readonly lastState?: { readonly terminated?: ContainerTermination };
}

interface ContainerTermination {
  readonly finishedAt?: string;
  readonly exitCode?: number;
  readonly reason?: string;
}

/** Of a Pod, or of the one of a workload that is in trouble; undefined where there is none, or it may not be read. */
export async function fetchPodReport(
  client: KubeClient,
  namespace: string,
  object: ResourceRef,
): Promise<PodReport | undefined> {
  const pod = await findAffectedPod(client, namespace, object);
  if (pod === undefined) return undefined;
  const { name, uid = '', deletionTimestamp } = pod.metadata;
  const container = findFailingContainer(pod);
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const containerStatus = [...initContainerStatuses, ...containerStatuses].find(
    (candidate) => candidate.name === container,
  );
  const termination = containerStatus?.state?.terminated ?? containerStatus?.lastState?.terminated;
  const events =
    (await ignoreMissingOrForbidden(listEventsForObject(client, { uid, namespace }, new AbortController().signal))) ??
    [];
  const unreadySince = Date.parse(
    pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '',
  );
  // One that failed as it came up, long ago, is not why it does not answer now.
  const probe = summarizeEvents(events).find(
    ({ reason, at }) => reason === 'Unhealthy' && !(Date.parse(at) < unreadySince - probeLagMs),
  );
  const lostNode = await findUnreachableNode(client, pod.spec?.nodeName);
  // A DaemonSet rollout skips lost nodes, so this Pod is not the cause.
  if (lostNode !== undefined && getControllerRef(pod)?.kind === Builtin.DaemonSet.kind) return undefined;
  return {
    name,
    ...(deletionTimestamp === undefined ? {} : { endsSince: deletionTimestamp }),
    ...(container === undefined ? {} : { container }),
    restarts: containerStatus?.restartCount ?? 0,
    ...(termination === undefined
      ? {}
      : {
          ended: {
            at: termination.finishedAt ?? '',
            exitCode: termination.exitCode ?? 0,
            reason: termination.reason ?? '',
          },
        }),
    ...(probe === undefined ? {} : { probe: { at: probe.at, message: probe.message, count: probe.count } }),
    ...(lostNode === undefined ? {} : { lostNode }),
  };
}

async function findAffectedPod(
  client: KubeClient,
  namespace: string,
  { kind, name }: ResourceRef,
): Promise<PodFields | undefined> {
  if (kind === 'Pod') return ignoreMissingOrForbidden(client.get<PodFields>(Builtin.Pod, { namespace, name }));
  const type = workloadTypes.find((candidate) => candidate.kind === kind);
  const workload = type && (await ignoreMissingOrForbidden(client.get(type, { namespace, name })));
  const { selector } = (workload?.['spec'] ?? {}) as { selector?: { matchLabels?: Record<string, string> } };
  const labels = Object.entries(selector?.matchLabels ?? {}).map((pair) => pair.join('='));
  if (labels.length === 0) return undefined;
  const list = await ignoreMissingOrForbidden(
    client.list<PodFields>(Builtin.Pod, { namespace, labelSelector: labels.join(','), limit: 100 }),
  );
  return list?.items.find((pod) => !isPodReady(pod));
}

const workloadTypes = [Builtin.StatefulSet, Builtin.Deployment, Builtin.DaemonSet];

function isPodReady({ metadata, status }: PodFields): boolean {
  const { containerStatuses = [] } = status ?? {};
  const areContainersReady = containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready === true);
  return areContainersReady && metadata.deletionTimestamp === undefined;
}

async function findUnreachableNode(client: KubeClient, name: string | undefined): Promise<PodReport['lostNode']> {
  const node = name === undefined ? undefined : await ignoreMissingOrForbidden(client.get(Builtin.Node, { name }));
  const { conditions = [] } = (node?.['status'] ?? {}) as {
    conditions?: readonly { type: string; status: string; lastTransitionTime?: string }[];
  };
  const ready = conditions.find(({ type }) => type === 'Ready');
  if (name === undefined || ready === undefined || ready.status === 'True') return undefined;
  return { name, since: ready.lastTransitionTime ?? '' };
}

async function ignoreMissingOrForbidden<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isApiError(error, 'NotFound', 'Forbidden')) return undefined;
    throw error;
  }
}
