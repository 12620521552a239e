// @module-tag data-safety
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { type ScenarioHarness, ScenarioContext } from '../scenarios/harness.ts';
import { EtcdSnapshot } from '../support/etcd-snapshot.ts';
import { startRealCluster, type RealCluster } from '../support/real-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { OperatorProcess, readOperatorRequests } from './operator.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

let cluster: RealCluster;

// This file uses a dedicated cluster, because restoring etcd also reverts the objects of other tests.
beforeAll(() => {
  cluster = startRealCluster('test-rewind', { nodes: 1 });
  process.env['TEST_KUBECONFIG'] = cluster.kubeconfig;
  process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
  process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
});

afterAll(() => cluster?.stop());

const cases = [
  { restart: 'everything', leaderElect: false },
  { restart: 'etcd', leaderElect: true },
] as const;

describe('an etcd restore while the operator is running', () => {
  it.each(cases)(
    'is detected, and later spec changes are reconciled (restart: $restart, leader election: $leaderElect)',
    async ({ restart, leaderElect }) => {
      const harness = await startApiServerHarness(new OperatorProcess(['src/entry/operator.ts'], { leaderElect }));
      try {
        const scene = new ScenarioContext(harness, await harness.createNamespace());
        for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
        await scene.waitForReady('Keystone', 'keystone');
        await scene.waitForReady('Memcached', 'memcached');
        const originalPassword = await passwordOf(scene);
        const snapshot = new EtcdSnapshot(cluster);

        await scene.patch('Keystone', 'keystone', {
          spec: { replicas: 2 },
          metadata: { annotations: { [Annotation.rotate]: 'db-password=undone' } },
        });
        await scene.create('Memcached', 'undone');
        await scene.waitFor('the password is rotated', async () => (await passwordOf(scene)) !== originalPassword);
        await scene.waitForReady('Keystone', 'keystone');
        await scene.waitForReady('Memcached', 'undone');
        await advanceRevision(scene, 1_000);

        await snapshot.restore(restart);
        if (restart === 'etcd') {
          await scene.waitFor('/healthz reports the required action', async () =>
            (await fetchHealth(harness.operator)).includes('kube-apiserver'),
          );
          await expectRestoreCounted(harness.operator);
          const count = readOperatorRequests().length;
          await harness.sleep(5);
          expect(readOperatorRequests().length - count).toBeLessThan(10);
          snapshot.stop();
          snapshot.start();
        }
        await waitForApiServer(harness);
        await scene.patch('Keystone', 'keystone', {
          spec: { replicas: 3 },
          metadata: { annotations: { [Annotation.rotate]: 'db-password=again' } },
        });
        await scene.waitFor('the password is rotated', async () => (await passwordOf(scene)) !== originalPassword);
        await scene.waitForReady('Keystone', 'keystone');
        expect((await scene.getOrThrow('Deployment', 'keystone-api'))['spec']).toMatchObject({ replicas: 3 });
        await scene.waitFor('/healthz succeeds', async () => (await fetchHealth(harness.operator)).startsWith('200 '));
        expect(await scene.get('Memcached', 'undone')).toBeUndefined();
        if (restart === 'everything') await expectRestoreCounted(harness.operator);
      } finally {
        await harness.end();
      }
    },
  );
});

/**
 * Retries a request until the restarted API server responds. A restart breaks the client's pooled connections, so each
 * connection fails once.
 */
async function waitForApiServer({ client }: ScenarioHarness): Promise<void> {
  for (;;) {
    try {
      await client.get(Builtin.Namespace, { name: 'default' });
      return;
    } catch (error) {
      if (!isApiError(error, 'Network')) throw error;
    }
  }
}

async function passwordOf(scene: ScenarioContext): Promise<unknown> {
  return (await scene.getOrThrow('Secret', 'keystone-db-password'))['data'];
}

/** Advances the etcd revision by writing `changes` times to an unrelated ConfigMap. */
async function advanceRevision(scene: ScenarioContext, changes: number): Promise<void> {
  const metadata = { name: 'time', namespace: scene.namespace };
  await scene.harness.client.create(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata });
  for (let change = 0; change < changes; change += 20) {
    const patches = Array.from({ length: 20 }, (_, index) => ({ data: { change: String(change + index) } }));
    await Promise.all(patches.map((patch) => scene.harness.client.mergePatch(Builtin.ConfigMap, metadata, patch)));
  }
}

async function expectRestoreCounted(operator: OperatorProcess): Promise<void> {
  expect(await (await fetch(`${operator.url}/metrics`)).text()).toMatch(/^openstack_operator_etcd_restores_total 1$/m);
}

async function fetchHealth(operator: OperatorProcess): Promise<string> {
  const response = await fetch(`${operator.url}/healthz`).catch(() => undefined);
  return response === undefined ? 'no response' : `${response.status} ${await response.text()}`;
}
