import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { now, buildComponentPod } from '../../../../test/support/render-context.ts';
import {
  observeSyncJob,
  syncJobInputs,
  buildLiveSyncJob,
  finishedJobStatus,
  imagePullBackOffPod,
  runningJobPod,
  terminatedJobPod,
  toIsoTimestamp,
  jobRenderContext,
  syncJobFixture,
  type JobFixtureOverrides,
} from '../../../../test/support/job-fixture.ts';
import type { ResourceObservation } from '../../engine/managed-resource.ts';
import { serializeJobInputs } from '../../engine/checkpoint.ts';
import { jobRetryDelayMs } from './job-failure.ts';
import { Annotation } from '../../openstack/operator.ts';

describe('a Job that failed', () => {
  const failed = (attempt: number, overrides: object = {}) =>
    buildLiveSyncJob('new', finishedJobStatus('Failed', { reason: 'BackoffLimitExceeded', ...overrides }), {
      [Annotation.attempt]: String(attempt),
    });
  const crashed = buildComponentPod('sync', {
    phase: 'Failed',
    containerStatuses: [
      { name: 'sync', state: { terminated: { exitCode: 3, reason: 'Error', message: 'no such table\n' } } },
    ],
  });

  it.each([
    { attempt: 1, seconds: 10 },
    { attempt: 2, seconds: 20 },
    { attempt: 3, seconds: 40 },
    { attempt: 6, seconds: 320 },
    { attempt: 7, seconds: 600 },
    { attempt: 100, seconds: 600 },
    { attempt: 5000, seconds: 600 },
  ])('is replaced $seconds s after failure $attempt, not earlier', ({ attempt, seconds }) => {
    expect(jobRetryDelayMs(attempt)).toBe(seconds * 1000);
    const early = observeSyncJob({ objects: [failed(attempt)], now: now + seconds * 1000 - 1 });
    expect(early).toMatchObject({
      health: 'failed',
      completed: false,
      requeueAt: now + seconds * 1000,
      failures: attempt,
    });
    expect(early.action).toBeUndefined();
    const late = observeSyncJob({ objects: [failed(attempt)], now: now + seconds * 1000 });
    expect(late.action).toMatchObject({ verb: 'delete', uid: 'uid-of-job', why: mentioning(attempt + 1) });
  });

  it.each([
    { attempt: 1, stalled: undefined },
    { attempt: 2, stalled: undefined },
    { attempt: 3, stalled: true },
    { attempt: 9, stalled: true },
  ])('reports stalled=$stalled after failure $attempt', ({ attempt, stalled }) => {
    expect(observeSyncJob({ objects: [failed(attempt)] }).stalled).toBe(stalled);
  });

  describe('three times', () => {
    const attempts = { sync: { key: serializeJobInputs(syncJobInputs('new')), failures: 3 } };
    const retry = buildLiveSyncJob('new', {}, { [Annotation.attempt]: '4' });
    const suspended = { conditions: [{ type: 'Suspended', status: 'True' }] };
    const terminating = { ...failed(3), metadata: { ...failed(3).metadata, deletionTimestamp: toIsoTimestamp(now) } };

    function observe({
      stalled = 'True',
      observedGeneration = 1,
      ...overrides
    }: JobFixtureOverrides & { stalled?: string; observedGeneration?: number }) {
      const scope = jobRenderContext({ attempts, ...overrides });
      const machine = { version: 1, value: { Provisioning: 'Degraded' } };
      const status = { machine, observedGeneration, conditions: [{ type: 'Stalled', status: stalled }] };
      return syncJobFixture.observe({ ...scope, cr: { ...scope.cr, status } });
    }

    it.each([
      { phase: 'is being deleted', objects: [terminating] },
      { phase: 'does not exist', objects: [] },
      { phase: 'runs again', objects: [retry, runningJobPod] },
      { phase: 'cannot start', objects: [retry, imagePullBackOffPod], reason: 'ImagePullBackOff' },
      { phase: 'is suspended', objects: [{ ...retry, status: suspended }], reason: 'JobSuspended' },
    ])('stays stalled while it $phase', ({ objects, reason = 'JobRetrying' }) => {
      expect(observe({ objects })).toMatchObject({ stalled: true, reason });
    });

    it.each([
      { event: 'a retry request', annotations: { [Annotation.retry]: 'now' } },
      { event: 'an edit', observedGeneration: 0 },
      { event: 'the condition has cleared', stalled: 'False' },
      { event: 'a change of its inputs', spec: { image: 'newer' } },
      { event: 'its success', objects: [retry, terminatedJobPod('Succeeded')] },
    ])('is not stalled after $event', ({ event: _, ...overrides }) => {
      expect(observe(overrides).stalled).toBeUndefined();
    });
  });

  it('reports the exit code, the end of the log and the time of the next attempt', () => {
    const { message } = observeSyncJob({ objects: [failed(2), crashed] });
    expect(message).toEqual(mentioning('Job/a-sync', 'Pod/a-sync-x', 'no such table', '2026-01-01T00:00:20'));
    expect(numbersIn(message)).toEqual([2, 3]);
  });

  it('reports an exceeded deadline as a failure', () => {
    const observation = observeSyncJob({
      objects: [failed(1, { reason: 'DeadlineExceeded' })],
      settings: { jobDeadlineSeconds: 60 },
    });
    expect(observation).toMatchObject({ health: 'failed', reason: 'JobDeadlineExceeded' });
    expect(observation.message).toEqual(mentioning(60));
  });

  it('increments the attempt for the same inputs, and restarts at 1 for new inputs', () => {
    const attempts = { sync: { key: serializeJobInputs(syncJobInputs('new')), failures: 4 } };
    const attemptOf = ({ action }: ResourceObservation) =>
      action?.verb === 'create' ? action.object.metadata.annotations?.[Annotation.attempt] : undefined;
    expect(attemptOf(observeSyncJob({ attempts }))).toBe('5');
    expect(attemptOf(observeSyncJob({ attempts, spec: { image: 'newer' } }))).toBe('1');
  });

  it('is replaced immediately on a retry request, once for each nonce', () => {
    const annotations = { [Annotation.retry]: 'now' };
    const requested = observeSyncJob({ objects: [failed(9)], annotations });
    expect(requested).toMatchObject({ action: { verb: 'delete', why: mentioning('now') } });
    // The retry request must not be marked as handled yet. That happens only after a new Job carries the request's
    // nonce, so that the request cannot be lost.
    expect(requested.checkpointPatch?.handledRequests).toBeUndefined();
    const retriedJob = buildLiveSyncJob('new', finishedJobStatus('Failed', { reason: 'BackoffLimitExceeded' }), {
      [Annotation.attempt]: '9',
      [Annotation.retriedFor]: 'now',
    });
    expect(observeSyncJob({ objects: [retriedJob], annotations })).toMatchObject({
      checkpointPatch: { handledRequests: { retry: 'now' } },
    });
    expect(observeSyncJob({ objects: [retriedJob], annotations }).action).toBeUndefined();
    const checkpoint = { handledRequests: { retry: 'now' } };
    expect(observeSyncJob({ objects: [failed(9)], annotations, checkpoint }).action).toBeUndefined();
  });

  it.each(['abc', '', '-3', '1.5', '0', 'Infinity'])(
    'counts as the first failure when its attempt annotation is %j',
    (count) => {
      const tampered = buildLiveSyncJob('new', finishedJobStatus('Failed'), { [Annotation.attempt]: count });
      expect(observeSyncJob({ objects: [tampered] })).toMatchObject({
        health: 'failed',
        failures: 1,
        requeueAt: now + 10_000,
      });
    },
  );

  it('is retried immediately if the time of the failure is unknown', () => {
    expect(observeSyncJob({ objects: [failed(1, { lastTransitionTime: undefined })] }).action).toMatchObject({
      verb: 'delete',
    });
  });
});
