import type { V1ContainerStatus } from '@kubernetes/client-node';
import { ignoreApiError } from '../../kube/errors.ts';
import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type ResourceType, type Workload, type Pod, type Wire, omitUndefined } from '../../kube/object.ts';
import { toKubernetesTime } from '../../kube/time.ts';
import {
  hasTerminalPhase,
  isNodeUnreachable,
  isPodReady,
  listContainers,
  podReadinessTimes,
} from '../../machines/resources/pods/pods.ts';
import { listEventsForObject } from '../../runtime/controller/list-events.ts';
import type { ResourceRef } from '../diagnosis/root-cause.ts';
import { findFailingContainer } from '../diagnosis/children.ts';
import { summarizeEvents } from '../diagnosis/events.ts';

/** Live details of a failing Pod. They supplement the status of the custom resource. */
export interface PodReport {
  readonly name: string;
  /** The Pod's `deletionTimestamp`, which is the end of its termination grace period. */
  readonly deletionTimestamp?: string;
  readonly container?: string;
  readonly restarts: number;
  /** The most recent termination of the container. */
  readonly lastTermination?: { readonly at: string; readonly exitCode: number; readonly reason: string };
  /** When the kubelet restarts a container that is in its back-off, in RFC 3339 format. */
  readonly nextRestartAt?: string;
  /** The most recent probe failure. */
  readonly probe?: { readonly at: string; readonly message: string; readonly count: number };
}

/** A probe failure explains an unready Pod only if the Pod became unready within this time after the failure. */
const probeLagMs = 60_000;

/**
 * Returns a report on a Pod, or on the first unready Pod of a workload. Returns undefined if there is no such Pod or
 * the user may not read it.
 */
export async function fetchPodReport(
  client: KubeClient,
  namespace: string,
  object: ResourceRef,
): Promise<PodReport | undefined> {
  const pod = await findAffectedPod(client, namespace, object);
  if (pod === undefined) return undefined;
  const { name, deletionTimestamp } = pod.metadata;
  const container = findFailingContainer(pod);
  const containerStatus = listContainers(pod).find((candidate) => candidate.name === container);
  const termination = containerStatus?.state?.terminated ?? containerStatus?.lastState?.terminated;
  const lastTermination = termination && {
    at: termination.finishedAt ?? '',
    exitCode: termination.exitCode ?? 0,
    reason: termination.reason ?? '',
  };
  const nextRestartAt = getNextRestartTime(containerStatus);
  const probe = await findProbeFailure(client, namespace, pod);
  return {
    name,
    restarts: containerStatus?.restartCount ?? 0,
    ...omitUndefined({ deletionTimestamp, container, lastTermination, nextRestartAt, probe }),
  };
}

/** The kubelet publishes its back-off only in a text such as `back-off 2m40s restarting failed container=api`. */
function getNextRestartTime(container: Wire<V1ContainerStatus> | undefined): string | undefined {
  const { message: waitingMessage = '' } = container?.state?.waiting ?? {};
  const { finishedAt = '' } = container?.lastState?.terminated ?? {};
  const [, minutes = 0, seconds] = /^back-off (?:(\d{1,3})m)?(\d{1,2})s restarting /.exec(waitingMessage) ?? [];
  const time = Date.parse(finishedAt) + (Number(minutes) * 60 + Number(seconds)) * 1000;
  return Number.isNaN(time) ? undefined : toKubernetesTime(time);
}

const ifReadable = <T>(request: Promise<T>) => ignoreApiError(request, 'NotFound', 'Forbidden');

async function findProbeFailure(client: KubeClient, namespace: string, pod: Pod): Promise<PodReport['probe']> {
  const { uid = '' } = pod.metadata;
  const events =
    (await ifReadable(listEventsForObject(client, { uid, namespace }, new AbortController().signal))) ?? [];
  const { since: unreadySince = 0 } = podReadinessTimes(pod);
  // Ignore old probe failures, such as those during startup, because they do not explain the current problem.
  const probe = summarizeEvents(events).find(
    ({ reason, at }) => reason === 'Unhealthy' && !(Date.parse(at) < unreadySince - probeLagMs),
  );
  return probe && { at: probe.at, message: probe.message, count: probe.count };
}

async function findAffectedPod(
  client: KubeClient,
  namespace: string,
  { kind, name }: ResourceRef,
): Promise<Pod | undefined> {
  if (kind === 'Pod') return ifReadable(client.get(Builtin.Pod, { namespace, name }));
  const type = workloadTypes.find((candidate) => candidate.kind === kind);
  const workload = type && (await ifReadable(client.get(type, { namespace, name })));
  const labels = Object.entries(workload?.spec?.selector.matchLabels ?? {}).map((pair) => pair.join('='));
  if (labels.length === 0) return undefined;
  const list = await ifReadable(client.list(Builtin.Pod, { namespace, labelSelector: labels.join(',') }));
  // A DaemonSet rollout skips unreachable nodes, so a Pod on such a node cannot be what blocks it.
  const isSkipped = (pod: Pod): boolean => kind === Builtin.DaemonSet.kind && isNodeUnreachable(pod);
  return list?.items.find((pod) => !isPodReady(pod) && !hasTerminalPhase(pod) && !isSkipped(pod));
}

const workloadTypes: readonly ResourceType<Workload>[] = [Builtin.StatefulSet, Builtin.Deployment, Builtin.DaemonSet];
