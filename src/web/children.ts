import { z } from 'zod';
import type { KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import { messageOf, summaryOf } from './instances.ts';
import { healthValues } from './health.ts';

export const Child = z.object({
  kind: z.string(),
  name: z.string(),
  health: z.enum(healthValues),
  message: z.string().optional().describe('Summary of the status. Absent for kinds that report none.'),
});
export type Child = z.infer<typeof Child>;

interface Status {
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

/** A child in a line: of a Pod the reason its container gives, of a Job how its runs went, of a resource its status. Pure. */
export function childOf(object: KubeObject, kinds: readonly Kind[]): Child {
  const status = (object['status'] ?? {}) as Status;
  const { kind, metadata } = object;
  const ours = kinds.find(({ declaration }) => declaration.kind === kind);
  if (ours !== undefined) {
    const summary = summaryOf(ours, object);
    return { kind, name: metadata.name, health: summary.health, message: messageOf(summary) };
  }
  const said =
    metadata.deletionTimestamp === undefined ? sayings[kind]?.(status, object) : (['active', 'Terminating'] as const);
  if (said === undefined) return { kind, name: metadata.name, health: 'done' };
  const [health, message] = said;
  return { kind, name: metadata.name, health, message };
}

/** The container of a Pod that is in trouble: the first that waits, has failed, or does not answer. */
export function troubledContainer(pod: KubeObject): string | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = (pod['status'] ?? {}) as Status;
  const isIll = ({ state = {} }: ContainerStatus): boolean =>
    (state.terminated?.exitCode ?? 0) !== 0 || (state.waiting !== undefined && !begins.has(state.waiting.reason ?? ''));
  const found = [...initContainerStatuses, ...containerStatuses].find(isIll);
  return (found ?? containerStatuses.find(({ ready }) => ready === false))?.name;
}

/** What a container waits for as it begins. */
const begins = new Set(['PodInitializing', 'ContainerCreating']);

type Saying = readonly [Child['health'], string];

const sayings: Readonly<Record<string, (status: Status, object: KubeObject) => Saying>> = {
  Pod: (status) => {
    for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) {
      const { waiting, terminated } = container.state ?? {};
      if (waiting?.reason !== undefined && !begins.has(waiting.reason))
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
  Deployment: replicas('availableReplicas', 'available'),
  StatefulSet: replicas('readyReplicas', 'ready'),
  PersistentVolumeClaim: ({ phase = 'Pending' }) => [
    phase === 'Bound' ? 'done' : phase === 'Lost' ? 'failed' : 'active',
    phase,
  ],
};

function replicas(field: 'availableReplicas' | 'readyReplicas', word: string) {
  return (status: Status, object: KubeObject): Saying => {
    const wanted = (object['spec'] as { replicas?: number } | undefined)?.replicas ?? 1;
    const there = status[field] ?? 0;
    return [there >= wanted ? 'done' : 'active', `${there} of ${wanted} replicas ${word}`];
  };
}
