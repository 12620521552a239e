import type { KubeObject } from '../../../kube/object.ts';

/** How far a rollout is, read from the status. */
export interface Rollout {
  readonly complete: boolean;
  /** Pods of another template take the place of those that are there, or fewer are wanted than there are. */
  readonly rolling: boolean;
  /** Where it is not complete, it says what is missing. */
  readonly message: string;
  /** The Pods that can block this rollout. Defaults to all Pods of the workload. */
  readonly pods?: readonly KubeObject[];
  readonly failed?:
    | undefined
    | {
        readonly reason: string;
        readonly message: string;
        /** Since when no Pod is let in. */ readonly refusedAt?: number;
      };
}

export function imageOf(live: KubeObject): string | undefined {
  const spec = live['spec'] as { template?: { spec?: { containers?: { image?: string }[] } } } | undefined;
  return spec?.template?.spec?.containers?.[0]?.image;
}

export interface Counts {
  observedGeneration?: number;
  replicas?: number;
  readyReplicas?: number;
  updatedReplicas?: number;
  availableReplicas?: number;
  currentRevision?: string;
  updateRevision?: string;
  conditions?: Condition[];
}

interface Condition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
}

export function deploymentState(live: KubeObject): Rollout {
  const status = (live['status'] ?? {}) as Counts;
  const wanted = wantedReplicas(live);
  const { replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status;
  const seen = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  const complete = seen && updatedReplicas === wanted && replicas === wanted && availableReplicas === wanted;
  const bad = status.conditions?.find(
    (condition) =>
      (condition.type === 'ReplicaFailure' && condition.status === 'True') ||
      (condition.type === 'Progressing' && condition.status === 'False'),
  );
  const progress = status.conditions?.find(({ type }) => type === 'Progressing')?.reason ?? '';
  return {
    complete,
    rolling:
      !seen ||
      updatedReplicas < replicas ||
      replicas > wanted ||
      // Where no two may be there at once, the old one goes first.
      (updatedReplicas < wanted && bad === undefined) ||
      progress === 'ReplicaSetUpdated' ||
      progress === 'NewReplicaSetCreated',
    message: seen ? counted(status, wanted, 'available', updatedReplicas < replicas) : unseen,
    ...(bad === undefined ? {} : { failed: failureIn(bad) }),
  };
}

/** What passes by itself does so sooner. */
export const patienceMs = 5_000;

function failureIn({ type, reason = type, message = '', lastTransitionTime = '' }: Condition): Rollout['failed'] {
  const refusedAt = type === 'ReplicaFailure' ? Date.parse(lastTransitionTime) : NaN;
  return { reason, message, ...(Number.isNaN(refusedAt) ? {} : { refusedAt }) };
}

const unseen = 'waiting for the Kubernetes controller to observe the latest spec of the workload';

/** How many answer; and where those are enough, what else there is to wait for. `hasOld`: of a template before. */
function counted(status: Counts, wanted: number, word: 'ready' | 'available', hasOld: boolean): string {
  const { replicas = 0, updatedReplicas = 0, [`${word}Replicas` as const]: answering = 0 } = status;
  // Those that answer may be the old ones first.
  const count = hasOld ? Math.max(0, answering - (replicas - updatedReplicas)) : answering;
  const text = `${Math.min(count, wanted)} of ${wanted} ${hasOld ? 'new ' : ''}replicas ${word}`;
  if (count < wanted) return text;
  if (replicas > wanted) return `${text}; surplus Pods left to terminate: ${replicas - wanted}`;
  return updatedReplicas < wanted ? `${text}; outdated Pods left to update: ${wanted - updatedReplicas}` : text;
}

/** `hasOld`: whether it has Pods of a template before, where that is known better than by its revisions. */
export function statefulSetState(live: KubeObject, hasOld?: boolean): Rollout {
  const status = (live['status'] ?? {}) as Counts;
  const wanted = wantedReplicas(live);
  const { readyReplicas = 0, updatedReplicas = 0, replicas = 0 } = status;
  const seen = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  const isChanged = status.updateRevision !== status.currentRevision;
  const mayHaveOld = isChanged && updatedReplicas < Math.min(replicas, wanted);
  return {
    // The revisions are the same again as soon as a change is taken back, while its Pods still run.
    complete: seen && updatedReplicas === wanted && replicas === wanted && readyReplicas === wanted,
    rolling: !seen || isChanged || replicas > wanted,
    message: seen ? counted(status, wanted, 'ready', hasOld ?? mayHaveOld) : unseen,
  };
}

export interface NodeCounts {
  observedGeneration?: number;
  desiredNumberScheduled?: number;
  updatedNumberScheduled?: number;
  numberAvailable?: number;
}

export function daemonSetState(live: KubeObject): Rollout {
  const status = (live['status'] ?? {}) as NodeCounts;
  const { desiredNumberScheduled: wanted = 0, updatedNumberScheduled = 0, numberAvailable = 0 } = status;
  const seen = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  return {
    complete: seen && updatedNumberScheduled === wanted && numberAvailable === wanted,
    rolling: !seen || updatedNumberScheduled < wanted,
    message: !seen
      ? unseen
      : wanted === 0
        ? `no eligible node has the label ${labelsOf(live)}`
        : `${Math.min(updatedNumberScheduled, numberAvailable)} of ${wanted} nodes ready`,
  };
}

/** By which nodes opt in. */
function labelsOf(live: KubeObject): string {
  const spec = live['spec'] as { template?: { spec?: { nodeSelector?: Record<string, string> } } } | undefined;
  const labels = Object.entries(spec?.template?.spec?.nodeSelector ?? {});
  return labels.map(([key, value]) => `${key}=${value}`).join(' and ');
}

export function wantedReplicas(live: KubeObject): number {
  return ((live['spec'] ?? {}) as { replicas?: number }).replicas ?? 1;
}
