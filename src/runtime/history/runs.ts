/** Decides when a run starts and ends, and what its outcome is (ADR 63). */

import { omitUndefined } from '../../kube/object.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import {
  RunTransition,
  runTypes,
  type Change,
  type RecorderState,
  type Run,
} from '../../machines/engine/status/run.ts';
import { omitPassedStates } from '../../machines/engine/status/status.ts';
import type { CustomResourceStatus, StoredResource } from '../../machines/engine/status/stored-status.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import { stateCategory } from '../../machines/engine/workflow.ts';
import { findChanges, getSpecHash, hashFields, type WithFieldWriters } from './changes.ts';
import { findStartTime, findUnobservedOutage, updateDisruptions } from './disruptions.ts';
import { conditionStatus, maxMessageBytes, observeRun, type HistoryInput, type RunObservation } from './observation.ts';
import { appendEarlierRuns, limitRun } from './retention.ts';

/** The edits that a reconcile has observed, and the configuration that the run started from. */
interface Request {
  readonly changes: readonly Change[];
  /** True if the spec is again what it was before the run. */
  readonly isReverted: boolean;
  readonly oldVersion: string | undefined;
  /** The latest version other than `oldVersion` that the run has had as its target. */
  readonly requestedVersion: string | undefined;
}

type Result = Pick<Run, 'outcome' | 'message'>;

/** A resource that is Ready in its first status is new if it is younger than this. Otherwise it has lost its status. */
const maxNewResourceAgeMs = 10_000;

/**
 * Returns the new status with the fields `run` and `machine.recorder`. The function is pure, and leaves both fields as
 * they were if nothing has happened.
 */
export function recordHistory(input: HistoryInput): CustomResourceStatus {
  const observation = observeRun(input);
  const { kind, status, observed, now } = observation;
  const cr: WithFieldWriters & StoredResource = input.cr;
  const fields = hashFields(kind.operator, cr);
  const { run: last, machine, observedGeneration } = cr.status ?? {};
  const stored = machine?.recorder;
  const changes = stored ? findChanges(cr, stored, fields, observedGeneration !== cr.metadata.generation, now) : [];
  const { version: oldVersion, requestedVersion } = stored ?? {};
  const request = { changes, isReverted: stored?.specBeforeRun === getSpecHash(fields), oldVersion, requestedVersion };
  const runs = updateRuns(last, observation, request);
  const [run, ended] = [runs.at(-1), runs.slice(0, -1)];
  const version = observed?.targetVersion;
  const recorder = omitUndefined({
    lastWriteTime: stored?.fields === fields ? stored.lastWriteTime : cr.fieldWriters?.at(-1)?.time,
    ...(run?.endTime === undefined ? stored && rememberRequest(stored, runs, fields, version) : { version }),
    earlierRuns: ended.length === 0 ? last && stored?.earlierRuns : appendEarlierRuns(stored?.earlierRuns, ended),
  });
  return { ...status, ...omitUndefined({ run }), machine: { ...status.machine, recorder: { fields, ...recorder } } };
}

/** Returns what the unfinished run, which is the last of `runs`, needs to recognize a revert. */
function rememberRequest(stored: RecorderState, runs: readonly Run[], fields: string, version: string | undefined) {
  const ofSameRun = runs.length === 1 ? stored : undefined;
  const oldSpec = getSpecHash(stored.fields);
  const newVersion = version === stored.version ? undefined : version;
  return {
    specBeforeRun: ofSameRun?.specBeforeRun ?? (oldSpec === getSpecHash(fields) ? undefined : oldSpec),
    version: stored.version,
    requestedVersion: runs.at(-1)?.type === 'Upgrade' ? (newVersion ?? ofSameRun?.requestedVersion) : undefined,
  };
}

