/** The `Change` workflow, which checks an edit of the control plane and applies it one component at a time (ADR 9). */

import * as z from 'zod';
import { heldState } from '../../../engine/approval.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { unkeyedHash } from '../../../engine/digest.ts';
import type { ManagedResource, ResourceObservation, ActionGate } from '../../../engine/managed-resource.ts';
import { cachedPerContext, hasPassed, type RenderContext } from '../../../engine/render-context.ts';
import { defineWorkflow, type Workflow, type WorkflowGuard, type WorkflowState } from '../../../engine/workflow.ts';
import { waitingForBackupState } from '../../upgrade/upgrade-workflow.ts';
import { observeProgress, saveProgress, type ComponentProgress } from './change-progress.ts';
import { componentResource, hasBeenDeployed, type ControlPlaneComponent } from './component-resource.ts';
import type { HaRollout } from './ha-rollout.ts';
import { getFindings, nameOfCheck, roundEntry } from './monitor-findings.ts';
import { isMonitorEnabled } from './monitor.ts';
import type { ControlPlaneSpec } from './spec.ts';
import type { ControlPlaneUpgrade } from './upgrade.ts';
import { observeResource } from '../../../engine/gate.ts';
import { withRunOrder } from '../../../engine/workflow-gates.ts';
import { withReport } from '../../../resources/refinement.ts';

type Scope = RenderContext<ControlPlaneSpec>;

/** A component, with its pending update and its progress. */
interface Member extends ComponentProgress {
  readonly target: { readonly kind: string; readonly name: string };
  readonly observation: ResourceObservation;
}

/** The workflow, and the components that it updates. */
interface ControlPlaneChange {
  readonly workflow: Workflow<ControlPlaneSpec>;
  /** The custom resources of the components, in the given order. */
  readonly resources: readonly ManagedResource<ControlPlaneSpec>[];
}

const updatingState = (kind: string): string => `Updating${kind}`;
const updatedGuard = (kind: string): string => `${kind} updated and Ready`;

/** The checks of the monitor that have passed with the current spec. The entry exists while an update is queued. */
const passedChecksEntry = defineEntry(
  'passed-checks',
  'resource',
  z.object({ generation: z.number(), names: z.array(z.string()) }),
);

/**
 * A newer spec starts a new list, so a check that is already failing cannot pause its own repair. After the loss of the
 * status, every check counts as passed, so that a paused edit stays paused.
 */
function listPassedChecks(scope: Scope) {
  const { generation = 0 } = scope.cr.metadata;
  const stored = passedChecksEntry.read(scope.checkpoint);
  const isStatusLost = stored === undefined && scope.statusCheckpoint === undefined;
  const passing = getFindings(scope)?.checks.filter(({ status }) => status === 'Passed' || isStatusLost) ?? [];
  const earlier = stored?.generation === generation ? stored.names : [];
  return { generation, names: [...new Set([...earlier, ...passing.map(nameOfCheck)])] };
}

/** Returns the name of a check that has passed with the current spec, and now keeps failing. */
function findRegression(scope: Scope): string | undefined {
  const failed = getFindings(scope)?.checks.filter(({ status }) => status === 'Failed') ?? [];
  return failed.map(nameOfCheck).find((name) => listPassedChecks(scope).names.includes(name));
}

/** Covers the delay of the request, a request that times out, and the minute in which a failure is confirmed. */
const maxRoundMs = 180_000;

const hasFinished = ({ change }: Member): boolean => change?.firstGeneration === 0;

/** Returns the request for new results. Each component that finishes its part of the edit starts another one. */
function requestRound(scope: Scope, members: readonly Member[]) {
  const finished = members.filter(hasFinished).map(({ change }) => [change?.lastGeneration, change?.specHash]);
  if (finished.length === 0 || !isMonitorEnabled(scope.cr.spec)) return undefined;
  const [id, stored] = [unkeyedHash(JSON.stringify(finished)), roundEntry.read(scope.checkpoint)];
  return stored?.id === id ? stored : { id, deadline: scope.now + maxRoundMs };
}

/** The monitor gets a request only after the checkpoint has it, and a status update triggers no reconcile. */
function getRoundRequeueTime({ checkpoint, now }: Scope, id: string | undefined): number {
  const stored = roundEntry.read(checkpoint);
  return stored !== undefined && stored.id === id ? stored.deadline : now + 1000;
}

/** Returns true until the monitor has repeated its checks, and has stopped retrying those that passed before. */
function isRoundOpen(scope: Scope, { id, deadline }: { id: string; deadline: number }): boolean {
  const findings = getFindings(scope);
  if (findings === undefined || hasPassed(scope, deadline)) return false;
  const failing = findings.checks.filter(({ status }) => status === 'Failing').map(nameOfCheck);
  return findings.round !== id || failing.some((name) => listPassedChecks(scope).names.includes(name));
}

