import type { Condition, KubeObject } from '../../../kube/object.ts';
import { readLedger, type Ledger } from '../ledger.ts';
import type { Position } from '../machine/decide.ts';
import type { Attempts } from '../scope.ts';
import type { Outage } from './outages.ts';
import type { Needs } from './needs.ts';

/** `status.machine`: what the machine needs to go on from here, and what it went through. */
export interface MachineStatus extends Position {
  readonly since: string;
  readonly attempts?: Attempts;
  readonly retryAt?: string;
  /** Since when what answers others has done so without a break, by the objects' own times. */
  readonly servingSince?: string;
  readonly checkpoint: Ledger;
  /** That an operator wrote what the record says of images. */
  readonly signature?: string;
  readonly history: readonly Passage[];
}

/** One arrow that was followed, with its cause. */
export interface Passage {
  readonly at: string;
  readonly from: string;
  readonly to: string;
  readonly why: string;
}

export interface Status {
  readonly conditions: readonly Condition[];
  readonly observedGeneration: number;
  readonly state: string;
  /** A sentence for people; `cause` is the same as data. */
  readonly waitingFor?: string;
  readonly cause?: Cause;
  /** When it was not Ready though it had been: the oldest first. */
  readonly outages?: readonly Outage[];
  readonly machine: MachineStatus;
  readonly [field: string]: unknown;
}

/** What stands between a resource and Ready. */
export interface Cause {
  /** The object that decides; the resource itself where no other does. */
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
  /** RFC 3339. */
  readonly since: string;
  readonly needs: Needs;
}

/** What the status alone remembers; undefined where there is none. */
export function storedLedger(cr: KubeObject): Ledger | undefined {
  const stored = storedStatus(cr);
  return stored === undefined ? undefined : readLedger(undefined, stored.machine.checkpoint);
}

/** The status as it was stored; undefined when it is missing or not ours to read. */
export function storedStatus(cr: KubeObject): Status | undefined {
  const status = cr['status'] as Partial<Status> | undefined;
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
      checkpoint: machine.checkpoint as Ledger,
      history: Array.isArray(machine.history) ? machine.history : [],
    },
  };
}
