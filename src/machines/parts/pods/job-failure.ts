import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Due, Finding } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { deletionOf } from '../deletion-of.ts';
import { troubleIn } from './pods.ts';

/** Deleted, and made again once it is gone. */
export function replaced(live: KubeObject, why: string): { due: Due } {
  return { due: deletionOf(Builtin.Job, live, 'Foreground', why) };
}

/** 10 s, 20 s, 40 s … 10 min after the first, second, third … failure. */
export function pauseAfter(attempt: number): number {
  return Math.min(10_000 * 2 ** (attempt - 1), 600_000);
}

/** From this failure on a person is told that it does not get better by itself. */
const stalledFrom = 3;

export function failure<Spec>(
  scope: Scope<Spec>,
  live: KubeObject,
  failed: { reason?: string; message?: string; lastTransitionTime?: string },
  pods: readonly KubeObject[],
  by: Finding['by'],
): Finding {
  const attempt = attemptOf(live);
  const failedAt = Date.parse(failed.lastTransitionTime ?? '');
  const retryAt = Number.isNaN(failedAt) ? scope.now : failedAt + pauseAfter(attempt);
  const trouble = troubleIn(pods);
  const cause = trouble?.message ?? failed.message ?? failed.reason ?? 'no reason reported';
  const deadline =
    failed.reason === 'DeadlineExceeded' ? `, deadline of ${scope.settings.jobDeadlineSeconds} s exceeded` : '';
  const message = `Job/${live.metadata.name} failed (attempt ${attempt}${deadline}): ${cause}; next attempt at ${new Date(retryAt).toISOString()}`;
  const base: Finding = {
    is: 'failed',
    settled: false,
    reason: failed.reason === 'DeadlineExceeded' ? 'JobDeadlineExceeded' : 'JobFailed',
    message,
    by,
    failures: attempt,
    ...(attempt >= stalledFrom ? { stalled: true } : {}),
  };
  const asked = scope.asked('retry');
  if (asked !== undefined && live.metadata.annotations?.[Annotation.retriedFor] !== asked) {
    return { ...base, ...replaced(live, `deleting the failed Job because a retry was requested (${asked})`) };
  }
  // mutation-site: failed-job-not-retried
  return scope.now >= retryAt
    ? { ...base, ...replaced(live, `deleting the failed Job to start attempt ${attempt + 1}`) }
    : { ...base, wakeAt: retryAt };
}

/** The how-manieth try this Job is; people can write anything into an annotation. */
function attemptOf(live: KubeObject): number {
  const text = live.metadata.annotations?.[Annotation.attempt] ?? '';
  return /^[1-9][0-9]{0,5}$/.test(text) ? Number(text) : 1;
}
