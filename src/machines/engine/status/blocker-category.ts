import type { Runbook } from './runbook-entry.ts';
import type { Observation } from '../observation.ts';

/** The values of `status.cause.needs`. Each names what must happen before the resource can make progress. */
export const blockerCategories = ['Wait', 'Dependency', 'Retry', 'UserAction'] as const;
export type BlockerCategory = (typeof blockerCategories)[number];

/**
 * These condition reasons mean that a resource waits for another custom resource. The other resource is a dependency, a
 * dependent, a nested resource or a restore.
 */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady', 'RestoreInProgress']);

/**
 * Classifies the problem that blocks a resource, for `status.cause.needs`. A problem needs time, a dependency, a retry
 * or user action.
 */
export function classifyBlocker(runbook: Runbook, { reason, stalled, warning }: Blocker): BlockerCategory {
  if (reason === 'StillReferenced' && stalled === true) return 'UserAction';
  if (dependencyReasons.has(reason)) return 'Dependency';
  if (stalled === true || runbook[reason]?.requiresUserAction === true) return 'UserAction';
  return warning === true ? 'Retry' : 'Wait';
}

type Blocker = Pick<Observation, 'reason' | 'stalled'> & { readonly warning?: boolean };
