import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { KubernetesLabel, Label } from '../../engine/annotations.ts';
import type { RenderContext } from '../../engine/scope.ts';

/** What is wrong with a Pod, in a word for the condition and a sentence for a person. */
export interface PodFailure {
  readonly reason: string;
  readonly message: string;
  readonly involvedObject: { readonly kind: string; readonly name: string };
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** It has failed too often for anybody to wait for it. */
  readonly isPersistent?: boolean;
  /** The container status messages that `message` quotes, unmodified. They may contain secrets. */
  readonly quotedMessages?: readonly (string | undefined)[];
}

interface PodStatus {
  phase?: string;
  reason?: string;
  message?: string;
  conditions?: { type: string; status: string; reason?: string; message?: string; lastTransitionTime?: string }[];
  initContainerStatuses?: ContainerStatus[];
  containerStatuses?: ContainerStatus[];
}

interface ContainerStatus {
  name: string;
  image?: string;
  ready?: boolean;
  restartCount?: number;
  state?: ContainerState;
  lastState?: ContainerState;
}

interface ContainerState {
  waiting?: { reason?: string; message?: string };
  running?: { startedAt?: string };
  terminated?: { exitCode?: number; reason?: string; message?: string; finishedAt?: string };
}

/**
 * The container of a Job's Pod that is ours, by its name: a mesh or a collector may have put others beside it, which
 * begin before it or never end.
 */
function mainContainerStatus(pod: KubeObject): ContainerStatus | undefined {
  const { containerStatuses = [] } = statusOf(pod);
  return containerStatuses.find(({ name }) => name === pod.metadata.labels?.[Label.component]);
}

/** How our program ended while others of its Pod go on; undefined where none do. */
function mainContainerExit(pod: KubeObject): ContainerState['terminated'] {
  return statusOf(pod).phase === 'Running' ? mainContainerStatus(pod)?.state?.terminated : undefined;
}

/** When our program failed, while others of its Pod go on and keep the Job from saying so. */
export function findMainContainerFailure(pod: KubeObject): { readonly finishedAt: string | undefined } | undefined {
  const exit = mainContainerExit(pod);
  return exit === undefined || exit.exitCode === 0 ? undefined : { finishedAt: exit.finishedAt };
}

/** Pods of one component of this resource. */
export function listComponentPods<Spec>(scope: RenderContext<Spec>, component: string): readonly KubeObject[] {
  return scope.lookup.pods(scope.namespace, {
    [Label.name]: scope.kind.toLowerCase(),
    [Label.instance]: scope.name,
    [Label.component]: component,
  });
}

