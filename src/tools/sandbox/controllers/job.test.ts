import { describe, expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { getCondition, buildJob, getStatus, createTestCluster } from '../test-fixtures.ts';

const ref = { name: 'sync', namespace: 'default' };

function createClusterWithJob(spec: object = {}, annotations: Record<string, string> = {}) {
  const cluster = createTestCluster();
  cluster.api.create(Builtin.Job, buildJob('sync', spec, annotations));
  const getJob = () => cluster.api.get(Builtin.Job, ref);
  const pods = () => cluster.api.list(Builtin.Pod).items;
  return { ...cluster, getJob, pods };
}

describe('Job', () => {
  it('completes and keeps its Pod', async () => {
    const { clock, getJob, pods } = createClusterWithJob({}, { 'sim/run-time': '3s' });
    await clock.advance(1000);
    expect(getStatus(getJob())).toMatchObject({ active: 1, ready: 1, startTime: '2026-01-01T00:00:00Z' });
    await clock.advance(3000);
    expect(getStatus(getJob())).toMatchObject({ succeeded: 1, completionTime: '2026-01-01T00:00:03Z' });
    expect(getStatus(getJob())).not.toHaveProperty('active');
    expect(getCondition(getJob(), 'SuccessCriteriaMet')).toMatchObject({
      status: 'True',
      reason: 'CompletionsReached',
    });
    expect(getCondition(getJob(), 'Complete')).toMatchObject({ status: 'True', reason: 'CompletionsReached' });
    expect(pods()).toHaveLength(1);
    expect(pods()[0]?.metadata.finalizers).toBeUndefined();
    expect(getStatus(pods()[0])['phase']).toBe('Succeeded');
  });

  it('is deleted with its Pod after ttlSecondsAfterFinished', async () => {
    const { api, clock, pods } = createClusterWithJob({ ttlSecondsAfterFinished: 60 }, { 'sim/run-time': '3s' });
    await clock.advance(62_000);
    expect(api.find(Builtin.Job, ref)).toBeDefined();
    await clock.advance(3000);
    expect(api.find(Builtin.Job, ref)).toBeUndefined();
    expect(pods()).toEqual([]);
  });

  it('fails immediately with backoffLimit 0, and the Pod reports the cause', async () => {
    const { clock, getJob, pods, overridePodBehavior } = createClusterWithJob({ backoffLimit: 0 });
    overridePodBehavior(() => true, { exitCode: 3, log: 'line\nno such table', terminationMessage: 'cause' });
    await clock.advance(1000);
    expect(getStatus(getJob())).toMatchObject({ failed: 1 });
    for (const type of ['FailureTarget', 'Failed']) {
      expect(getCondition(getJob(), type)).toMatchObject({ status: 'True', reason: 'BackoffLimitExceeded' });
    }
    expect(getStatus(pods()[0])).toMatchObject({
      phase: 'Failed',
      containerStatuses: [{ state: { terminated: { exitCode: 3, reason: 'Error', message: 'cause' } } }],
    });
  });

  it('retries with back-off up to backoffLimit', async () => {
    const { clock, getJob, pods } = createClusterWithJob({ backoffLimit: 2 }, { 'sim/fail': 'true' });
    await clock.advance(9000);
    expect(pods()).toHaveLength(1);
    await clock.advance(2000);
    expect(pods()).toHaveLength(2);
    await clock.advance(40_000);
    expect(getStatus(getJob())).toMatchObject({ failed: 3 });
    expect(getCondition(getJob(), 'Failed')?.['reason']).toBe('BackoffLimitExceeded');
  });

  it('fails when activeDeadlineSeconds is exceeded', async () => {
    const { clock, getJob, pods } = createClusterWithJob({ activeDeadlineSeconds: 60 }, { 'sim/hang': 'true' });
    await clock.advance(59_000);
    expect(getCondition(getJob(), 'Failed')).toBeUndefined();
    await clock.advance(2000);
    expect(getCondition(getJob(), 'Failed')).toMatchObject({ status: 'True', reason: 'DeadlineExceeded' });
    expect(pods().filter((pod) => getStatus(pod)['phase'] === 'Running')).toEqual([]);
  });

  it.each([
    { policy: 'Failed', maxPods: 1 },
    { policy: 'TerminatingOrFailed', maxPods: 2 },
  ])('with podReplacementPolicy $policy has up to $maxPods Pods when one is deleted', async ({ policy, maxPods }) => {
    const cluster = createTestCluster({ delays: { stop: [60_000, 60_000] } });
    const { api, clock } = cluster;
    const spec = { podReplacementPolicy: policy };
    const hangingJob = buildJob('sync', spec, { 'sim/hang': 'true' });
    Object.assign(recordAt(hangingJob, 'spec', 'template', 'spec'), { terminationGracePeriodSeconds: 60 });
    api.create(Builtin.Job, hangingJob);
    await clock.advance(100);
    api.delete(Builtin.Pod, api.list(Builtin.Pod).items[0]?.metadata ?? ref);
    await clock.advance(30_000);
    expect(api.list(Builtin.Pod).items).toHaveLength(maxPods);
    await clock.advance(60_000);
    expect(api.list(Builtin.Pod).items).toHaveLength(1);
    expect(getStatus(api.get(Builtin.Job, ref))).toMatchObject({ failed: 1, active: 1 });
  });

  it('orphans its Pod by default and deletes it with foreground propagation', async () => {
    for (const { policy, remainingPods } of [
      { policy: undefined, remainingPods: 1 },
      { policy: 'Foreground' as const, remainingPods: 0 },
    ]) {
      const { api, clock, pods } = createClusterWithJob({}, { 'sim/hang': 'true' });
      await clock.advance(100);
      api.delete(Builtin.Job, ref, policy === undefined ? {} : { propagationPolicy: policy });
      await clock.advance(1000);
      expect(api.find(Builtin.Job, ref)).toBeUndefined();
      expect(pods()).toHaveLength(remainingPods);
      expect(pods().flatMap((pod) => pod.metadata.finalizers ?? [])).toEqual([]);
    }
  });

  it('is removed after its Pods with foreground propagation', async () => {
    const { api, clock, pods } = createClusterWithJob({}, { 'sim/hang': 'true' });
    await clock.advance(100);
    const order: string[] = [];
    api.store.subscribe(undefined, ({ type, object }) => type === 'DELETED' && order.push(object.kind));
    api.delete(Builtin.Job, ref, { propagationPolicy: 'Foreground' });
    await clock.advance(1000);
    expect(order).toEqual(['Pod', 'Job']);
    expect(pods()).toEqual([]);
  });
});
