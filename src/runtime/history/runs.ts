/** Decides when a change starts and ends, and what its outcome is (ADR 6). */

import { omitUndefined } from '../../kube/object.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { formatRunID, ifOpen, runTypes, type Change, type Run } from '../../machines/engine/status/run.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import { stateCategory } from '../../machines/engine/workflow.ts';
import { isSpecField } from './changes.ts';
import { conditionStatus, isSettled, maxMessageBytes, type RunObservation } from './observation.ts';
import { findCausingChange, findOther } from './origins.ts';
import { appendTransitions, createRun } from './run-entry.ts';
import { limitRun } from './retention.ts';

/** The edits that a reconcile has observed, and the configuration that the run started from. */
interface Request {
  readonly changes: readonly Change[];
  /** True if the spec is again what it was before the run. */
  readonly isReverted: boolean;
  readonly oldVersion: string | undefined;
  /** The latest version other than `oldVersion` that the run has had as its target. */
  readonly requestedVersion: string | undefined;
  /** The ID of a change that starts in this reconcile. */
  readonly nextID: number;
  /** The incident that was in progress before this reconcile. */
  readonly incident: Run | undefined;
  /** True if something has failed, or if the work that repairs the failure is not complete. */
  readonly isRepairing: boolean;
}

type Result = Pick<Run, 'outcome' | 'message'>;

/** A resource that is Ready in its first status is new if it is younger than this. Otherwise it has lost its status. */
const maxNewResourceAgeMs = 10_000;

/** Returns the new version of the change `last`, followed by the change that this reconcile has started. */
export function updateRuns(last: Run | undefined, observation: RunObservation, request: Request): Run[] {
  const start = (type: Run['type']): Run => {
    const run = startRun(type, observation, request);
    return advanceRun(run, observation, { ...request, isReverted: false, requestedVersion: undefined });
  };
  if (last === undefined) return [start(classifyFirstRun(observation))];
  const type = classify(observation, request.changes);
  // The work that repairs an incident belongs to the incident.
  const isRepair = request.changes.length === 0 && (type === 'Wait' || type === 'Change') && request.isRepairing;
  if (last.endTime !== undefined) {
    const isIdle =
      request.changes.length === 0 && observation.transitions.length === 0 && isSettled(observation.status);
    return isIdle || isRepair ? [last] : [last, start('Wait')];
  }
  if (last.type === 'Wait' && isRepair) return [interruptRun(last, observation, request)];
  if (!startsOwnRun(last, type, observation, request)) return [advanceRun(last, observation, request)];
  return [interruptRun(last, observation, request), start('Wait')];
}

/** Like `updateRuns`, but adds only the edits. The operator has not acted on them yet, so their run stays unfinished. */
export function addEdits(last: Run, observation: RunObservation, request: Request): Run[] {
  const type = classify(observation, request.changes);
  const add = (run: Run): Run => limitRun({ ...run, changes: appendEdits(run, observation, request) });
  if (last.endTime === undefined && !startsOwnRun(last, type, observation, request)) return [add(last)];
  const run = startRun(type, observation, request);
  return [last.endTime === undefined ? interruptRun(last, observation, request) : last, add(run)];
}

/** A reconcile can take seconds, and the history is written at its end. */
const getStartTime = ({ transitions, at }: RunObservation): string => transitions[0]?.at ?? at;

function startRun(type: Run['type'], observation: RunObservation, { nextID, changes }: Request): Run {
  const origin = findCausingChange(observation, type, changes);
  return { ...createRun(nextID, type, getStartTime(observation)), ...omitUndefined({ origin }) };
}

/** A restore pauses and resumes the services with the annotation that users also set, which is no edit. */
function appendEdits(run: Run, { kind }: RunObservation, { changes }: Request): Change[] {
  const isEdit = ({ fields }: Change): boolean =>
    run.type !== 'Restore' || fields.some(({ path }) => path !== kind.operator.annotations.paused);
  return [...run.changes, ...changes.filter(isEdit)];
}

/** Returns true if the change is blocked by an incident that it cannot have caused. */
function hasUnrelatedIncident(run: Run, { cr }: RunObservation, { incident }: Request): boolean {
  const failures = incident?.disruptions.filter(({ isPlanned }) => isPlanned !== true) ?? [];
  return failures.length > 0 && ![incident, ...failures].some((each) => each?.origin === formatRunID(cr, run.id));
}

