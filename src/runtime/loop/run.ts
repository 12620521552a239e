import type { KubeObject, ObjectRef } from '../../kube/object.ts';
import type { EventSpec } from '../../machines/engine/child.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { Checkpoint } from '../../machines/engine/ledger.ts';
import type { PersistedState } from '../../machines/engine/machine/decide.ts';
import { isOutageTransition, type ActionFailure } from '../../machines/engine/status/status.ts';
import { readStoredStatus, type TransitionRecord } from '../../machines/engine/status/stored.ts';
import type { ReconcileContext } from './context.ts';
import { parseReconcileKey } from './keys.ts';
import type { TerminationState, ReconcileProgress } from './world.ts';

/** What the loop that calls `reconcile` has to do next. */
export type ReconcileResult =
  /** Nothing until something changes, or until then (milliseconds from now). */
  | { readonly result: 'settled'; readonly requeueAfterMs?: number }
  /** Our view was old: look again at once. */
  | { readonly result: 'again' }
  /** Try again after the back-off of this key. */
  | { readonly result: 'failed'; readonly error: unknown; readonly terminal: boolean };

/** One reconcile of one resource: what it has seen, learned and done so far. Whatever it forgets the cluster knows. */
export class ReconcileState {
  readonly context: ReconcileContext;
  readonly kind: KindDefinition;
  readonly key: string;
  readonly ref: ObjectRef & { readonly namespace: string };
  readonly signal: AbortSignal;
  /** The resource as it was when this began, and where it stood. */
  readonly initialResource: KubeObject;
  readonly initialMachineState: PersistedState | undefined;

  /** Arrows that were followed. */
  readonly transitions: TransitionRecord[] = [];
  /** What is not done twice. */
  readonly executedKeys = new Set<string>();
  /** What one look learns the next one takes for known: a note may be made in one of them only. */
  readonly events = new Map<string, EventSpec>();

  termination: TerminationState;
  machineState: PersistedState | undefined;
  progress: ReconcileProgress | undefined;
  /** What was on record when this began. */
  initialCheckpoint: Checkpoint | undefined;
  /** `known`, where the durable record could not be written since: the status may not be ahead of it. */
  fallbackCheckpoint: Checkpoint | undefined;
  /** The durable record could be believed when this began, or is of this reconcile. */
  hasTrustedCheckpoint = false;
  /** The resource was read from the server, and is as it was seen. */
  liveReadDone = false;
  /** What went wrong last, as it was thrown. */
  lastError: unknown;
  /** The same in words for the status; undefined where another look is all it takes. */
  failure: ActionFailure | undefined;

  constructor(
    context: ReconcileContext,
    kind: KindDefinition,
    key: string,
    resource: { readonly initialResource: KubeObject; readonly termination: TerminationState },
    signal: AbortSignal,
  ) {
    this.context = context;
    this.kind = kind;
    this.key = key;
    this.ref = parseReconcileKey(key);
    this.signal = signal;
    this.initialResource = resource.initialResource;
    this.termination = resource.termination;
    this.initialMachineState = readStoredStatus(resource.initialResource)?.machine;
    this.machineState = this.initialMachineState;
  }

  /** What was mended at once is no news: there and back again is no way. */
  appendTransitions(transitions: readonly TransitionRecord[]): void {
    for (const transition of transitions) {
      const last = this.transitions.at(-1);
      if (last !== undefined && isOutageTransition(last) && isOutageTransition(transition)) this.transitions.pop();
      else this.transitions.push(transition);
    }
  }
}
