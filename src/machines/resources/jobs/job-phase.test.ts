import { describe, expect, it } from 'vitest';
import {
  buildLiveSyncJob,
  completedJobCheckpoint,
  finishedJobStatus,
  imagePullBackOffPod,
  jobRenderContext,
  observeSyncJob,
  runningJobPod,
  syncJobInputs,
  terminatedJobPod,
  toIsoTimestamp,
  type JobFixtureOverrides,
} from '../../../../test/support/job-fixture.ts';
import { now } from '../../../../test/support/render-context.ts';
import { serializeJobInputs } from '../../engine/checkpoint.ts';
import { observeResource } from '../../engine/gate.ts';
import { unneeded } from '../../engine/managed-resource.ts';
import { Annotation } from '../../openstack/operator.ts';
import { optionalResource } from '../optional-resource.ts';
import { jobResource } from './job.ts';
import type { JobOptions } from './job-options.ts';

const active = buildLiveSyncJob('new');
const slow = buildLiveSyncJob('new', { startTime: toIsoTimestamp(now - 7_200_000) });
const suspended = buildLiveSyncJob('new', { conditions: [{ type: 'Suspended', status: 'True' }] });
const complete = buildLiveSyncJob('new', finishedJobStatus('Complete'));
const failed = buildLiveSyncJob('new', finishedJobStatus('Failed'));
const timedOut = buildLiveSyncJob('new', finishedJobStatus('Failed', { reason: 'DeadlineExceeded' }));
const failedWithOldInputs = buildLiveSyncJob('old', finishedJobStatus('Failed'));

const reporting = (outcome: string, code: string) =>
  terminatedJobPod('Failed', {}, JSON.stringify({ outcome, code, message: 'The word is invalid' }));
const rejection = reporting('rejected', 'badWord');

const later = { now: now + 3_600_000 };
const retry = { annotations: { [Annotation.retry]: '1' } };
const afterFailure = (image = 'new') => ({
  attempts: { sync: { key: serializeJobInputs(syncJobInputs(image)), failures: 1 } },
});

describe('the phase and the next action of a Job', () => {
  it.each<[string, JobFixtureOverrides, string, string?]>([
    ['does not exist', {}, 'pending', 'create'],
    ['has no Pod', { objects: [active] }, 'pending'],
    ['is suspended', { objects: [suspended] }, 'pending'],
    ['is suspended during a retry', { objects: [suspended], ...afterFailure() }, 'pending'],
    ['failed with other inputs', { objects: [failedWithOldInputs], ...afterFailure('old') }, 'pending', 'delete'],
    ['runs with other inputs', { objects: [buildLiveSyncJob('old'), runningJobPod] }, 'pending'],
    ['has a running Pod', { objects: [active, runningJobPod] }, 'running'],
    ['is slow', { objects: [slow, runningJobPod] }, 'running'],
    ['has a successful Pod', { objects: [active, terminatedJobPod('Succeeded')] }, 'passed'],
    ['succeeds in a retry', { objects: [complete, terminatedJobPod('Succeeded')], ...afterFailure() }, 'passed'],
    ['is recorded and deleted', { checkpoint: completedJobCheckpoint }, 'passed'],
    ['rejects its inputs', { objects: [failed, rejection], ...later }, 'rejected'],
    ['rejects its inputs, with a retry request', { objects: [failed, rejection], ...retry }, 'rejected', 'delete'],
    [
      'rejects with an unknown code',
      { objects: [failed, reporting('rejected', 'other')], ...later },
      'failed',
      'delete',
    ],
    ['reports a failure', { objects: [failed, reporting('failed', 'badWord')], ...later }, 'failed', 'delete'],
    ['exceeds its deadline', { objects: [timedOut, rejection], ...later }, 'failed', 'delete'],
    ['is in its back-off', { objects: [failed] }, 'failed'],
    ['has a failed Pod, but no condition yet', { objects: [active, terminatedJobPod('Failed')] }, 'failed'],
    ['lacks its result', { objects: [complete, terminatedJobPod('Succeeded', {}, '')] }, 'failed'],
    ['cannot pull its image', { objects: [active, imagePullBackOffPod] }, 'failed'],
    ['is deleted for a retry', afterFailure(), 'failed', 'create'],
    ['runs a retry', { objects: [active, runningJobPod], ...afterFailure() }, 'failed'],
  ])('a Job that %s', (_, cluster, phase, verb) => {
    const { jobPhase, action } = observeSyncJob(cluster);
    expect([jobPhase, action?.verb]).toEqual([phase, verb]);
  });
});

const declare = (options: Partial<JobOptions<unknown>>) =>
  jobResource<unknown>({
    id: 'sync',
    inputs: () => syncJobInputs('new'),
    container: () => ({ image: 'new', user: 42425, command: ['sync'], mounts: [] }),
    ...options,
  });

describe('the role of a Job', () => {
  const failedThreeTimes = buildLiveSyncJob('new', finishedJobStatus('Failed'), { [Annotation.attempt]: '3' });

  it.each([
    { role: 'step', blocks: true, checksSpec: undefined },
    { role: 'check', blocks: true, checksSpec: true },
    { role: 'background', blocks: false, checksSpec: undefined },
  ] as const)('decides what waits for a failed $role Job', ({ role, blocks, checksSpec }) => {
    const job = declare({ role });
    const { nonBlocking, stalled } = observeResource(jobRenderContext({ objects: [failedThreeTimes] }), job);
    expect([nonBlocking !== true, stalled, job.checksSpec]).toEqual([blocks, blocks, checksSpec]);
  });

  it('stays in the background while the disabled Job is deleted', () => {
    const job = optionalResource(declare({ role: 'background' }), () => ({ ...unneeded, message: 'disabled' }));
    const observation = observeResource(jobRenderContext({ objects: [complete] }), job);
    expect(observation).toMatchObject({ nonBlocking: true, action: { verb: 'delete' } });
  });
});

describe('the cancellation of a Job', () => {
  it.each([
    { state: 'running', objects: [active, runningJobPod], verb: 'delete' },
    { state: 'failed', objects: [failed], verb: undefined },
    { state: 'successful', objects: [active, terminatedJobPod('Succeeded')], verb: undefined },
  ])('plans the action $verb for a $state Job', ({ objects, verb }) => {
    const job = declare({ cancel: () => 'it is unsafe' });
    expect(job.observe(jobRenderContext({ objects })).action?.verb).toBe(verb);
  });
});
