import { createActor, fromPromise, toPromise } from 'xstate';
import type { MachineEffect } from './machine.ts';

/** What an effect does: one request, safe to repeat; stops early when the signal says so. */
export type EffectHandler<T> = (input: MachineEffect, context: { readonly signal: AbortSignal }) => Promise<T>;

/**
 * Runs one effect as a one-shot XState actor and resolves when it is done. Its result moves nothing: the machine only
 * learns what is observed afterwards. Rejects with what the body threw.
 */
export async function runEffect<T>(effect: MachineEffect, handler: EffectHandler<T>, signal: AbortSignal): Promise<T> {
  const actor = createActor(
    fromPromise<T, MachineEffect>(({ input, signal: stopped }) =>
      handler(input, { signal: AbortSignal.any([signal, stopped]) }),
    ),
    { input: effect },
  );
  // Without an observer XState throws an actor's error from a timer, which would end the process.
  actor.subscribe({ error: () => {} });
  actor.start();
  return await toPromise(actor);
}
