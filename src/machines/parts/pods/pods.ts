import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { ForeignLabel, Label } from '../../engine/annotations.ts';
import type { Scope } from '../../engine/scope.ts';

/** What is wrong with a Pod, in a word for the condition and a sentence for a person. */
export interface Trouble {
  readonly reason: string;
  readonly message: string;
  readonly by: { readonly kind: string; readonly name: string };
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** It has failed too often for anybody to wait for it. */
  readonly isHopeless?: boolean;
  /** The container status messages that `message` quotes, unmodified. They may contain secrets. */
  readonly quotes?: readonly (string | undefined)[];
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
function programOf(pod: KubeObject): ContainerStatus | undefined {
  const { containerStatuses = [] } = statusOf(pod);
  return containerStatuses.find(({ name }) => name === pod.metadata.labels?.[Label.component]);
}

/** How our program ended while others of its Pod go on; undefined where none do. */
function endedAlone(pod: KubeObject): ContainerState['terminated'] {
  return statusOf(pod).phase === 'Running' ? programOf(pod)?.state?.terminated : undefined;
}

/** When our program failed, while others of its Pod go on and keep the Job from saying so. */
export function failedAlone(pod: KubeObject): { readonly at: string | undefined } | undefined {
  const end = endedAlone(pod);
  return end === undefined || end.exitCode === 0 ? undefined : { at: end.finishedAt };
}

/** Pods of one component of this resource. */
export function podsOf<Spec>(scope: Scope<Spec>, component: string): readonly KubeObject[] {
  return scope.lookup.pods(scope.namespace, {
    [Label.name]: scope.kind.toLowerCase(),
    [Label.instance]: scope.name,
    [Label.component]: component,
  });
}

/** The first trouble of the newest Pod that has one; what is left of an evicted one says nothing while another is there. */
export function troubleIn(pods: readonly KubeObject[]): Trouble | undefined {
  for (const pod of newestFirst(pods)) {
    if (pod.metadata.deletionTimestamp !== undefined) continue;
    const found = troubleOf(pod);
    if (found !== undefined) return found;
  }
  return undefined;
}

function newestFirst(pods: readonly KubeObject[]): readonly KubeObject[] {
  const isLeft = (pod: KubeObject): number => (statusOf(pod).phase === 'Failed' ? 1 : 0);
  const made = ({ metadata }: KubeObject): number => Date.parse(metadata.creationTimestamp ?? '') || 0;
  return pods.length < 2 ? pods : [...pods].sort((a, b) => isLeft(a) - isLeft(b) || made(b) - made(a));
}

/** How long after its time a Pod may still be going before that is told. */
const lateMs = 30_000;

/**
 * A Pod that was told to end and does not: mostly its node is gone, and nobody but a person can know whether for good.
 * Until then a StatefulSet makes no other. Before it is late: when to look again.
 */
export function lingering(pods: readonly KubeObject[], now: number): Trouble | number | undefined {
  const ends = pods.flatMap((pod) => {
    const since = pod.metadata.deletionTimestamp;
    return since === undefined || hasEnded(pod) ? [] : [{ pod, since, late: Date.parse(since) + lateMs }];
  });
  const [first] = ends.sort((a, b) => a.late - b.late);
  if (first === undefined || first.late > now) return first?.late;
  const { name } = first.pod.metadata;
  const node = String(first.pod['nodeName'] ?? '');
  const message =
    `Pod/${name} has been stuck terminating since ${first.since}. Check its node with 'kubectl get node ${node}'. ` +
    `If the node is Ready, check the Pod for finalizers. If the node is permanently lost, run 'kubectl delete node ${node}'`;
  return { reason: 'PodStuckTerminating', message, by: { kind: Builtin.Pod.kind, name } };
}

/** Nobody hears of its node: its containers are as they were last told, and it may be dead as well as serving. */
export function isUnheard(pod: KubeObject): boolean {
  const ready = statusOf(pod).conditions?.find(({ type }) => type === 'Ready');
  // A kubelet gives a reason.
  return ready?.status === 'False' && ready.reason === undefined && isUp(pod);
}

/** The first Pod that runs, and does not answer, or whose node does not. `uid`: where its probe may say why. */
export function notReady(
  pods: readonly KubeObject[],
): (Pick<Trouble, 'message' | 'by'> & { readonly uid?: string }) | undefined {
  const found = newestFirst(pods).find((pod) => {
    const { phase, conditions = [] } = statusOf(pod);
    const isSaid = conditions.some(({ type, status }) => type === 'Ready' && status === 'False');
    return phase === 'Running' && isSaid && pod.metadata.deletionTimestamp === undefined;
  });
  if (found === undefined) return undefined;
  const { name, uid = '' } = found.metadata;
  const message = `Pod/${name} on Node/${String(found['nodeName'])} is not ready`;
  const by = { kind: Builtin.Pod.kind, name };
  return isUnheard(found) ? { message: `${message} because the node is unreachable`, by } : { uid, message, by };
}

/**
 * Since when a Pod has been ready, or has not, whichever is asked; and when the program that ran before ended. Nothing of
 * one that says the other: whoever counts it has not seen that yet.
 */
export function timesOf(pod: KubeObject, ready?: boolean): { readonly since?: number; readonly brokeOffAt?: number } {
  const { conditions = [], containerStatuses = [] } = statusOf(pod);
  const said = conditions.find(({ type }) => type === 'Ready');
  if (ready !== undefined && (said?.status === 'True') !== ready) return {};
  const since = Date.parse(said?.lastTransitionTime ?? '');
  const ends = containerStatuses.map(({ lastState }) => Date.parse(lastState?.terminated?.finishedAt ?? ''));
  const brokeOffAt = Math.max(...ends.filter((end) => !Number.isNaN(end)));
  return {
    ...(Number.isNaN(since) ? {} : { since }),
    ...(Number.isFinite(brokeOffAt) ? { brokeOffAt } : {}),
  };
}

/** After so long it does not mend itself any more, as a rule. */
const lastingMs = 5 * 60_000;

/** A trouble that lasts needs a person; until then, when to look again. */
export function lasting(
  { reason, since, isHopeless }: Trouble,
  now: number,
  late = Infinity,
): { readonly troubled: true; readonly stalled?: true; readonly wakeAt?: number } {
  if (isHopeless === true) return { troubled: true, stalled: true };
  if (since === undefined || reason === backOff) return { troubled: true };
  const until = since + lastingMs;
  return until <= now ? { troubled: true, stalled: true } : { troubled: true, wakeAt: Math.min(until, late) };
}

function troubleOf(pod: KubeObject): Trouble | undefined {
  const status = statusOf(pod);
  const by = { kind: Builtin.Pod.kind, name: pod.metadata.name };
  const at = `Pod/${pod.metadata.name}`;
  const { since } = timesOf(pod);
  for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) {
    const { waiting, terminated } = container.state ?? {};
    const last = container.lastState?.terminated;
    if (waiting?.reason === backOff && last === undefined)
      return {
        reason: backOff,
        message: `${at}: ${backOff}${said(container, waiting.message)}`,
        quotes: [waiting.message],
        by,
        since,
      };
    // The same in each of its phases: that it runs once more, and how long it waits this time, is no news.
    if (waiting?.reason === backOff || isDown(container, since)) return { ...again(at, container), by, since };
    if (waiting?.reason !== undefined && !['ContainerCreating', 'PodInitializing'].includes(waiting.reason)) {
      const before = last === undefined ? '' : `; the previous container ${ended(last)}`;
      return {
        reason: waiting.reason,
        message: `${at}: ${waiting.reason}${said(container, waiting.message)}${before}`,
        quotes: [waiting.message, last?.message],
        by,
        since,
      };
    }
    if (terminated !== undefined && terminated.exitCode !== 0) {
      return {
        reason: terminated.reason ?? 'Error',
        message: `${at} ${ended(terminated)}`,
        quotes: [terminated.message],
        by,
        since,
      };
    }
  }
  if (status.phase === 'Failed') {
    const reason = status.reason ?? 'Failed';
    return {
      reason,
      message: `${at}: ${reason}${status.message === undefined ? '' : `, ${status.message}`}`,
      by,
      since,
    };
  }
  const scheduled = status.conditions?.find((condition) => condition.type === 'PodScheduled');
  if (scheduled?.status === 'False') {
    return {
      reason: scheduled.reason ?? 'Unschedulable',
      message: `${at} cannot be scheduled: ${scheduled.message ?? 'no reason reported'}`,
      by,
      since: Date.parse(scheduled.lastTransitionTime ?? '') || undefined,
    };
  }
  return undefined;
}

