import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { isReady, createTestCluster } from '../../test/support/test-cluster.ts';
import { Builtin, type ResourceType, type Workload } from '../kube/object.ts';
import { parseQuantity } from '../kube/quantity.ts';

interface ContainerRequests {
  readonly container: string;
  readonly cpu: string;
  readonly memory: string;
}

/** Returns the resource requests of the long-running containers in the minimal control plane. */
async function collectRequests(): Promise<ContainerRequests[]> {
  const cloud = await createTestCluster();
  const operator = await cloud.start();
  const sample = parse(await readFile('samples/controlplane-minimal.yaml', 'utf8')) as { spec: object };
  await cloud.apply('OpenStackControlPlane', 'cloud', sample.spec);
  expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('OpenStackControlPlane', 'cloud')), 1_200_000)).toBe(
    true,
  );
  const types: ResourceType<Workload>[] = [Builtin.Deployment, Builtin.StatefulSet];
  const workloads = await Promise.all(types.map(async (type) => (await cloud.admin.list(type)).items));
  operator.kill();
  cloud.world.stop();
  return workloads.flat().flatMap(({ metadata, spec }) => {
    return (spec?.template.spec?.containers ?? []).map(({ resources }) => ({
      container: metadata.name.replace('cloud-', ''),
      cpu: resources?.requests?.['cpu'] ?? 'nothing',
      memory: resources?.requests?.['memory'] ?? 'nothing',
    }));
  });
}

it('the minimal control plane requests at most 2 CPUs and 4 GiB, as documented in docs/configure/resources.md', async () => {
  const rows = await collectRequests();
  const sum = (resource: 'cpu' | 'memory'): number =>
    rows.reduce((total, row) => total + (parseQuantity(row[resource]) ?? NaN), 0);
  expect(sum('cpu')).toBeLessThanOrEqual(2);
  expect(sum('memory')).toBeLessThanOrEqual(4 * 2 ** 30);
  const text = await readFile('docs/configure/resources.md', 'utf8');
  const documented = [...text.matchAll(/^\| `([a-z-]+)` +\| (\w+) +\| (\w+) +\|/gm)].map(
    ([, container = '', cpu = '', memory = '']) => ({ container, cpu, memory }),
  );
  const byName = (a: ContainerRequests, b: ContainerRequests): number => a.container.localeCompare(b.container);
  expect(documented.toSorted(byName)).toEqual(rows.toSorted(byName));
  expect(text).toContain(`${sum('cpu').toFixed(2)} CPU`);
  expect(text).toContain(`${(sum('memory') / 2 ** 30).toFixed(2)} GiB`);
});
