/** Runs the state machine of a kind for one reconcile, and connects its actors to the operator. */

import { createActor, fromPromise, matchesState, waitFor, type AnyActorLogic, type InspectionEvent } from 'xstate';
import { memoizeByIdentity } from '../kube/memoize.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { MachineContext, TriggerEvent } from '../machines/engine/machine/context.ts';
import {
  getCompiledMachine,
  toDecision,
  toPersistedSnapshot,
  type MachineDecision,
} from '../machines/engine/machine/next-state.ts';
import type { ObserveInput, Outcome, WriteInput } from '../machines/engine/machine/reconcile-region.ts';
import { RECONCILE, type PersistedState } from '../machines/engine/machine/state-value.ts';
import type { ClusterObservation } from '../machines/engine/machine/writes.ts';

/** The work behind the actors of one reconcile. A result of `false` or `undefined` means that nothing was achieved. */
export interface ActorHandlers {
  observe(input: ObserveInput): Promise<ClusterObservation | undefined>;
  /** Called when the states have settled after an observation. */
  onDecision(context: MachineContext): void;
  saveRevision(): Promise<boolean>;
  addFinalizer(): Promise<boolean>;
  confirmResource(): Promise<boolean>;
  /** Serves the actors of all steps. The name of such an actor only selects the writes that it receives. */
  write(input: WriteInput): Promise<void>;
  saveCheckpoint(): Promise<void>;
  removeFinalizer(): Promise<boolean>;
}

export interface MachineOptions {
  /** Replaces the logic of actors by name, such as `syncDatabase`. */
  readonly actors?: Readonly<Record<string, AnyActorLogic>> | undefined;
  /** Receives the events of XState's inspection API. The ID of each root actor is the key of its custom resource. */
  readonly inspect?: ((event: InspectionEvent) => void) | undefined;
}

interface MachineRun {
  readonly key: string;
  readonly stored: PersistedState | undefined;
  readonly event: TriggerEvent;
  readonly handlers: ActorHandlers;
}

/** Restores a machine, sends it the event, and resolves when it is idle again. Rejects if the reconcile is aborted. */
export type MachineRunner = (
  kind: KindDefinition,
  run: MachineRun,
) => Promise<{ readonly decision: MachineDecision; readonly endedIn: (outcome: Outcome) => boolean }>;

/** `provide` would rebuild the machine for each reconcile, and the context would show the handlers to inspectors. */
const handlersBySystem = new WeakMap<object, ActorHandlers>();

function handlersOf(system: object): ActorHandlers {
  const handlers = handlersBySystem.get(system);
  if (handlers === undefined) throw new Error('Report this bug in the operator: an actor runs outside a reconcile');
  return handlers;
}

const writeActor = fromPromise<void, WriteInput>(({ system, input }) => handlersOf(system).write(input));

const namedActors: Readonly<Record<string, AnyActorLogic>> = {
  observe: fromPromise<unknown, ObserveInput>(({ system, input }) => handlersOf(system).observe(input)),
  saveRevision: fromPromise(({ system }) => handlersOf(system).saveRevision()),
  addFinalizer: fromPromise(({ system }) => handlersOf(system).addFinalizer()),
  confirmResource: fromPromise(({ system }) => handlersOf(system).confirmResource()),
  saveCheckpoint: fromPromise(({ system }) => handlersOf(system).saveCheckpoint()),
  removeFinalizer: fromPromise(({ system }) => handlersOf(system).removeFinalizer()),
};

const provideActors = (overrides: MachineOptions['actors']) =>
  memoizeByIdentity((kind: KindDefinition) => {
    const machine = getCompiledMachine(kind);
    const names = Object.keys(machine.implementations.actors);
    return machine.provide({
      actors: { ...Object.fromEntries(names.map((name) => [name, writeActor])), ...namedActors, ...overrides },
      actions: { onDecision: ({ context, system }) => handlersOf(system).onDecision(context) },
    });
  });

const defaultMachineOf = provideActors({});

export function createMachineRunner({ actors, inspect }: MachineOptions): MachineRunner {
  const machineOf = actors === undefined ? defaultMachineOf : provideActors(actors);
  return async (kind, { key, stored, event, handlers }) => {
    const snapshot = toPersistedSnapshot(kind, stored);
    const actor = createActor(machineOf(kind), { id: key, snapshot, ...(inspect && { inspect }) });
    handlersBySystem.set(actor.system, handlers);
    // Without an error observer, XState rethrows an error from a timer, which would crash the process.
    actor.subscribe({ error: () => {} });
    actor.start().send(event);
    // A cancellation ends the requests, and not this wait. The key must stay locked while a request is in flight.
    // An idle machine has no running actor and no timer, so it needs no `stop`.
    const last = await waitFor(actor, (current) => current.hasTag('idle'));
    const endedIn = (outcome: Outcome): boolean => matchesState({ [RECONCILE]: { Idle: outcome } }, last.value);
    if (endedIn('Aborted')) throw last.context.failure?.error;
    return { decision: toDecision(last), endedIn };
  };
}
