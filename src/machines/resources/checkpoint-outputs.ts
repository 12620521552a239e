import type { Observation } from '../engine/managed-resource.ts';

type JobOutputs = Readonly<Record<string, string>>;

/** Returns the observation with additional `jobOutputs` entries for the checkpoint. */
export function withCheckpointOutputs(observation: Observation, jobOutputs: JobOutputs): Observation {
  return {
    ...observation,
    checkpointPatch: {
      ...observation.checkpointPatch,
      jobOutputs: { ...observation.checkpointPatch?.jobOutputs, ...jobOutputs },
    },
  };
}

/**
 * Returns the observation with `jobOutputs` entries that are saved in the checkpoint before its object is created or
 * applied.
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
