import type { ResourceObservation } from '../managed-resource.ts';

/** Condition reasons that always count as a fault, even though the operator may recover without user action. */
const faultReasons = new Set(['VolumeLost', 'NamespaceUnknown']);

/**
 * Returns true if something has failed or needs user action. Any other object that is not ready is part of a planned
 * change: it is being created or updated, or it is waiting for its turn.
 */
export function isFault(observation: ResourceObservation): boolean {
  const { health, reason, action, warning, stalled } = observation;
  if (health === 'ready') return false;
  if (health === 'failed' || warning === true || stalled === true || observation.isFault === true) return true;
  if (action !== undefined && 'isRecreation' in action && action.isRecreation) return true;
  return faultReasons.has(reason);
}

/** Returns true if a Job has failed or rejected its inputs, and no retry has passed yet. */
export function hasJobFailed({ jobPhase }: ResourceObservation): boolean {
  return jobPhase === 'failed' || jobPhase === 'rejected';
}
