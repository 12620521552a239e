import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import {
  buildLiveObject,
  now,
  digestWithOtherKey,
  buildComponentPod,
} from '../../../../test/support/render-context.ts';
import {
  type JobFixtureSpec,
  jobRenderContext,
  observeSyncJob,
  syncJobFixture,
  syncJobInputs,
  buildLiveSyncJob,
  toIsoTimestamp,
  finishedJobStatus,
  runningJobPod,
  imagePullBackOffPod,
  completedJobCheckpoint,
  jobControllerUidLabel,
  terminatedJobPod,
  wordResult,
} from '../../../../test/support/job-fixture.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { ResourceObservation } from '../../engine/managed-resource.ts';
import { serializeJobInputs } from '../../engine/checkpoint.ts';
import { jobResource } from './job.ts';
import type { JobOptions } from './job-options.ts';
import { Annotation } from '../../openstack/operator.ts';

const container = () => ({ name: 'other', image: 'image', command: ['true'], user: 1, mounts: [] });
const declareJob = (inputs: JobOptions<JobFixtureSpec>['inputs']) => jobResource({ id: 'sync', inputs, container });
const observeWith = (...objects: KubeObject[]) => observeSyncJob({ objects });
const completedJob = buildLiveSyncJob('new', finishedJobStatus('Complete'));

describe('a Job that has never run', () => {
  it('is created with a fixed name, its inputs, and no built-in retries', () => {
    const { action, ...observation } = observeSyncJob();
    expect(observation).toMatchObject({
      health: 'absent',
      completed: false,
      reason: 'NotRun',
      jobInputs: serializeJobInputs(syncJobInputs('new')),
    });
    if (action?.verb !== 'create') throw new Error('not created');
    expect(action.object.metadata).toMatchObject({
      name: 'a-sync',
      annotations: { [Annotation.key]: serializeJobInputs(syncJobInputs('new')), [Annotation.attempt]: '1' },
    });
    expect(action.object['spec']).toMatchObject({
      backoffLimit: 0,
      podReplacementPolicy: 'Failed',
      activeDeadlineSeconds: 3600,
      template: { spec: { restartPolicy: 'Never', automountServiceAccountToken: false } },
    });
    expect(action.object['spec']).not.toHaveProperty('ttlSecondsAfterFinished');
  });

  it('names its container after its ID', () => {
    const resource = declareJob(() => ({}));
    expect(resource.observe(jobRenderContext()).action).toMatchObject({
      object: { spec: { template: { spec: { containers: [{ name: 'sync' }] } } } },
    });
  });

  it('is not created while Pods of a previous Job exist', () => {
    expect(observeWith(runningJobPod)).toMatchObject({
      health: 'progressing',
      reason: 'PodsTerminating',
    });
    expect(observeWith(runningJobPod).action).toBeUndefined();
  });

  it('names the finished Pod that a previous Job left behind', () => {
    const pod = { ...runningJobPod, status: { phase: 'Failed' } };
    expect(observeWith(pod).message).toMatch(new RegExp(`kubectl delete pod .* ${pod.metadata.name}$`));
    expect(observeWith(runningJobPod).message).not.toContain('kubectl delete');
  });

  it('is not created while its inputs are blocked, and reports the reason', () => {
    const blocked = {
      reason: 'DependencyNotReady',
      message: 'no data yet',
      involvedObject: { kind: 'MariaDB', name: 'm' },
    };
    const resource = declareJob(() => ({ blocked }));
    expect(resource.observe(jobRenderContext())).toEqual({
      ...blocked,
      health: 'blocked',
      completed: false,
      delay: { gate: 'inputs', wait: blocked },
    });
  });
});

