/**
 * `node bench/node-growth.ts` counts the reconciles while a cloud on the simulated cluster grows from 0 to 100 compute
 * nodes. The count does not depend on the host. `--nodes N` sets another size, and `--interval MS` the time between two
 * new nodes. `--checkout DIR` measures another version.
 */
import { resolve } from 'node:path';
import { Builtin } from '../src/kube/object.ts';
import { INSTANT_DELAYS } from '../src/tools/sandbox/nodes/delays.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';

const { values } = parseScriptArgs({
  options: {
    checkout: { type: 'string', default: '.' },
    nodes: { type: 'string', default: '100' },
    interval: { type: 'string', default: '100' },
  },
});

const load = (path: string) => import(resolve(values.checkout, path));
const { createTestCluster, isReady, namespace }: typeof import('../src/testing/test-cluster.ts') =
  await load('src/testing/test-cluster.ts');
const { kinds }: typeof import('../src/machines/index.ts') = await load('src/machines/index.ts');
const { defaultOperatorConfig }: typeof import('../src/machines/openstack/operator.ts') = await load(
  'src/machines/openstack/operator.ts',
);
// Random delays would change with each use of the generator, and thereby change the counts.
const delays = Object.fromEntries(Object.entries(INSTANT_DELAYS).map(([name, [, max]]) => [name, [max, max]]));
const { world, admin, clock, start, apply, cr } = await createTestCluster({ kinds, delays });
const reconciles = new Map<string, number>();
const operator = await start({
  settings: { ...defaultOperatorConfig, allowPrivileged: true },
  hooks: { onReconcile: (kind) => reconciles.set(kind, (reconciles.get(kind) ?? 0) + 1) },
});

/** Waits until the cloud is Ready with a drain guard for each node, and the delayed status writes are done. */
async function settle(nodes: number): Promise<void> {
  const countGuards = (): number =>
    world.api.store.list(Builtin.Deployment, namespace).filter(({ metadata }) => metadata.name.includes('guard'))
      .length;
  if (!(await clock.advanceUntil(() => isReady(cr('OpenStackControlPlane', 'cloud')) && countGuards() === nodes)))
    throw new Error(`the cloud did not become Ready with ${nodes} nodes`);
  await clock.advance(10_000);
}

const privileged = { 'pod-security.kubernetes.io/enforce': 'privileged' };
await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels: privileged } });
await apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {} });
await settle(0);
reconciles.clear();
for (let index = 0; index < Number(values.nodes); index++) {
  const name = `hypervisor-${index}`;
  const labels = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    'openstack.k8s.io/network': `${namespace}.cloud-ovn`,
    'openstack.k8s.io/compute': `${namespace}.cloud-nova`,
  };
  await admin.create(Builtin.Node, { apiVersion: 'v1', kind: 'Node', metadata: { name, labels } });
  await clock.advance(Number(values.interval));
}
await settle(Number(values.nodes));
for (const [kind, count] of reconciles) console.log(`${kind}: ${count}`);
console.log(`total: ${reconciles.values().reduce((sum, count) => sum + count, 0)} reconciles`);
operator.kill();
world.stop();
