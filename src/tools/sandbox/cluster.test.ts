import { expect, it } from 'vitest';
import { Builtin } from '../../kube/object.ts';
import {
  getCondition,
  buildDeployment,
  buildJob,
  buildObject,
  buildSecret,
  buildStatefulSet,
  createTestCluster,
} from './test-fixtures.ts';

function startWithWorkloads(seed: number) {
  const cluster = createTestCluster({ seed });
  const events: string[] = [];
  cluster.api.store.subscribe(undefined, ({ type, object: { kind, metadata } }) => {
    events.push(`${cluster.clock.monotonic()} ${type} ${kind}/${metadata.name} ${metadata.resourceVersion}`);
  });
  for (let i = 0; i < 10; i++) {
    cluster.api.create(Builtin.Secret, buildSecret(`secret-${i}`));
    cluster.api.create(
      Builtin.Service,
      buildObject(Builtin.Service, `service-${i}`, { spec: { ports: [{ port: 80 }] } }),
    );
  }
  for (let i = 0; i < 8; i++) cluster.api.create(Builtin.Job, buildJob(`job-${i}`));
  for (let i = 0; i < 8; i++) cluster.api.create(Builtin.Deployment, buildDeployment(`deployment-${i}`));
  for (let i = 0; i < 4; i++) cluster.api.create(Builtin.StatefulSet, buildStatefulSet(`set-${i}`, { replicas: 1 }));
  return { cluster, events };
}

it('starts all workloads within one virtual second and leaves no timers after stopping', async () => {
  const { cluster } = startWithWorkloads(1);
  await cluster.clock.advance(1000);
  for (const workload of cluster.api.list(Builtin.Deployment).items)
    expect(getCondition(workload, 'Available')?.['status']).toBe('True');
  for (const workload of cluster.api.list(Builtin.Job).items)
    expect(getCondition(workload, 'Complete')?.['status']).toBe('True');
  for (const workload of cluster.api.list(Builtin.StatefulSet).items)
    expect(workload['status']).toMatchObject({ readyReplicas: 1 });
  cluster.stop();
  expect(await cluster.clock.advanceUntil(() => false)).toBe(false);
  expect(cluster.clock.monotonic()).toBe(1000);
});

it('produces the same events for the same seed and different events for another seed', async () => {
  const runs = await Promise.all(
    [7, 7, 8].map(async (seed) => {
      const { cluster, events } = startWithWorkloads(seed);
      await cluster.clock.advance(1000);
      return events;
    }),
  );
  expect(runs[0]?.length).toBeGreaterThan(200);
  expect(runs[1]).toEqual(runs[0]);
  expect(runs[2]).not.toEqual(runs[0]);
});

it('takes several seconds to complete a Job with realistic delays', async () => {
  const cluster = createTestCluster({ delays: 'realistic' });
  cluster.api.create(Builtin.Job, buildJob('slow'));
  const completionTimeMs = async () => {
    const isDone = () =>
      getCondition(cluster.api.get(Builtin.Job, { name: 'slow', namespace: 'default' }), 'Complete') !== undefined;
    await cluster.clock.advanceUntil(isDone);
    return cluster.clock.monotonic();
  };
  expect(await completionTimeMs()).toBeGreaterThan(2000);
  expect(await completionTimeMs()).toBeLessThan(6000);
});

it('prefers a Pod behavior override to the default behavior until the override is removed', async () => {
  const cluster = createTestCluster({ behavior: () => ({ exitCode: 1 }) });
  const undo = cluster.overridePodBehavior((pod) => pod.metadata.labels?.['app'] === 'good', { exitCode: 0 });
  for (const name of ['good', 'bad']) cluster.api.create(Builtin.Job, buildJob(name, { backoffLimit: 0 }));
  await cluster.clock.advance(1000);
  undo();
  cluster.api.create(Builtin.Job, {
    ...buildJob('good', { backoffLimit: 0 }),
    metadata: { name: 'later', namespace: 'default' },
  });
  await cluster.clock.advance(1000);
  const results = ['good', 'bad', 'later'].map((name) => {
    const finishedJob = cluster.api.get(Builtin.Job, { name, namespace: 'default' });
    return getCondition(finishedJob, 'Complete')?.['type'] ?? getCondition(finishedJob, 'Failed')?.['type'];
  });
  expect(results).toEqual(['Complete', 'Failed', 'Failed']);
});