/** The first trouble of the newest Pod that has one; what is left of an evicted one says nothing while another is there. */
export function findPodFailure(pods: readonly KubeObject[]): PodFailure | undefined {
  for (const pod of newestFirst(pods)) {
    if (pod.metadata.deletionTimestamp !== undefined) continue;
    const failure = diagnosePod(pod);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

function newestFirst(pods: readonly KubeObject[]): readonly KubeObject[] {
  const failedRank = (pod: KubeObject): number => (statusOf(pod).phase === 'Failed' ? 1 : 0);
  const createdAt = ({ metadata }: KubeObject): number => Date.parse(metadata.creationTimestamp ?? '') || 0;
  return pods.length < 2
    ? pods
    : [...pods].sort((a, b) => failedRank(a) - failedRank(b) || createdAt(b) - createdAt(a));
}

/** How long after its time a Pod may still be going before that is told. */
const stuckTerminatingAfterMs = 30_000;

/**
 * A Pod that was told to end and does not: mostly its node is gone, and nobody but a person can know whether for good.
 * Until then a StatefulSet makes no other. Before it is late: when to look again.
 */
export function findStuckTerminatingPod(pods: readonly KubeObject[], now: number): PodFailure | number | undefined {
  const terminating = pods.flatMap((pod) => {
    const since = pod.metadata.deletionTimestamp;
    return since === undefined || hasPodFinished(pod)
      ? []
      : [{ pod, since, stuckAt: Date.parse(since) + stuckTerminatingAfterMs }];
  });
  const [first] = terminating.sort((a, b) => a.stuckAt - b.stuckAt);
  if (first === undefined || first.stuckAt > now) return first?.stuckAt;
  const { name } = first.pod.metadata;
  const node = String(first.pod['nodeName'] ?? '');
  const message =
    `Pod/${name} has been stuck terminating since ${first.since}. Check its node with 'kubectl get node ${node}'. ` +
    `If the node is Ready, check the Pod for finalizers. If the node is permanently lost, run 'kubectl delete node ${node}'`;
  return { reason: 'PodStuckTerminating', message, involvedObject: { kind: Builtin.Pod.kind, name } };
}

/** Nobody hears of its node: its containers are as they were last told, and it may be dead as well as serving. */
export function isNodeUnreachable(pod: KubeObject): boolean {
  const ready = statusOf(pod).conditions?.find(({ type }) => type === 'Ready');
  // A kubelet gives a reason.
  return ready?.status === 'False' && ready.reason === undefined && areContainersReady(pod);
}

/** The first Pod that runs, and does not answer, or whose node does not. `uid`: where its probe may say why. */
export function findUnreadyPod(
  pods: readonly KubeObject[],
): (Pick<PodFailure, 'message' | 'involvedObject'> & { readonly uid?: string }) | undefined {
  const unready = newestFirst(pods).find((pod) => {
    const { phase, conditions = [] } = statusOf(pod);
    const isMarkedUnready = conditions.some(({ type, status }) => type === 'Ready' && status === 'False');
    return phase === 'Running' && isMarkedUnready && pod.metadata.deletionTimestamp === undefined;
  });
  if (unready === undefined) return undefined;
  const { name, uid = '' } = unready.metadata;
  const message = `Pod/${name} on Node/${String(unready['nodeName'])} is not ready`;
  const involvedObject = { kind: Builtin.Pod.kind, name };
  return isNodeUnreachable(unready)
    ? { message: `${message} because the node is unreachable`, involvedObject }
    : { uid, message, involvedObject };
}

/**
 * Since when a Pod has been ready, or has not, whichever is asked; and when the program that ran before ended. Nothing of
 * one that says the other: whoever counts it has not seen that yet.
 */
export function podReadinessTimes(
  pod: KubeObject,
  ready?: boolean,
): { readonly since?: number; readonly interruptedAt?: number } {
  const { conditions = [], containerStatuses = [] } = statusOf(pod);
  const readyCondition = conditions.find(({ type }) => type === 'Ready');
  if (ready !== undefined && (readyCondition?.status === 'True') !== ready) return {};
  const since = Date.parse(readyCondition?.lastTransitionTime ?? '');
  const exitTimes = containerStatuses.map(({ lastState }) => Date.parse(lastState?.terminated?.finishedAt ?? ''));
  const brokeOffAt = Math.max(...exitTimes.filter((exitTime) => !Number.isNaN(exitTime)));
  return {
    ...(Number.isNaN(since) ? {} : { since }),
    ...(Number.isFinite(brokeOffAt) ? { interruptedAt: brokeOffAt } : {}),
  };
}

/** After so long it does not mend itself any more, as a rule. */
const stalledAfterMs = 5 * 60_000;

/** A trouble that lasts needs a person; until then, when to look again. */
export function escalatePodFailure(
  { reason, since, isPersistent }: PodFailure,
  now: number,
  stuckAt = Infinity,
): { readonly warning: true; readonly stalled?: true; readonly requeueAt?: number } {
  if (isPersistent === true) return { warning: true, stalled: true };
  if (since === undefined || reason === crashLoopBackOff) return { warning: true };
  const stalledAt = since + stalledAfterMs;
  return stalledAt <= now
    ? { warning: true, stalled: true }
    : { warning: true, requeueAt: Math.min(stalledAt, stuckAt) };
}

function diagnosePod(pod: KubeObject): PodFailure | undefined {
  const status = statusOf(pod);
  const involvedObject = { kind: Builtin.Pod.kind, name: pod.metadata.name };
  const podRef = `Pod/${pod.metadata.name}`;
  const { since } = podReadinessTimes(pod);
  for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) {
    const { waiting, terminated } = container.state ?? {};
    const last = container.lastState?.terminated;
    if (waiting?.reason === crashLoopBackOff && last === undefined)
      return {
        reason: crashLoopBackOff,
        message: `${podRef}: ${crashLoopBackOff}${describeWaiting(container, waiting.message)}`,
        quotedMessages: [waiting.message],
        involvedObject,
        since,
      };
    // The same in each of its phases: that it runs once more, and how long it waits this time, is no news.
    if (waiting?.reason === crashLoopBackOff || isUnreadySinceCrash(container, since))
      return { ...describeCrashLoop(podRef, container), involvedObject, since };
    if (waiting?.reason !== undefined && !['ContainerCreating', 'PodInitializing'].includes(waiting.reason)) {
      const previousExit = last === undefined ? '' : `; the previous container ${describeExit(last)}`;
      return {
        reason: waiting.reason,
        message: `${podRef}: ${waiting.reason}${describeWaiting(container, waiting.message)}${previousExit}`,
        quotedMessages: [waiting.message, last?.message],
        involvedObject,
        since,
      };
    }
    if (terminated !== undefined && terminated.exitCode !== 0) {
      return {
        reason: terminated.reason ?? 'Error',
        message: `${podRef} ${describeExit(terminated)}`,
        quotedMessages: [terminated.message],
        involvedObject,
        since,
      };
    }
  }
  if (status.phase === 'Failed') {
    const reason = status.reason ?? 'Failed';
    return {
      reason,
      message: `${podRef}: ${reason}${status.message === undefined ? '' : `, ${status.message}`}`,
      involvedObject,
      since,
    };
  }
  const scheduled = status.conditions?.find((condition) => condition.type === 'PodScheduled');
  if (scheduled?.status === 'False') {
    return {
      reason: scheduled.reason ?? 'Unschedulable',
      message: `${podRef} cannot be scheduled: ${scheduled.message ?? 'no reason reported'}`,
      involvedObject,
      since: Date.parse(scheduled.lastTransitionTime ?? '') || undefined,
    };
  }
  return undefined;
}

const crashLoopBackOff = 'CrashLoopBackOff';

/** From so many times on it is no chance, and does not end by itself. */
const persistentRestartCount = 5;

function describeCrashLoop(
  podRef: string,
  { restartCount = 0, lastState }: ContainerStatus,
): Omit<PodFailure, 'involvedObject'> {
  const last = lastState?.terminated ?? {};
  const { reason: exitReason = 'Error' } = last;
  // That it had no memory left is the cause, however often.
  const reason =
    exitReason !== 'OOMKilled' && (exitReason === 'Error' || restartCount > 1) ? crashLoopBackOff : exitReason;
  return {
    reason,
    message: `${podRef}: ${reason}; the container ${describeExit(last)}`,
    quotedMessages: [last.message],
    ...(restartCount < persistentRestartCount ? {} : { isPersistent: true }),
  };
}

/** It runs, and its last run ended badly. */
function isRestartedAfterFailure({ state, lastState }: ContainerStatus): boolean {
  return state?.running !== undefined && (lastState?.terminated?.exitCode ?? 0) !== 0;
}

/** Who ends again and again mostly answers for a moment in between. */
const stabilizationMs = 10_000;

/** It has not answered since it failed. Where it has, its end, maybe months ago, is not why it does not now. */
function isUnreadySinceCrash(container: ContainerStatus, unreadySince = NaN): boolean {
  const startedAt = Date.parse(container.state?.running?.startedAt ?? '');
  return (
    container.ready === false && isRestartedAfterFailure(container) && !(unreadySince > startedAt + stabilizationMs)
  );
}

/**
 * A Pod that answers, but only just, after its program has failed: the trouble is not over yet. Its workload may also count
 * one still that has failed again since.
 */
export function findRecentlyCrashedPod(
  pods: readonly KubeObject[],
  now: number,
): (PodFailure & { readonly until?: number }) | undefined {
  for (const pod of pods) {
    const { since = 0 } = podReadinessTimes(pod);
    const { containerStatuses = [] } = statusOf(pod);
    const down = containerStatuses.find(
      (container) => container.state?.waiting?.reason === crashLoopBackOff || isUnreadySinceCrash(container, since),
    );
    const failed =
      down ?? containerStatuses.find((container) => container.ready !== false && isRestartedAfterFailure(container));
    const until = since + stabilizationMs;
    if (failed === undefined || pod.metadata.deletionTimestamp !== undefined) continue;
    if (down === undefined && until <= now) continue;
    const involvedObject = { kind: Builtin.Pod.kind, name: pod.metadata.name };
    return {
      ...describeCrashLoop(`Pod/${pod.metadata.name}`, failed),
      involvedObject,
      since,
      ...(down === undefined ? { until } : {}),
    };
  }
  return undefined;
}

function describeWaiting(container: ContainerStatus, message: string | undefined): string {
  const image = container.image === undefined ? '' : ` (image ${container.image})`;
  return `${image}${message === undefined ? '' : `: ${message}`}`;
}

function describeExit(terminated: NonNullable<ContainerState['terminated']>): string {
  const log = terminated.message?.trim();
  const reasonSuffix =
    terminated.reason === undefined || terminated.reason === 'Error' ? '' : ` (${terminated.reason})`;
  return `exited with code ${terminated.exitCode ?? 'unknown'}${reasonSuffix}${log === undefined || log === '' ? '' : `: ${log}`}`;
}

/**
 * A Pod of an older revision that cannot come up. A StatefulSet waits for it for ever before it makes the one that
 * could, so it has to be deleted.
 */
export function findFailingOutdatedPod(
  pods: readonly KubeObject[],
  revision: string | undefined,
): KubeObject | undefined {
  return pods.find((pod) => {
    const podRevision = pod.metadata.labels?.[KubernetesLabel.revision];
    return (
      revision !== undefined &&
      podRevision !== undefined &&
      podRevision !== revision &&
      findPodFailure([pod]) !== undefined
    );
  });
}

/** One of them ends, and too few others answer. */
export function isDegradedByPodDeletion(pods: readonly KubeObject[], desiredReplicas: number): boolean {
  const hasTerminatingPod = pods.some(({ metadata }) => metadata.deletionTimestamp !== undefined);
  return hasTerminatingPod && pods.filter(isPodReady).length < desiredReplicas;
}

/** Names of the nodes on which one of these Pods is ready, in order. */
export function nodesWithReadyPods(pods: readonly KubeObject[]): string[] {
  const names = pods.filter(isPodReady).map((pod) => pod['nodeName']);
  return [...new Set(names.filter((name) => typeof name === 'string'))].sort();
}

/** Every program of it answers, and it is not to end. */
export function isPodReady(pod: KubeObject): boolean {
  return areContainersReady(pod) && pod.metadata.deletionTimestamp === undefined;
}

function areContainersReady(pod: KubeObject): boolean {
  const { containerStatuses = [] } = statusOf(pod);
  return containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready === true);
}

