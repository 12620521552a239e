import { runbookByReason } from './runbook.ts';

/** The values of `status.cause.needs`. Each names what must happen before the resource can make progress. */
export const blockerCategories = ['Wait', 'Dependency', 'Retry', 'UserAction'] as const;
export type BlockerCategory = (typeof blockerCategories)[number];

/** The reasons that mean that a resource is waiting for a dependency, a referrer or a nested resource. */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady']);

/** Classifies the observation that blocks a resource. */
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
