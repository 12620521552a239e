import { expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { hasAnyPodStarted } from '../pods/pods.ts';
import { clusteredSpecByKind } from '../../../../test/support/clustered-specs.ts';
import { ReplicationModel } from '../../../../test/support/replication-model.ts';
import { createTestCluster, namespace } from '../../../../test/support/test-cluster.ts';

it('does not start a blocked member when the readiness of the other members changes', async () => {
  const cluster = await createTestCluster({ delays: 'realistic' });
  const model = new ReplicationModel(cluster, 'c');
  await cluster.start();
  await cluster.apply('MariaDB', 'c', { ...clusteredSpecByKind['MariaDB']!(3), spread: 'Preferred' });
  await model.run(60);
  model.block('c-0');
  await cluster.admin.delete(Builtin.Pod, { namespace, name: 'c-0' });
  await model.run(30);
  model.stop('c-1');
  await model.run(30);
  expect(hasAnyPodStarted([cluster.get(Builtin.Pod, 'c-0')!])).toBe(false);
});
