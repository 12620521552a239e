import type { ActorHandlers } from '../../effects/actors.ts';
import { writeCheckpointToSecret } from '../../effects/checkpoint.ts';
import { addFinalizer, canSkipAddingFinalizer, removeFinalizer } from '../../effects/finalizer.ts';
import { applyCheckpointPatches, serializeCheckpoint } from '../../machines/engine/checkpoint.ts';
import type { MachineContext } from '../../machines/engine/machine/context.ts';
import type { ObserveInput, WriteInput } from '../../machines/engine/machine/reconcile-region.ts';
import type { ClusterObservation } from '../../machines/engine/machine/writes.ts';
import { buildTransitionRecords } from '../../machines/engine/status/status.ts';
import { listWrites } from './actions.ts';
import { evaluateResource } from './evaluate.ts';
import { Pass } from './execute.ts';
import { isCachedResourceCurrent, stillOwnsManagedResources } from './live-reads.ts';
import type { ReconcileResult, ReconcileState } from './reconcile-state.ts';
import { isRevisionUnsaved, saveRevision } from './update-status.ts';

/** Does the work of the actors that the machine invokes during one reconcile. */
export class ReconcileActors implements ActorHandlers {
  readonly #state: ReconcileState;
  #pass: Pass | undefined;
  /** The result of the reconcile if the machine skips it. */
  skippedResult: ReconcileResult = { result: 'requeue' };

  constructor(state: ReconcileState) {
    this.#state = state;
  }

  /** The pass that the last observation has started. */
  get pass(): Pass {
    if (this.#pass === undefined) throw new Error("A replaced actor 'observe' cannot be combined with real actors");
    return this.#pass;
  }

  async observe({ pass, error }: ObserveInput): Promise<ClusterObservation | undefined> {
    const state = this.#state;
    const { context, kind } = state;
    if (pass > 0) state.signal.throwIfAborted();
    state.lastError = error;
    const observation = await evaluateResource(state, pass);
    if ('result' in observation) {
      this.skippedResult = observation;
      return undefined;
    }
    this.#pass = new Pass(state, observation);
    const { cr, observed, snapshot } = observation;
    const { secret, durable, needsSigning } = this.#pass.checkpointSource;
    return {
      input: observed.machineInput,
      writes: listWrites(state, observed, snapshot),
      needsFinalizer: !canSkipAddingFinalizer(kind.operator, cr, context.operatorNamespace),
      hasFinalizer: cr.metadata.finalizers?.includes(kind.operator.finalizer) === true,
      isRevisionUnsaved: isRevisionUnsaved(observation),
      hasWorkflowProgress: observed.hasWorkflowProgress === true,
      ...(secret && {
        checkpoint: { secret: kind.plan.checkpointSecret, next: observed.checkpoint, durable, needsSigning },
      }),
    };
  }

  /** Records the transitions of the pass, and adds its write-ahead entries to the checkpoint in memory. */
  onDecision({ transitions = [], plan }: MachineContext): void {
    const [state, { pass }] = [this.#state, this];
    const { observed } = pass.observation;
    const now = state.context.clock.now();
    state.appendTransitions(buildTransitionRecords(state.kind, { transitions }, observed, state.trigger, now));
    const checkpoint = applyCheckpointPatches(observed.checkpoint, ...(plan?.entries ?? []));
    pass.observation = { ...pass.observation, observed: { ...observed, checkpoint } };
    state.progress = { checkpoint, attempts: observed.attempts };
  }

  saveRevision(): Promise<boolean> {
    return saveRevision(this.#state, this.pass.observation);
  }

  addFinalizer(): Promise<boolean> {
    const { context, kind } = this.#state;
    return this.pass.send((ctx) => addFinalizer(kind.type, this.pass.observation.cr, context.operatorNamespace, ctx));
  }

  async confirmResource(): Promise<boolean> {
    const { context, kind, signal } = this.#state;
    const { cr, parsed, snapshot } = this.pass.observation;
    return (
      (await isCachedResourceCurrent(context, kind, cr, signal)) &&
      (await stillOwnsManagedResources(context, kind, parsed, snapshot, signal))
    );
  }

  write({ writes }: WriteInput): Promise<void> {
    return this.pass.write(writes.map(({ action }) => action));
  }

  async saveCheckpoint(): Promise<void> {
    const [state, { pass }] = [this.#state, this];
    const { secret, sign } = pass.checkpointSource;
    if (secret === undefined) return;
    const text = serializeCheckpoint(pass.observation.observed.checkpoint, sign);
    state.hasTrustedCheckpoint = true;
    await pass.send((ctx) =>
      writeCheckpointToSecret(secret, text, ctx).catch((error: unknown) => {
        state.fallbackCheckpoint = state.initialCheckpoint;
        throw error;
      }),
    );
  }

  removeFinalizer(): Promise<boolean> {
    return this.pass.send((ctx) => removeFinalizer(this.#state.kind.type, this.pass.observation.cr, ctx));
  }
}
