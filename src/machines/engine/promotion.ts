/** Decides whether the operator reconciles the newest spec or the accepted revision (ADR 9). */

import { checkLosses, computeApproval, heldState, listApprovalRisks } from './approval.ts';
import { applyCheckpointPatches, isProvisioned } from './checkpoint.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';
import type { CustomResource } from './custom-resource.ts';
import { parseSpec, type KindDefinition } from './kind.ts';
import { aggregateStep, isStepSettled, type MachineInput } from './machine/machine-input.ts';
import { effectKey } from './machine/machine.ts';
import type { ObservationCache } from './observation-cache.ts';
import { observeSpec, type ObservedState } from './observe.ts';
import { createRevision, findRevision, readAcceptedSpec, wasSpecHeld } from './revision.ts';
import type { AcceptedRevision } from './status/accepted-revision.ts';
import type { StoredResource } from './status/stored-status.ts';
import { getHeldChange, listDelays } from './gate.ts';
import type { ObservedResource } from './managed-resource.ts';
import { applyReport } from './report.ts';

/**
 * Observes every managed resource of a custom resource and aggregates the results by step. It is pure and reads only
 * the snapshot. `cache` saves work, and does not change the result.
 *
 * The desired state follows the accepted revision until the newest spec has passed its checks (ADR 9).
 */
export function observeCustomResource(
  kind: KindDefinition,
  cr: CustomResource<unknown>,
  snapshot: ClusterSnapshot,
  cache?: ObservationCache,
): ObservedState {
  const observed = observeSelectedSpec(kind, cr, snapshot, cache);
  const isLive = observed.machineInput.lifecycle === 'live' && !snapshot.namespaceTerminating;
  return isLive ? observed : { ...observed, unorderedActions: [] };
}

function observeSelectedSpec(
  kind: KindDefinition,
  cr: CustomResource<unknown>,
  snapshot: ClusterSnapshot,
  cache: ObservationCache | undefined,
): ObservedState {
  const readAccepted = () => readAcceptedSpec({ digest: snapshot.digest, operator: kind.operator }, cr);
  // Only a deployed resource has a revision. The checks depend on that fact, which can be lost with the status.
  const cluster =
    isProvisioned(snapshot.checkpoint, cr) || readAccepted() === undefined
      ? snapshot
      : { ...snapshot, checkpoint: applyCheckpointPatches(snapshot.checkpoint, { provisioned: cr.metadata.uid }) };
  const { resources, ...newest } = observeSpec(kind, cr, cluster, cache);
  // The spec of an operation is immutable.
  if (kind.plan.operation !== undefined) return newest;
  const approval = listApprovalRisks(resources).length > 0 && { approval: { value: computeApproval(cr), losses: [] } };
  const [stored, revision] = [findRevision(kind.operator, cr), { ...createRevision(cluster.digest, cr), ...approval }];
  if (newest.machineInput.lifecycle === 'deleting') return { ...newest, revision: stored };
  if (revision.spec === stored?.spec) return { ...newest, revision };
  return observeEdit(kind, cr, cluster, cache, { resources, observed: newest, stored, revision });
}

/** The observation of a spec that differs from the stored revision. `revision` is the one for that spec. */
interface Edit {
  readonly observed: ObservedState;
  readonly resources: readonly ObservedResource[];
  readonly stored: AcceptedRevision | undefined;
  readonly revision: AcceptedRevision;
}

