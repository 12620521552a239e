import { isDeepStrictEqual } from 'node:util';
import { removeFinalizer } from '../../effects/finalizer.ts';
import type { KubeObject } from '../../kube/object.ts';
import { containsPatch, applyPatch, type CheckpointPatch } from '../../machines/engine/ledger.ts';
import { nextState, type MachineDecision } from '../../machines/engine/machine/decide.ts';
import { observeCustomResource, type ObservedState } from '../../machines/engine/observe.ts';
import type { CustomResource } from '../../machines/engine/resource.ts';
import { failureToStepStatus, buildTransitionRecords } from '../../machines/engine/status/status.ts';
import { readStoredStatus } from '../../machines/engine/status/stored.ts';
import type { ClusterSnapshot } from '../../machines/engine/world.ts';
import { reportInvalidSpec } from './invalid-spec.ts';
import type { ReconcileResult, ReconcileState } from './run.ts';
import { parseCustomResource, buildClusterSnapshot } from './world.ts';

/** The resource and all around it at one instant, and where that puts it. */
export interface ReconcileEvaluation {
  readonly cr: KubeObject;
  readonly parsed: CustomResource<unknown>;
  readonly snapshot: ClusterSnapshot;
  readonly observed: ObservedState;
  readonly decision: MachineDecision;
  /** What has to be on record before it is done is put there in this round, and done in the next. */
  readonly writeAhead: readonly CheckpointPatch[];
}

/** Observes and decides; an `Outcome` where there is nothing to be looked at, or another look has to begin. */
export async function evaluateResource(
  state: ReconcileState,
  pass: number,
): Promise<ReconcileEvaluation | ReconcileResult> {
  const { context, kind, key, signal } = state;
  const cr = context.caches.get(kind.type, state.ref);
  if (cr === undefined || cr.metadata.uid !== state.initialResource.metadata.uid) return { result: 'again' };
  // `run.ending` was read before the deletion, so it lacks what decides whether data is kept.
  if (cr.metadata.deletionTimestamp !== state.initialResource.metadata.deletionTimestamp) return { result: 'again' };
  // A status that is not written here came meanwhile: of another process, or of a write whose answer got lost.
  if (cr !== state.initialResource && !isDeepStrictEqual(readStoredStatus(cr)?.machine, state.initialMachineState))
    return { result: 'again' };
  const parsed = parseCustomResource(kind, cr);
  if (typeof parsed === 'string') {
    // Nothing can be said of its data, so it stays; but a resource nobody can read must not be stuck for ever.
    if (cr.metadata.deletionTimestamp === undefined) return await reportInvalidSpec(context, kind, cr, parsed, signal);
    await removeFinalizer(kind.type, cr, { ...context.effectContext, signal });
    return { result: 'settled' };
  }
  const snapshot = await buildClusterSnapshot(context, kind, parsed, state.progress, state.termination, signal);
  state.initialCheckpoint ??= snapshot.checkpoint;
  // What was put back, or handed over, since this began may know more than all that was learned without it.
  if (pass === 0) state.hasTrustedCheckpoint = snapshot.durable !== undefined;
  else if (!state.hasTrustedCheckpoint && snapshot.durable !== undefined) return { result: 'again' };
  let observed = observeCustomResource(kind, parsed, snapshot);
  const hasNewWatches = await context.caches.setWatches(key, observed.watches, context.enqueue, signal);
  const hasNewDiagnosis = await context.podEventDiagnoser.refresh(key, observed.pendingDiagnoses, signal);
  if (hasNewWatches || hasNewDiagnosis) observed = observeCustomResource(kind, parsed, snapshot);
  for (const event of observed.events) state.events.set(event.message, event);
  if (state.failure !== undefined)
    observed = { ...observed, machineInput: { ...observed.machineInput, failure: failureToStepStatus(state.failure) } };
  const decision = nextState(kind, state.machineState, observed.machineInput);
  state.appendTransitions(buildTransitionRecords(decision, observed, context.clock.now()));
  state.machineState = { version: kind.plan.version, state: decision.state };
  const writeAhead = pendingWriteAhead(observed, decision);
  observed = { ...observed, checkpoint: applyPatch(observed.checkpoint, ...writeAhead) };
  state.progress = { checkpoint: observed.checkpoint, attempts: observed.attempts };
  return { cr, parsed, snapshot, observed, decision, writeAhead };
}

/** What has to be on record before something that is due in this state is done, and is not. */
function pendingWriteAhead(
  { actions, checkpoint }: ObservedState,
  decision: MachineDecision,
): readonly CheckpointPatch[] {
  return decision.effects
    .flatMap(({ child = '' }) => actions.get(child) ?? [])
    .flatMap((action) => ('writeAhead' in action ? [action.writeAhead] : []))
    .filter((patch) => !containsPatch(checkpoint, patch));
}
