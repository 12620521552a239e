import type { Condition, KubeObject } from '../../../kube/object.ts';
import { readCheckpoint, type Checkpoint } from '../ledger.ts';
import type { PersistedState } from '../machine/decide.ts';
import type { FailedJobAttempts } from '../scope.ts';
import type { Outage } from './outages.ts';
import type { BlockerCategory } from './needs.ts';

/** `status.machine`: what the machine needs to go on from here, and what it went through. */
export interface MachineStatus extends PersistedState {
  readonly since: string;
  readonly attempts?: FailedJobAttempts;
  readonly retryAt?: string;
  /** Since when what answers others has done so without a break, by the objects' own times. */
  readonly servingSince?: string;
  readonly checkpoint: Checkpoint;
  /** That an operator wrote what the record says of images. */
  readonly signature?: string;
  readonly history: readonly TransitionRecord[];
}

/** One arrow that was followed, with its cause. */
export interface TransitionRecord {
  readonly at: string;
  readonly from: string;
  readonly to: string;
  readonly why: string;
}

export interface CustomResourceStatus {
  readonly conditions: readonly Condition[];
  readonly observedGeneration: number;
  readonly state: string;
  /** A sentence for people; `cause` is the same as data. */
  readonly waitingFor?: string;
  readonly cause?: NotReadyCause;
  /** When it was not Ready though it had been: the oldest first. */
  readonly outages?: readonly Outage[];
  readonly machine: MachineStatus;
  readonly [field: string]: unknown;
}

/** What stands between a resource and Ready. */
export interface NotReadyCause {
  /** The object that decides; the resource itself where no other does. */
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
  /** RFC 3339. */
  readonly since: string;
  readonly needs: BlockerCategory;
}

/** What the status alone remembers; undefined where there is none. */
export function readStatusCheckpoint(cr: KubeObject): Checkpoint | undefined {
  const stored = readStoredStatus(cr);
  return stored === undefined ? undefined : readCheckpoint(undefined, stored.machine.checkpoint);
}

/** The status as it was stored; undefined when it is missing or not ours to read. */
export function readStoredStatus(cr: KubeObject): CustomResourceStatus | undefined {
  const status = cr['status'] as Partial<CustomResourceStatus> | undefined;
  const machine = status?.machine as Partial<MachineStatus> | undefined;
  if (typeof machine?.state !== 'string' || typeof machine.version !== 'number') return undefined;
  return {
    ...status,
    conditions: Array.isArray(status?.conditions) ? status.conditions : [],
    observedGeneration: status?.observedGeneration ?? 0,
    state: machine.state,
    machine: {
      ...machine,
      version: machine.version,
      state: machine.state,
      since: typeof machine.since === 'string' ? machine.since : new Date(0).toISOString(),
      checkpoint: machine.checkpoint as Checkpoint,
      history: Array.isArray(machine.history) ? machine.history : [],
    },
  };
}
