/** The context and the events that the machines of all kinds share. */

import type { AnyActorLogic, DoneActorEvent, ErrorActorEvent, EventObject, MetaObject, StateNodeConfig } from 'xstate';
import type { MachineInput } from './machine-input.ts';
import type { MachineTransition } from './state-value.ts';
import type { ClusterObservation, Offer, Offers, WritePlan } from './writes.ts';

export const triggerTypes = [
  'resource.changed',
  'dependency.changed',
  'job.changed',
  'workload.changed',
  'secret.changed',
  'object.changed',
  'timer',
  'resync',
] as const;

/** Starts a reconcile. No guard reads it, because the work queue merges events and a watch can lose them. */
export interface TriggerEvent {
  readonly type: (typeof triggerTypes)[number];
  /** The changed object, as `Kind/name`. */
  readonly object?: string;
  readonly change?: 'Added' | 'Modified' | 'Deleted';
}

/** Moves an idle machine to the states that follow from `input`, without invoking an actor. */
export interface ObservedEvent {
  readonly type: 'OBSERVED';
  readonly input: MachineInput;
}

/** The event of all provisioning and workflow transitions. The machine raises it until no region moves. */
export const SETTLE = 'reconcile.settle';

export type MachineEvent =
  | TriggerEvent
  | ObservedEvent
  | { readonly type: typeof SETTLE; readonly round: number }
  | { readonly type: 'reconcile.plan' | 'reconcile.write' }
  | DoneActorEvent<ClusterObservation | undefined, 'observe'>
  | DoneActorEvent<boolean, 'saveRevision' | 'addFinalizer' | 'confirmResource'>
  | ErrorActorEvent;

/** All fields are optional, so a snapshot can be restored from a state value alone. */
export interface MachineContext {
  readonly input?: MachineInput;
  /** The transitions that `input` caused, in order. */
  readonly transitions?: readonly MachineTransition[];
  /** The number of times that `input` has moved some regions. */
  readonly round?: number;
  readonly observation?: ClusterObservation | undefined;
  /** The number of observations since the Kubernetes event. */
  readonly passes?: number;
  readonly offers?: Offers;
  readonly plan?: WritePlan | undefined;
  /** The IDs of the planned invocations that have not ended. */
  readonly running?: readonly string[];
  /** After a failed invocation, the reconcile only observes, so that the status reports the partial progress. */
  readonly failure?: { readonly id: string; readonly error: unknown } | undefined;
  /** True after the API server has confirmed that the cached custom resource is current. */
  readonly isConfirmed?: boolean;
}

export type ActionParams = {
  begin: undefined;
  storeInput: undefined;
  recordTransition: MachineTransition;
  requestOffers: undefined;
  offer: Offer;
  plan: undefined;
  onDecision: undefined;
  confirm: undefined;
  startTasks: undefined;
  skipTasksWithoutWork: undefined;
  finishTask: string;
  recordFailure: string;
};

/** Only the guard `has writes` has a parameter: the IDs of some invocations. */
export type GuardParams = readonly string[] | undefined;

/** The XState configuration of a state that uses the guards `GuardName`. */
export type StateConfig<GuardName extends string = string> = StateNodeConfig<
  MachineContext,
  MachineEvent,
  { src: string; logic: AnyActorLogic; id: string },
  { [Type in keyof ActionParams]: { type: Type; params: ActionParams[Type] } }[keyof ActionParams],
  { type: GuardName; params: GuardParams },
  never,
  string,
  unknown,
  EventObject,
  MetaObject
>;
