import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { ScenarioContext } from '../scenarios/harness.ts';
import { startApiServerHarness } from './harness.ts';
import { OperatorProcess } from './operator.ts';
import { MANAGED_BY } from '../../src/machines/openstack/operator.ts';

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;

const manifest = readFileSync('config/operator/deployment.yaml', 'utf8');
const [, heapLimitFlag] = /value: (--max-old-space-size=\d+)/.exec(manifest) ?? [];
if (heapLimitFlag === undefined) throw new Error('The Deployment of the operator does not set a heap limit');

beforeAll(
  async () => (harness = await startApiServerHarness(new OperatorProcess([heapLimitFlag, 'src/entry/operator.ts']))),
);
afterAll(() => harness?.end());

it('reconciles within the heap limit of its manifest when a namespace has 120 MB of Secrets with its label', async () => {
  const namespace = await harness.createNamespace();
  const labels = { [Label.managedBy]: MANAGED_BY };
  const data = { large: 'A'.repeat(1_000_000) };
  for (let index = 0; index < 120; index++) {
    const metadata = { name: `large-${index}`, namespace, labels };
    await harness.client.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  }
  await harness.crashOperator();
  const scene = new ScenarioContext(harness, await harness.createNamespace());
  await scene.create('Memcached', 'memcached');
  await scene.waitForReady('Memcached', 'memcached');
  await harness.client.delete(Builtin.Namespace, { name: namespace });
});
