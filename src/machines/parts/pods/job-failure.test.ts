import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { now, pod } from '../../../../test/support/scope.ts';
import { look, key, jobFor, ended } from '../../../../test/support/some-job.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Finding } from '../../engine/child.ts';
import { keyText } from '../../engine/ledger.ts';
import { pauseAfter } from './job-failure.ts';

describe('a Job that failed', () => {
  const failed = (attempt: number, more: object = {}) =>
    jobFor('new', ended('Failed', { reason: 'BackoffLimitExceeded', ...more }), {
      [Annotation.attempt]: String(attempt),
    });
  const crashed = pod('sync', {
    phase: 'Failed',
    containerStatuses: [
      { name: 'sync', state: { terminated: { exitCode: 3, reason: 'Error', message: 'no such table\n' } } },
    ],
  });

  // detects-mutation: failed-job-not-retried
  it.each([
    { attempt: 1, seconds: 10 },
    { attempt: 2, seconds: 20 },
    { attempt: 3, seconds: 40 },
    { attempt: 6, seconds: 320 },
    { attempt: 7, seconds: 600 },
    { attempt: 100, seconds: 600 },
    { attempt: 5000, seconds: 600 },
  ])('is replaced $seconds s after failure $attempt, not earlier', ({ attempt, seconds }) => {
    expect(pauseAfter(attempt)).toBe(seconds * 1000);
    const early = look({ objects: [failed(attempt)], now: now + seconds * 1000 - 1 });
    expect(early).toMatchObject({ is: 'failed', settled: false, wakeAt: now + seconds * 1000, failures: attempt });
    expect(early.due).toBeUndefined();
    const late = look({ objects: [failed(attempt)], now: now + seconds * 1000 });
    expect(late.due).toMatchObject({ verb: 'delete', uid: 'uid-of-job', why: mentioning(attempt + 1) });
  });

  it.each([
    { attempt: 1, stalled: undefined },
    { attempt: 2, stalled: undefined },
    { attempt: 3, stalled: true },
    { attempt: 9, stalled: true },
  ])('needs a person after failure $attempt: $stalled', ({ attempt, stalled }) => {
    expect(look({ objects: [failed(attempt)] }).stalled).toBe(stalled);
  });

  it('tells exit code, end of the log and when it tries again', () => {
    const { message } = look({ objects: [failed(2), crashed] });
    expect(message).toEqual(mentioning('Job/a-sync', 'Pod/a-sync-x', 'no such table', '2026-01-01T00:00:20'));
    expect(numbersIn(message)).toEqual([2, 3]);
  });

  it('counts past its deadline as failed, and says so', () => {
    const found = look({ objects: [failed(1, { reason: 'DeadlineExceeded' })], settings: { jobDeadlineSeconds: 60 } });
    expect(found).toMatchObject({ is: 'failed', reason: 'JobDeadlineExceeded' });
    expect(found.message).toEqual(mentioning(60));
  });

  it('counts on when it is made again for the same key, and from 1 for another', () => {
    const attempts = { sync: { key: keyText(key('new')), failures: 4 } };
    const attemptOf = ({ due }: Finding) =>
      due?.verb === 'create' ? due.object.metadata.annotations?.[Annotation.attempt] : undefined;
    expect(attemptOf(look({ attempts }))).toBe('5');
    expect(attemptOf(look({ attempts, spec: { image: 'newer' } }))).toBe('1');
  });

  it('is replaced at once for a nonce, which acts once', () => {
    const annotations = { [Annotation.retry]: 'now' };
    const asked = look({ objects: [failed(9)], annotations });
    expect(asked).toMatchObject({ due: { verb: 'delete', why: mentioning('now') } });
    // The request may be lost: the nonce is spent only when a Job carries it.
    expect(asked.learned?.handledRequests).toBeUndefined();
    const carried = jobFor('new', ended('Failed', { reason: 'BackoffLimitExceeded' }), {
      [Annotation.attempt]: '9',
      [Annotation.retriedFor]: 'now',
    });
    expect(look({ objects: [carried], annotations })).toMatchObject({ learned: { handledRequests: { retry: 'now' } } });
    expect(look({ objects: [carried], annotations }).due).toBeUndefined();
    const again = look({ objects: [failed(9)], annotations, record: { handledRequests: { retry: 'now' } } });
    expect(again.due).toBeUndefined();
  });

  it.each(['abc', '', '-3', '1.5', '0', 'Infinity'])(
    'counts as the first failure when somebody made its count %j',
    (count) => {
      const spoilt = jobFor('new', ended('Failed'), { [Annotation.attempt]: count });
      expect(look({ objects: [spoilt] })).toMatchObject({ is: 'failed', failures: 1, wakeAt: now + 10_000 });
    },
  );

  it('is tried again at once where nobody can say when it failed', () => {
    expect(look({ objects: [failed(1, { lastTransitionTime: undefined })] }).due).toMatchObject({ verb: 'delete' });
  });
});
