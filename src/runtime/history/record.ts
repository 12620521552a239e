/** Continues the two lists of the history, the changes and the incidents, after a reconcile (ADR 6). */

import { isObject } from '../../kube/difference.ts';
import { omitUndefined } from '../../kube/object.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { isFault } from '../../machines/engine/status/problem.ts';
import { ifOpen, listRevisions, type Change, type RecorderState, type Run } from '../../machines/engine/status/run.ts';
import type { CustomResourceStatus, StoredResource } from '../../machines/engine/status/stored-status.ts';
import { findChanges, findSecretChanges, getSpecHash, hashFields, type WithFieldWriters } from './changes.ts';
import { getReportTime, updateIncidents } from './incidents.ts';
import { countTransitions, isSettled, observeRun, type HistoryInput, type RunObservation } from './observation.ts';
import { getNextRunNumber } from './origins.ts';
import { appendEarlierRuns, encodeRevisions, limitRun } from './retention.ts';
import { appendTransitions } from './run-entry.ts';
import { addEdits, updateRuns } from './runs.ts';

interface HistoryResult {
  /** The new status with the fields `run`, `incident` and `machine.recorder`. */
  readonly status: CustomResourceStatus;
  /** The time at which the current incident will be due for a Warning Event, in epoch milliseconds. */
  readonly reportTime: number | undefined;
}

/** Adds the history to a status. The function is pure, and leaves the history as it was if nothing has happened. */
export function recordHistory(input: HistoryInput): HistoryResult {
  const observation = observeRun(input);
  const { cr, status } = observation;
  const { run: last, incident: lastIncident, machine } = cr.status ?? {};
  const { changes: ofSecrets, secrets } = findSecretChanges(observation, machine?.recorder?.secrets);
  const { fields, request } = readRequest(observation, ofSecrets);
  const runs = updateRuns(last, observation, request);
  const run = runs.at(-1);
  // A wait that a failure ends leaves the transitions of this reconcile to the incident.
  const isEndedWait = request.isRepairing && run?.type === 'Wait' && run.id === last?.id;
  const changes = run === last || isEndedWait ? [] : runs;
  const found = updateIncidents(lastIncident, observation, changes, Math.max(request.nextID, (run?.id ?? 0) + 1));
  const isRecording = (each: Run): boolean => changes.length === 0 && request.isRepairing && each === found.at(-1);
  const incidents = found.map((each) => (isRecording(each) ? limitRun(appendTransitions(each, observation)) : each));
  const incident = incidents.at(-1);
  const recorder = {
    fields,
    ...omitUndefined({ secrets }),
    ...buildRecorderState(observation, fields, runs, incidents),
  };
  return {
    status: { ...status, ...omitUndefined({ run, incident }), machine: { ...status.machine, recorder } },
    reportTime: getReportTime(incident),
  };
}

/**
 * Returns the history with the edits of a revision that is about to be saved, or undefined if it lists them already.
 * `input.status` is the stored status. The next edit or a crash can prevent the write at the end of the reconcile.
 */
export function recordEdits(input: HistoryInput): { run: Run; recorder: RecorderState } | undefined {
  const { run: last, machine } = input.cr.status ?? {};
  if (last === undefined || machine?.recorder === undefined) return undefined;
  const observation = observeRun(input);
  const { fields, request } = readRequest(observation);
  if (request.changes.length === 0) return undefined;
  const runs = addEdits(last, observation, request);
  const { secrets } = machine.recorder;
  const recorder = { fields, ...omitUndefined({ secrets }), ...buildRecorderState(input, fields, runs, []) };
  return { run: runs.at(-1) ?? last, recorder };
}

/** Compares a custom resource with the state of its recorder. */
function readRequest(observation: RunObservation, ofSecrets: readonly Change[] = []) {
  const { kind, cr, previous, disrupting } = observation;
  const isRecovering = previous?.incident !== undefined && !ifOpen(previous.run) && !isSettled(previous);
  const [fields, stored] = [hashFields(kind.operator, cr), cr.status?.machine?.recorder];
  const request = {
    changes: [...(stored ? findChanges(observation, stored, fields) : []), ...ofSecrets],
    isReverted: stored?.specBeforeRun === getSpecHash(fields),
    oldVersion: stored?.version,
    requestedVersion: stored?.requestedVersion,
    nextID: getNextRunNumber(cr),
    incident: ifOpen(cr.status?.incident),
    isRepairing: disrupting.some(isFault) || isRecovering,
  };
  return { fields, request };
}

function buildRecorderState(input: HistoryInput, fields: string, runs: readonly Run[], incidents: readonly Run[]) {
  const cr: WithFieldWriters & StoredResource = input.cr;
  const { run: last, incident: lastIncident, machine } = cr.status ?? {};
  const [run, incident, stored] = [runs.at(-1), incidents.at(-1), machine?.recorder];
  const version = input.observed?.targetVersion;
  return omitUndefined({
    origin: cr.metadata.annotations?.[input.kind.operator.annotations.change],
    transitionCount: countTransitions({ ...cr.status, ...omitUndefined({ run, incident }) }),
    lastWriteTime: stored?.fields === fields ? stored.lastWriteTime : cr.fieldWriters?.at(-1)?.time,
    ...(run?.endTime === undefined ? stored && rememberRequest(stored, runs, fields, version) : { version }),
    earlierRuns: archive(last && stored?.earlierRuns, runs),
    earlierIncidents: archive(lastIncident && stored?.earlierIncidents, incidents),
    revisions: updateRevisions(cr, stored),
  });
}

/** Moves all runs but the last into the encoded list. */
function archive(encoded: string | undefined, runs: readonly Run[]): string | undefined {
  return runs.length > 1 ? appendEarlierRuns(encoded, runs.slice(0, -1)) : encoded;
}

/** Adds a new spec. A child keeps only that one, because its parent has the specs that a user has written. */
function updateRevisions(cr: StoredResource, stored: RecorderState | undefined): string | undefined {
  const { generation = 0 } = cr.metadata;
  if (stored !== undefined && cr.status?.observedGeneration === generation) return stored.revisions;
  // The cache keeps only a part of an oversized spec.
  if ('unreadBytes' in cr) return stored?.revisions;
  const earlier = getControllerRef(cr) ? [] : listRevisions(cr).filter((each) => each.generation < generation);
  return encodeRevisions([...earlier, { generation, spec: isObject(cr.spec) ? cr.spec : {} }]) ?? stored?.revisions;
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