/** Version 0.3.0 stored planned downtime in the change. An incident continues a period that is still open. */
const endPeriods = ({ disruptions }: Run, { endTime }: RunObservation): Run['disruptions'] =>
  disruptions.map((period) => ({ endTime, ...period }));

function interruptRun(run: Run, observation: RunObservation, request: Request): Run {
  const ended = { ...run, disruptions: endPeriods(run, observation), endTime: getStartTime(observation) };
  if (run.outcome === 'Refused') return ended;
  if (run.type === 'Wait') return { ...ended, outcome: 'Completed' };
  const hasFailed = run.outcome === 'Blocked' && !hasUnrelatedIncident(run, observation, request);
  return { ...ended, outcome: hasFailed ? 'Failed' : 'Superseded' };
}

function classifyFirstRun({ at, now, cr, kind, state, status, previous }: RunObservation): Run['type'] {
  const { creationTimestamp = at } = cr.metadata;
  const isYoung = now - Date.parse(creationTimestamp) < maxNewResourceAgeMs;
  const isNew = isYoung
    ? previous === undefined
    : status.machine.checkpoint?.provisioned === undefined && !isOperatingState(state);
  if (!isNew) return 'Resync';
  return kind.plan.operation ? 'Operation' : 'Deployment';
}

/** Returns true if a new request ends the unfinished run. A revert, a retry and an edit that the run absorbs do not. */
function startsOwnRun(run: Run, type: Run['type'], observation: RunObservation, request: Request): boolean {
  const { changes, isReverted } = request;
  if (run.type === 'Deletion') return false;
  if (type === 'Deletion') return true;
  if (type === 'Restore') return run.type !== type;
  if (run.type === 'Wait') return changes.length > 0;
  if (isReverted) return false;
  if (['Pause', 'Restore', 'Deployment', 'Operation'].includes(run.type)) return false;
  if (run.type === 'Upgrade' && run.outcome !== 'Refused') return false;
  if (isRequestedRotation(run, observation) && type !== 'Upgrade' && !observation.isRefused) return false;
  // A parent can apply one change in several steps.
  const isNextStep = ({ origin }: Change): boolean => origin !== undefined && origin === run.changes.at(-1)?.origin;
  return changes.some((change) => change.fields.some(isSpecField) && !isNextStep(change));
}

const hasField = (changes: readonly Change[], key: string): boolean =>
  changes.some(({ fields }) => fields.some(({ path }) => path === key));

function isRequestedRotation({ type, changes }: Run, { kind }: RunObservation): boolean {
  return type === 'Rotation' && hasField(changes, kind.operator.annotations.rotate);
}

function highestType(types: readonly (Run['type'] | undefined)[]): Run['type'] {
  return runTypes.findLast((type) => types.includes(type)) ?? 'Wait';
}

/** Returns the workflow and the declaration of a state such as `Upgrade.Idle`. */
function findWorkflowState({ kind }: RunObservation, id: string) {
  const [name, state = ''] = id.split('.');
  const workflow = kind.plan.workflows?.find((each) => each.name === name);
  return workflow && { workflow, ...workflow.states[state], category: stateCategory(workflow, state) };
}

/** Returns the type of run that the work of this reconcile belongs to. */
function classify(
  observation: RunObservation,
  changes: readonly Change[],
  earlier: readonly Change[] = [],
): Run['type'] {
  const { kind, cr, state, status, observed, childRun, transitions } = observation;
  if (cr.metadata.deletionTimestamp !== undefined) return 'Deletion';
  if (state === 'Paused') return observed?.pauseCause?.runType ?? 'Pause';
  const ofWorkflows = transitions.map(({ to }) => {
    const { workflow, category } = findWorkflowState(observation, to) ?? {};
    if (workflow?.activity === 'Upgrading' && category !== 'idle') return 'Upgrade';
    return workflow?.runType;
  });
  const { rotate } = kind.operator.annotations;
  const edits = [...earlier, ...changes];
  const isRotation = cr.metadata.annotations?.[rotate] !== undefined && hasField(edits, rotate) && !isSettled(status);
  // Without an edit, only the operator's own work on this resource is a change.
  const isWorking =
    status.cause?.needs !== 'Dependency' &&
    (transitions.some(({ workflow }) => workflow !== undefined) ||
      observation.problems.some(
        ({ severity, subject, cause }) => severity === 'Planned' && !cause && !findOther(observation, subject),
      ));
  // An edit can replace a credential as a side effect, for example when it removes a user.
  const isEdit = edits.some(({ fields }) => fields.some(isSpecField));
  const ofChild = childRun?.type === 'Restore' || childRun?.type === 'Rotation' ? childRun.type : undefined;
  return highestType([
    ...[...ofWorkflows, ofChild].filter((type) => !(isEdit && type === 'Rotation')),
    isRotation ? 'Rotation' : changes.length > 0 || isWorking ? 'Change' : 'Wait',
  ]);
}

