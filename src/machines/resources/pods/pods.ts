import type { V1ContainerStatus, V1ContainerStateTerminated } from '@kubernetes/client-node';
import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { Builtin, type KubeObject, type Wire } from '../../../kube/object.ts';
import { KubernetesLabel, Label } from '../../engine/annotations.ts';
import { hasPassed, type RenderContext, type CachedPod } from '../../engine/render-context.ts';
import type { Termination } from '../../engine/termination.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import { describeExit, getCrashReason, isCrash, isStoppedWithNode } from './container-exit.ts';

/** A problem with a Pod, as a condition reason and message. */
export interface PodFailure {
  readonly reason: string;
  readonly message: string;
  readonly involvedObject: { readonly kind: string; readonly name: string };
  /** When the problem started, in milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** True if the container has restarted so often that it is unlikely to recover without intervention. */
  readonly isPersistent?: boolean;
  /** The original container status messages that are quoted in `message`. They may contain secrets. */
  readonly quotedMessages?: readonly (string | undefined)[];
}

/**
 * Returns the status of the main container in a Job's Pod. The Pod's component label names that container. Injected
 * sidecars are ignored, because they may start earlier or never exit.
 */
function mainContainerStatus(pod: CachedPod): Wire<V1ContainerStatus> | undefined {
  const { containerStatuses = [] } = pod.status ?? {};
  return containerStatuses.find(({ name }) => name === pod.metadata.labels?.[Label.component]);
}

/** Returns the exit state of the main container if sidecars keep the Pod running. Returns undefined otherwise. */
function mainContainerExit(pod: CachedPod): Wire<V1ContainerStateTerminated> | undefined {
  return pod.status?.phase === 'Running' ? mainContainerStatus(pod)?.state?.terminated : undefined;
}

/**
 * Detects a failed main container in a Pod that sidecars keep running. The Job controller does not report such a
 * failure.
 */
export function findMainContainerFailure(pod: CachedPod): { readonly finishedAt: string | undefined } | undefined {
  const exit = mainContainerExit(pod);
  return exit === undefined || exit.exitCode === 0 ? undefined : { finishedAt: exit.finishedAt };
}

/** Returns the cached Pods of one component of the custom resource. */
export function listComponentPods<Spec>(scope: RenderContext<Spec>, component: string): readonly CachedPod[] {
  return scope.lookup.pods(scope.namespace, selectorLabels(scope, component));
}

/**
 * Returns the cached Pods of one workload. If its selector has a node group label, the Pods are also filtered by that
 * label, because the DaemonSets of different node groups share one component label. Finished Pods are omitted, except
 * for a current failure.
 */
export function listWorkloadPods<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  live?: { readonly spec?: { readonly selector?: { readonly matchLabels?: Readonly<Record<string, string>> } } },
): readonly CachedPod[] {
  const { [Label.component]: component = id, [scope.operator.labels.nodeGroup]: group } =
    live?.spec?.selector?.matchLabels ?? {};
  const pods = listComponentPods(scope, component);
  const own =
    group === undefined
      ? pods
      : pods.filter(({ metadata }) => metadata.labels?.[scope.operator.labels.nodeGroup] === group);
  return own.filter((pod) => !hasTerminalPhase(pod) || isPodTerminating(pod) || isCurrentFailure(pod, own, scope.now));
}