describe('a cleanup Job', () => {
  const observeDuringDeletion = (objects: KubeObject[]): ResourceObservation => {
    const scope = jobRenderContext({ objects });
    const cr = { ...scope.cr, metadata: { ...scope.cr.metadata, deletionTimestamp: toIsoTimestamp(now) } };
    return syncJobFixture.observe({ ...scope, cr });
  };

  it('is created without permission to run a Pod, so that a late create request has no effect', () => {
    expect(observeDuringDeletion([]).action).toMatchObject({ verb: 'create', object: { spec: { parallelism: 0 } } });
  });

  it('is started by a patch that applies only to the observed Job', () => {
    const live = { ...buildLiveSyncJob('new'), spec: { parallelism: 0 } };
    expect(observeDuringDeletion([live]).action).toMatchObject({
      verb: 'patch',
      patch: { metadata: { uid: live.metadata.uid }, spec: { parallelism: 1 } },
    });
    expect(observeDuringDeletion([buildLiveSyncJob('new')]).action).toBeUndefined();
  });
});

describe('a running Job', () => {
  it('is reported as progressing', () => {
    const observation = observeWith(buildLiveSyncJob('new'), runningJobPod);
    expect(observation).toMatchObject({ health: 'progressing', completed: false, reason: 'JobRunning' });
    expect(observation.action).toBeUndefined();
  });

  it('reports why its Pod cannot start', () => {
    const observation = observeWith(buildLiveSyncJob('new'), imagePullBackOffPod);
    expect(observation).toMatchObject({
      health: 'progressing',
      reason: 'ImagePullBackOff',
      involvedObject: { kind: 'Pod', name: 'a-sync-x' },
    });
    expect(observation.message).toEqual(
      mentioning('Job/a-sync', 'Pod/a-sync-x', 'ImagePullBackOff', 'new', 'no such image'),
    );
  });

  it('has its labels restored by a patch that omits the spec', () => {
    const { metadata, ...rest } = buildLiveSyncJob('new');
    const stripped = { ...rest, metadata: { ...metadata, labels: {} } };
    const { action } = observeWith(stripped, runningJobPod);
    // Expect a patch of the Job's metadata. A server-side apply of only the metadata would try to remove the Job's
    // spec.
    expect(action).toMatchObject({
      verb: 'patch',
      patch: { metadata: { uid: 'uid-of-job', labels: metadata.labels } },
    });
    expect(action?.verb === 'patch' && Object.keys(action.patch)).toEqual(['metadata']);
  });
});

describe('a Job whose Pod has injected sidecars', () => {
  const sidecar = { name: 'proxy', state: { running: {} } };
  const podWithSidecar = (state: object) => {
    const jobPod = buildComponentPod('sync', {
      phase: 'Running',
      containerStatuses: [sidecar, { name: 'sync', state }],
    });
    const labels = { ...jobPod.metadata.labels, [jobControllerUidLabel]: 'uid-of-job' };
    return { ...jobPod, metadata: { ...jobPod.metadata, labels } };
  };

  it('opts out of service mesh injection', () => {
    const { action } = observeSyncJob();
    expect(action?.verb === 'create' ? action.object['spec'] : {}).toMatchObject({
      template: {
        metadata: {
          labels: { 'sidecar.istio.io/inject': 'false', 'kuma.io/sidecar-injection': 'disabled' },
          annotations: { 'linkerd.io/inject': 'disabled' },
        },
      },
    });
  });

  it('succeeds when its main container succeeds, although the sidecars keep running', () => {
    const pods = [podWithSidecar({ terminated: { exitCode: 0, message: wordResult() } })];
    expect(observeWith(buildLiveSyncJob('new'), ...pods)).toMatchObject({
      health: 'ready',
      completed: true,
    });
  });

  it('fails when its main container fails, and is retried', () => {
    const pods = [
      podWithSidecar({ terminated: { exitCode: 3, message: 'boom', finishedAt: toIsoTimestamp(now - 60_000) } }),
    ];
    const observation = observeWith(buildLiveSyncJob('new'), ...pods);
    expect(observation).toMatchObject({ health: 'failed', reason: 'JobFailed', action: { verb: 'delete' } });
    expect(observation.message).toContain('boom');
    expect(numbersIn(observation.message)).toContain(3);
  });

  it('is replaced immediately for new inputs if only the sidecars have started', () => {
    const pods = [podWithSidecar({ waiting: { reason: 'ImagePullBackOff' } })];
    expect(observeWith(buildLiveSyncJob('old'), ...pods)).toMatchObject({
      reason: 'KeyChanged',
      action: { verb: 'delete' },
    });
  });
});