const backOff = 'CrashLoopBackOff';

/** From so many times on it is no chance, and does not end by itself. */
const hopeless = 5;

function again(at: string, { restartCount = 0, lastState }: ContainerStatus): Omit<Trouble, 'by'> {
  const last = lastState?.terminated ?? {};
  const { reason: said = 'Error' } = last;
  // That it had no memory left is the cause, however often.
  const reason = said !== 'OOMKilled' && (said === 'Error' || restartCount > 1) ? backOff : said;
  return {
    reason,
    message: `${at}: ${reason}; the container ${ended(last)}`,
    quotes: [last.message],
    ...(restartCount < hopeless ? {} : { isHopeless: true }),
  };
}

/** It runs, and its last run ended badly. */
function hasFailed({ state, lastState }: ContainerStatus): boolean {
  return state?.running !== undefined && (lastState?.terminated?.exitCode ?? 0) !== 0;
}

/** Who ends again and again mostly answers for a moment in between. */
const settlingMs = 10_000;

/** It has not answered since it failed. Where it has, its end, maybe months ago, is not why it does not now. */
function isDown(container: ContainerStatus, unreadySince = NaN): boolean {
  const startedAt = Date.parse(container.state?.running?.startedAt ?? '');
  return container.ready === false && hasFailed(container) && !(unreadySince > startedAt + settlingMs);
}