/** True once the program of any of these Pods has begun: from then on it may have changed something. */
export function hasAnyPodStarted(pods: readonly KubeObject[]): boolean {
  return pods.some((pod) => {
    const { containerStatuses = [], initContainerStatuses = [] } = statusOf(pod);
    const main = mainContainerStatus(pod);
    return (main === undefined ? [...initContainerStatuses, ...containerStatuses] : [main]).some(
      (container) =>
        container.state?.running !== undefined ||
        container.state?.terminated !== undefined ||
        container.lastState?.terminated !== undefined,
    );
  });
}

/** It does nothing any more. */
export function hasPodFinished(pod: KubeObject): boolean {
  return ['Succeeded', 'Failed'].includes(statusOf(pod).phase ?? '') || mainContainerExit(pod) !== undefined;
}

export function hasPodSucceeded(pod: KubeObject): boolean {
  return statusOf(pod).phase === 'Succeeded' || mainContainerExit(pod)?.exitCode === 0;
}

/** Whether this very Job made it, not one of the same name. */
export function isPodOwnedByJob(pod: KubeObject, job: KubeObject): boolean {
  return pod.metadata.labels?.[KubernetesLabel.job] === job.metadata.uid;
}

/** What the program of a Job said as it ended well. */
export function terminationMessage(pods: readonly KubeObject[]): string | undefined {
  for (const pod of pods) {
    const { exitCode, message } = mainContainerStatus(pod)?.state?.terminated ?? {};
    if (exitCode === 0 && message !== undefined) return message;
  }
  return undefined;
}

