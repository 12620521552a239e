import { runbookByReason } from './remedies.ts';

/** What a resource needs before it can make progress. */
export const blockerCategories = ['Wait', 'Dependency', 'Retry', 'UserAction'] as const;
export type BlockerCategory = (typeof blockerCategories)[number];

/** Reasons with which a resource waits for a dependency, a referrer or a child. */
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
