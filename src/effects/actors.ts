import { createActor, fromPromise, toPromise, type InputFrom } from 'xstate';
import type { KubeObject, ResourceType } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { KindMachine } from '../machines/engine/machine/machine.ts';
import { getCompiledMachine } from '../machines/engine/machine/next-state.ts';
import type { Action, EffectVerb } from '../machines/engine/managed-resource.ts';
import { writeCheckpointToSecret } from './checkpoint.ts';
import type { EffectContext, EffectResult } from './context.ts';
import { executeAction } from './execute.ts';
import { addFinalizer, removeFinalizer } from './finalizer.ts';

/**
 * Creates the XState actor logic for a side effect that runs once per invocation. `run` must be idempotent. Its abort
 * signal fires when the reconcile is canceled or the actor is stopped.
 */
export function effectActor<Work>(run: (work: Work, context: EffectContext) => Promise<EffectResult | void>) {
  return fromPromise<EffectResult | void, { readonly work: Work; readonly context: EffectContext }>(
    ({ input: { work, context }, signal }) =>
      run(work, { ...context, signal: AbortSignal.any([context.signal, signal]) }),
  );
}

interface CustomResourceRef {
  readonly type: ResourceType;
  readonly cr: KubeObject;
}

/** Performs one pending action of a managed resource, such as creating or updating its object. */
const resourceActor = effectActor<Action>(executeAction);

/**
 * The logic of every actor that the state machines invoke. Each way of managing an object (`generate`, `apply`, `run`
 * and so on) has its own actor name. A test can therefore replace just one, such as the actor that runs Jobs.
 */
export const effectActors = {
  generate: resourceActor,
  require: resourceActor,
  apply: resourceActor,
  run: resourceActor,
  claim: resourceActor,
  remove: resourceActor,
  addFinalizer: effectActor<CustomResourceRef & { readonly operatorNamespace: string }>(
    ({ type, cr, operatorNamespace }, context) => addFinalizer(type, cr, operatorNamespace, context),
  ),
  removeFinalizer: effectActor<CustomResourceRef>(({ type, cr }, context) => removeFinalizer(type, cr, context)),
  saveCheckpoint: effectActor<{ readonly secret: KubeObject; readonly text: string }>(({ secret, text }, context) =>
    writeCheckpointToSecret(secret, text, context),
  ),
} satisfies Record<EffectVerb, unknown>;

export type EffectActors = typeof effectActors;

/** A request to run an actor: the actor's name (`verb`) and its input (`work`). */
export type EffectInvocation = {
  [Verb in EffectVerb]: { readonly verb: Verb; readonly work: InputFrom<EffectActors[Verb]>['work'] };
}[EffectVerb];

/**
 * Returns a function that builds a kind's state machine on first use. Each machine gets its actor logic from `actors`.
 */
export function provideActors(actors: EffectActors): (kind: KindDefinition) => KindMachine {
  const machines = new WeakMap<KindDefinition, KindMachine>();
  return (kind) => {
    const machine = machines.get(kind) ?? getCompiledMachine(kind).provide({ actors });
    machines.set(kind, machine);
    return machine;
  };
}

/**
 * Runs one of the machine's actors to completion, and rejects if the actor fails. The machine does not receive the
 * result. Only the next observation of the cluster changes its state.
 */
export async function invokeActor(
  machine: KindMachine,
  { verb, work }: EffectInvocation,
  context: EffectContext,
): Promise<unknown> {
  const logic = machine.implementations.actors[verb];
  if (logic === undefined || 'src' in logic)
    throw new Error(`Report this bug in the operator: the action '${verb}' has no implementation`);
  const actor = createActor(logic, { input: { work, context } });
  // Without an error observer, XState rethrows an actor's error from a timer, which would crash the process.
  actor.subscribe({ error: () => {} });
  return await toPromise(actor.start());
}
