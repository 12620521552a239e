import * as z from 'zod';
import { digest, buildLiveObject, now, buildComponentPod, createRenderContext } from './render-context.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { ResourceObservation } from '../../src/machines/engine/managed-resource.ts';
import type { RenderContext } from '../../src/machines/engine/render-context.ts';
import { jobResource } from '../../src/machines/resources/jobs/job.ts';
import { defineResult } from '../../src/machines/resources/pods/result.ts';
import { passWith } from '../../src/tools/sandbox/nodes/behavior.ts';

export interface JobFixtureSpec {
  readonly image: string;
}

export const syncJobFixture = jobResource<JobFixtureSpec>({
  id: 'sync',
  inputs: (scope) => ({ image: scope.cr.spec.image, password: scope.digest('password') }),
  container: (scope) => ({ name: 'sync', image: scope.cr.spec.image, user: 42425, command: ['sync'], mounts: [] }),
  checkpointOnSuccess: () => ({ release: '2025.1' }),
  result: {
    missingMessage: 'the Job did not report a word',
    type: defineResult({ word: z.string().regex(/^[a-z]+$/) }),
  },
  rejects: { badWord: ({ message }) => ({ reason: 'WordInvalid', message }) },
});

export type JobFixtureOverrides = Parameters<typeof createRenderContext<JobFixtureSpec>>[0];

export const jobRenderContext = (overrides: JobFixtureOverrides = {}): RenderContext<JobFixtureSpec> =>
  createRenderContext<JobFixtureSpec>({ spec: { image: 'new' }, ...overrides });
export const observeSyncJob = (overrides: JobFixtureOverrides = {}): ResourceObservation =>
  syncJobFixture.observe(jobRenderContext(overrides));
export const syncJobInputs = (image: string, digestFn = digest) => ({ image, password: digestFn('password') });

/** Builds the live Job that the operator would create for `image`, with the given status. */
export function buildLiveSyncJob(
  image: string,
  status: object = {},
  annotations: Record<string, string> = {},
): KubeObject {
  const { action } = syncJobFixture.observe(createRenderContext<JobFixtureSpec>({ spec: { image } }));
  if (action?.verb !== 'create') throw new Error('expected a create action for the Job');
  const { metadata, ...rest } = action.object;
  return buildLiveObject(Builtin.Job, 'a-sync', {
    ...rest,
    metadata: { ...metadata, uid: 'uid-of-job', annotations: { ...metadata.annotations, ...annotations } },
    status,
  });
}

export const toIsoTimestamp = (ms: number): string => new Date(ms).toISOString();
export const finishedJobStatus = (type: 'Complete' | 'Failed', overrides: object = {}) => ({
  conditions: [{ type, status: 'True', lastTransitionTime: toIsoTimestamp(now), ...overrides }],
});
export const runningJobPod = buildComponentPod('sync', {
  phase: 'Running',
  containerStatuses: [{ name: 'sync', state: { running: {} } }],
});
export const imagePullBackOffPod = buildComponentPod('sync', {
  phase: 'Pending',
  containerStatuses: [
    { name: 'sync', image: 'new', state: { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } } },
  ],
});
export const completedJobCheckpoint = { jobs: { sync: syncJobInputs('new') } };
export const jobControllerUidLabel = 'batch.kubernetes.io/controller-uid';

export const wordResult = (word = 'word'): string => passWith({ word }).terminationMessage;

/** Builds a terminated Pod of the Job that `buildLiveSyncJob` returns. */
export function terminatedJobPod(
  phase: 'Succeeded' | 'Failed',
  labels: object = {},
  message = wordResult(),
): KubeObject {
  const terminated = { exitCode: phase === 'Succeeded' ? 0 : 1, message };
  const base = buildComponentPod('sync', { phase, containerStatuses: [{ name: 'sync', state: { terminated } }] });
  const { metadata } = base;
  return {
    ...base,
    metadata: { ...metadata, labels: { ...metadata.labels, [jobControllerUidLabel]: 'uid-of-job', ...labels } },
  };
}
