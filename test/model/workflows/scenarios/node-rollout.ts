import { Builtin } from '../../../../src/kube/object.ts';
import { networkNodeLabel, nodeOf } from '../../../support/compute-cluster.ts';
import { isReady, namespace } from '../../../support/test-cluster.ts';
import type { ScenarioAction, WorkflowScenario } from '../scenario.ts';

const selecting = (...values: string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }],
});

/** Returns the setup for the agents of a kind. The scenario of `NodeMaintenance` needs the node `compute`. */
export function withNodes(kind: string) {
  const labels =
    kind === 'Nova'
      ? { 'openstack.k8s.io/compute': `${namespace}.nova` }
      : { [networkNodeLabel]: `${namespace}.${kind === 'Neutron' ? 'ovn' : 'ovnnetwork'}` };
  return {
    kind,
    nodes: [{ name: 'control' }, ...['a', 'b', 'compute'].map((name) => ({ name, labels }))],
    settings: { allowPrivileged: true },
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  };
}

const change =
  (kind: string, spec: object): ScenarioAction =>
  (cluster) =>
    cluster.patch(kind, { spec });
const setLabel = (kind: string, team: string | null) => change(kind, { podLabels: { team } });

/** Loses the node that has the newest Pod of a DaemonSet. */
const loseCanary: ScenarioAction = (cluster) => {
  const [canary] = cluster
    .list(Builtin.Pod)
    .filter((pod) => pod.metadata.ownerReferences?.[0]?.kind === 'DaemonSet' && isReady(pod))
    .toSorted((a, b) => Date.parse(b.metadata.creationTimestamp!) - Date.parse(a.metadata.creationTimestamp!));
  cluster.loseNode(nodeOf(canary!));
};

const sameHolds = 'Both states pause a DaemonSet until its own canary has passed.';
const nothingToHold = 'The state has nothing to pause or hold without a rollout.';

function podChangeScenario(kind: string, specs: Record<string, object> = {}): WorkflowScenario {
  return {
    ...withNodes(kind),
    workflow: 'NodeRollout',
    title: 'change of the node Pods',
    specs,
    start: setLabel(kind, 'a'),
    actions: { revert: setLabel(kind, null), 'the canary is lost': loseCanary },
    statusOnlyMutants: {
      'Idle → MovingNodes without its guard': nothingToHold,
      'Idle → UpdatingCanary without its guard': nothingToHold,
      'UpdatingCanary → VerifyingCanary removed': sameHolds,
      'VerifyingCanary → UpdatingNodes removed': nothingToHold,
    },
  };
}

/** The canary of the group `default` is lost before the second group and the other agent have started. */
function nodeGroupScenarios(kind: string, spec: object = {}): WorkflowScenario[] {
  const common = { ...withNodes(kind), workflow: 'NodeRollout', specs: { [kind]: spec } };
  const rack = (...nodes: string[]) => ({ name: 'rack', selector: selecting(...nodes) });
  const resources = { requests: { memory: '1Gi' } };
  return [
    podChangeScenario(kind, common.specs),
    {
      ...common,
      title: 'change of a new node group',
      start: (cluster) => {
        cluster.later(change(kind, { nodeGroups: [{ ...rack('a', 'b'), resources }] }), 40_000);
        return change(kind, { nodeGroups: [rack('a', 'b')] })(cluster);
      },
    },
    {
      ...common,
      title: 'change of two node groups',
      specs: { [kind]: { ...spec, nodeGroups: [rack('compute')] } },
      start: (cluster) => {
        cluster.later(loseCanary, 50_000);
        cluster.later(setLabel(kind, 'a'), 90_000);
        const nodeGroups = [{ name: 'default' }, rack('compute')].map((group) => ({ ...group, resources }));
        return change(kind, { nodeGroups })(cluster);
      },
    },
  ];
}

const noGroups = 'The metadata agent has no node groups.';
const oneDaemonSet = 'Neutron has no other DaemonSet to hold.';
const neutronScenario = podChangeScenario('Neutron');
const gateways = {
  name: 'gateways',
  gateway: true,
  selector: selecting('a', 'b', 'compute'),
  networkMappings: [{ providerNetwork: 'public', bridge: 'br-ex', interface: 'eth1' }],
};
const withGateways = {
  ...withNodes('OVNNetwork'),
  workflow: 'GatewayRollout',
  specs: { OVNNetwork: { nodeGroups: [gateways] } },
};

export const rolloutScenarios: readonly WorkflowScenario[] = [
  ...nodeGroupScenarios('OVNNetwork'),
  ...nodeGroupScenarios('Nova', { virtType: 'kvm' }),
  {
    ...neutronScenario,
    unreachable: { MovingNodes: noGroups, 'Idle → MovingNodes': noGroups, 'MovingNodes → Idle': noGroups },
    statusOnlyMutants: {
      ...neutronScenario.statusOnlyMutants,
      'Idle → Stopped removed': oneDaemonSet,
      'Idle → Stopped without its guard': oneDaemonSet,
      'Idle → MovingNodes removed': noGroups,
    },
  },
  {
    ...withGateways,
    title: 'change of both agents',
    start: setLabel('OVNNetwork', 'gateways'),
    actions: { revert: setLabel('OVNNetwork', null) },
    statusOnlyMutants: { 'Idle → WaitingForGateways without its guard': nothingToHold },
  },
  {
    ...withGateways,
    title: 'changes while Open vSwitch fails',
    start: (cluster) => {
      cluster.failPods(/-ovs-/, 'pod-not-ready');
      cluster.later(change('OVNNetwork', { nodeGroups: [{ ...gateways, availabilityZone: 'a' }] }), 30_000);
      cluster.later(change('OVNNetwork', { nodeGroups: [gateways] }), 60_000);
      cluster.later(setLabel('OVNNetwork', 'gateways'), 180_000);
    },
  },
];
