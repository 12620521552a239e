import * as z from 'zod';
import type { V1ContainerStatus } from '@kubernetes/client-node';
import type { CachedPod, CachedJob } from '../../machines/engine/render-context.ts';
import {
  type KubeObject,
  asWorkload,
  ofType,
  Builtin,
  type StatefulSet,
  type Deployment,
  type Wire,
} from '../../kube/object.ts';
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
  const isFailing = health === 'active' && problems.some((problem) => isFault(problem) && concerns(problem));
  return { kind, name: metadata.name, health: isFailing ? 'failed' : health, message };
}

/**
 * Returns the name of the first container that exited with an error or cannot start. Falls back to the first container
 * that is not ready.
 */
export function findFailingContainer(pod: CachedPod): string | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const isFailing = ({ state = {} }: Wire<V1ContainerStatus>): boolean =>
    (state.terminated?.exitCode ?? 0) !== 0 ||
    (state.waiting !== undefined && !startupWaitReasons.has(state.waiting.reason ?? ''));
  const found = [...initContainerStatuses, ...containerStatuses].find(isFailing);
  return (found ?? containerStatuses.find(({ ready }) => !ready))?.name;
}

/** Waiting reasons that are part of a normal container start. */
const startupWaitReasons = new Set(['PodInitializing', 'ContainerCreating']);

type HealthAndMessage = readonly [ChildSummary['health'], string];

function summarizeStatus(object: KubeObject): HealthAndMessage | undefined {
  if (object.kind === 'Pod') return summarizePod(object);
  if (object.kind === 'Job') return summarizeJob(object);
  const workload = asWorkload(object);
  if (workload?.kind === 'Deployment')
    return summarizeReplicas(workload, 'available', workload.status?.availableReplicas);
  if (workload?.kind === 'StatefulSet') return summarizeReplicas(workload, 'ready', workload.status?.readyReplicas);
  if (workload?.kind === 'DaemonSet') return summarizeDaemonSet(workload.status);
  const claim = ofType(Builtin.PersistentVolumeClaim, object);
  const phase = claim?.status?.phase ?? 'Pending';
  return claim && [phase === 'Bound' ? 'done' : phase === 'Lost' ? 'failed' : 'active', phase];
}

function summarizePod({ status = {} }: CachedPod): HealthAndMessage {
  const containerFailure = describeContainerFailure({ status });
  if (containerFailure !== undefined) return containerFailure;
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

function describeContainerFailure({ status = {} }: Pick<CachedPod, 'status'>): HealthAndMessage | undefined {
  for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) {
    const { waiting, terminated } = container.state ?? {};
    if (waiting?.reason !== undefined && !startupWaitReasons.has(waiting.reason))
      return [
        'failed',
        `Container ${container.name} is waiting: ${waiting.reason}${waiting.message === undefined ? '' : `: ${waiting.message}`}`,
      ];
    if ((terminated?.exitCode ?? 0) !== 0)
      return ['failed', `Container ${container.name} exited with code ${terminated?.exitCode}`];
  }
  return undefined;
}

function summarizeJob({ status = {} }: CachedJob): HealthAndMessage {
  const failed = status.conditions?.find(({ type, status }) => type === 'Failed' && status === 'True');
  if (failed !== undefined) return ['failed', `Failed: ${failed.reason ?? ''}`];
  if ((status.succeeded ?? 0) > 0) return ['done', 'Succeeded'];
  return ['active', status.active === undefined ? 'Not started' : 'Running'];
}

function summarizeReplicas({ spec }: Deployment | StatefulSet, adjective: string, actual = 0): HealthAndMessage {
  const desired = spec?.replicas ?? 1;
  return [actual >= desired ? 'done' : 'active', `${actual} of ${desired} replicas ${adjective}`];
}

function summarizeDaemonSet({ numberReady = 0, desiredNumberScheduled: desired = 0 } = {}): HealthAndMessage {
  return [numberReady >= desired ? 'done' : 'active', `${numberReady} of ${desired} Pods ready`];
}

/** Replaces the node in the name of a per-node object with `*`. Returns other names unchanged. */
export function withoutNodeName(name: string): string {
  return name.replace(/-drain-guard-.+/, '-drain-guard-*');
}
