import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { Builtin } from '../../src/kube/object.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { createCephKeySecrets } from '../support/ceph.ts';
import { installGateway } from '../support/simulated-gateway.ts';
import { conditionOf, createTestCluster, isReady, namespace } from '../support/test-cluster.ts';

/** Asserts that the production sample of a source tree deploys three gateways, and avoids the compute nodes. */
export async function expectProductionSampleToDeploy(tree: string): Promise<void> {
  const network = { 'openstack.k8s.io/network': `${namespace}.cloud-ovn` };
  const control = { ...network, 'node-restriction.kubernetes.io/openstack': 'control' };
  const compute = { ...network, 'openstack.k8s.io/compute': `${namespace}.cloud-nova` };
  const cluster = await createTestCluster({
    nodes: [...['a', 'b', 'c'].map((name) => ({ name, labels: control })), { name: 'compute', labels: compute }],
  });
  const { admin, world, cr } = cluster;
  const onComputeNode = new Set<string | undefined>();
  world.api.store.subscribe(Builtin.Pod, ({ object }) => {
    const { nodeName } = object['spec'] as { nodeName?: string };
    const { ownerReferences, labels } = object.metadata;
    if (nodeName === 'compute' && ownerReferences?.[0]?.kind !== 'DaemonSet')
      onComputeNode.add(labels?.['app.kubernetes.io/component']);
  });
  const security = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels: security } });
  await createCephKeySecrets(admin, namespace);
  const runGatewayUntil = await installGateway(cluster);
  await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  onTestFinished(cluster.stop);
  for (const document of parseAllDocuments(readFileSync(join(tree, 'samples/controlplane-production.yaml'), 'utf8'))) {
    const { kind, metadata, spec } = document.toJS();
    // The simulated cluster has its own node addresses.
    const { networkPolicy: _, ...supported } = spec;
    await cluster.apply(kind, metadata.name, supported);
  }
  const cloud = () => cr('OpenStackControlPlane', 'cloud');
  const isDeployed = await runGatewayUntil(() => isReady(cloud()) && isReady(cr('OpenStackInventory', 'site')));
  expect(isDeployed, conditionOf(cloud(), 'Ready')?.message).toBe(true);
  expect(conditionOf(cloud(), 'GatewayAvailable')?.message).toContain('3 of 3');
  expect([...onComputeNode]).toEqual(['drain-guard-compute']);
}