/** Accepts the edit if it has passed its checks, and otherwise observes the accepted revision. */
function observeEdit(
  kind: KindDefinition,
  cr: CustomResource<unknown>,
  cluster: ClusterSnapshot,
  cache: ObservationCache | undefined,
  { observed, resources, stored, revision }: Edit,
): ObservedState {
  const acceptedSpec = readAcceptedSpec({ digest: cluster.digest, operator: kind.operator }, cr);
  const spec = acceptedSpec && parseSpec(kind, acceptedSpec);
  const losses = checkLosses(kind, cr, spec, cluster, listApprovalRisks(resources));
  const newest = { ...observed, watches: [...observed.watches, ...losses.watches] };
  const promoted = isProvisioned(newest.checkpoint, cr) ? { ...newest, revision } : newest;
  const refusal = resources.find(({ observation }) => observation.refusesSpec === true);
  const unpassed = losses.blocker ?? findUnpassedCheck(kind, cr, resources);
  let blocker = refusal ?? unpassed;
  if (blocker === undefined) return promoted;
  // Without a revision, the gates of the single resources still keep the running Pods.
  if (stored === undefined || typeof spec !== 'object') return holdDeletions(kind, newest, losses.blocker);
  const { approval = revision.approval } = losses;
  const outdated = { spec: stored.spec, signature: stored.signature, isOutdated: true, ...(approval && { approval }) };
  // The result of the check arrives within this reconcile, so rendering the accepted revision would be wasted.
  if (getHeldChange(blocker.observation)?.health === 'progressing')
    return { ...newest, actions: new Map(), unorderedActions: [], checkpoint: cluster.checkpoint, revision: outdated };
  const newestChecks = resources.filter(({ managed }) => managed.checksSpec === true);
  const { resources: kept, ...accepted } = observeSpec(
    kind,
    { ...cr, spec },
    { ...cluster, newestChecks, isAwaitingApproval: losses.approval !== undefined },
    cache?.nested,
  );
  // A refusal that also applies to the accepted revision is not caused by the edit.
  if (kept.some(({ managed, observation }) => observation.refusesSpec && !managed.checksSpec)) blocker = unpassed;
  if (blocker === undefined) return promoted;
  const unorderedActions = listBlockedChecks(kind, accepted.machineInput, kept).concat(accepted.unorderedActions ?? []);
  const merged = { ...mergeWithNewest(kind, accepted, newest), unorderedActions, revision: outdated };
  const held = reportUnpassedCheck(kind, merged, blocker);
  return newest.isRefused === true ? reportRefusedUpgrade(kind, held, newest) : held;
}

/** Keeps the data that the newest spec would delete, if there is no revision to follow instead. */
function holdDeletions(
  kind: KindDefinition,
  newest: ObservedState,
  blocker: ObservedResource | undefined,
): ObservedState {
  if (blocker === undefined) return newest;
  const isKept = ({ verb }: { readonly verb: string }): boolean => verb !== 'delete';
  const actions = new Map([...newest.actions].map(([key, list]) => [key, list.filter(isKept)]));
  const unorderedActions = newest.unorderedActions?.filter(isKept) ?? [];
  return reportUnpassedCheck(kind, { ...newest, actions, unorderedActions }, blocker);
}

/** Shows the upgrade workflows in the states that the newest spec gives them, which name the refusal. */
function reportRefusedUpgrade({ plan }: KindDefinition, held: ObservedState, newest: ObservedState): ObservedState {
  const names = (plan.workflows ?? []).map(({ name }) => name);
  const inputOf = (name: string) => (listUpgrades(plan).includes(name) ? newest : held).machineInput;
  const workflows = Object.fromEntries(names.map((name) => [name, inputOf(name).workflows?.[name] ?? {}]));
  const activeWorkflows = names.flatMap(
    (name) => inputOf(name).activeWorkflows?.find((each) => each.name === name) ?? [],
  );
  return { ...held, isRefused: true, machineInput: { ...held.machineInput, workflows, activeWorkflows } };
}

/**
 * Adds what the newest spec contributes while it is not accepted. If it requests another version, the upgrade of the
 * accepted revision stops, because it could pass the point of no return while a rollback is being checked.
 */
function mergeWithNewest(kind: KindDefinition, accepted: ObservedState, newest: ObservedState): ObservedState {
  const replacements = newest.pendingDiagnoses.filter(({ replacement }) => replacement);
  const merged = { ...accepted, pendingDiagnoses: [...accepted.pendingDiagnoses, ...replacements] };
  if (newest.targetVersion === accepted.targetVersion && newest.isRefused !== true) return merged;
  return { ...merged, actions: omitUpgradeActions(kind, accepted), targetVersion: newest.targetVersion };
}

function omitUpgradeActions({ plan }: KindDefinition, { actions }: ObservedState): ObservedState['actions'] {
  const suffixes = listUpgrades(plan).map((workflow) => effectKey({ workflow }));
  return new Map([...actions].filter(([key]) => !suffixes.some((suffix) => key.endsWith(suffix))));
}

function listUpgrades({ workflows = [] }: KindDefinition['plan']): string[] {
  return workflows.flatMap(({ name, activity }) => (activity === 'Upgrading' ? name : []));
}