/** Returns true if the edit with this generation of the control plane must stop at the component. */
function hasWork({ change, isQueued, isSkipped }: Member, edit: number): boolean {
  if (change === undefined) return false;
  return (
    (isQueued === true && change.firstGeneration === edit) || (isSkipped !== true && change.lastGeneration >= edit)
  );
}

/** Returns the generation of the oldest edit that the component still has to receive or to finish. */
function getOpenEdit(member: Member): number | undefined {
  const { firstGeneration = 0, isOrdered = false } = member.change ?? {};
  return (isOrdered || member.isQueued === true) && firstGeneration > 0 && hasWork(member, firstGeneration)
    ? firstGeneration
    : undefined;
}

/**
 * Selects the edit that the workflow follows: the newest one that can update a component now. A stuck edit therefore
 * delays no other edit. If all edits are waiting, it is the newest one that waits for a rollout.
 */
function selectEdit(members: readonly Member[]): number | undefined {
  const edits = members.flatMap((member) => getOpenEdit(member) ?? []).toSorted((a, b) => b - a);
  const positions = edits.map((edit) => ({ edit, at: members.find((member) => hasWork(member, edit)) }));
  const movable = positions.find(({ edit, at }) => at?.isQueued === true && getOpenEdit(at) === edit);
  return (movable ?? positions.find(({ at }) => at?.isQueued !== true))?.edit;
}

/**
 * Defines the `Change` workflow. Each component must be listed after its dependencies.
 *
 * - Idle → Checking → WaitingForBackup → UpdatingMariaDB → … → UpdatingHorizon
 * - Idle → Checking → Held
 * - Idle → Checking → PausedByMonitor
 *
 * Each component checks its own part of the edit, and stores it as its accepted revision. An update that may repair a
 * component is applied in any state, but keeps the current versions until the required backup exists.
 */