/** Returns true if the Pod will never run again. Unlike `hasPodFinished`, this is false while a container restarts. */
export function hasTerminalPhase({ status }: CachedPod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/**
 * Returns true if a Pod has failed recently, and no Pod of its workload has become ready since. Kubernetes keeps the
 * evicted Pods of a Deployment until garbage collection, which can take months.
 */
function isCurrentFailure(pod: CachedPod, workloadPods: readonly CachedPod[], now: number): boolean {
  const failedAt = podReadinessTimes(pod).since ?? Date.parse(pod.metadata.creationTimestamp ?? '');
  if (pod.status?.phase !== 'Failed' || failedAt + stalledAfterMs <= now) return false;
  return !workloadPods.some((other) => (podReadinessTimes(other, true).since ?? 0) >= failedAt);
}

/**
 * Returns the first failure of the newest failing Pod. Terminating Pods are skipped. Pods in the `Failed` phase, such
 * as evicted ones, are checked last.
 */
export function findPodFailure(pods: readonly CachedPod[]): PodFailure | undefined {
  const [pod] = newestFirst(pods.filter(isFailing));
  return pod && diagnosePod(pod);
}

const isFailing = memoizeByIdentity((pod: CachedPod) => !isPodTerminating(pod) && diagnosePod(pod) !== undefined);

export const createdAt = ({ metadata }: KubeObject): number => Date.parse(metadata.creationTimestamp ?? '') || 0;

/** Returns the statuses of a Pod's containers, with those of the init containers first. */
export function listContainers({ status }: CachedPod): Wire<V1ContainerStatus>[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function newestFirst(pods: readonly CachedPod[]): readonly CachedPod[] {
  const failedRank = (pod: CachedPod): number => (pod.status?.phase === 'Failed' ? 1 : 0);
  return pods.length < 2
    ? pods
    : [...pods].sort((a, b) => failedRank(a) - failedRank(b) || createdAt(b) - createdAt(a));
}

/** A Pod counts as stuck if it is still running this long after its `deletionTimestamp`. */
const stuckTerminatingAfterMs = 30_000;

/**
 * Reports a Pod that is stuck terminating. Usually its node is down, and only an administrator can determine whether
 * that is permanent. A StatefulSet does not replace the Pod in the meantime.
 *
 * If a Pod is terminating but not overdue yet, returns the time at which to check again, in milliseconds since the
 * epoch.
 */
export function findStuckTerminatingPod(pods: readonly CachedPod[], now: number): PodFailure | number | undefined {
  const terminating = pods.flatMap((pod) => {
    const since = pod.metadata.deletionTimestamp;
    return since === undefined || hasPodFinished(pod)
      ? []
      : [{ pod, since, stuckAt: Date.parse(since) + stuckTerminatingAfterMs }];
  });
  const [first] = terminating.sort((a, b) => a.stuckAt - b.stuckAt);
  if (first === undefined || first.stuckAt > now) return first?.stuckAt;
  const { name } = first.pod.metadata;
  const node = first.pod.nodeName ?? '';
  const message =
    `Pod/${name} has been stuck terminating since ${first.since}. Check its node with 'kubectl get node ${node}'. ` +
    `If the node is Ready, check the Pod for finalizers. If the node is permanently lost, run 'kubectl delete node ${node}'`;
  return { reason: 'PodStuckTerminating', message, involvedObject: { kind: Builtin.Pod.kind, name } };
}

/** Returns true if the Pod's node is unreachable. Its container statuses are stale and it may still be running. */
export function isNodeUnreachable(pod: CachedPod): boolean {
  const ready = pod.status?.conditions?.find(({ type }) => type === 'Ready');
  // Check whether the node controller marked the Pod as unready. Unlike the kubelet, the node controller sets no reason
  // on the condition.
  return ready?.status === 'False' && ready.reason === undefined && areContainersReady(pod);
}

/**
 * Returns the newest running Pod that is not ready. `uid` is set if the node is reachable, so that the caller can
 * search the Pod's Events for a probe failure.
 */
export function findUnreadyPod(
  pods: readonly CachedPod[],
): (Pick<PodFailure, 'message' | 'involvedObject'> & { readonly uid?: string }) | undefined {
  const candidates = pods.filter((pod) => {
    const { phase, conditions = [] } = pod.status ?? {};
    const isMarkedUnready = conditions.some(({ type, status }) => type === 'Ready' && status === 'False');
    return phase === 'Running' && isMarkedUnready && pod.metadata.deletionTimestamp === undefined;
  });
  const [unready] = newestFirst(candidates);
  if (unready === undefined) return undefined;
  const { name, uid = '' } = unready.metadata;
  const pod = `Pod/${name} on Node/${String(unready['nodeName'])}`;
  const involvedObject = { kind: Builtin.Pod.kind, name };
  return isNodeUnreachable(unready)
    ? { message: `${pod} is not ready because its node is unreachable`, involvedObject }
    : { uid, message: `${pod} is not ready`, involvedObject };
}

/**
 * Returns the times of the Pod's last readiness change and last container exit, in milliseconds since the epoch.
 * `ready` is the readiness according to the workload's replica counts. If the Pod's readiness differs, those counts are
 * stale and the result is empty.
 */
export function podReadinessTimes(
  pod: CachedPod,
  ready?: boolean,
): { readonly since?: number; readonly interruptedAt?: number } {
  const { conditions = [], containerStatuses = [] } = pod.status ?? {};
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

/** A Pod failure is reported as stalled after this time, because it then rarely resolves without intervention. */
export const stalledAfterMs = 5 * 60_000;

/** On a full node, a new Pod often waits until another one has exited. */
const normalSchedulingDelayMs = 30_000;

/**
 * Returns the severity of a Pod failure. A failure starts as `Failing` and becomes stalled after five minutes. A crash
 * loop becomes stalled after five restarts. A short scheduling delay is no failure.
 */
export function escalatePodFailure(
  { reason, since, isPersistent }: PodFailure,
  now: number,
  stuckAt = Infinity,
): { readonly severity?: 'Failing'; readonly stalled?: true; readonly requeueAt?: number } {
  if (isPersistent === true) return { severity: 'Failing', stalled: true };
  if (since === undefined || reason === crashLoopBackOff) return { severity: 'Failing' };
  const warningAt = since + normalSchedulingDelayMs;
  if (reason === 'Unschedulable' && warningAt > now) return { requeueAt: Math.min(warningAt, stuckAt) };
  const stalledAt = since + stalledAfterMs;
  return stalledAt <= now
    ? { severity: 'Failing', stalled: true }
    : { severity: 'Failing', requeueAt: Math.min(stalledAt, stuckAt) };
}

function diagnosePod(pod: CachedPod): PodFailure | undefined {
  const status = pod.status ?? {};
  const involvedObject = { kind: Builtin.Pod.kind, name: pod.metadata.name };
  const podRef = `Pod/${pod.metadata.name}`;
  const { since } = podReadinessTimes(pod);
  for (const container of listContainers(pod)) {
    const failure = diagnoseContainer(podRef, container, since);
    if (failure !== undefined) return { ...failure, involvedObject, since };
  }
  if (status.phase === 'Failed') {
    // The kubelet reports a reason if it stopped the Pod itself, for example by an eviction.
    if (
      status.reason === undefined &&
      status.containerStatuses?.some(({ state }) => isStoppedWithNode(state?.terminated))
    )
      return {
        reason: 'NodeRestarted',
        message: `${podRef} stopped when Node/${pod.nodeName} restarted`,
        involvedObject,
        since,
      };
    const reason = status.reason ?? 'Failed';
    const message = `${podRef}: ${reason}${status.message === undefined ? '' : `, ${status.message}`}`;
    return { reason, message, involvedObject, since };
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

/**
 * Diagnoses a failing container from its status. `since` is the time at which the Pod became unready, in milliseconds
 * since the epoch.
 */
function diagnoseContainer(
  podRef: string,
  container: Wire<V1ContainerStatus>,
  since: number | undefined,
): Omit<PodFailure, 'involvedObject'> | undefined {
  const { waiting = {}, terminated } = container.state ?? {};
  const last = container.lastState?.terminated;
  if (waiting.reason === crashLoopBackOff && last === undefined)
    return {
      reason: crashLoopBackOff,
      message: `${podRef}: ${crashLoopBackOff}${describeWaiting(container, waiting.message)}`,
      quotedMessages: [waiting.message],
    };
  // Use one crash loop message whether the container is waiting or briefly running. A changing message would update the
  // status on every restart.
  if (isBackingOff(container) || isUnreadySinceCrash(container, since)) return describeCrashLoop(podRef, container);
  if (
    waiting.reason !== undefined &&
    !['ContainerCreating', 'PodInitializing', crashLoopBackOff].includes(waiting.reason)
  ) {
    const previousExit = last === undefined ? '' : `; the previous container ${describeExit(last)}`;
    return {
      reason: waiting.reason,
      message: `${podRef}: ${waiting.reason}${describeWaiting(container, waiting.message)}${previousExit}`,
      quotedMessages: [waiting.message, last?.message],
    };
  }
  if (terminated !== undefined && isCrash(terminated)) {
    return {
      reason: getCrashReason(terminated),
      message: `${podRef} ${describeExit(terminated)}`,
      quotedMessages: [terminated.message],
    };
  }
  return undefined;
}

const crashLoopBackOff = 'CrashLoopBackOff';

/** After this many restarts, a crash loop is considered persistent. */
const persistentRestartCount = 5;

function describeCrashLoop(
  podRef: string,
  { restartCount, lastState }: Wire<V1ContainerStatus>,
): Omit<PodFailure, 'involvedObject'> {
  const last: Termination = lastState?.terminated ?? {};
  const exitReason = getCrashReason(last);
  // OOMKilled is kept as the reason regardless of the restart count, because it names the cause.
  const reason =
    exitReason !== 'OOMKilled' && (exitReason === 'Error' || restartCount > 1) ? crashLoopBackOff : exitReason;
  return {
    reason,
    message: `${podRef}: ${reason}; the container ${describeExit(last)}`,
    quotedMessages: [last.message],
    ...(restartCount < persistentRestartCount ? {} : { isPersistent: true }),
  };
}

function isBackingOff({ state, lastState }: Wire<V1ContainerStatus>): boolean {
  return state?.waiting?.reason === crashLoopBackOff && !isStoppedWithNode(lastState?.terminated);
}

/** Returns true if the container is running and its previous run has crashed. */
function isRestartedAfterFailure({ state, lastState }: Wire<V1ContainerStatus>): boolean {
  return state?.running !== undefined && isCrash(lastState?.terminated);
}

/** A container that had been running for this long when its Pod became ready is not in a crash loop. */
const recoveredAfterMs = 120_000;

/** Returns true if a container has become ready soon after a crash. `readySince` is in milliseconds since the epoch. */
function isReadySinceCrash(container: Wire<V1ContainerStatus>, readySince: number): boolean {
  const startedAt = Date.parse(container.state?.running?.startedAt ?? '');
  return container.ready && isRestartedAfterFailure(container) && !(readySince > startedAt + recoveredAfterMs);
}

/**
 * How long a restarted container must stay ready to count as recovered. A crash-looping container is often ready
 * briefly between crashes.
 */
const stabilizationMs = 10_000;

/**
 * Returns true if the container has yet to become stably ready since its last exit. That exit cannot explain a failure
 * that began after a recovery.
 */
function isUnreadySinceExit({ ready, state }: Wire<V1ContainerStatus>, unreadySince = NaN): boolean {
  return !ready && !(unreadySince > Date.parse(state?.running?.startedAt ?? '') + stabilizationMs);
}

function isUnreadySinceCrash(container: Wire<V1ContainerStatus>, unreadySince: number | undefined): boolean {
  return isRestartedAfterFailure(container) && isUnreadySinceExit(container, unreadySince);
}

/** Returns true if a container has stopped with its node, and has not been ready since. */
export function isWaitingSinceNodeRestart(pod: CachedPod): boolean {
  return (pod.status?.containerStatuses ?? []).some(
    (container) =>
      isStoppedWithNode(container.state?.terminated ?? container.lastState?.terminated) &&
      isUnreadySinceExit(container, podReadinessTimes(pod).since),
  );
}

const hasCrashed = memoizeByIdentity(({ status }: CachedPod) =>
  (status?.containerStatuses ?? []).some((container) => isBackingOff(container) || isRestartedAfterFailure(container)),
);

/**
 * Returns a Pod that is still recovering from a recent crash. The Pod counts as recovered if it stays ready until the
 * time `until`. A Pod that has crashed again also qualifies, because the workload status may still count it as ready.
 */
export function findRecentlyCrashedPod(
  scope: RenderContext<unknown>,
  pods: readonly CachedPod[],
): (PodFailure & { readonly until?: number }) | undefined {
  for (const pod of pods.filter(hasCrashed)) {
    const { since = 0 } = podReadinessTimes(pod);
    const { containerStatuses = [] } = pod.status ?? {};
    const down = containerStatuses.find(
      (container) => isBackingOff(container) || isUnreadySinceCrash(container, since),
    );
    const failed = down ?? containerStatuses.find((container) => isReadySinceCrash(container, since));
    const until = since + stabilizationMs;
    if (failed === undefined || pod.metadata.deletionTimestamp !== undefined) continue;
    if (down === undefined && hasPassed(scope, until)) continue;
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

function describeWaiting(container: Wire<V1ContainerStatus>, message: string | undefined): string {
  const image = container.image === undefined ? '' : ` (image ${container.image})`;
  return `${image}${message === undefined ? '' : `: ${message}`}`;
}

/** Returns true if the Pod of a StatefulSet is known to have another revision than `revision`. */
export function isPodOutdated(pod: CachedPod, revision: string | undefined): boolean {
  return revision !== undefined && (revisionOf(pod) ?? revision) !== revision;
}

export const revisionOf = (pod: KubeObject): string | undefined => pod.metadata.labels?.[KubernetesLabel.revision];

/** Returns the sorted names of the nodes that these Pods are bound to. */
export function nodeNamesOf(pods: readonly CachedPod[]): string[] {
  return [...new Set(pods.flatMap(({ nodeName }) => nodeName ?? []))].sort();
}

export const nodesWithReadyPods = (pods: readonly CachedPod[]): string[] => nodeNamesOf(pods.filter(isPodReady));

/** Returns true if all containers of the Pod are ready and the Pod is not terminating. */
export function isPodReady(pod: CachedPod): boolean {
  return areContainersReady(pod) && pod.metadata.deletionTimestamp === undefined;
}

/** Returns true if the Pod is ready, and not only between two crashes. */
export const isStablyReady = (scope: RenderContext<unknown>, pod: CachedPod): boolean =>
  isPodReady(pod) && findRecentlyCrashedPod(scope, [pod]) === undefined;

/** Returns true if the Pod is ready and its node is reachable. */
export function isServing(pod: CachedPod): boolean {
  return isPodReady(pod) && !isNodeUnreachable(pod);
}

function areContainersReady(pod: CachedPod): boolean {
  const { containerStatuses = [] } = pod.status ?? {};
  return containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready);
}

/**
 * Returns true if a container of any of these Pods has started, and so may have had side effects. Only the main
 * container counts if it can be identified.
 */
export function hasAnyPodStarted(pods: readonly CachedPod[]): boolean {
  return pods.some((pod) => {
    const main = mainContainerStatus(pod);
    return (main === undefined ? listContainers(pod) : [main]).some(
      (container) =>
        container.state?.running !== undefined ||
        container.state?.terminated !== undefined ||
        container.lastState?.terminated !== undefined,
    );
  });
}

/** Returns true if the Pod, or at least its main container, has terminated. */
export function hasPodFinished(pod: CachedPod): boolean {
  return hasTerminalPhase(pod) || mainContainerExit(pod) !== undefined;
}

export function hasPodSucceeded(pod: CachedPod): boolean {
  return pod.status?.phase === 'Succeeded' || mainContainerExit(pod)?.exitCode === 0;
}

/** Returns true if this Job created the Pod. The UID comparison excludes earlier Jobs with the same name. */
export function isPodOwnedByJob(pod: CachedPod, job: KubeObject): boolean {
  return pod.metadata.labels?.[KubernetesLabel.job] === job.metadata.uid;
}

const resultOf = ({ state }: Wire<V1ContainerStatus>) => {
  const { result, message }: Termination = state?.terminated ?? {};
  return result && [result, message];
};

/**
 * Serializes everything that reconciliation reads from a Pod. A Pod update that leaves this value unchanged needs no
 * reconcile.
 */
export function podFingerprint(pod: CachedPod): string {
  const pods = [pod];
  return JSON.stringify([
    podOutcomeFingerprint(pod),
    hasAnyPodStarted(pods),
    nodesWithReadyPods(pods),
    findUnreadyPod(pods),
    isWaitingSinceNodeRestart(pod),
    pod.status?.hostIP,
    pod.isDetached,
    // An init container can report a fact about its node.
    pod.status?.initContainerStatuses?.flatMap((container) => resultOf(container) ?? []) ?? [],
  ]);
}

/**
 * Returns values that change when a Pod terminates or fails. The list is empty while the Pod starts or runs normally,
 * so creating a healthy Pod changes nothing.
 */
export function podOutcomeFingerprint(pod: CachedPod): readonly unknown[] {
  const isBeingDeleted = pod.metadata.deletionTimestamp !== undefined;
  const main = mainContainerStatus(pod);
  const results = [diagnosePod(pod), findMainContainerFailure(pod), main && resultOf(main)].filter(
    (result) => result !== undefined,
  );
  const hasOutcome = isBeingDeleted || hasPodFinished(pod) || results.length > 0;
  return hasOutcome ? [pod.metadata.uid, isBeingDeleted, hasPodFinished(pod), hasPodSucceeded(pod), ...results] : [];
}

export function isPodTerminating({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}
