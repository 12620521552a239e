import { remedies } from './remedies.ts';

/** What a resource needs before it can make progress. */
export const needs = ['Time', 'Dependency', 'Retry', 'Person'] as const;
export type Needs = (typeof needs)[number];

/** Reasons with which a resource waits for a dependency, a referrer or a child. */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady']);

/** Classifies the observation that blocks a resource. */
export function needsOf({ reason, stalled, troubled }: Blocker): Needs {
  if (reason === 'StillReferenced' && stalled === true) return 'Person';
  if (dependencyReasons.has(reason)) return 'Dependency';
  if (stalled === true || remedies[reason]?.isForPeople === true) return 'Person';
  return troubled === true ? 'Retry' : 'Time';
}

interface Blocker {
  readonly reason: string;
  readonly stalled?: boolean;
  readonly troubled?: boolean;
}
