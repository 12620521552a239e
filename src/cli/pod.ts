import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { controllerOf } from '../machines/engine/ownership.ts';
import { eventsAbout } from '../runtime/loop/events.ts';
import type { Ref } from '../web/cause.ts';
import { troubledContainer } from '../web/children.ts';
import { toldIn } from '../web/events.ts';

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
const lagMs = 60_000;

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
  readonly state?: { readonly terminated?: End };
  readonly lastState?: { readonly terminated?: End };
}

interface End {
  readonly finishedAt?: string;
  readonly exitCode?: number;
  readonly reason?: string;
}

/** Of a Pod, or of the one of a workload that is in trouble; undefined where there is none, or it may not be read. */
export async function reportOf(client: KubeClient, namespace: string, object: Ref): Promise<PodReport | undefined> {
  const pod = await podFor(client, namespace, object);
  if (pod === undefined) return undefined;
  const { name, uid = '', deletionTimestamp } = pod.metadata;
  const container = troubledContainer(pod);
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const found = [...initContainerStatuses, ...containerStatuses].find((one) => one.name === container);
  const end = found?.state?.terminated ?? found?.lastState?.terminated;
  const events = (await allowed(eventsAbout(client, { uid, namespace }, new AbortController().signal))) ?? [];
  const unreadySince = Date.parse(
    pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '',
  );
  // One that failed as it came up, long ago, is not why it does not answer now.
  const probe = toldIn(events).find(
    ({ reason, at }) => reason === 'Unhealthy' && !(Date.parse(at) < unreadySince - lagMs),
  );
  const lostNode = await lostNodeOf(client, pod.spec?.nodeName);
  // A DaemonSet rollout skips lost nodes, so this Pod is not the cause.
  if (lostNode !== undefined && controllerOf(pod)?.kind === Builtin.DaemonSet.kind) return undefined;
  return {
    name,
    ...(deletionTimestamp === undefined ? {} : { endsSince: deletionTimestamp }),
    ...(container === undefined ? {} : { container }),
    restarts: found?.restartCount ?? 0,
    ...(end === undefined
      ? {}
      : { ended: { at: end.finishedAt ?? '', exitCode: end.exitCode ?? 0, reason: end.reason ?? '' } }),
    ...(probe === undefined ? {} : { probe: { at: probe.at, message: probe.message, count: probe.count } }),
    ...(lostNode === undefined ? {} : { lostNode }),
  };
}

async function podFor(client: KubeClient, namespace: string, { kind, name }: Ref): Promise<PodFields | undefined> {
  if (kind === 'Pod') return allowed(client.get<PodFields>(Builtin.Pod, { namespace, name }));
  const type = workloads.find((one) => one.kind === kind);
  const workload = type && (await allowed(client.get(type, { namespace, name })));
  const { selector } = (workload?.['spec'] ?? {}) as { selector?: { matchLabels?: Record<string, string> } };
  const labels = Object.entries(selector?.matchLabels ?? {}).map((pair) => pair.join('='));
  if (labels.length === 0) return undefined;
  const list = await allowed(
    client.list<PodFields>(Builtin.Pod, { namespace, labelSelector: labels.join(','), limit: 100 }),
  );
  return list?.items.find((pod) => !isReady(pod));
}

const workloads = [Builtin.StatefulSet, Builtin.Deployment, Builtin.DaemonSet];

function isReady({ metadata, status }: PodFields): boolean {
  const { containerStatuses = [] } = status ?? {};
  const isUp = containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready === true);
  return isUp && metadata.deletionTimestamp === undefined;
}

async function lostNodeOf(client: KubeClient, name: string | undefined): Promise<PodReport['lostNode']> {
  const node = name === undefined ? undefined : await allowed(client.get(Builtin.Node, { name }));
  const { conditions = [] } = (node?.['status'] ?? {}) as {
    conditions?: readonly { type: string; status: string; lastTransitionTime?: string }[];
  };
  const ready = conditions.find(({ type }) => type === 'Ready');
  if (name === undefined || ready === undefined || ready.status === 'True') return undefined;
  return { name, since: ready.lastTransitionTime ?? '' };
}

async function allowed<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (isApiError(error, 'NotFound', 'Forbidden')) return undefined;
    throw error;
  }
}