/**
 * A Pod that answers, but only just, after its program has failed: the trouble is not over yet. Its workload may also count
 * one still that has failed again since.
 */
export function settlingIn(
  pods: readonly KubeObject[],
  now: number,
): (Trouble & { readonly until?: number }) | undefined {
  for (const pod of pods) {
    const { since = 0 } = timesOf(pod);
    const { containerStatuses = [] } = statusOf(pod);
    const down = containerStatuses.find((one) => one.state?.waiting?.reason === backOff || isDown(one, since));
    const failed = down ?? containerStatuses.find((one) => one.ready !== false && hasFailed(one));
    const until = since + settlingMs;
    if (failed === undefined || pod.metadata.deletionTimestamp !== undefined) continue;
    if (down === undefined && until <= now) continue;
    const by = { kind: Builtin.Pod.kind, name: pod.metadata.name };
    return { ...again(`Pod/${pod.metadata.name}`, failed), by, since, ...(down === undefined ? { until } : {}) };
  }
  return undefined;
}

function said(container: ContainerStatus, message: string | undefined): string {
  const image = container.image === undefined ? '' : ` (image ${container.image})`;
  return `${image}${message === undefined ? '' : `: ${message}`}`;
}

function ended(terminated: NonNullable<ContainerState['terminated']>): string {
  const log = terminated.message?.trim();
  const what = terminated.reason === undefined || terminated.reason === 'Error' ? '' : ` (${terminated.reason})`;
  return `exited with code ${terminated.exitCode ?? 'unknown'}${what}${log === undefined || log === '' ? '' : `: ${log}`}`;
}

