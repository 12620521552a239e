import { isDeepStrictEqual } from 'node:util';
import { removeFinalizer } from '../../effects/finalizer.ts';
import type { KubeObject } from '../../kube/object.ts';
import { containsPatch, applyPatch, type CheckpointPatch } from '../../machines/engine/checkpoint.ts';
import { nextState, type MachineDecision } from '../../machines/engine/machine/next-state.ts';
import { observeCustomResource, type ObservedState } from '../../machines/engine/observe.ts';
import type { CustomResource } from '../../machines/engine/custom-resource.ts';
import { failureToStepStatus, buildTransitionRecords } from '../../machines/engine/status/status.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { ClusterSnapshot } from '../../machines/engine/cluster-snapshot.ts';
import { reportInvalidSpec } from './invalid-spec.ts';
import type { ReconcileResult, ReconcileState } from './reconcile-state.ts';
import { triggerFor } from './trigger.ts';
import { parseCustomResource, buildClusterSnapshot } from './snapshot.ts';

/**
 * The result of one evaluation: a custom resource, a snapshot of the cluster and the machine state that follows from
 * them.
 */
export interface ReconcileEvaluation {
  readonly cr: KubeObject;
  readonly parsed: CustomResource<unknown>;
  readonly snapshot: ClusterSnapshot;
  readonly observed: ObservedState;
  readonly decision: MachineDecision;
  /**
   * Checkpoint patches that must be saved before their actions run. This pass saves them, and the next pass executes
   * the actions.
   */
  readonly writeAhead: readonly CheckpointPatch[];
}

/**
 * Observes the cluster and computes the next machine state. Returns a `ReconcileResult` instead if the spec is invalid
 * or the reconcile must restart with fresh data.
 */
export async function evaluateResource(
  state: ReconcileState,
  pass: number,
): Promise<ReconcileEvaluation | ReconcileResult> {
  const { context, kind, key, signal } = state;
  const cr = context.caches.get(kind.type, state.ref);
  if (cr === undefined || cr.metadata.uid !== state.initialResource.metadata.uid) return { result: 'requeue' };
  // `state.termination` was read before the deletion, so it lacks the information that decides whether data is
  // retained.
  if (cr.metadata.deletionTimestamp !== state.initialResource.metadata.deletionTimestamp) return { result: 'requeue' };
  // The machine state changed during this reconcile. Another process wrote it, or the response to an earlier write was
  // lost.
  if (cr !== state.initialResource && !isDeepStrictEqual(readStoredStatus(cr)?.machine, state.initialMachineState))
    return { result: 'requeue' };
  const parsed = parseCustomResource(kind, cr);
  if (typeof parsed === 'string') {
    // An invalid spec must not block deletion forever. Its deletion policy is unknown, so the data is retained.
    if (cr.metadata.deletionTimestamp === undefined) return await reportInvalidSpec(context, kind, cr, parsed, signal);
    await removeFinalizer(kind.type, cr, { ...context.effectContext, signal });
    return { result: 'done' };
  }
  const snapshot = await buildClusterSnapshot(context, kind, parsed, state.progress, state.termination, signal);
  state.initialCheckpoint ??= snapshot.checkpoint;
  // A checkpoint that was restored or adopted during this reconcile may supersede the progress made without it.
  if (pass === 0) state.hasTrustedCheckpoint = snapshot.durable !== undefined;
  else if (!state.hasTrustedCheckpoint && snapshot.durable !== undefined) return { result: 'requeue' };
  let observed = observeCustomResource(kind, parsed, snapshot);
  const hasNewWatches = await context.caches.setWatches(
    key,
    observed.watches,
    (subscriber, change) => context.enqueue(subscriber, triggerFor(change)),
    signal,
  );
  const hasNewDiagnosis = await context.podEventDiagnoser.refresh(key, observed.pendingDiagnoses, signal);
  if (hasNewWatches || hasNewDiagnosis) observed = observeCustomResource(kind, parsed, snapshot);
  for (const event of observed.events) state.events.set(event.message, event);
  if (state.failure !== undefined)
    observed = { ...observed, machineInput: { ...observed.machineInput, failure: failureToStepStatus(state.failure) } };
  const decision = nextState(kind, state.machineState, observed.machineInput);
  state.appendTransitions(buildTransitionRecords(kind, decision, observed, state.trigger, context.clock.now()));
  state.machineState = { version: kind.plan.version, value: decision.value };
  const writeAhead = pendingWriteAhead(observed, decision);
  observed = { ...observed, checkpoint: applyPatch(observed.checkpoint, ...writeAhead) };
  state.progress = { checkpoint: observed.checkpoint, attempts: observed.attempts };
  return { cr, parsed, snapshot, observed, decision, writeAhead };
}

/** Returns the checkpoint patches that the pending actions require and that the checkpoint does not contain yet. */
function pendingWriteAhead(
  { actions, checkpoint }: ObservedState,
  decision: MachineDecision,
): readonly CheckpointPatch[] {
  return decision.effects
    .flatMap(({ resource = '' }) => actions.get(resource) ?? [])
    .flatMap((action) => ('writeAhead' in action ? [action.writeAhead] : []))
    .filter((patch) => !containsPatch(checkpoint, patch));
}
