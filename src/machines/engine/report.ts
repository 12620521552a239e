/** Adds what a kind or a gate knows about an object to the observation of its building block. */

import { mergeCheckpointPatches, type CheckpointPatch } from './checkpoint.ts';
import type { Impact, Report, ResourceObservation } from './managed-resource.ts';

/**
 * Returns the observation with a report. The status fields and the impact replace those of the observation. Everything
 * else is added to it, and the earlier `requeueAt` applies.
 */
export function applyReport(observation: ResourceObservation, report: Report | undefined): ResourceObservation {
  if (report === undefined) return observation;
  const { impact, requeueAt = Infinity, checkpointPatch, writeAhead, watches, events, ...status } = report;
  const { pendingDiagnosis, generation, ...replaced }: Omit<typeof status, keyof Impact> = status;
  const action = observation.action && { ...observation.action, ...(generation !== undefined && { generation }) };
  const add = (patch: CheckpointPatch, to: CheckpointPatch = {}) => mergeCheckpointPatches(to, patch);
  return {
    ...observation,
    ...replaced,
    ...impact,
    ...(action && { action }),
    ...(requeueAt < (observation.requeueAt ?? Infinity) && { requeueAt }),
    ...(checkpointPatch && { checkpointPatch: add(checkpointPatch, observation.checkpointPatch) }),
    ...(watches && { watches: [...(observation.watches ?? []), ...watches] }),
    ...(events && { events: [...(observation.events ?? []), ...events] }),
    ...(pendingDiagnosis && { pendingDiagnosis: [observation.pendingDiagnosis ?? [], pendingDiagnosis].flat() }),
    ...(writeAhead &&
      (action?.verb === 'create' || action?.verb === 'apply') && {
        action: { ...action, writeAhead: add(writeAhead, action.writeAhead) },
      }),
  };
}

/** Returns the problem of one object as the report of another object that depends on it. */
export function causeOf({ reason, message, involvedObject, stalled, requeueAt }: ResourceObservation) {
  return {
    reason,
    message,
    involvedObject,
    ...(stalled && { stalled }),
    ...(requeueAt !== undefined && { requeueAt }),
  };
}
