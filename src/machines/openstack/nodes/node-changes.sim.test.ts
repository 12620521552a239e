import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  networkNodeLabel,
  nodeOf,
  startComputeCluster,
  type ComputeCluster,
} from '../../../../test/support/compute-cluster.ts';
import { namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { readStoredStatus } from '../../engine/status/stored-status.ts';
import { kinds } from '../../index.ts';

let cloud: ComputeCluster;
/** The messages of all Degraded statuses that the operator has written. */
let faults: Set<string | undefined>;

const compute = 'c-nova-compute';
const states = () =>
  [cloud.cr('Neutron', 'c-neutron'), cloud.cr('Nova', 'c-nova'), cloud.controlPlane()].map((cr) => cr?.status?.state);
const label = (name: string, labels: object) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });
const add = (name: string) =>
  label(name, { [networkNodeLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` });
const remove = (name: string) => label(name, { [networkNodeLabel]: null, 'openstack.k8s.io/compute': null });

async function waitForNodes(nodes: string, daemonSet = compute): Promise<void> {
  await cloud.waitFor(() => cloud.updatedNodes(daemonSet).join(' ') === nodes);
  await cloud.clock.advance(120_000);
  expect(states()).toEqual(['Ready', 'Ready', 'Ready']);
}

beforeEach(async () => {
  cloud = await startComputeCluster();
  faults = new Set();
  const { store } = cloud.world.api;
  for (const { type } of kinds) {
    store.subscribe(type, ({ object }) => {
      const status = readStoredStatus(object);
      if (status?.state === 'Degraded') faults.add(status.waitingFor);
    });
  }
  const existing = new Set(store.list(Builtin.Pod).map(({ metadata }) => metadata.uid));
  cloud.world.overridePodBehavior(
    ({ metadata }) => !existing.has(metadata.uid) && metadata.ownerReferences?.[0]?.kind === 'DaemonSet',
    { readyAfterMs: 60_000 },
  );
  await remove('n4');
  await waitForNodes('n1 n2 n3');
});
afterEach(() => cloud.stop());

it('reports the removal, replacement and addition of a compute node as planned, also after a restart', async () => {
  await cloud.withOperatorStopped(() => Promise.all([add('n4'), remove('n3')]));
  await waitForNodes('n1 n2 n4');
  await add('n3');
  await cloud.clock.advance(30_000);
  expect(states()).toEqual(['Progressing', 'Progressing', 'Progressing']);
  await waitForNodes('n1 n2 n3 n4');
  expect([...faults]).toEqual([]);
});

it('reports the first gateway node, its conversion to a compute node and its removal as planned', async () => {
  const networkMappings = [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }];
  const selector = { matchLabels: { role: 'gw' } };
  await cloud.change({
    ovnNetwork: { openVSwitchUpdateStrategy: 'OnDelete' },
    nodeGroups: [{ name: 'gw', selector, roles: ['gateway'], networkMappings }],
  });
  await cloud.clock.advance(1_200_000);
  await label('n4', { role: 'gw' });
  await add('n4');
  await waitForNodes('n4', 'c-ovn-controller-gw');
  await label('n4', { role: null });
  await waitForNodes('n1 n2 n3 n4');
  await remove('n4');
  await waitForNodes('n1 n2 n3');
  expect([...faults]).toEqual([]);
});

it('reports a new node as Degraded once its Pod has been unready for 10 minutes', async () => {
  cloud.breakCompute('n4');
  await add('n4');
  await cloud.clock.advance(540_000);
  expect([...faults]).toEqual([]);
  await cloud.clock.advance(90_000);
  expect(states()).toEqual(['Ready', 'Degraded', 'Degraded']);
});

it.each<[string, () => Promise<unknown>]>([
  [
    'a crash on a new node',
    () => {
      cloud.world.overridePodBehavior((pod) => pod.metadata.name.startsWith(compute) && nodeOf(pod) === 'n4', {
        crash: true,
      });
      return add('n4');
    },
  ],
  [
    'an unready Pod on another node while a node is added',
    () => {
      cloud.breakCompute('n1');
      return add('n4');
    },
  ],
  ['a deleted Pod', () => cloud.admin.delete(Builtin.Pod, cloud.podsOf(compute)[0]!.metadata)],
])('reports %s as Degraded', async (_, cause) => {
  await cause();
  await cloud.clock.advance(45_000);
  expect(states().slice(1)).toEqual(['Degraded', 'Degraded']);
});
