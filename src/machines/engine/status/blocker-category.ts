import { runbookByReason } from './runbook.ts';

/** The values of `status.cause.needs`. Each names what must happen before the resource can make progress. */
export const blockerCategories = ['Wait', 'Dependency', 'Retry', 'UserAction'] as const;
export type BlockerCategory = (typeof blockerCategories)[number];

/**
 * The condition reasons that mean a resource is waiting for another custom resource: a dependency, one that still
 * refers to it, or one nested in it.
 */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady']);

/**
 * Returns the value of `status.cause.needs` for the problem that blocks a resource: whether it needs time, a
 * dependency, a retry or user action.
 */
export function classifyBlocker({ reason, stalled, warning }: Blocker): BlockerCategory {
  if (reason === 'StillReferenced' && stalled === true) return 'UserAction';
  if (dependencyReasons.has(reason)) return 'Dependency';
  if (stalled === true || runbookByReason[reason]?.requiresUserAction === true) return 'UserAction';
  return warning === true ? 'Retry' : 'Wait';
}

interface Blocker {
  readonly reason: string;
  readonly stalled?: boolean;
  readonly warning?: boolean;
}