describe('a Job that succeeded', () => {
  it('records its inputs and its output in the checkpoint, and is completed', () => {
    const podWithOutput = buildComponentPod('sync', {
      containerStatuses: [{ name: 'sync', state: { terminated: { exitCode: 0, message: `${wordResult()}\n` } } }],
    });
    expect(observeWith(completedJob, podWithOutput)).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: {
        jobs: { sync: syncJobInputs('new') },
        release: '2025.1',
        jobOutputs: { sync: '{"word":"word"}' },
      },
    });
  });

  it.each<[string, ResourceObservation['health'], KubeObject[], object?]>([
    ['has succeeded', 'ready', [terminatedJobPod('Succeeded')]],
    ['has succeeded without output so far', 'progressing', [terminatedJobPod('Succeeded', {}, '')]],
    [
      'has succeeded for an older Job',
      'progressing',
      [terminatedJobPod('Succeeded', { [jobControllerUidLabel]: 'older' })],
    ],
    ['has succeeded while another is running', 'progressing', [terminatedJobPod('Succeeded'), runningJobPod]],
    ['has failed', 'progressing', [terminatedJobPod('Failed')]],
    ['has succeeded after the Job failed', 'failed', [terminatedJobPod('Succeeded')], finishedJobStatus('Failed')],
  ])(
    'derives its health from the Pod before the Job controller reports it: a Pod that %s',
    (_, expectedHealth, pods, status = {}) => {
      expect(observeWith(buildLiveSyncJob('new', status), ...pods).health).toBe(expectedHealth);
    },
  );

  it('counts as failed and is retried if its output is invalid', () => {
    const observation = observeWith(completedJob, terminatedJobPod('Succeeded', {}, wordResult('NO WORD')));
    expect(observation).toMatchObject({
      health: 'failed',
      completed: false,
      reason: 'JobFailed',
      message: mentioning('a word'),
    });
    expect(observation.action?.verb ?? observation.requeueAt).toBeDefined();
  });

  it('waits two minutes for its output while the Pod watch lags', () => {
    const objects = [completedJob, runningJobPod];
    expect(observeSyncJob({ objects })).toMatchObject({
      health: 'progressing',
      reason: 'PodNotSeen',
      requeueAt: now + 120_000,
    });
    expect(observeSyncJob({ objects, now: now + 120_000 })).toMatchObject({ health: 'failed', completed: false });
  });

  it.each([
    { description: 'deleted', objects: [] },
    { description: 'still present', objects: [completedJob] },
  ])('is not run again once it is recorded, when it is $description', ({ objects }) => {
    const observation = observeSyncJob({ checkpoint: completedJobCheckpoint, objects });
    expect(observation).toMatchObject({ health: 'ready', completed: true });
    expect(observation.action).toBeUndefined();
  });

  it.each([
    { description: 'has not started', status: {}, pods: [], expectedVerb: 'delete' },
    { description: 'cannot start', status: {}, pods: [imagePullBackOffPod], expectedVerb: 'delete' },
    { description: 'runs', status: {}, pods: [runningJobPod], expectedVerb: undefined },
    {
      description: 'has succeeded',
      status: finishedJobStatus('Complete'),
      pods: [terminatedJobPod('Succeeded')],
      expectedVerb: 'delete',
    },
    {
      description: 'has failed',
      status: finishedJobStatus('Failed'),
      pods: [terminatedJobPod('Failed')],
      expectedVerb: 'delete',
    },
  ])('is invalidated when a Job with intermediate inputs $description', ({ status, pods, expectedVerb }) => {
    const objects = [buildLiveSyncJob('between', status), ...pods];
    const first = observeSyncJob({ checkpoint: completedJobCheckpoint, objects });
    // The first reconcile only marks the earlier run as invalid in the checkpoint (the persisted record of completed
    // Jobs). It does not act on the Job yet.
    const jobs = { sync: { ...syncJobInputs('new'), invalidatedBy: 'yes' } };
    expect(first).toMatchObject({ health: 'lost', completed: false, reason: 'Superseded', checkpointPatch: { jobs } });
    expect(first.action).toBeUndefined();
    const second = observeSyncJob({ checkpoint: { jobs }, objects });
    expect(second.completed).toBe(false);
    expect(second.action?.verb).toBe(expectedVerb);
    const third = observeSyncJob({ checkpoint: { jobs } });
    expect(third).toMatchObject({ health: 'lost', reason: 'NotRun' });
    expect(third.action?.verb).toBe('create');
    const afterRerun = observeSyncJob({
      checkpoint: { jobs },
      objects: [completedJob, terminatedJobPod('Succeeded')],
    });
    expect(afterRerun).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { jobs: { sync: syncJobInputs('new') } },
    });
  });

  it('is invalidated in the checkpoint before another Job is created', () => {
    const { action } = observeSyncJob({ checkpoint: { jobs: { sync: syncJobInputs('old') } } });
    expect(action).toMatchObject({
      verb: 'create',
      writeAhead: { jobs: { sync: { ...syncJobInputs('old'), invalidatedBy: 'yes' } } },
    });
    expect(observeSyncJob().action).not.toHaveProperty('writeAhead');
  });

  it('stays valid if another Job finished against a database that has since been replaced', () => {
    const moved = declareJob((scope) => ({ image: 'new', database: scope.cr.spec.image }));
    const { action } = moved.observe(jobRenderContext({ spec: { image: 'before' } }));
    if (action?.verb !== 'create') throw new Error('the Job was not created');
    const objects = [
      buildLiveObject(Builtin.Job, 'a-sync', { ...action.object, status: finishedJobStatus('Complete') }),
    ];
    const checkpoint = { jobs: { sync: { image: 'new', database: 'now' } } };
    expect(moved.observe(jobRenderContext({ spec: { image: 'now' }, checkpoint, objects }))).toMatchObject({
      health: 'ready',
      completed: true,
    });
  });

  it('does not run again after the digest key changes, and records the new digests', () => {
    const observation = observeSyncJob({ checkpoint: completedJobCheckpoint, digest: digestWithOtherKey });
    expect(observation).toMatchObject({
      health: 'ready',
      checkpointPatch: { jobs: { sync: syncJobInputs('new', digestWithOtherKey) } },
    });
  });

  it('runs again for a new password even if the digest key was lost after the last run', () => {
    const checkpoint = { jobs: { sync: { image: 'new', password: digestWithOtherKey('the one before') } } };
    const observation = observeSyncJob({ checkpoint, objects: [completedJob], digest: digestWithOtherKey });
    expect(observation).toMatchObject({
      health: 'lost',
      reason: 'KeyChanged',
      message: mentioning('Job/a-sync', 'password'),
    });
    expect(
      observeSyncJob({ checkpoint: completedJobCheckpoint, objects: [completedJob], digest: digestWithOtherKey })
        .health,
    ).toBe('ready');
  });
});

