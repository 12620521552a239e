import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { Label, MANAGED_BY } from '../../src/machines/engine/annotations.ts';
import { Scene } from '../scenarios/bench.ts';
import { apiBench } from './api-bench.ts';
import { OperatorProcess } from './operator.ts';

let bench: Awaited<ReturnType<typeof apiBench>>;

const manifest = readFileSync('config/operator/deployment.yaml', 'utf8');
const [, heap] = /value: (--max-old-space-size=\d+)/.exec(manifest) ?? [];
if (heap === undefined) throw new Error('The Deployment of the operator does not set a heap limit');

beforeAll(async () => (bench = await apiBench(new OperatorProcess([heap, 'src/main.ts']))));
afterAll(() => bench?.end());

it('reconciles within the heap limit of its manifest when a namespace has 120 MB of Secrets with its label', async () => {
  const namespace = await bench.namespace();
  const labels = { [Label.managedBy]: MANAGED_BY };
  const data = { large: 'A'.repeat(1_000_000) };
  for (let index = 0; index < 120; index++) {
    const metadata = { name: `large-${index}`, namespace, labels };
    await bench.client.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  }
  await bench.crash();
  const scene = new Scene(bench, await bench.namespace());
  await scene.create('Memcached', 'memcached');
  await scene.ready('Memcached', 'memcached');
  await bench.client.delete(Builtin.Namespace, { name: namespace });
});