/** Returns true if a change has no work left, although an unrelated incident keeps the resource from being Ready. */
function isAppliedDuringIncident(run: Run, observation: RunObservation, request: Request): boolean {
  const { observed, snapshot, status, state, isRefused } = observation;
  if (state !== 'Degraded' || isRefused || status.machine.revision?.isOutdated === true) return false;
  if (run.type !== 'Change' && status.cause?.isTolerated !== true) return false;
  const ownIDs = [formatRunID(observation.cr, run.id), ...run.changes.map(({ id }) => id)];
  const isFinishedChild = ({ kind, name }: { kind: string; name: string }): boolean => {
    const child = snapshot?.getCustomResource(kind, name);
    const { observedGeneration, run: work } = (child && readStoredStatus(child)) ?? {};
    const isOwnEdit = ({ origin }: Change) => origin !== undefined && ownIDs.includes(origin);
    if (child === undefined || observedGeneration !== child.metadata.generation) return false;
    return ifOpen(work)?.changes.some(isOwnEdit) !== true;
  };
  return (
    hasUnrelatedIncident(run, observation, request) &&
    observed?.unfinished?.every(({ action, involvedObject }) => !action && isFinishedChild(involvedObject)) === true
  );
}

function listDeletedData({ deletedData = [] }: Run, { removedChildren }: RunObservation): string[] | undefined {
  const deleted = removedChildren
    .filter(({ metadata, spec }) => metadata.deletionTimestamp !== undefined && spec?.deletionPolicy === 'Delete')
    .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  return deletedData.length + deleted.length === 0 ? undefined : [...new Set([...deletedData, ...deleted])];
}

/** Adds the observations of one reconcile to an unfinished run, and ends the run if its work is done. */
function advanceRun(old: Run, observation: RunObservation, request: Request): Run {
  const current = classify(observation, request.changes, old.changes);
  const keepsType = old.type === 'Resync' && request.changes.length === 0 && ['Wait', 'Change'].includes(current);
  const typed = { ...old, type: keepsType ? old.type : highestType([old.type, current]) };
  const run = {
    ...appendTransitions(typed, observation),
    ...omitUndefined({ deletedData: listDeletedData(old, observation) }),
    changes: appendEdits(typed, observation, request),
    disruptions: endPeriods(typed, observation),
  };
  const isWorkflowActive = (observation.status.workflows ?? []).some(({ name }) =>
    run.transitions.some(({ workflow }) => workflow === name),
  );
  const isDone = isSettled(observation.status) || isAppliedDuringIncident(run, observation, request);
  const hasEnded = isDone && !isWorkflowActive && observation.removedChildren.length === 0;
  const result = hasEnded
    ? { ...describeEnd(run, observation, request), endTime: observation.at }
    : describeProgress(run, observation, request);
  return limitRun({ ...run, ...result, message: truncateMessage(result.message, maxMessageBytes) });
}

function describeProgress(run: Run, observation: RunObservation, { isReverted }: Request): Result {
  const { isRefused, isFaulty, childRun, state } = observation;
  const message = observation.message || `The state is ${state}`;
  if (run.outcome === 'Refused' && isReverted) return run;
  if (isRefused) return { outcome: 'Refused', message: childRun?.message ?? message };
  if (run.type === 'Restore') return describeRestore(observation, run.message || message);
  // Without an edit, only the first message explains why the run started.
  const keepsMessage =
    !isFaulty && run.changes.length === 0 && run.type !== 'Deployment' && run.outcome === 'InProgress';
  return { outcome: isFaulty ? 'Blocked' : 'InProgress', message: (keepsMessage && run.message) || message };
}

