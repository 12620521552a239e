/** A simulated site with gateways, compute nodes, Ceph, public endpoints and a network policy. */
import { onTestFinished } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { readClusterCopy } from '../../src/tools/plan/cluster-copy.ts';
import { withRemovals } from '../../src/tools/plan/manifests.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { cephKeySecrets, testCeph } from './ceph.ts';
import { createReadyCluster, namespace } from './test-cluster.ts';

const kind = 'OpenStackControlPlane';
const settings = { ...defaultOperatorConfig, allowPrivileged: true };
const network = { 'openstack.k8s.io/network': `${namespace}.c-ovn` };
const compute = { ...network, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
const taints = [{ key: 'dedicated', effect: 'NoSchedule' }] as const;
const nodes = [
  { name: 'control', address: '10.0.0.1' },
  ...['a', 'b', 'b'].flatMap((rack, index) => [
    { name: `gw${index}`, address: `10.0.1.${index + 1}`, taints, labels: { ...network, role: 'gateway', rack } },
    { name: `hv${index}`, address: `10.0.2.${index + 1}`, taints, labels: { ...compute, role: 'compute', rack } },
  ]),
];

export const gatewayGroup = {
  name: 'gateways',
  selector: { matchLabels: { role: 'gateway' } },
  roles: ['gateway'],
  networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }],
};
export const computeGroup = {
  name: 'compute',
  selector: { matchLabels: { role: 'compute' } },
  roles: ['compute'],
  networkMappings: [{ providerNetwork: 'vlans', bridge: 'br-vlan', interface: 'eth1' }],
};
/** Nodes that no group selects run no instances. */
export const defaultGroup = { name: 'default', roles: [] };

const siteSpec = {
  ovnNetwork: {},
  neutron: { providerNetworks: [{ name: 'physnet1' }, { name: 'vlans' }] },
  nodeGroups: [gatewayGroup, computeGroup, defaultGroup],
  ceph: testCeph,
  glance: { rbd: {} },
  nova: { rbd: {} },
  cinder: { deletionPolicy: 'Delete' },
  networkPolicy: { nodeCIDRs: ['10.0.1.0/24', '10.0.2.0/24'] },
  endpoints: {
    public: {
      domains: ['example.org', 'example.net'],
      ingress: { backendTLS: false, waitForAddress: false, waitForCertificate: false },
    },
  },
};

/** Starts an operator on a copy of the deployed site, whose control plane is `c`. Both stop when the test ends. */
export async function startSite() {
  const cluster = await createReadyCluster([[kind, 'c', siteSpec]], {
    nodes,
    settings,
    secrets: cephKeySecrets,
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  });
  const { admin, clock, world } = cluster;
  await cluster.start({ settings });
  onTestFinished(cluster.stop);
  const controlPlane = () => cluster.cr(kind, 'c')!;
  const toPatch = (spec: object, annotations: Record<string, string>): KubeObject => {
    const { apiVersion } = controlPlane();
    return { apiVersion, kind, metadata: { namespace, name: 'c', annotations }, spec };
  };
  const originalSpec = controlPlane()['spec'];
  let changes = 0;
  world.api.store.subscribe(undefined, ({ type, object, previous }) => {
    if (!['Lease', 'Event'].includes(object.kind) && (type !== 'MODIFIED' || object['spec'] !== previous?.['spec']))
      changes++;
  });
  /** Runs until no object has been created, deleted or given a new spec for longer than the operator's polls. */
  const settle = async (): Promise<void> => {
    for (let seen = -1; seen !== changes; await clock.advance(130_000)) seen = changes;
  };
  const apply = async (spec: object, annotations: Record<string, string> = {}): Promise<void> => {
    await admin.mergePatch(cluster.typeOf(kind), { namespace, name: 'c' }, toPatch(spec, annotations));
    await settle();
  };
  return {
    ...cluster,
    controlPlane,
    settle,
    /** Plans a merge patch of the control plane's spec. */
    plan: async (spec: object, annotations: Record<string, string> = {}) => {
      const options = { namespace, operatorNamespace: 'operator', settings, time: clock.now() };
      const copy = await readClusterCopy(admin, kinds, options);
      return await createPlan(kinds, { copy, changes: [{ verb: 'patch', object: toPatch(spec, annotations) }] });
    },
    /** Applies such a patch, and runs the operator until it is idle. */
    apply,
    revert: () => apply(withRemovals(controlPlane()['spec'], originalSpec) as object),
  };
}
