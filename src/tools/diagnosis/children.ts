import * as z from 'zod';
import type { V1ContainerStatus } from '@kubernetes/client-node';
import type { CachedPod, CachedJob } from '../../machines/engine/render-context.ts';
import { type KubeObject, asWorkload, ofType, Builtin, type Wire, type Workload } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getStatusMessage, summarizeCurrent, type StatusReader } from './summary.ts';
import { isFault, type Problem } from '../../machines/engine/status/problem.ts';
import { healthValues } from './health.ts';

/** The health and status message of an object that a custom resource owns. */
export const ChildSummary = z.object({
  kind: z.string(),
  name: z.string(),
  health: z.enum(healthValues),
  message: z.string().optional().describe('Summary of the status. Absent for kinds that report none.'),
});
export type ChildSummary = z.infer<typeof ChildSummary>;

/**
 * Summarizes an owned object from its status. Kinds that report no status, such as Secret, count as healthy. An unready
 * object is failing if one of the `problems` of its owner is a fault of the object or of one of its Pods.
 */
export function summarizeChild(
  object: KubeObject,
  view: StatusReader & { readonly kinds: readonly KindDefinition[] },
  problems: readonly Problem[] = [],
): ChildSummary {
  const { kind, metadata } = object;
  const definition = view.kinds.find(({ declaration }) => declaration.kind === kind);
  if (definition !== undefined) {
    const summary = summarizeCurrent(definition, object, view);
    return { kind, name: metadata.name, health: summary.health, message: getStatusMessage(summary) };
  }
  const result =
    metadata.deletionTimestamp === undefined ? summarizeStatus(object) : (['active', 'Terminating'] as const);
  if (result === undefined) return { kind, name: metadata.name, health: 'done' };
  const [health, message] = result;
  const concerns = ({ subject }: Problem): boolean =>
    subject.kind === kind
      ? subject.name === metadata.name
      : subject.kind === 'Pod' && subject.name.startsWith(`${metadata.name}-`);
  const hasFault = health === 'active' && problems.some((problem) => isFault(problem) && concerns(problem));
  return { kind, name: metadata.name, health: hasFault ? 'failed' : health, message };
}

/**
 * Returns the name of the first container that exited with an error or cannot start. Falls back to the first container
 * that is not ready.
 */
export function findFailingContainer({ status = {} }: CachedPod): string | undefined {
  return (findFailure(status) ?? status.containerStatuses?.find(({ ready }) => !ready))?.name;
}

const findFailure = ({ initContainerStatuses = [], containerStatuses = [] }: NonNullable<CachedPod['status']>) =>
  [...initContainerStatuses, ...containerStatuses].find(isFailing);

const isFailing = ({ state: { terminated, waiting } = {} }: Wire<V1ContainerStatus>): boolean =>
  (terminated?.exitCode ?? 0) !== 0 || (waiting?.reason !== undefined && !startupWaitReasons.has(waiting.reason));

/** Waiting reasons that are part of a normal container start. */
const startupWaitReasons = new Set(['PodInitializing', 'ContainerCreating']);

type HealthAndMessage = readonly [ChildSummary['health'], string];

function summarizeStatus(object: KubeObject): HealthAndMessage | undefined {
  if (object.kind === 'Pod') return summarizePod(object);
  if (object.kind === 'Job') return summarizeJob(object);
  const workload = asWorkload(object);
  if (workload !== undefined) return summarizeWorkload(workload);
  const claim = ofType(Builtin.PersistentVolumeClaim, object);
  const phase = claim?.status?.phase ?? 'Pending';
  return claim && [phase === 'Bound' ? 'done' : phase === 'Lost' ? 'failed' : 'active', phase];
}

function summarizePod({ status = {} }: CachedPod): HealthAndMessage {
  const failing = findFailure(status);
  if (failing !== undefined) return ['failed', describeFailure(failing)];
  const unscheduled = status.conditions?.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined) return ['active', `Not scheduled: ${unscheduled.message ?? unscheduled.reason ?? ''}`];
  if (status.phase === 'Failed') return ['failed', status.message ?? status.reason ?? 'Failed'];
  if (status.phase === 'Succeeded') return ['done', 'Succeeded'];
  const containers = status.containerStatuses ?? [];
  const ready = containers.filter((container) => container.ready).length;
  const restarts = containers.reduce((sum, { restartCount }) => sum + restartCount, 0);
  const isReady = containers.length > 0 && ready === containers.length;
  return [
    isReady ? 'done' : 'active',
    `${status.phase ?? 'Pending'}, ${ready}/${containers.length} ready${restarts > 0 ? `, ${restarts} restarts` : ''}`,
  ];
}

function describeFailure({ name, state: { terminated, waiting } = {} }: Wire<V1ContainerStatus>): string {
  if (waiting === undefined) return `Container ${name} exited with code ${terminated?.exitCode}`;
  return `Container ${name} is waiting: ${waiting.reason}${waiting.message === undefined ? '' : `: ${waiting.message}`}`;
}

function summarizeJob({ status = {} }: CachedJob): HealthAndMessage {
  const failed = status.conditions?.find(({ type, status }) => type === 'Failed' && status === 'True');
  if (failed !== undefined) return ['failed', `Failed: ${failed.reason ?? ''}`];
  if ((status.succeeded ?? 0) > 0) return ['done', 'Succeeded'];
  return ['active', status.active === undefined ? 'Not started' : 'Running'];
}

function summarizeWorkload({ kind, spec, status }: Workload): HealthAndMessage {
  if (kind === 'DaemonSet')
    return summarizeCount('Pods ready', status?.numberReady, status?.desiredNumberScheduled ?? 0);
  if (kind === 'StatefulSet') return summarizeCount('replicas ready', status?.readyReplicas, spec?.replicas);
  return summarizeCount('replicas available', status?.availableReplicas, spec?.replicas);
}

function summarizeCount(unit: string, actual = 0, desired = 1): HealthAndMessage {
  return [actual >= desired ? 'done' : 'active', `${actual} of ${desired} ${unit}`];
}

/** Replaces the node in the name of a per-node object with `*`. Returns other names unchanged. */
export function withoutNodeName(name: string): string {
  return name.replace(/-drain-guard-.+/, '-drain-guard-*');
}
