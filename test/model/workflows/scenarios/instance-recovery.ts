import { Builtin } from '../../../../src/kube/object.ts';
import { testCeph } from '../../../support/ceph.ts';
import { setOutOfService } from '../../../support/compute-cluster.ts';
import type { ScenarioCluster, WorkflowScenario } from '../scenario.ts';

const minutes = 60_000;
const labels = { 'openstack.k8s.io/compute': 'default.nova', 'openstack.k8s.io/network': 'default.ovn' };
const taints = [{ key: 'compute', effect: 'NoSchedule' }] as const;

const annotate = (cluster: ScenarioCluster, name: string, annotations: object) =>
  cluster.admin.mergePatch(Builtin.Node, { name }, { metadata: { annotations } });

/** The node returns after ten minutes, and loses the taint after fifteen. */
async function powerOff(cluster: ScenarioCluster, ...names: string[]): Promise<void> {
  for (const name of names) cluster.loseNode(name);
  for (const name of names) {
    await annotate(cluster, name, { 'sim/instances': '2' });
    await setOutOfService(cluster.admin, name);
    cluster.later((later) => setOutOfService(later.admin, name, false), 15 * minutes);
  }
}

/** An overlap uses the longer list of nodes, so this one includes the nodes of Nova's other scenarios. */
const setup = {
  kind: 'Nova',
  workflow: 'InstanceRecovery',
  specs: { Nova: { virtType: 'kvm', ceph: testCeph, rbd: {} } },
  nodes: [{ name: 'control' }, ...['a', 'b', 'c', 'compute'].map((name) => ({ name, labels, taints }))],
  settings: { allowPrivileged: true },
  namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
} as const;

const statusOnlyMutants = Object.fromEntries(
  [
    'Idle → Held',
    'Idle → Evacuating',
    'Evacuating → Unconfirmed',
    'Evacuating → Blocked',
    'Evacuating → Recovered',
    'Recovered → Cleaning',
    'Cleaning → Returned',
    'Returned → Releasing',
  ].flatMap((transition) =>
    ['removed', 'without its guard'].map((mutation) => [
      `${transition} ${mutation}`,
      'The phase of each host selects the work. The state only summarizes these phases.',
    ]),
  ),
);

export const instanceRecoveryScenarios: readonly WorkflowScenario[] = [
  {
    ...setup,
    title: 'power failure of a compute node',
    start: (cluster) => powerOff(cluster, 'a'),
    actions: {
      'the node fails again': (cluster) => cluster.loseNode('a'),
      'the other nodes are full': (cluster) =>
        Promise.all(['b', 'c', 'compute'].map((name) => annotate(cluster, name, { 'sim/capacity': '0' }))),
      'the Job fails': (cluster) => cluster.failPods(/instance-recovery/, 'job-fail'),
    },
    statusOnlyMutants,
  },
  {
    ...setup,
    title: 'power failure of a compute node with local disks',
    specs: { Nova: { virtType: 'kvm' } },
    start: (cluster) => powerOff(cluster, 'a'),
  },
  { ...setup, title: 'power failure of two compute nodes', start: (cluster) => powerOff(cluster, 'a', 'b') },
];
