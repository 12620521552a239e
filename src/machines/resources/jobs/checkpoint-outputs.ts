import type { Observation } from '../../engine/managed-resource.ts';

/** Checkpoint entries by key. `undefined` removes an entry. */
type JobOutputs = Readonly<Record<string, string | undefined>>;

/**
 * Adds key-value entries to an observation. The operator saves them in the checkpoint, its persisted record for the
 * custom resource.
 */
export function addJobOutputsToObservation(observation: Observation, jobOutputs: JobOutputs): Observation {
  return {
    ...observation,
    checkpointPatch: {
      ...observation.checkpointPatch,
      jobOutputs: { ...observation.checkpointPatch?.jobOutputs, ...jobOutputs },
    },
  };
}

/**
 * Attaches key-value entries to the observation's create or apply action. The operator persists them in its checkpoint
 * before it executes the action.
 */
export function withWriteAheadOutputs(observation: Observation, jobOutputs: JobOutputs): Observation {
  const { action } = observation;
  if (action?.verb !== 'create' && action?.verb !== 'apply') return observation;
  return {
    ...observation,
    action: {
      ...action,
      writeAhead: { ...action.writeAhead, jobOutputs: { ...action.writeAhead?.jobOutputs, ...jobOutputs } },
    },
  };
}
