import { z } from 'zod';
import type { KubeObject } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { getStatusMessage, summarizeResource } from './summary.ts';
import { healthValues } from './health.ts';

/** The health and status message of an object that a custom resource owns. */
export const ChildSummary = z.object({
  kind: z.string(),
  name: z.string(),
  health: z.enum(healthValues),
  message: z.string().optional().describe('Summary of the status. Absent for kinds that report none.'),
});
export type ChildSummary = z.infer<typeof ChildSummary>;

interface ChildStatus {
  readonly phase?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly replicas?: number;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
  readonly succeeded?: number;
  readonly failed?: number;
  readonly active?: number;
  readonly conditions?: readonly { type: string; status: string; reason?: string; message?: string }[];
  readonly containerStatuses?: readonly ContainerStatus[];
  readonly initContainerStatuses?: readonly ContainerStatus[];
}

interface ContainerStatus {
  readonly name: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: {
    readonly waiting?: { reason?: string; message?: string };
    readonly terminated?: { reason?: string; exitCode?: number };
  };
}

/** Summarizes an owned object from its status. Kinds that report no status, such as Secret, count as healthy. */
export function summarizeChild(object: KubeObject, kinds: readonly KindDefinition[]): ChildSummary {
  const status = (object['status'] ?? {}) as ChildStatus;
  const { kind, metadata } = object;
  const definition = kinds.find(({ declaration }) => declaration.kind === kind);
  if (definition !== undefined) {
    const summary = summarizeResource(definition, object);
    return { kind, name: metadata.name, health: summary.health, message: getStatusMessage(summary) };
  }
  const result =
    metadata.deletionTimestamp === undefined
      ? summarizersByKind[kind]?.(status, object)
      : (['active', 'Terminating'] as const);
  if (result === undefined) return { kind, name: metadata.name, health: 'done' };
  const [health, message] = result;
  return { kind, name: metadata.name, health, message };
}

/**
 * Returns the name of the first container that exited with an error or cannot start. Falls back to the first container
 * that is not ready.
 */
export function findFailingContainer(pod: KubeObject): string | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = (pod['status'] ?? {}) as ChildStatus;
  const isFailing = ({ state = {} }: ContainerStatus): boolean =>
    (state.terminated?.exitCode ?? 0) !== 0 ||
    (state.waiting !== undefined && !startupWaitReasons.has(state.waiting.reason ?? ''));
  const found = [...initContainerStatuses, ...containerStatuses].find(isFailing);
  return (found ?? containerStatuses.find(({ ready }) => ready === false))?.name;
}

/** Waiting reasons that are part of a normal container start. */
const startupWaitReasons = new Set(['PodInitializing', 'ContainerCreating']);

type HealthAndMessage = readonly [ChildSummary['health'], string];

const summarizersByKind: Readonly<Record<string, (status: ChildStatus, object: KubeObject) => HealthAndMessage>> = {
  Pod: (status) => {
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
    const unscheduled = status.conditions?.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
    if (unscheduled !== undefined)
      return ['active', `Not scheduled: ${unscheduled.message ?? unscheduled.reason ?? ''}`];
    if (status.phase === 'Failed') return ['failed', status.message ?? status.reason ?? 'Failed'];
    if (status.phase === 'Succeeded') return ['done', 'Succeeded'];
    const containers = status.containerStatuses ?? [];
    const ready = containers.filter((container) => container.ready === true).length;
    const restarts = containers.reduce((sum, { restartCount = 0 }) => sum + restartCount, 0);
    const isReady = containers.length > 0 && ready === containers.length;
    return [
      isReady ? 'done' : 'active',
      `${status.phase ?? 'Pending'}, ${ready}/${containers.length} ready${restarts > 0 ? `, ${restarts} restarts` : ''}`,
    ];
  },
  Job: (status) => {
    const failed = status.conditions?.find(({ type, status }) => type === 'Failed' && status === 'True');
    if (failed !== undefined) return ['failed', `Failed: ${failed.reason ?? ''}`];
    if ((status.succeeded ?? 0) > 0) return ['done', 'Succeeded'];
    return ['active', status.active === undefined ? 'Not started' : 'Running'];
  },
  Deployment: replicaSummarizer('availableReplicas', 'available'),
  StatefulSet: replicaSummarizer('readyReplicas', 'ready'),
  PersistentVolumeClaim: ({ phase = 'Pending' }) => [
    phase === 'Bound' ? 'done' : phase === 'Lost' ? 'failed' : 'active',
    phase,
  ],
};

function replicaSummarizer(field: 'availableReplicas' | 'readyReplicas', adjective: string) {
  return (status: ChildStatus, object: KubeObject): HealthAndMessage => {
    const desired = (object['spec'] as { replicas?: number } | undefined)?.replicas ?? 1;
    const actual = status[field] ?? 0;
    return [actual >= desired ? 'done' : 'active', `${actual} of ${desired} replicas ${adjective}`];
  };
}
