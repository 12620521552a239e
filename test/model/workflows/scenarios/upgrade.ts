import { Builtin } from '../../../../src/kube/object.ts';
import { testCeph } from '../../../support/ceph.ts';
import { fakeReleaseName, registerFakeRelease } from '../../../support/fake-release.ts';
import { namespace } from '../../../support/test-cluster.ts';
import type { ScenarioAction, WorkflowScenario } from '../scenario.ts';
import { Annotation } from '../../../../src/machines/openstack/operator.ts';
import { optionalSections, kindsWithDatabase } from '../../../support/services.ts';

const workflow = 'Upgrade';
const [oldRelease, newRelease] = ['2025.2', '2026.1'];
const minuteMs = 60_000;

const setRelease =
  (kind: string, release: string): ScenarioAction =>
  (cluster) =>
    cluster.patch(kind, { spec: { release } });

const setOvnImage =
  (image: string | null): ScenarioAction =>
  (cluster) =>
    cluster.patch('OVNNetwork', { spec: { image } });

/** Runs each action ten virtual minutes after the previous one. */
const inSequence =
  (first: ScenarioAction, ...rest: readonly ScenarioAction[]): ScenarioAction =>
  (cluster) => {
    rest.forEach((action, index) => cluster.later(action, (index + 1) * 10 * minuteMs));
    return first(cluster);
  };

/** Upgrades, rolls back and upgrades again. A rejected rollback therefore does not block the end of the scenario. */
function upgradeAndRollback(kind: string, change = setRelease, [from, to] = [oldRelease, newRelease]) {
  const [upgrade, rollback] = [change(kind, to), change(kind, from)];
  return {
    kind,
    workflow,
    title: 'upgrade and rollback',
    specs: { [kind]: { release: from } },
    start: inSequence(upgrade, rollback, upgrade),
    actions: { 'upgrade again': upgrade, 'roll back': inSequence(rollback, upgrade) },
  } satisfies WorkflowScenario;
}

const alwaysActive = (firstState: string) => ({
  [`Idle → ${firstState} without its guard`]: 'The workflow changes only objects that have an outdated image.',
});

/** Adds a request for a release that cannot be reached directly. */
function serviceScenario(kind: string): WorkflowScenario {
  const scenario = upgradeAndRollback(kind);
  // After the upgrade to `newRelease`, the first request is accepted, and some kinds cannot roll it back. The last
  // request lets every kind converge.
  const skipRelease = inSequence(setRelease(kind, '2026.2'), setRelease(kind, newRelease), setRelease(kind, '2026.2'));
  return {
    ...scenario,
    actions: { ...scenario.actions, 'skip a release': skipRelease },
    statusOnlyMutants: alwaysActive('MigratingSchema'),
  };
}

/** Rolls back while Nova's schema migration runs, which is the last moment at which Nova allows it. */
const rollbackDuringNovaMigration = (kind: string): WorkflowScenario => ({
  ...upgradeAndRollback(kind),
  title: "rollback during Nova's schema migration",
  start: (cluster) => {
    cluster.failPods(/nova-db-sync/, 'pod-slow', { runMs: 8 * minuteMs });
    cluster.later(setRelease(kind, oldRelease), 5 * minuteMs);
    return setRelease(kind, newRelease)(cluster);
  },
  actions: { 'upgrade again': setRelease(kind, newRelease) },
});

/** No supported release has a contract migration, so this scenario selects a fictional release by its image tag. */
function contractScenario(kind: string, repository: string): WorkflowScenario {
  const imageOf = (release: string) => `quay.io/openstack.kolla/${repository}:${release}-ubuntu-noble`;
  const setImage =
    (_: string, release: string): ScenarioAction =>
    (cluster) =>
      cluster.patch(kind, { spec: { image: imageOf(release) } });
  const scenario = upgradeAndRollback(kind, setImage, ['2026.2', fakeReleaseName]);
  // The old Pods terminate faster than the image of the rollback is checked.
  const rollBackAtOnce: ScenarioAction = async (cluster) => {
    await cluster.patch(kind, { metadata: { annotations: { [Annotation.skipChecks]: 'image' } } });
    await scenario.actions['roll back'](cluster);
  };
  return {
    ...scenario,
    actions: { ...scenario.actions, 'roll back without the image check': rollBackAtOnce },
    title: 'upgrade with a contract migration',
    setUp: registerFakeRelease,
    specs: { [kind]: { image: imageOf('2026.2') } },
  };
}

const allowPrivilegedPods: ScenarioAction = ({ admin }) => {
  const metadata = { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } };
  return admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata });
};

