/**
 * Deploys the samples in the simulated cluster and prints every object after all resources are Ready. The clock is
 * virtual and the random seed is fixed, so two versions with the same behavior produce identical output. Compare them
 * with `node bench/objects.ts | sha256sum`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../src/kube/object.ts';
import { isReady, namespace, createTestCluster } from '../test/support/test-cluster.ts';

const samples = ['controlplane-larger', 'mariadb', 'memcached', 'keystone', 'barbican'];
const cloud = await createTestCluster();
await cloud.start();
const applied: [string, string][] = [];
for (const sample of samples) {
  const text = readFileSync(join(import.meta.dirname, '..', 'samples', `${sample}.yaml`), 'utf8');
  for (const document of parseAllDocuments(text)) {
    const { kind, metadata, spec } = document.toJS() as KubeObject & { spec: object };
    await cloud.apply(kind, metadata.name, spec);
    applied.push([kind, metadata.name]);
  }
}
const isEverythingReady = (): boolean => applied.every(([kind, name]) => isReady(cloud.cr(kind, name)));
if (!(await cloud.clock.advanceUntil(isEverythingReady, 3_600_000)))
  throw new Error('some resources are not Ready after one hour');
await cloud.clock.advance(600_000);
const objects = cloud.world.api.store.listNamespace(namespace).map(({ object }) => object);
process.stdout.write(`${JSON.stringify(objects, undefined, 1)}\n`, () => process.exit());
