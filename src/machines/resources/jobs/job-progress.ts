import type { ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext, CachedPod, CachedJob } from '../../engine/render-context.ts';

/**
 * A Job is reported as slow after this time. Most Jobs complete within a minute, so a slower one is usually waiting for
 * a lock or an unresponsive server.
 */
const slowJobThresholdMs = 10 * 60_000;

/**
 * Returns the status of a running Job. After 10 minutes, the reason is `JobSlow`. A migration past the normal Job
 * deadline is reported as stalled but keeps running. Only an administrator can decide to stop it.
 */
export function describeRunningJob<Spec>(
  scope: RenderContext<Spec>,
  live: CachedJob,
  pods: readonly CachedPod[],
  isMigration: boolean,
  deadlineSeconds: number,
): Pick<ResourceObservation, 'reason' | 'message' | 'since' | 'requeueAt' | 'stalled'> {
  const name = `Job/${live.metadata.name}`;
  const running = { reason: 'JobRunning', message: `${name} is running` };
  const since = Date.parse(live.status?.startTime ?? '');
  if (Number.isNaN(since)) return running;
  if (scope.now < since + slowJobThresholdMs) return { ...running, since, requeueAt: since + slowJobThresholdMs };

  const deadline = since + deadlineSeconds * 1000;
  const node = pods.map((pod) => pod['nodeName']).find((nodeName) => typeof nodeName === 'string');
  const job = node === undefined ? name : `${name} on Node/${node}`;
  const startTime = formatTime(since);
  if (!isMigration)
    return {
      reason: 'JobSlow',
      message: `${job} has been running since ${startTime}, which is unusually long. If the Job is still running at ${formatTime(deadline)}, it will be stopped and retried`,
      since,
    };
  const message = `${job} has been running since ${startTime}, which is unusually long. The operator does not stop database migration Jobs. Check the log of the Job, and check the database for locks`;
  return { reason: 'JobSlow', message, since, ...(scope.now < deadline ? { requeueAt: deadline } : { stalled: true }) };
}

function formatTime(epochMs: number): string {
  return `${new Date(epochMs).toISOString().slice(0, 19)}Z`;
}
