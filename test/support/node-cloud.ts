import { expect } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Annotation, Label } from '../../src/machines/engine/annotations.ts';
import { defaultSettings } from '../../src/machines/engine/settings.ts';
import { recordAt } from '../../src/sandbox/json.ts';
import { conditionOf, isReady, namespace, readyCloud } from './cloud.ts';

export const computeNodes = ['n1', 'n2', 'n3', 'n4'];
export const networkLabel = 'openstack.k8s.io/network';
const labels = { [networkLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
export const taint = { key: 'compute', effect: 'NoSchedule' } as const;
/** Pins a service to one node. Its DaemonSets use the tolerations and ignore the nodeSelector. */
export const placement = (node: string) => ({
  nodeSelector: { 'kubernetes.io/hostname': node },
  tolerations: [{ key: taint.key, operator: 'Exists' }],
});
const settings = { ...defaultSettings, allowPrivileged: true };

export type NodeCloud = Awaited<ReturnType<typeof nodeCloud>>;

/**
 * Starts the Ready control plane `c` with four compute nodes on the simulated cluster. Everything but the DaemonSets runs
 * on a fifth node, so losing a compute node affects only DaemonSet Pods.
 */
export async function nodeCloud(spec: object = {}) {
  const block = placement('control');
  const blocks = { ovnNetwork: block, neutron: block, nova: block };
  const cloud = await readyCloud([['OpenStackControlPlane', 'c', { ...blocks, ...spec }]], {
    nodes: [{ name: 'control' }, ...computeNodes.map((name) => ({ name, labels, taints: [taint] }))],
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    settings,
  });
  const { admin, clock, world } = cloud;
  const operator = await cloud.start({ settings });
  const controlPlane = () => cloud.cr('OpenStackControlPlane', 'c');
  const until = async (holds: () => boolean): Promise<void> => {
    const hasHeld = await clock.until(holds, 1_800_000);
    expect(hasHeld, conditionOf(controlPlane(), 'Ready')?.message).toBe(true);
  };
  const patch = (kind: string, name: string, body: object) =>
    admin.mergePatch(cloud.typeOf(kind), { namespace, name }, body);
  const podsOf = (daemonSet: string): KubeObject[] =>
    world.api.store
      .list(Builtin.Pod, namespace)
      .filter(({ metadata }) => metadata.ownerReferences?.[0]?.name === daemonSet);
  return {
    ...cloud,
    controlPlane,
    until,
    patch,
    podsOf,
    change: (changes: object) => patch('OpenStackControlPlane', 'c', { spec: changes }),
    rotate: (kind: string, name: string, target: string) =>
      patch(kind, name, { metadata: { annotations: { [Annotation.rotate]: `${target}=${clock.now()}` } } }),
    /** Returns the nodes that run a ready Pod of the DaemonSet's current template. */
    updatedNodes: (daemonSet: string): string[] => {
      const generation = templateGeneration(cloud.get(Builtin.DaemonSet, daemonSet));
      return podsOf(daemonSet)
        .filter((pod) => isReady(pod) && String(pod.metadata.labels?.['pod-template-generation']) === generation)
        .map(nodeOf)
        .sort();
    },
    /** Makes a node unreachable. Returns a function that restores it. */
    loseNode: (name: string) => {
      world.faults.begin(`node-lost:${name}`);
      return () => void world.faults.end(`node-lost:${name}`);
    },
    /** Keeps the compute Pods on these nodes from being ready. Returns a function that ends the fault. */
    breakCompute: (...nodes: string[]) =>
      world.behave((pod) => pod.metadata.labels?.[Label.component] === 'compute-node' && nodes.includes(nodeOf(pod)), {
        neverReady: true,
      }),
    stop: () => {
      operator.kill();
      world.stop();
    },
  };
}

export function nodeOf(pod: KubeObject): string {
  return String(recordAt(pod, 'spec')['nodeName']);
}

/** Returns the counter that the API server increments with each change of a DaemonSet's Pod template. */
export function templateGeneration(daemonSet: KubeObject | undefined): string | undefined {
  return daemonSet?.metadata.annotations?.['deprecated.daemonset.template.generation'];
}
