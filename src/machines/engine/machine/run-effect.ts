import { createActor, fromPromise, toPromise } from 'xstate';
import type { MachineEffect } from './machine.ts';

/** Executes an effect. It must be idempotent and must stop when the signal is aborted. */
export type EffectHandler<T> = (input: MachineEffect, context: { readonly signal: AbortSignal }) => Promise<T>;

/**
 * Runs one effect as a one-shot XState actor. The promise rejects with the handler's error. The result causes no
 * transition, because the machine reacts only to what is observed afterwards.
 */
export async function runEffect<T>(effect: MachineEffect, handler: EffectHandler<T>, signal: AbortSignal): Promise<T> {
  const actor = createActor(
    fromPromise<T, MachineEffect>(({ input, signal: stopped }) =>
      handler(input, { signal: AbortSignal.any([signal, stopped]) }),
    ),
    { input: effect },
  );
  // Without an error observer, XState rethrows an actor's error from a timer, which would crash the process.
  actor.subscribe({ error: () => {} });
  actor.start();
  return await toPromise(actor);
}