/** Runs the node agents, which need privileged Pods and labeled nodes, before the scenario starts. */
function withNetworkNodes(scenario: WorkflowScenario): WorkflowScenario {
  const labels = { 'openstack.k8s.io/network': `${namespace}.ovn` };
  return {
    ...scenario,
    nodes: ['a', 'b', 'c'].map((name) => ({ name, labels })),
    settings: { allowPrivileged: true },
    start: inSequence(allowPrivilegedPods, scenario.start),
  };
}

/** Makes Neutron's agents finish their upgrade after the old API Pods have terminated. */
const withSlowAgents = (scenario: WorkflowScenario): WorkflowScenario => ({
  ...scenario,
  title: `${scenario.title} and slow agents`,
  start: (cluster) => {
    cluster.failPods(/metadata-agent/, 'pod-slow', { readyAfterMs: minuteMs });
    return scenario.start(cluster);
  },
});

const stopsFirst = 'The old Glance Pod terminates before its replacement starts.';
const controlPlane = 'OpenStackControlPlane';

/** Makes libvirt finish its upgrade after nova-compute. */
const slowLibvirtScenario: WorkflowScenario = {
  kind: 'Nova',
  workflow,
  title: 'upgrade with a slow libvirt',
  specs: { Nova: { release: oldRelease, virtType: 'kvm' } },
  nodes: [{ name: 'control' }, { name: 'compute', labels: { 'openstack.k8s.io/compute': `${namespace}.nova` } }],
  settings: { allowPrivileged: true },
  start: inSequence(allowPrivilegedPods, (cluster) => {
    cluster.failPods(/libvirt/, 'pod-slow', { readyAfterMs: 2 * minuteMs });
    return setRelease('Nova', newRelease)(cluster);
  }),
  statusOnlyMutants: {
    'Idle → RollingBack removed': 'No Pod has changed yet, and the operator cancels the db-sync Job in any state.',
  },
};

const failureAfterRejectionScenario: WorkflowScenario = {
  kind: controlPlane,
  workflow,
  title: 'failure of a service after a rejected rollback',
  specs: { [controlPlane]: { release: newRelease } },
  start: (cluster) => {
    cluster.later((later) => later.failPods(/-glance-api-/, 'pod-not-ready'), minuteMs);
    cluster.later(setRelease(controlPlane, newRelease), 2 * minuteMs);
    return setRelease(controlPlane, oldRelease)(cluster);
  },
  statusOnlyMutants: {
    'Idle → UpgradingKeystone without its guard': 'The workflow changes only services that have another release.',
  },
};

const refusesInAnyState = { 'Idle → ReleaseRejected removed': 'The workloads refuse the version in any state.' };
const upgradeBroker = setRelease('RabbitMQ', '2026.2');

const brokerScenario: WorkflowScenario = {
  kind: 'RabbitMQ',
  workflow,
  title: 'upgrade through an intermediate version',
  specs: { RabbitMQ: { release: '2025.1' } },
  // The label causes a rollout, which the upgrade must wait for.
  start: (cluster) => cluster.patch('RabbitMQ', { spec: { release: '2026.2', podLabels: { team: 'a' } } }),
  actions: { revert: inSequence(setRelease('RabbitMQ', '2025.1'), upgradeBroker) },
  statusOnlyMutants: { ...alwaysActive('WaitingForMembers'), ...refusesInAnyState },
};

export const upgradeScenarios: readonly WorkflowScenario[] = [
  ...kindsWithDatabase.filter((kind) => kind !== 'Neutron').map(serviceScenario),
  withNetworkNodes(serviceScenario('Neutron')),
  contractScenario('Keystone', 'keystone'),
  {
    ...contractScenario('Glance', 'glance-api'),
    unreachable: { DrainingOldPods: stopsFirst, 'DrainingOldPods → Idle': stopsFirst },
    statusOnlyMutants: { 'DrainingOldPods → ContractingSchema without its guard': stopsFirst },
  },
  contractScenario('Neutron', 'neutron-server'),
  withNetworkNodes(withSlowAgents(contractScenario('Neutron', 'neutron-server'))),
  rollbackDuringNovaMigration('Nova'),
  slowLibvirtScenario,
  { ...withNetworkNodes(upgradeAndRollback('OVNNetwork')), statusOnlyMutants: alwaysActive('UpgradingOVS') },
  {
    kind: 'OVNNetwork',
    workflow,
    title: 'upgrade that skips an LTS version',
    specs: { OVNNetwork: { release: oldRelease } },
    start: inSequence(setOvnImage('quay.io/openstack.kolla/ovn-nb-db-server:26.09'), setOvnImage(null)),
    statusOnlyMutants: refusesInAnyState,
  },
  brokerScenario,
  {
    ...upgradeAndRollback(controlPlane),
    specs: {
      [controlPlane]: {
        release: oldRelease,
        ...optionalSections,
        ceph: testCeph,
      },
    },
  },
  rollbackDuringNovaMigration(controlPlane),
  failureAfterRejectionScenario,
];
