/** Renders the node agents on the simulated cluster, and converts them to files for a standalone kubelet. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1PodSpec, V1SecretVolumeSource, V1Volume } from '@kubernetes/client-node';
import { expect } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { createTestCluster, isReady, namespace, type TestCluster } from '../support/test-cluster.ts';

/**
 * Writes the content of the node's `/srv` to `directory`: `pods/NAME.json` for each DaemonSet of a control plane named
 * `cloud`, and the address and certificates of its southbound database.
 *
 * A static Pod cannot refer to a Secret, so each Secret volume becomes a host directory. The only other change is the
 * removal of the node selection.
 */
export async function writeStaticPods(directory: string): Promise<void> {
  const cluster = await deployCloud();
  const toHostVolume = (pod: string, { secret, ...volume }: V1Volume): V1Volume => {
    if (secret === undefined) return volume;
    const path = join('secrets', pod, volume.name);
    writeSecretVolume(cluster, secret, join(directory, path));
    return { ...volume, hostPath: { path: join('/srv', path) } };
  };
  mkdirSync(join(directory, 'pods'));
  for (const daemonSet of cluster.world.api.store.list(Builtin.DaemonSet, namespace)) {
    const name = daemonSet.metadata.name.replace('cloud-', '');
    const { template } = daemonSet['spec'] as { template: { spec: V1PodSpec } };
    const volumes = template.spec.volumes?.map((volume) => toHostVolume(name, volume));
    const spec = { ...template.spec, volumes, nodeSelector: undefined, affinity: undefined };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace }, spec };
    writeFileSync(join(directory, 'pods', `${name}.json`), JSON.stringify(pod));
  }
  for (const id of ['transport', 'chassis'])
    writeSecretVolume(cluster, { secretName: `cloud-ovn-${id}` }, join(directory, 'secrets', id));
  const { clusterIP } = cluster.get(Builtin.Service, 'cloud-ovn-sb-db-0')!['spec'] as { clusterIP: string };
  writeFileSync(join(directory, 'southbound-address'), clusterIP);
}

async function deployCloud(): Promise<TestCluster> {
  // The certificates must be valid on the node, whose clock falls behind.
  const cluster = await createTestCluster({ epoch: Date.now() - 86_400_000 });
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await cluster.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
  const operator = await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  await cluster.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'kvm' } });
  expect(await cluster.clock.advanceUntil(() => isReady(cluster.cr('OpenStackControlPlane', 'cloud')))).toBe(true);
  operator.kill();
  cluster.world.stop();
  return cluster;
}

/** Uses the kubelet's layout, because the Pods detect a new version of a Secret by the target of `..data`. */
function writeSecretVolume(cluster: TestCluster, source: V1SecretVolumeSource, directory: string): void {
  const data = (cluster.get(Builtin.Secret, source.secretName!)?.['data'] ?? {}) as Record<string, string>;
  mkdirSync(join(directory, '..1'), { recursive: true });
  symlinkSync('..1', join(directory, '..data'));
  for (const { key, path } of source.items ?? Object.keys(data).map((name) => ({ key: name, path: name }))) {
    writeFileSync(join(directory, '..1', path), data[key]!, { encoding: 'base64', mode: source.defaultMode ?? 0o400 });
    symlinkSync(join('..data', path), join(directory, path));
  }
}