/** Returns the actions of the checks that would wait for a fault of the accepted revision, which the edit may repair. */
function listBlockedChecks({ plan }: KindDefinition, input: MachineInput, resources: readonly ObservedResource[]) {
  const hasDataRisk = resources.some(({ observation }) => observation.dataRisk !== undefined);
  return resources.flatMap(({ declarationId, managed, observation: { action } }) => {
    if (managed.checksSpec !== true || action === undefined) return [];
    const index = Object.values(plan.steps).findIndex((step) => step.resources.some(({ id }) => id === declarationId));
    const earlierSteps = Object.values(input.steps).slice(0, index);
    return hasDataRisk || earlierSteps.some(({ progress }) => ['blocked', 'failed', 'lost'].includes(progress))
      ? action
      : [];
  });
}

/** Returns the resource that keeps the newest spec from being accepted. A failed check precedes a running one. */
function findUnpassedCheck({ operator }: KindDefinition, cr: StoredResource, resources: readonly ObservedResource[]) {
  // A deleted workload cannot fail a check, so the held spec waits until the workload is recreated.
  const wasHeld = wasSpecHeld(operator, cr);
  const unpassed = resources.filter(({ managed, observation }) => {
    const { completed, action } = observation;
    if (managed.checksSpec === true) return !completed;
    const isRecreated = action?.verb === 'create' && (action.isRecreation === true || cr.status?.machine === undefined);
    return getHeldChange(observation) !== undefined || (wasHeld && isRecreated && managed.desiredImage !== undefined);
  });
  const failed = unpassed.filter(({ observation }) => observation.stalled === true);
  // A held workload can explain why the Job of a check cannot run, for example with a wrong selector.
  return failed.find(({ observation }) => getHeldChange(observation) !== undefined) ?? failed[0] ?? unpassed[0];
}

/** Adds the check of the newest spec to the state of the accepted revision. The progress of the steps is unchanged. */
function reportUnpassedCheck(
  { plan, operator }: KindDefinition,
  accepted: ObservedState,
  blocker: ObservedResource,
): ObservedState {
  const { declarationId, observation } = blocker;
  const { steps } = accepted.machineInput;
  const check = aggregateStep(
    [{ ...applyReport(observation, getHeldChange(observation)), nonBlocking: false }],
    undefined,
    operator.runbook,
  );
  const withCheck = Object.entries(steps).map(([name, step]) => {
    const hasCheck = plan.steps[name]?.resources.some(({ id }) => id === declarationId) === true;
    const isReported = hasCheck && (step.healthy || check.severity === 'Stalled');
    return [name, isReported ? { ...check, progress: step.progress } : step] as const;
  });
  const requeueTimes = [accepted, observation].flatMap(({ requeueAt }) => requeueAt ?? []);
  return {
    ...accepted,
    machineInput: { ...accepted.machineInput, steps: Object.fromEntries(withCheck) },
    delays: [...listDelays([blocker]), ...(accepted.delays ?? [])],
    watches: [...accepted.watches, ...(observation.watches ?? [])],
    requeueAt: requeueTimes.length === 0 ? undefined : Math.min(...requeueTimes),
    revision: accepted.revision && {
      ...accepted.revision,
      ...(isSettled(accepted.machineInput, accepted.revision) && check.severity === 'Stalled' && { isReady: true }),
    },
  };
}

/**
 * Marks the revision of `accepted` as outdated, because the newest spec is invalid. An upgrade stops, because that spec
 * may request its rollback.
 */
export function holdInvalidSpec(kind: KindDefinition, accepted: ObservedState): ObservedState {
  const flags = { isOutdated: true, ...(isSettled(accepted.machineInput) && { isReady: true }) };
  const revision = accepted.revision && { ...accepted.revision, ...flags };
  return { ...accepted, actions: omitUpgradeActions(kind, accepted), revision };
}

/** A workflow that only shows the wait for an approval is not a fault of the accepted revision. */
function isSettled({ steps, activeWorkflows = [] }: MachineInput, revision?: AcceptedRevision): boolean {
  const running = activeWorkflows.filter(({ state }) => !revision?.approval?.losses.length || state !== heldState);
  return running.length === 0 && Object.values(steps).every(isStepSettled);
}
