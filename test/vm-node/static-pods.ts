/** Renders the node agents on the simulated cluster, and converts them to files for a standalone kubelet. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1PodSpec, V1PodTemplateSpec, V1SecretVolumeSource, V1Volume } from '@kubernetes/client-node';
import { expect } from 'vitest';
import { Builtin, type ResourceType } from '../../src/kube/object.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { createTestCluster, isReady, namespace, type TestCluster } from '../support/test-cluster.ts';

/** The container that checks a claim. The other containers of its Pod would need a message queue. */
const checkContainer = 'storage-check';

/**
 * Writes the content of the node's `/srv` to `directory`: `pods/NAME.json` for each DaemonSet and each check of a claim
 * in a control plane named `cloud`, and the address and certificates of its southbound database.
 *
 * A static Pod cannot refer to other objects, so each Secret becomes a host directory, and each claim an NFS export of
 * the node. The node selection is removed. A check uses the node's network, and has its database in `/srv/database`.
 */
export async function writeStaticPods(directory: string, spec: object): Promise<void> {
  const cluster = await deployCloud(spec);
  const toStaticVolume = (pod: string, { secret, persistentVolumeClaim, ...volume }: V1Volume): V1Volume => {
    if (persistentVolumeClaim)
      return { ...volume, nfs: { server: '10.0.2.15', path: `/exports/${persistentVolumeClaim.claimName}` } };
    if (secret === undefined) return volume;
    const path = join('secrets', pod, volume.name);
    writeSecretVolume(cluster, secret, join(directory, path));
    return { ...volume, hostPath: { path: join('/srv', path) } };
  };
  const list = (type: ResourceType) =>
    cluster.world.api.store.list(type, namespace).map((workload) => {
      const { template } = workload['spec'] as { template: Required<V1PodTemplateSpec> };
      // The annotations hold the programs of the Pod.
      const { annotations } = template.metadata;
      return {
        metadata: { name: workload.metadata.name.replace('cloud-', ''), namespace, annotations },
        spec: template.spec,
      };
    });
  const checks = list(Builtin.Deployment)
    .map((pod) => ({ ...pod, spec: toCheckPod(pod.spec) }))
    .filter((pod) => pod.spec.containers.length > 0);
  mkdirSync(join(directory, 'pods'));
  for (const { metadata, spec: template } of [...list(Builtin.DaemonSet), ...checks]) {
    const volumes = template.volumes?.map((volume) => toStaticVolume(metadata.name, volume));
    const podSpec = { ...template, volumes, nodeSelector: undefined, affinity: undefined };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: podSpec };
    writeFileSync(join(directory, 'pods', `${metadata.name}.json`), JSON.stringify(pod));
  }
  for (const id of ['transport', 'chassis'])
    writeSecretVolume(cluster, { secretName: `cloud-ovn-${id}` }, join(directory, 'secrets', id));
  const { clusterIP } = cluster.get(Builtin.Service, 'cloud-ovn-sb-db-0')!['spec'] as { clusterIP: string };
  writeFileSync(join(directory, 'southbound-address'), clusterIP);
}

function toCheckPod(pod: V1PodSpec): V1PodSpec {
  const database = { name: 'database', mountPath: '/database' };
  return {
    ...pod,
    hostNetwork: true,
    initContainers: [],
    securityContext: { ...pod.securityContext, sysctls: [] },
    containers: pod.containers
      .filter(({ name }) => name === checkContainer)
      .map((container) => ({ ...container, volumeMounts: [...(container.volumeMounts ?? []), database] })),
    volumes: [...(pod.volumes ?? []), { name: database.name, hostPath: { path: '/srv/database' } }],
  };
}

async function deployCloud(spec: object): Promise<TestCluster> {
  // The certificates must be valid on the node, whose clock falls behind.
  const cluster = await createTestCluster({ epoch: Date.now() - 86_400_000 });
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await cluster.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
  const operator = await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  await cluster.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'kvm' }, ...spec });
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
