// The tests need the Python environment with checkov.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { podRunbook } from '../../src/machines/engine/status/pod-runbook.ts';
import { conditionOf, createReadyCluster, createTestCluster } from '../support/test-cluster.ts';

function argoHealthOf(objects: readonly KubeObject[]): readonly { status: string; message: string }[] {
  const output = execFileSync('bash', ['cluster/python.sh', 'test/manifest-scans/requirements.txt'], {
    encoding: 'utf8',
  });
  const python = output.trim().split('\n').at(-1) ?? '';
  const args = ['test/manifest-scans/health.py', 'config/argocd/health.lua'];
  return JSON.parse(execFileSync(python, args, { encoding: 'utf8', input: JSON.stringify(objects) })) as ReturnType<
    typeof argoHealthOf
  >;
}

it('the Argo CD health check classifies new, progressing, ready, paused, changed and stalled resources', async () => {
  const cloud = await createTestCluster();
  const snapshots: KubeObject[] = [];
  const takeSnapshot = (): void => void snapshots.push(cloud.cr('Memcached', 'memcached') as KubeObject);
  const snapshotAfter = async (milliseconds: number): Promise<void> => {
    await cloud.clock.advance(milliseconds);
    takeSnapshot();
  };
  await cloud.apply('Memcached', 'memcached');
  takeSnapshot();
  const clearFault = cloud.world.overridePodBehavior(() => true, { neverReady: true });
  const operator = await cloud.start();
  await snapshotAfter(60_000);
  clearFault();
  await snapshotAfter(60_000);
  await cloud.apply('Memcached', 'memcached', {}, { annotations: { 'openstack.k8s.io/paused': 'true' } });
  await snapshotAfter(60_000);
  operator.kill();
  await cloud.apply('Memcached', 'memcached', { replicas: 0 });
  takeSnapshot();
  await cloud.start();
  await cloud.apply('Memcached', 'memcached', { image: 'elsewhere.example/memcached:1' });
  await snapshotAfter(60_000);
  cloud.world.stop();
  const results = argoHealthOf(snapshots);
  expect(results.map(({ status }) => status)).toEqual([
    'Progressing',
    'Progressing',
    'Healthy',
    'Suspended',
    'Progressing',
    'Degraded',
  ]);
  expect(results[1]?.message).toContain('Deployment/memcached');
  expect(results[1]?.message).toContain(conditionOf(snapshots[1], 'Ready')?.message);
  expect(results[5]?.message).toContain('elsewhere.example/memcached:1');
});

it('the Argo CD health check shows the root cause of an outage and the action, before the outage is Stalled', async () => {
  const cloud = await createReadyCluster([
    ['OpenStackControlPlane', 'c', { ovnNetwork: {}, nova: { virtType: 'fake' } }],
  ]);
  await cloud.start();
  const snapshotAfter = async (milliseconds: number): Promise<KubeObject> => {
    await cloud.clock.advance(milliseconds);
    return cloud.cr('OpenStackControlPlane', 'c') as KubeObject;
  };
  cloud.world.faults.inject('pod-crash:c-keystone-api');
  const apiDown = await snapshotAfter(25_000);
  cloud.world.faults.inject('pod-crash:c-mariadb-server');
  const databaseDown = await snapshotAfter(25_000);
  cloud.world.faults.clear();
  const recovered = await snapshotAfter(600_000);
  cloud.world.stop();

  expect(conditionOf(apiDown, 'Stalled')?.status).toBe('False');
  const results = argoHealthOf([apiDown, databaseDown, recovered]);
  expect(results.map(({ status }) => status)).toEqual(['Degraded', 'Degraded', 'Healthy']);
  expect(results[0]?.message).toMatch(/^Keystone\/c-keystone: .*Pod\/c-keystone-api.*CrashLoopBackOff/);
  expect(results[0]?.message).toContain(podRunbook['CrashLoopBackOff']?.description);
  expect(results[1]?.message).toMatch(/^MariaDB\/c-mariadb: .*Pod\/c-mariadb-0/);
  expect(recovered['status']).not.toHaveProperty('diagnosis');
});
