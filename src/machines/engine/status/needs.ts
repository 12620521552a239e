import { remedies } from './remedies.ts';

/** What a resource needs before it can make progress. */
export const needs = ['Wait', 'Dependency', 'Retry', 'UserAction'] as const;
export type Needs = (typeof needs)[number];

/** Reasons with which a resource waits for a dependency, a referrer or a child. */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady']);

/** Classifies the observation that blocks a resource. */
export function needsOf({ reason, stalled, troubled }: Blocker): Needs {
  if (reason === 'StillReferenced' && stalled === true) return 'UserAction';
  if (dependencyReasons.has(reason)) return 'Dependency';
  if (stalled === true || remedies[reason]?.isForPeople === true) return 'UserAction';
  return troubled === true ? 'Retry' : 'Wait';
}

interface Blocker {
  readonly reason: string;
  readonly stalled?: boolean;
  readonly troubled?: boolean;
}
