/** The times of the condition `Available`. The history uses the same ones. */

import type { KubeObject } from '../../../kube/object.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import type { ObservedResource, ResourceObservation } from '../managed-resource.ts';
import { isLoss, readProblems, type Problem } from './problem.ts';

/** The workload that became available last. Its timestamps show what happened while no operator was running. */
export type ServingWorkload = Pick<ResourceObservation, 'involvedObject' | 'since' | 'interruptedAt'> & {
  readonly id: string;
};

/** If a workload recovered longer ago than this, no operator was watching, and its timestamp is more accurate. */
const maxDetectionDelayMs = 30_000;

export function findServingWorkload(resources: readonly ObservedResource[]): ServingWorkload | undefined {
  const [latest] = resources
    .filter(({ observation: { available, since } }) => available === true && since !== undefined)
    .sort((a, b) => (b.observation.since ?? 0) - (a.observation.since ?? 0));
  return latest && { ...latest.observation, id: latest.managed.id };
}

/** Returns the time at which the first capability was lost, or else the time at which the last one returned. */
export function findAvailabilityTime(
  cr: KubeObject,
  problems: readonly Problem[],
  { id, since = 0 }: Partial<ServingWorkload> = {},
  now: number,
): string {
  const [start] = problems.flatMap((problem) => (isLoss(problem) ? problem.since : [])).sort();
  const losses = readProblems(cr).filter((problem) => isLoss(problem));
  const isOfWorkload = (loss: Problem) => loss.id === id && loss.cause === undefined && Date.parse(loss.since) < since;
  const isLate = now - since > maxDetectionDelayMs && losses.length > 0 && losses.every(isOfWorkload);
  return start ?? toKubernetesTime(isLate ? since : now);
}