describe('a Job whose inputs changed', () => {
  const before = { jobs: { sync: syncJobInputs('old') } };

  it('is reported as lost and runs again if the old Job no longer exists', () => {
    const observation = observeSyncJob({ checkpoint: before });
    expect(observation).toMatchObject({ health: 'lost', completed: false, action: { verb: 'create' } });
    expect(observation).toMatchObject({ reason: 'NotRun', message: mentioning('Job/a-sync', 'image') });
    expect(observation.message).not.toContain('password');
  });

  it.each([
    { description: 'finished', objects: [buildLiveSyncJob('old', finishedJobStatus('Complete'))], checkpoint: before },
    { description: 'failed', objects: [buildLiveSyncJob('old', finishedJobStatus('Failed'))], checkpoint: {} },
    { description: 'never started', objects: [buildLiveSyncJob('old'), imagePullBackOffPod], checkpoint: {} },
    { description: 'has no Pod', objects: [buildLiveSyncJob('old')], checkpoint: {} },
  ])('is replaced immediately when the old Job $description', ({ objects, checkpoint }) => {
    expect(observeSyncJob({ objects, checkpoint }).action).toMatchObject({
      verb: 'delete',
      uid: 'uid-of-job',
      propagation: 'Foreground',
    });
  });

  it('waits for an old Job that has started to finish', () => {
    const observation = observeSyncJob({ objects: [buildLiveSyncJob('old'), runningJobPod], checkpoint: before });
    expect(observation).toMatchObject({ health: 'progressing', completed: false, reason: 'OldRunActive' });
    expect(observation.action).toBeUndefined();
  });

  it('waits until the old Job is deleted', () => {
    const terminating = buildLiveSyncJob('old');
    terminating.metadata.deletionTimestamp = toIsoTimestamp(now);
    expect(observeWith(terminating)).toMatchObject({
      health: 'progressing',
      reason: 'JobTerminating',
    });
    expect(observeWith(terminating).action).toBeUndefined();
  });
});

