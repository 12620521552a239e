import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { type Bench, Scene } from '../scenarios/bench.ts';
import { EtcdCopy } from '../support/etcd-copy.ts';
import { startRealCluster, type RealCluster } from '../support/real-cluster.ts';
import { apiBench } from './api-bench.ts';
import { OperatorProcess, requests } from './operator.ts';

let cluster: RealCluster;

// A cluster of its own: what else is on it goes back in time as well.
beforeAll(() => {
  cluster = startRealCluster('test-rewind', { nodes: 1 });
  process.env['TEST_KUBECONFIG'] = cluster.kubeconfig;
  process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
  process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
});

afterAll(() => cluster?.stop());

const rows = [
  { anew: 'everything', leaderElect: false },
  { anew: 'etcd', leaderElect: true },
] as const;

describe('etcd that is put back to a copy under a running operator', () => {
  it.each(rows)(
    'is noticed, and what is wished then comes about by itself: started anew $anew, a Lease $leaderElect',
    async ({ anew, leaderElect }) => {
      const bench = await apiBench(new OperatorProcess(['src/main.ts'], { leaderElect }));
      try {
        const scene = new Scene(bench, await bench.namespace());
        for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
        await scene.ready('Keystone', 'keystone');
        await scene.ready('Memcached', 'memcached');
        const before = await passwordOf(scene);
        const copy = new EtcdCopy(cluster);

        await scene.patch('Keystone', 'keystone', {
          spec: { replicas: 2 },
          metadata: { annotations: { [Annotation.rotate]: 'db-password=undone' } },
        });
        await scene.create('Memcached', 'undone');
        await scene.until('the password is another', async () => (await passwordOf(scene)) !== before);
        await scene.ready('Keystone', 'keystone');
        await scene.ready('Memcached', 'undone');
        await moveOn(scene, 1_000);

        await copy.putBack(anew);
        if (anew === 'etcd') {
          await scene.until('health tells what to do', async () =>
            (await health(bench.operator)).includes('kube-apiserver'),
          );
          await isCounted(bench.operator);
          const count = requests().length;
          await bench.rest(5);
          expect(requests().length - count).toBeLessThan(10);
          copy.stop();
          copy.start();
        }
        await answers(bench);
        await scene.patch('Keystone', 'keystone', {
          spec: { replicas: 3 },
          metadata: { annotations: { [Annotation.rotate]: 'db-password=again' } },
        });
        await scene.until('the password is another', async () => (await passwordOf(scene)) !== before);
        await scene.ready('Keystone', 'keystone');
        expect((await scene.need('Deployment', 'keystone-api'))['spec']).toMatchObject({ replicas: 3 });
        await scene.until('health is well', async () => (await health(bench.operator)).startsWith('200 '));
        expect(await scene.get('Memcached', 'undone')).toBeUndefined();
        if (anew === 'everything') await isCounted(bench.operator);
      } finally {
        await bench.end();
      }
    },
  );
});

/** The connections of before are gone, and one does not know it until it is used. */
async function answers({ client }: Bench): Promise<void> {
  for (;;) {
    try {
      await client.get(Builtin.Namespace, { name: 'default' });
      return;
    } catch (error) {
      if (!isApiError(error, 'Network')) throw error;
    }
  }
}

async function passwordOf(scene: Scene): Promise<unknown> {
  return (await scene.need('Secret', 'keystone-db-password'))['data'];
}

/** So many changes of the cluster that have nothing to do with us. */
async function moveOn(scene: Scene, changes: number): Promise<void> {
  const metadata = { name: 'time', namespace: scene.namespace };
  await scene.bench.client.create(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata });
  for (let change = 0; change < changes; change += 20) {
    const some = Array.from({ length: 20 }, (_, index) => ({ data: { change: String(change + index) } }));
    await Promise.all(some.map((patch) => scene.bench.client.mergePatch(Builtin.ConfigMap, metadata, patch)));
  }
}

async function isCounted(operator: OperatorProcess): Promise<void> {
  expect(await (await fetch(`${operator.url}/metrics`)).text()).toMatch(/^openstack_operator_etcd_restores_total 1$/m);
}

async function health(operator: OperatorProcess): Promise<string> {
  const answer = await fetch(`${operator.url}/healthz`).catch(() => undefined);
  return answer === undefined ? 'no answer' : `${answer.status} ${await answer.text()}`;
}
