import type { KubeObject } from '../../../kube/object.ts';
import type { JsonObject } from '../json.ts';
import type { PodBehavior } from './behavior.ts';
import type { LoadedCertificate } from './certificates.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/** The result of a container that has exited. */
interface ContainerExit {
  readonly exitCode: number;
  readonly reason: string;
  readonly message: string | undefined;
  readonly startedAt: number;
  readonly finishedAt: number;
}

/** The state of one simulated container. `nextTransitionAt` is the time of its next scheduled state change, if any. */
export interface SimulatedContainer {
  readonly spec: JsonObject;
  readonly name: string;
  state: 'created' | 'pulling' | 'imagePullFailed' | 'configError' | 'running' | 'backOff' | 'terminated';
  nextTransitionAt: number | undefined;
  reason: string;
  message: string;
  behavior: PodBehavior;
  startedAt: number;
  exitsAt: number | undefined;
  readyAt: number | undefined;
  ready: boolean;
  restarts: number;
  certificates: readonly LoadedCertificate[];
  exit: ContainerExit | undefined;
}

export function newSimulatedContainer(spec: JsonObject): SimulatedContainer {
  return {
    spec,
    name: String(spec['name']),
    state: 'created',
    nextTransitionAt: 0,
    reason: 'ContainerCreating',
    message: '',
    behavior: {},
    startedAt: 0,
    exitsAt: undefined,
    readyAt: undefined,
    ready: false,
    restarts: 0,
    certificates: [],
    exit: undefined,
  };
}

/** Returns true for the tag `missing`, which simulates an image that does not exist. */
export function isImageMissing(image: unknown): boolean {
  return String(image).endsWith(':missing');
}

export function exitContainer(container: SimulatedContainer, now: number, exitCode: number): void {
  const { terminationMessage, log, outOfMemory } = container.behavior;
  const fromLog =
    exitCode !== 0 && container.spec['terminationMessagePolicy'] === 'FallbackToLogsOnError' ? log : undefined;
  const message = terminationMessage ?? (fromLog === undefined ? undefined : logTail(fromLog));
  const reason = exitCode === 0 ? 'Completed' : outOfMemory === true ? 'OOMKilled' : 'Error';
  container.exit = { exitCode, reason, message, startedAt: container.startedAt, finishedAt: now };
  container.state = 'terminated';
  container.ready = false;
  container.nextTransitionAt = undefined;
}

/** Ends a container as containerd reports it after a reboot. Without `restartAt`, the container does not start again. */
export function killWithNode(container: SimulatedContainer, now: number, restartAt: number | undefined): void {
  container.exit = {
    exitCode: 255,
    reason: 'Unknown',
    message: undefined,
    startedAt: container.startedAt,
    finishedAt: now,
  };
  container.state = restartAt === undefined ? 'terminated' : 'backOff';
  container.reason = 'ContainerCreating';
  container.message = '';
  container.ready = false;
  container.nextTransitionAt = restartAt;
}

export function isContainerTransitionDue(container: SimulatedContainer, now: number): boolean {
  return container.nextTransitionAt !== undefined && container.nextTransitionAt <= now;
}

/** Returns the times of the container's scheduled state changes, in epoch milliseconds. */
export function upcomingTransitionTimes(container: SimulatedContainer): number[] {
  if (container.state === 'created') return [];
  if (container.state !== 'running')
    return container.nextTransitionAt === undefined ? [] : [container.nextTransitionAt];
  const ready = container.ready || container.readyAt === undefined ? [] : [container.readyAt];
  return container.exitsAt === undefined ? ready : [...ready, container.exitsAt];
}

/**
 * Stops a container. A running container exits with code 143 (SIGTERM). A container that is not running gets code 137,
 * which the kubelet reports for an unknown status.
 */
export function stopContainer(container: SimulatedContainer, now: number): void {
  if (container.state === 'terminated') return;
  if (container.state !== 'running') container.startedAt = now;
  exitContainer(container, now, container.state === 'running' ? 143 : 137);
}

/** Returns the container's entry in `status.containerStatuses`. */
export function buildContainerStatus(container: SimulatedContainer, pod: KubeObject): JsonObject {
  const hasRun = container.state === 'running' || container.exit !== undefined;
  const containerID = `containerd://${pod.metadata.uid ?? ''}-${container.name}-${container.restarts}`;
  const previous = container.state === 'terminated' ? undefined : container.exit;
  return {
    name: container.name,
    image: container.spec['image'],
    imageID: hasRun ? String(container.spec['image']) : '',
    ready: container.ready,
    started: container.state === 'running',
    restartCount: container.restarts,
    state: buildContainerState(container, containerID),
    lastState: previous === undefined ? {} : { terminated: terminatedState(previous, containerID) },
    ...(hasRun ? { containerID } : {}),
  };
}

function buildContainerState(container: SimulatedContainer, containerID: string): JsonObject {
  if (container.state === 'running') return { running: { startedAt: toKubernetesTime(container.startedAt) } };
  if (container.state === 'terminated' && container.exit !== undefined)
    return { terminated: terminatedState(container.exit, containerID) };
  return { waiting: { reason: container.reason, ...(container.message === '' ? {} : { message: container.message }) } };
}

function terminatedState(exit: ContainerExit, containerID: string): JsonObject {
  return {
    exitCode: exit.exitCode,
    reason: exit.reason,
    ...(exit.message === undefined ? {} : { message: exit.message }),
    startedAt: toKubernetesTime(exit.startedAt),
    finishedAt: toKubernetesTime(exit.finishedAt),
    containerID,
  };
}

/** Returns the last 80 lines of a log, truncated to the last 2048 bytes. */
function logTail(log: string): string {
  return Buffer.from(log.split('\n').slice(-80).join('\n')).subarray(-2048).toString();
}