describe('a Job whose Pod cannot terminate', () => {
  const deletedAt = <T extends KubeObject>(time: number, object: T): T => ({
    ...object,
    metadata: { ...object.metadata, deletionTimestamp: toIsoTimestamp(time) },
  });

  it.each([
    ['active', [buildLiveSyncJob('new')]],
    ['outdated', [buildLiveSyncJob('old')]],
    ['terminating', [deletedAt(now, buildLiveSyncJob('old'))]],
    ['deleted', []],
  ])('stalls after 30 seconds if the Job is %s', (_, jobs) => {
    const observeAfter = (ms: number) => observeWith(...jobs, deletedAt(now - ms, runningJobPod));
    expect(observeAfter(0).stalled).toBeUndefined();
    expect(observeAfter(0).requeueAt).toBe(now + 30_000);
    expect(observeAfter(30_000).action).toBeUndefined();
    expect(observeAfter(30_000)).toMatchObject({
      reason: 'PodStuckTerminating',
      stalled: true,
      involvedObject: { kind: 'Pod', name: runningJobPod.metadata.name },
    });
  });
});

describe('a Job that another client controls', () => {
  it.each([
    { description: 'unowned', metadata: { ownerReferences: [], annotations: {} } },
    {
      description: 'owned by another resource',
      metadata: { ownerReferences: [{ apiVersion: 'x', kind: 'Glance', name: 'a', uid: 'other', controller: true }] },
    },
  ])('is left unchanged when it is $description', ({ metadata }) => {
    const { metadata: own, ...rest } = completedJob;
    const observation = observeWith({ ...rest, metadata: { ...own, ...metadata } });
    expect(observation).toMatchObject({ health: 'failed', completed: false, stalled: true, reason: 'NameConflict' });
    expect(observation.action).toBeUndefined();
    expect(observation.checkpointPatch).toBeUndefined();
  });

  it('is left to the garbage collector if it belongs to a deleted custom resource with the same name', () => {
    const { metadata: own, ...rest } = completedJob;
    const ownerReferences = [{ apiVersion: 'x', kind: 'Keystone', name: 'a', uid: 'older', controller: true }];
    const observation = observeWith({ ...rest, metadata: { ...own, ownerReferences } });
    expect(observation).toMatchObject({ health: 'absent', completed: false, reason: 'Terminating' });
    expect(observation.action).toBeUndefined();
  });

  it('is not resumed when suspended, and reports the command that resumes it', () => {
    const suspended = buildLiveSyncJob('new', { conditions: [{ type: 'Suspended', status: 'True' }] });
    const observation = observeWith(suspended);
    expect(observation).toMatchObject({
      health: 'progressing',
      completed: false,
      reason: 'JobSuspended',
      severity: 'Failing',
    });
    expect(observation.message).toContain('kubectl patch job a-sync');
    expect(observation.action).toBeUndefined();
  });
});
