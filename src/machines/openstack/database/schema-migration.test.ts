// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  keystoneStack,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { evictPod } from '../../../tools/sandbox/http/eviction.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';
import { Annotation, defaultOperatorConfig } from '../operator.ts';

// A short deadline saves the periodic reconciles of several virtual hours.
const settings = { ...defaultOperatorConfig, jobDeadlineSeconds: 900 };
const migrationMs = 3 * settings.jobDeadlineSeconds * 1000;
const resources = { requests: { memory: '1Gi' } };
let cloud: TestCluster;
let podName: string;

const keystone = () => cloud.cr('Keystone', 'keystone');
const migrationPod = () => cloud.get(Builtin.Pod, podName);
const patch = (change: object) => cloud.patch('Keystone', 'keystone', change);
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 2 * migrationMs);

async function expectMigrationToSucceed(): Promise<void> {
  await waitFor(() => recordAt(migrationPod(), 'status')['phase'] !== 'Running');
  expect(migrationPod()).toMatchObject({ status: { phase: 'Succeeded' } });
  expect(migrationPod()?.metadata.deletionTimestamp).toBeUndefined();
}

beforeEach(async () => {
  cloud = await createReadyCluster(keystoneStack);
  await cloud.start({ settings });
  const oldJobUid = cloud.get(Builtin.Job, 'keystone-db-sync')?.metadata.uid;
  cloud.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('keystone-db-sync'), { runMs: migrationMs });
  await patch({ spec: { release: '2026.2' } });
  await waitFor(() => {
    const job = cloud.get(Builtin.Job, 'keystone-db-sync');
    return job?.metadata.uid !== oldJobUid && recordAt(job, 'status')['ready'] === 1;
  });
  const pods = cloud.world.api.store.list(Builtin.Pod, namespace).map(({ metadata }) => metadata.name);
  podName = pods.find((name) => name.startsWith('keystone-db-sync')) ?? '';
});
afterEach(() => cloud.stop());

describe('A running schema migration', () => {
  it('is reported as slow and then as stalled, but is not killed at the Job deadline', async () => {
    await waitFor(() => conditionOf(keystone(), 'Ready')?.reason === 'JobSlow');
    expect(conditionOf(keystone(), 'Stalled')?.status).toBe('False');
    await waitFor(() => conditionOf(keystone(), 'Stalled')?.status === 'True');
    expect(conditionOf(keystone(), 'Stalled')?.reason).toBe('JobSlow');
    await expectMigrationToSucceed();
    await waitFor(() => isReady(keystone()));
  });

  it('cannot be evicted, and leaves no PodDisruptionBudget behind', async () => {
    expect(() => evictPod(cloud.world.api, { namespace, name: podName }, { dryRun: false })).toThrow(
      expect.objectContaining({ code: 429 }),
    );
    await expectMigrationToSucceed();
    await waitFor(
      () => isReady(keystone()) && cloud.get(Builtin.PodDisruptionBudget, 'keystone-db-sync') === undefined,
    );
  });

  it('opts out of node scale-down and has a day to finish after a deletion', () => {
    expect(migrationPod()).toMatchObject({
      metadata: {
        annotations: {
          'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
          'karpenter.sh/do-not-disrupt': 'true',
        },
      },
      spec: { terminationGracePeriodSeconds: 86_400 },
    });
  });

  it.each([
    ['resources', { resources }],
    ['resources and storage size', { resources, storage: { size: '50Gi' } }],
    ['galeraEnabled', { galeraEnabled: true }],
  ])('delays a restart of its MariaDB for a change of %s until it has finished', async (_, spec) => {
    const serverPodUid = () => cloud.get(Builtin.Pod, 'mariadb-0')?.metadata.uid;
    const before = serverPodUid();
    await cloud.apply('MariaDB', 'mariadb', spec);
    await waitFor(() => serverPodUid() !== before);
    expect(migrationPod()).toMatchObject({ status: { phase: 'Succeeded' } });
    await waitFor(() => isReady(keystone()));
  });

  it('delays the deletion of its service and MariaDB until it has finished', async () => {
    await cloud.admin.delete(cloud.typeOf('Keystone'), { namespace, name: 'keystone' });
    await cloud.admin.delete(cloud.typeOf('MariaDB'), { namespace, name: 'mariadb' });
    await waitFor(() => keystone() === undefined || conditionOf(keystone(), 'Ready')?.reason === 'Terminating');
    expect(keystone()).toMatchObject({ status: { cause: { kind: 'Pod', name: podName } } });
    await waitFor(() => recordAt(migrationPod(), 'status')['phase'] !== 'Running');
    expect(migrationPod()).toMatchObject({ status: { phase: 'Succeeded' } });
    expect(cloud.get(Builtin.Pod, 'mariadb-0')).toBeDefined();
    await waitFor(() => keystone() === undefined && cloud.cr('MariaDB', 'mariadb') === undefined);
  });

  it.each([
    ['a rollback', { spec: { release: '2026.1' } }],
    ['another image', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.2-other' } }],
    ['a scheduling change', { spec: { tolerations: [{ operator: 'Exists' }] } }],
    ['a database password rotation', { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } }],
    ['a retry request', { metadata: { annotations: { [Annotation.retry]: '1' } } }],
  ])('is not deleted after %s', async (_, change) => {
    await patch(change);
    await expectMigrationToSucceed();
    await waitFor(() => isReady(keystone()));
  });
});