export function defineChange(
  components: readonly ControlPlaneComponent<ControlPlaneSpec>[],
  { findCheckResult }: Pick<HaRollout, 'findCheckResult'>,
  { findBackupWait }: Pick<ControlPlaneUpgrade, 'findBackupWait'>,
): ControlPlaneChange {
  const entries = components.map((component) => {
    const resource = componentResource(component);
    return { id: resource.id, kind: resource.type.kind, resource, getMember: memberGetterOf(component, resource) };
  });
  const listMembers = (scope: Scope) => entries.map(({ getMember }) => getMember(scope));
  const getEdit = cachedPerContext((scope: Scope) => selectEdit(listMembers(scope)));
  const hasQueuedUpdate = cachedPerContext((scope: Scope) => listMembers(scope).some((each) => each.isQueued));
  const getRound = cachedPerContext((scope: Scope) =>
    hasQueuedUpdate(scope) ? requestRound(scope, listMembers(scope)) : undefined,
  );
  const savePassedChecks = cachedPerContext((scope: Scope) => ({
    ...passedChecksEntry.write(hasQueuedUpdate(scope) ? listPassedChecks(scope) : undefined),
    ...roundEntry.write(getRound(scope)),
  }));
  /** Returns the updated component after which the next one waits until the monitor has checked the cloud again. */
  const findUnverified = cachedPerContext((scope: Scope) => {
    const round = getRound(scope);
    if (round === undefined || !isRoundOpen(scope, round)) return undefined;
    const members = listMembers(scope);
    const next = members.findIndex((member) => hasWork(member, getEdit(scope) ?? Infinity));
    return members[next]?.isQueued === true ? members.slice(0, next).findLast(hasFinished)?.target : undefined;
  });

  const hasAcceptedEdit = (scope: Scope): boolean =>
    (getEdit(scope) ?? findCheckResult(scope) ?? findBackupWait(scope)) !== undefined;

  const guards: Record<string, WorkflowGuard<ControlPlaneSpec>> = {
    'spec changed': (scope) => hasAcceptedEdit(scope) || scope.isAwaitingApproval === true,
    // An edit that was accepted earlier finishes first.
    'a check failed': (scope) =>
      findCheckResult(scope) === 'failed' || (scope.isAwaitingApproval === true && !hasAcceptedEdit(scope)),
    'monitor reports a new failure': (scope) =>
      findRegression(scope) !== undefined &&
      listMembers(scope).find((member) => hasWork(member, getEdit(scope) ?? Infinity))?.isQueued === true,
    'checks passed': (scope) => findCheckResult(scope) === undefined,
    'backup exists or not required': (scope) => findBackupWait(scope) === undefined,
  };

  const untilItsTurn: ActionGate<ControlPlaneSpec>['until'] = ({ scope, declarationId }) => {
    const member = entries.find(({ id }) => id === declarationId)?.getMember(scope);
    if (member?.isQueued !== true) return undefined;
    if (member.unorderedUpdate !== undefined) return { instead: member.unorderedUpdate };
    const unverified = findUnverified(scope);
    const requeue = unverified && { requeueAt: getRoundRequeueTime(scope, getRound(scope)?.id) };
    if (member.observation.health !== 'ready') return { ...requeue };
    const waiting = { health: 'progressing', reason: 'Waiting' } as const;
    const keeps = `${member.target.kind}/${member.target.name} keeps its previous spec until`;
    if (findCheckResult(scope) !== undefined) return { ...waiting, message: `${keeps} the edit has passed its checks` };
    const regression = findRegression(scope);
    if (regression !== undefined) return { ...waiting, message: `${keeps} the check ${regression} passes again` };
    if (unverified !== undefined) {
      const message = `${keeps} the monitor has checked the cloud after the update of ${unverified.kind}/${unverified.name}`;
      return { ...waiting, ...requeue, message };
    }
    const awaited = listMembers(scope).find((each) => hasWork(each, getOpenEdit(member) ?? Infinity))?.target;
    const message = `${keeps} ${awaited?.kind}/${awaited?.name} has applied the change and is Ready`;
    return { ...waiting, message, ...(awaited && { involvedObject: awaited }), ...findBackupWait(scope) };
  };

  const updatingStates = entries.map(({ id, kind, resource, getMember }, index) => {
    const next = entries[index + 1];
    if (next !== undefined)
      guards[updatedGuard(kind)] = (scope) => !hasWork(getMember(scope), getEdit(scope) ?? Infinity);
    const state: WorkflowState<string, string, ControlPlaneSpec> = {
      description: `${kind} checks and applies its part of the edit.`,
      runs: [id],
      gates: [
        {
          name: 'monitor-check',
          delays: 'update',
          until: (pending) => findUnverified(pending.scope) && untilItsTurn(pending),
        },
      ],
      isSkipped: ({ cr }) => resource.isDesired?.(cr.spec) === false,
      transitions: next === undefined ? [] : [{ guard: updatedGuard(kind), target: updatingState(next.kind) }],
    };
    return [updatingState(kind), state] as const;
  });

  const workflow = defineWorkflow<ControlPlaneSpec, string, string>({
    name: 'Change',
    description: 'Checks an edit, waits for the required backup, and updates the components one at a time.',
    activity: 'Progressing',
    guards,
    states: {
      Idle: {
        description: 'No component is waiting for an edit, or applying one.',
        transitions: [{ guard: 'spec changed', target: 'Checking' }],
      },
      Checking: {
        description: 'The operator checks the settings that apply to several components, such as high availability.',
        transitions: [
          { guard: 'a check failed', target: heldState },
          { guard: 'monitor reports a new failure', target: 'PausedByMonitor' },
          { guard: 'checks passed', target: waitingForBackupState },
        ],
      },
      [waitingForBackupState]: {
        description: 'The edit includes an upgrade, which starts as soon as a recent backup or an approval exists.',
        transitions: [{ guard: 'backup exists or not required', target: updatingState(entries[0]?.kind ?? '') }],
      },
      ...Object.fromEntries(updatingStates),
      [heldState]: {
        description: 'The edit has failed a check or needs an approval. The components keep their specs.',
        category: 'fault',
        waitsUntil: 'edit corrected',
      },
      PausedByMonitor: {
        description:
          'A check of the monitor has started to fail during the edit. The remaining components keep their specs.',
        waitsUntil: 'check passes',
        progress: (scope) => ({
          message: `The edit is paused until the check ${findRegression(scope)} passes again. To continue anyway, edit the spec, or set the annotation ${scope.operator.annotations.skipChecks}=order`,
        }),
      },
    },
  });

  const resources = entries.map(({ id, resource, getMember }) =>
    withReport(resource, (scope) => {
      const { readyDigest, change, isQueued } = getMember(scope);
      // A component that fails after it was Ready still stops the edit, so keep its record while others wait.
      const isKept = change?.firstGeneration !== 0 || hasQueuedUpdate(scope);
      const { entries: saved, digests } = saveProgress(id, { readyDigest, ...(isKept && { change, isQueued }) });
      return {
        ...(isQueued === true && change && { generation: change.lastGeneration }),
        checkpointPatch: { entries: { ...saved, ...savePassedChecks(scope) }, digests },
      };
    }),
  );
  return { workflow: withRunOrder(workflow, { name: 'component-order', until: untilItsTurn }), resources };
}

function memberGetterOf(
  component: ControlPlaneComponent<ControlPlaneSpec>,
  resource: ManagedResource<ControlPlaneSpec>,
) {
  return cachedPerContext((scope: Scope): Member => {
    const observation = observeResource(scope, resource);
    const target = { kind: resource.type.kind, name: resource.name(scope) };
    const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name: target.name });
    if (live === undefined || !component.isEnabled(scope.cr.spec) || !hasBeenDeployed(live))
      return { observation, target };
    return { observation, target, ...observeProgress(scope, component, resource, live, observation) };
  });
}
