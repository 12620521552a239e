import { isLoss, needsAction, type Problem } from './problem.ts';
import { isIncident, type Disruption, type Run } from './run.ts';

/** These changes roll nothing out. */
const idleTypes: readonly Run['type'][] = ['Wait', 'Resync', 'Pause'];

/**
 * Returns the change among the runs of a resource that can have caused one of its problems. That change was rolling
 * out when the problem began, and did not start during an outage. A refused edit causes nothing but its refusal.
 */
export function findCausingRun<R extends Run>(runs: readonly R[], problem: Problem): R | undefined {
  const toSeconds = (time = ''): number => Math.floor(Date.parse(time) / 1000);
  const since = toSeconds(problem.since);
  const change = runs.findLast((run) => !isIncident(run) && toSeconds(run.startTime) <= since);
  if (change === undefined || toSeconds(change.endTime) <= since || idleTypes.includes(change.type)) return undefined;
  if (change.outcome === 'Refused') return needsAction(problem) && !isLoss(problem) ? change : undefined;
  const start = toSeconds(change.startTime);
  const isEarlierOutage = ({ available, isPlanned, startTime, endTime }: Disruption): boolean =>
    !available && isPlanned !== true && toSeconds(startTime) < start && !(toSeconds(endTime) <= since);
  return isLoss(problem) && runs.some((run) => run.disruptions.some(isEarlierOutage)) ? undefined : change;
}
