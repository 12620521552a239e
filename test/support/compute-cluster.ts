import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { getStoredRevision } from '../../src/machines/engine/revision.ts';
import { recordAt } from '../../src/tools/sandbox/json.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { outOfServiceTaint } from '../../src/machines/openstack/nodes/recovery-records.ts';
import { cephKeySecrets } from './ceph.ts';
import { type DrainTool, startDrain } from './drain.ts';
import { isReady, namespace, createReadyCluster } from './test-cluster.ts';
import { Annotation, defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

export const computeNodeNames = ['n1', 'n2', 'n3', 'n4'];
export const networkNodeLabel = 'openstack.k8s.io/network';
const labels = { [networkNodeLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
export const computeNodeTaint = { key: 'compute', effect: 'NoSchedule' } as const;
/** Returns a nodeSelector for `node`. The operator does not pass it to DaemonSets, so they run on the compute nodes. */
export const pinToNode = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
export const computeTolerations = [{ key: computeNodeTaint.key, operator: 'Exists' }];
/** Returns the control plane field that gives Nova tolerations, which its drain guards also use. */
export const withNovaTolerations = (tolerations: readonly object[] = computeTolerations) => ({
  overrides: [{ targets: ['nova'], tolerations }],
});
const settings = { ...defaultOperatorConfig, allowPrivileged: true };

export type ComputeCluster = Awaited<ReturnType<typeof startComputeCluster>>;

/**
 * Starts a simulated cluster with a Ready control plane named `c` and four compute nodes by default.
 * Only DaemonSet Pods run on the compute nodes, so losing one affects nothing else.
 */
export async function startComputeCluster(spec: object = {}, nodeNames = computeNodeNames, controlNodes = ['control']) {
  const scheduling = pinToNode('control');
  const sections = {
    ovnNetwork: scheduling,
    neutron: scheduling,
    ...(!('nova' in spec) && { nova: scheduling, ...withNovaTolerations() }),
  };
  const cluster = await createReadyCluster([['OpenStackControlPlane', 'c', { ...sections, ...spec }]], {
    nodes: [
      ...controlNodes.map((name) => ({ name })),
      ...nodeNames.map((name, index) => ({
        name,
        labels,
        taints: [computeNodeTaint],
        ...('ceph' in spec && { address: `10.0.0.${index + 1}` }),
      })),
    ],
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    settings,
    ...('ceph' in spec && { secrets: cephKeySecrets }),
  });
  const { clock, patch, world } = cluster;
  let operator = await cluster.start({ settings });
  const controlPlane = () => cluster.cr('OpenStackControlPlane', 'c');
  const waitFor = (condition: () => boolean) => cluster.waitFor(condition, 1_800_000);
  const podsOf = (daemonSet: string): KubeObject[] =>
    world.api.store
      .list(Builtin.Pod, namespace)
      .filter(({ metadata }) => metadata.ownerReferences?.[0]?.name === daemonSet);
  return {
    ...cluster,
    controlPlane,
    getView: () => operator.view,
    waitFor,
    podsOf,
    change: (changes: object) => patch('OpenStackControlPlane', 'c', { spec: changes }),
    /** Applies a change that the operator holds because of a lasting loss, and approves it. */
    changeWithApproval: async (changes: object) => {
      await patch('OpenStackControlPlane', 'c', { spec: changes });
      const findApproval = () => getStoredRevision(controlPlane()!)?.approval?.value;
      await waitFor(() => findApproval() !== undefined);
      const annotations = { [Annotation.approveChange]: findApproval() };
      await patch('OpenStackControlPlane', 'c', { metadata: { annotations } });
    },
    rotate: (kind: string, name: string, target: string) =>
      patch(kind, name, { metadata: { annotations: { [Annotation.rotate]: `${target}=${clock.now()}` } } }),
    /** Returns the nodes where the DaemonSet has a ready, up-to-date Pod. */
    updatedNodes: (daemonSet: string): string[] => {
      const generation = templateGeneration(cluster.get(Builtin.DaemonSet, daemonSet));
      return podsOf(daemonSet)
        .filter((pod) => isReady(pod) && String(pod.metadata.labels?.['pod-template-generation']) === generation)
        .map(nodeOf)
        .sort();
    },
    drain: (name: string, tool?: DrainTool) => startDrain(world.api, name, tool),
    /** Makes a node unreachable. Returns a function that restores it. */
    loseNode: (name: string) => {
      world.faults.inject(`node-lost:${name}`);
      return () => void world.faults.clear(`node-lost:${name}`);
    },
    /** Keeps the compute Pods on these nodes from being ready. Returns a function that ends the fault. */
    breakCompute: (...nodes: string[]) =>
      world.overridePodBehavior(
        (pod) => pod.metadata.labels?.[Label.component] === 'compute-node' && nodes.includes(nodeOf(pod)),
        {
          neverReady: true,
        },
      ),
    /** Like `breakCompute`, for the Pods of any one DaemonSet. */
    breakAgent: (daemonSet: string, ...nodes: string[]) =>
      world.overridePodBehavior(
        (pod) => pod.metadata.ownerReferences?.[0]?.name === daemonSet && nodes.includes(nodeOf(pod)),
        { neverReady: true },
      ),
    /** Stops the operator while `run` executes, for example to let many days pass. */
    withOperatorStopped: async (run: () => Promise<unknown>, newSettings = settings) => {
      operator.kill();
      await run();
      operator = await cluster.start({ settings: newSettings });
    },
  };
}

/** Adds or removes the taint with which an administrator declares that a node is powered off. */
export async function setOutOfService(admin: KubeClient, name: string, isSet = true): Promise<void> {
  const { spec } = await admin.get(Builtin.Node, { name });
  const others = (spec?.taints ?? []).filter(({ key }) => key !== outOfServiceTaint);
  const taints = isSet ? [...others, { key: outOfServiceTaint, value: 'nodeshutdown', effect: 'NoExecute' }] : others;
  await admin.mergePatch(Builtin.Node, { name }, { spec: { taints } });
}

export function nodeOf(pod: KubeObject): string {
  return String(recordAt(pod, 'spec')['nodeName']);
}

/** Returns the generation of a DaemonSet's Pod template. The API server increments it on each template change. */
export function templateGeneration(daemonSet: KubeObject | undefined): string | undefined {
  return daemonSet?.metadata.annotations?.['deprecated.daemonset.template.generation'];
}