/**
 * A Pod of an older revision that cannot come up. A StatefulSet waits for it for ever before it makes the one that
 * could, so it has to be deleted.
 */
export function stuckPod(pods: readonly KubeObject[], revision: string | undefined): KubeObject | undefined {
  return pods.find((pod) => {
    const own = pod.metadata.labels?.[ForeignLabel.revision];
    return revision !== undefined && own !== undefined && own !== revision && troubleIn([pod]) !== undefined;
  });
}

/** One of them ends, and too few others answer. */
export function isAnyLost(pods: readonly KubeObject[], wanted: number): boolean {
  const isEnding = pods.some(({ metadata }) => metadata.deletionTimestamp !== undefined);
  return isEnding && pods.filter(isReady).length < wanted;
}

/** Names of the nodes on which one of these Pods is ready, in order. */
export function nodesOf(pods: readonly KubeObject[]): string[] {
  const names = pods.filter(isReady).map((pod) => pod['nodeName']);
  return [...new Set(names.filter((name) => typeof name === 'string'))].sort();
}

/** Every program of it answers, and it is not to end. */
export function isReady(pod: KubeObject): boolean {
  return isUp(pod) && pod.metadata.deletionTimestamp === undefined;
}

function isUp(pod: KubeObject): boolean {
  const { containerStatuses = [] } = statusOf(pod);
  return containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready === true);
}

/** True once the program of any of these Pods has begun: from then on it may have changed something. */
export function hasStarted(pods: readonly KubeObject[]): boolean {
  return pods.some((pod) => {
    const { containerStatuses = [], initContainerStatuses = [] } = statusOf(pod);
    const own = programOf(pod);
    return (own === undefined ? [...initContainerStatuses, ...containerStatuses] : [own]).some(
      (container) =>
        container.state?.running !== undefined ||
        container.state?.terminated !== undefined ||
        container.lastState?.terminated !== undefined,
    );
  });
}

/** It does nothing any more. */
export function hasEnded(pod: KubeObject): boolean {
  return ['Succeeded', 'Failed'].includes(statusOf(pod).phase ?? '') || endedAlone(pod) !== undefined;
}

export function endedWell(pod: KubeObject): boolean {
  return statusOf(pod).phase === 'Succeeded' || endedAlone(pod)?.exitCode === 0;
}

/** Whether this very Job made it, not one of the same name. */
export function isOfJob(pod: KubeObject, job: KubeObject): boolean {
  return pod.metadata.labels?.[ForeignLabel.job] === job.metadata.uid;
}

/** What the program of a Job said as it ended well. */
export function terminationMessage(pods: readonly KubeObject[]): string | undefined {
  for (const pod of pods) {
    const { exitCode, message } = programOf(pod)?.state?.terminated ?? {};
    if (exitCode === 0 && message !== undefined) return message;
  }
  return undefined;
}

/**
 * All that is ever asked above about a Pod, as one text. While it stays the same, nothing is decided otherwise, though the
 * kubelet writes more often.
 */
export function meaningOf(pod: KubeObject): string {
  const only = [pod];
  return JSON.stringify([outcomeOf(pod), hasStarted(only), nodesOf(only), notReady(only)]);
}

/**
 * How a Pod has turned out so far: how it ended, or what is wrong with it. Of one that comes up as it should, and of none,
 * there is nothing to say.
 */
export function outcomeOf(pod: KubeObject): readonly unknown[] {
  const isGoing = pod.metadata.deletionTimestamp !== undefined;
  const answers = [troubleOf(pod), failedAlone(pod), terminationMessage([pod])].filter(
    (answer) => answer !== undefined,
  );
  const isNews = isGoing || hasEnded(pod) || answers.length > 0;
  return isNews ? [pod.metadata.uid, isGoing, hasEnded(pod), endedWell(pod), ...answers] : [];
}

function statusOf(pod: KubeObject): PodStatus {
  return (pod['status'] ?? {}) as PodStatus;
}

export function isLeaving({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}