/**
 * All that is ever asked above about a Pod, as one text. While it stays the same, nothing is decided otherwise, though the
 * kubelet writes more often.
 */
export function podFingerprint(pod: KubeObject): string {
  const pods = [pod];
  return JSON.stringify([
    podOutcomeFingerprint(pod),
    hasAnyPodStarted(pods),
    nodesWithReadyPods(pods),
    findUnreadyPod(pods),
  ]);
}

/**
 * How a Pod has turned out so far: how it ended, or what is wrong with it. Of one that comes up as it should, and of none,
 * there is nothing to say.
 */
export function podOutcomeFingerprint(pod: KubeObject): readonly unknown[] {
  const isBeingDeleted = pod.metadata.deletionTimestamp !== undefined;
  const results = [diagnosePod(pod), findMainContainerFailure(pod), terminationMessage([pod])].filter(
    (result) => result !== undefined,
  );
  const hasOutcome = isBeingDeleted || hasPodFinished(pod) || results.length > 0;
  return hasOutcome ? [pod.metadata.uid, isBeingDeleted, hasPodFinished(pod), hasPodSucceeded(pod), ...results] : [];
}

function statusOf(pod: KubeObject): PodStatus {
  return (pod['status'] ?? {}) as PodStatus;
}

export function isPodTerminating({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}
