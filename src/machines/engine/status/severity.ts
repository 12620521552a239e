import type { ResourceObservation } from '../managed-resource.ts';
import type { Severity } from './problem.ts';
import type { Runbook } from './runbook-entry.ts';

/** Condition reasons that always count as a fault, even though the operator may recover without user action. */
const faultReasons = new Set(['VolumeLost', 'NamespaceUnknown']);

/**
 * Returns the severity of an object that is not ready. Unless something has failed, the object is part of a planned
 * change: it is being created or updated, or it is waiting for its turn.
 */
export function severityOf(observation: ResourceObservation, runbook: Runbook = {}): Severity {
  const { health, reason, action, stalled, severity = 'Planned' } = observation;
  if (stalled === true) return 'Stalled';
  if (health === 'ready') return 'Planned';
  if (runbook[reason]?.requiresUserAction === true) return 'Blocked';
  if (health === 'failed') return 'Failing';
  const isRecreated = action !== undefined && 'isRecreation' in action && action.isRecreation;
  return severity === 'Planned' && (isRecreated || faultReasons.has(reason)) ? 'Disrupted' : severity;
}

/** Returns true if a Job has failed or rejected its inputs, and no retry has passed yet. */
export function hasJobFailed({ jobPhase }: ResourceObservation): boolean {
  return jobPhase === 'failed' || jobPhase === 'rejected';
}