function describeRestore({ status, observed, childRun }: RunObservation, defaultMessage: string): Result {
  const isStalled = conditionStatus(status, 'Stalled') === 'True';
  const message = observed?.pauseCause?.message ?? (childRun?.type === 'Restore' ? childRun.message : defaultMessage);
  return { outcome: isStalled ? 'Blocked' : 'InProgress', message };
}

const completionMessages: Partial<Record<Run['type'], string>> = {
  Resync: 'Started to record the history. Earlier events are unknown',
  Pause: 'Paused and resumed the reconciliation',
};

/** The printer columns of an operation name its result, such as the ID of a backup. */
function describeOperation({ kind, status }: RunObservation): string {
  const results = (kind.declaration.columns ?? []).flatMap(({ name, jsonPath }) => {
    const value = status[jsonPath.replace(/^\.status\./, '')];
    return typeof value === 'string' ? `${name}: ${value}` : [];
  });
  return `The operation succeeded${results.length === 0 ? '' : ` (${results.join(', ')})`}`;
}

function describeEnd(run: Run, observation: RunObservation, request: Request): Result {
  const { isReverted } = request;
  const version = observation.observed?.targetVersion;
  if (observation.state === 'Failed') return { outcome: 'Failed', message: observation.message };
  if (run.type === 'Deployment') return { outcome: 'Completed', message: `Deployed ${version ?? 'all objects'}` };
  if (run.type === 'Operation') return { outcome: 'Completed', message: describeOperation(observation) };
  if (run.outcome === 'Refused' && (isReverted || run.changes.length === 0)) return run;
  const ofVersions = run.type === 'Upgrade' && describeVersions(version, request);
  if (ofVersions) return ofVersions;
  // Reverting the spec does not undo work that was requested in another way.
  const isWithdrawn = isReverted && !['Pause', 'Restore'].includes(run.type) && !isRequestedRotation(run, observation);
  const lastStep = run.transitions.findLast(({ workflow }) => workflow !== undefined);
  if (isWithdrawn || findWorkflowState(observation, lastStep?.from ?? '')?.rollsBack === true)
    return { outcome: 'RolledBack', message: 'The request was withdrawn before it was complete' };
  return { outcome: 'Completed', message: completionMessages[run.type] ?? describeWork(run, observation) };
}

/** Returns the result of an upgrade that ended at `version`, or undefined if it involved no other version. */
function describeVersions(version: string | undefined, { oldVersion, requestedVersion }: Request): Result | undefined {
  if (version === undefined || oldVersion === undefined) return undefined;
  if (version !== oldVersion)
    return version.localeCompare(oldVersion, 'en', { numeric: true }) > 0
      ? { outcome: 'Completed', message: `Upgraded from ${oldVersion} to ${version}` }
      : { outcome: 'RolledBack', message: `Rolled back from ${oldVersion} to ${version}` };
  if (requestedVersion === undefined) return undefined;
  return { outcome: 'RolledBack', message: `The request for ${requestedVersion} was withdrawn before it was complete` };
}

function describeWork(run: Run, observation: RunObservation): string {
  const { type, changes, transitions, message } = run;
  const { kind, cr } = observation;
  const { rotate } = kind.operator.annotations;
  const [credential] = cr.metadata.annotations?.[rotate]?.split('=') ?? [];
  const workflows = [...new Set(transitions.flatMap(({ workflow }) => workflow ?? []))];
  if (isRequestedRotation(run, observation) && credential !== undefined && workflows.length > 0)
    return `Rotated ${credential}`;
  if (type === 'Restore') return `Started again after a restore: ${message}`;
  if (changes.length > 0) return transitions.length === 0 ? 'The change needed no rollout' : 'Applied the change';
  if (workflows.length > 0) return `Completed the workflow ${workflows.join(' and ')}`;
  return `${type === 'Wait' ? 'Waited' : 'Started'} because: ${message || transitions[0]?.reason}`;
}