/** Returns the new version of the run `last`, followed by the runs that this reconcile has started. */
function updateRuns(last: Run | undefined, observation: RunObservation, request: Request): Run[] {
  const start = (after: Run | undefined, startTime: string, type: Run['type']): Run =>
    advanceRun(createRun(after, type, startTime), observation, {
      ...request,
      isReverted: false,
      requestedVersion: undefined,
    });
  const { at, transitions } = observation;
  if (last === undefined) return [start(undefined, at, classifyFirstRun(observation))];
  const unobserved = findUnobservedOutage(observation);
  if (last.endTime === undefined) {
    if (!startsOwnRun(last, observation, request)) return [advanceRun(last, observation, request)];
    const ofUnfinished = isOnlyStopped(last, observation) ? 'Completed' : 'Superseded';
    const outcome = last.outcome === 'InProgress' ? ofUnfinished : last.outcome === 'Blocked' ? 'Failed' : last.outcome;
    const disruptions = last.disruptions.map((period) => ({ endTime: at, ...period }));
    return [{ ...last, outcome, disruptions, endTime: at }, start(last, at, 'Wait')];
  }
  const runs = [last];
  if (unobserved?.endTime !== undefined && Date.parse(unobserved.endTime) > Date.parse(last.endTime)) {
    const { endTime, startTime = endTime, cause } = unobserved;
    runs.push({
      ...createRun(last, 'Outage', startTime),
      endTime,
      outcome: 'Recovered',
      message: cause.message,
      disruptions: [unobserved],
    });
  }
  if (request.changes.length === 0 && transitions.length === 0 && isSettled(observation)) return runs;
  return [...runs, start(runs.at(-1), findStartTime(observation, runs.at(-1)?.endTime), 'Wait')];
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

function createRun(after: Run | undefined, type: Run['type'], startTime: string): Run {
  const id = (after?.id ?? 0) + 1;
  return {
    id,
    type,
    startTime,
    outcome: 'InProgress',
    message: '',
    changes: [],
    disruptions: [],
    failedAttempts: 0,
    transitions: [],
  };
}

/** Returns true if a new request ends the unfinished run. A revert, a retry and an edit that the run absorbs do not. */
function startsOwnRun(run: Run, observation: RunObservation, { changes, isReverted }: Request): boolean {
  const type = classify(observation, changes);
  if (run.type === 'Deletion') return false;
  if (type === 'Deletion') return true;
  if (type === 'Restore') return run.type !== type && run.type !== 'Wait';
  if (isReverted && !isOnlyStopped(run, observation)) return false;
  if (['Wait', 'Pause', 'Restore', 'Deployment', 'Operation'].includes(run.type)) return false;
  if (run.type === 'Upgrade' && run.outcome !== 'Refused') return false;
  if (run.type === 'Outage' && type === 'Rotation' && changes.length > 0) return true;
  if (isRequestedRotation(run, observation) && type !== 'Upgrade' && !observation.isRefused) return false;
  return changes.some(({ fields }) => fields.some((field) => field.startsWith('spec.')));
}

/** Returns true if a change is complete, and its run lasts only because a workload is scaled to zero replicas. */
function isOnlyStopped({ type }: Run, { previous }: RunObservation): boolean {
  return type === 'Change' && conditionStatus(previous, 'Ready') === 'True' && previous?.workflows === undefined;
}

function isRequestedRotation({ type, changes }: Run, { kind }: RunObservation): boolean {
  return type === 'Rotation' && changes.some(({ fields }) => fields.includes(kind.operator.annotations.rotate));
}

function isSettled({ isReady, isUnavailable, state }: RunObservation): boolean {
  return state === 'Failed' || (isReady && !isUnavailable && state !== 'Paused');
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
function classify(observation: RunObservation, changes: readonly Change[]): Run['type'] {
  const { kind, cr, state, status, observed, childRun, transitions } = observation;
  if (cr.metadata.deletionTimestamp !== undefined) return 'Deletion';
  if (state === 'Paused') return observed?.pauseCause?.runType ?? 'Pause';
  const ofWorkflows = transitions.map(({ to }) => {
    const { workflow, category } = findWorkflowState(observation, to) ?? {};
    if (workflow?.activity === 'Upgrading' && category !== 'idle') return 'Upgrade';
    return workflow?.runType;
  });
  const { rotate } = kind.operator.annotations;
  const isRotation =
    cr.metadata.annotations?.[rotate] !== undefined &&
    changes.some(({ fields }) => fields.includes(rotate)) &&
    !isSettled(observation);
  const isWaiting =
    status.cause?.needs === 'Dependency' ||
    (transitions.every(({ workflow }) => workflow === undefined) && observation.isReady);
  const ofHealth = observation.isFaulty ? 'Outage' : isWaiting ? 'Wait' : 'Change';
  return highestType([
    ...ofWorkflows,
    childRun?.type === 'Restore' || childRun?.type === 'Rotation' ? childRun.type : undefined,
    isRotation ? 'Rotation' : changes.length > 0 ? 'Change' : ofHealth,
  ]);
}

/** Adds the observations of one reconcile to an unfinished run, and ends the run if the resource has settled. */
function advanceRun(old: Run, observation: RunObservation, request: Request): Run {
  const current = classify(observation, request.changes);
  // The work that repairs an outage belongs to the outage.
  const keepsType =
    old.type === 'Outage' ? current === 'Change' || current === 'Pause' : old.type === 'Resync' && current === 'Wait';
  const typed = { ...old, type: keepsType ? old.type : highestType([old.type, current]) };
  // A restore pauses and resumes the services with the annotation that users also set.
  const isEdit = ({ fields }: Change): boolean =>
    typed.type !== 'Restore' || fields.some((field) => field !== observation.kind.operator.annotations.paused);
  const run = {
    ...typed,
    changes: [...old.changes, ...request.changes.filter(isEdit)],
    disruptions: updateDisruptions(typed, observation),
    failedAttempts: old.failedAttempts + observation.failedAttempts,
    transitions: updateTransitions(old, observation),
  };
  const isWorkflowActive = (observation.status.workflows ?? []).some(({ name }) =>
    run.transitions.some(({ workflow }) => workflow === name),
  );
  const hasEnded = isSettled(observation) && !isWorkflowActive;
  const result = hasEnded
    ? { ...describeEnd(run, observation, request), endTime: observation.at }
    : describeProgress(run, observation, request);
  return limitRun({ ...run, ...result, message: truncateMessage(result.message, maxMessageBytes) });
}

const healthsBySeverity = RunTransition.shape.health.unwrap().options;

/** Appends the new transitions, and updates the health that the resource has had since the last one. */
function updateTransitions(run: Run, observation: RunObservation): RunTransition[] {
  const { kind, status, health: currentHealth, failedAttempts } = observation;
  const transitions: RunTransition[] = [...run.transitions, ...omitPassedStates(observation.transitions)];
  const last = transitions.at(-1);
  const health = healthsBySeverity.findLast((each) => each === currentHealth || each === last?.health);
  if (last === undefined || health === undefined) return transitions;
  const isUnhealthy = (step: string) =>
    last.unhealthySteps?.includes(step) === true || conditionStatus(status, step) === 'False';
  const cause = health === last.health ? last.cause : status.cause && `${status.cause.kind}/${status.cause.name}`;
  const isBlocking = (step: string): boolean =>
    health === last.health
      ? step === last.unhealthySteps?.[0]
      : status.conditions.some(({ type, message }) => type === step && message === status.waitingFor);
  return transitions.with(transitions.length - 1, {
    ...last,
    health,
    unhealthySteps: kind.stepNames.filter(isUnhealthy).sort((a, b) => Number(isBlocking(b)) - Number(isBlocking(a))),
    ...omitUndefined({ cause, failedAttempts: (last.failedAttempts ?? 0) + failedAttempts || undefined }),
  });
}

function describeProgress(run: Run, observation: RunObservation, { isReverted }: Request): Result {
  const { isRefused, isFaulty, childRun, observed, state } = observation;
  const message =
    observation.message || (observation.isUnavailable && observed?.availability.message) || `The state is ${state}`;
  if (run.outcome === 'Refused' && isReverted) return run;
  if (isRefused) return { outcome: 'Refused', message: childRun?.message ?? message };
  if (run.type === 'Outage') return { outcome: 'InProgress', message: describeOutage(run) ?? message };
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

function describeOutage({ disruptions }: Run): string | undefined {
  const faults = disruptions.filter(({ planned }) => !planned);
  return (faults.find(({ available }) => !available) ?? faults[0])?.cause.message;
}

const completionMessages: Partial<Record<Run['type'], string>> = {
  Resync: 'Started to record the history. Earlier events are unknown',
  Pause: 'Paused and resumed the reconciliation',
  Operation: 'The operation succeeded',
};

function describeEnd(run: Run, observation: RunObservation, request: Request): Result {
  const { isReverted } = request;
  const version = observation.observed?.targetVersion;
  if (observation.state === 'Failed') return { outcome: 'Failed', message: observation.message };
  if (run.type === 'Deployment') return { outcome: 'Completed', message: `Deployed ${version ?? 'all objects'}` };
  if (run.type === 'Outage') return { outcome: 'Recovered', message: describeOutage(run) ?? run.message };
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
