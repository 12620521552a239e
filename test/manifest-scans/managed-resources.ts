import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { endpointsWithConsoles } from '../support/console-endpoints.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { isReady, namespace, createTestCluster } from '../support/test-cluster.ts';
import { MANAGED_BY, defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

const types = ['Secret', 'Service', 'PersistentVolumeClaim', 'Deployment', 'StatefulSet', 'DaemonSet', 'Job'] as const;

/**
 * Returns the objects that the operator creates for a control plane with node agents: workloads, Services, PVCs and
 * Secrets. Secret data is omitted.
 */
export async function collectManagedResources(): Promise<KubeObject[]> {
  const cloud = await createTestCluster();
  const privileged = { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } };
  await cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, privileged);
  const operator = await cloud.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  const sample = parse(readFileSync('samples/controlplane-larger.yaml', 'utf8')) as { spec: { nova: object } };
  await cloud.apply('OpenStackControlPlane', 'cloud', {
    ...sample.spec,
    endpoints: endpointsWithConsoles,
    nova: { ...sample.spec.nova, virtType: 'kvm', computeReplicas: undefined },
  });
  await cloud.apply('Barbican', 'barbican', {
    mariadbRef: 'cloud-mariadb',
    keystoneRef: 'cloud-keystone',
    memcachedRef: 'cloud-memcached',
  });
  const ready = () =>
    isReady(cloud.cr('OpenStackControlPlane', 'cloud')) &&
    isReady(cloud.cr('Barbican', 'barbican')) &&
    cloud.get(Builtin.Deployment, 'cloud-monitor') !== undefined;
  if (!(await cloud.clock.advanceUntil(ready)))
    throw new Error(
      JSON.stringify([cloud.cr('OpenStackControlPlane', 'cloud'), cloud.cr('Barbican', 'barbican')], undefined, 1),
    );
  const labelSelector = `${Label.managedBy}=${MANAGED_BY}`;
  const lists = await Promise.all(
    types.map((type) => cloud.admin.list<KubeObject>(Builtin[type], { namespace, labelSelector })),
  );
  operator.kill();
  cloud.world.stop();
  return lists.flatMap(({ items }) => items).map(toManifest);
}

/**
 * Removes the status, the data and the server-generated metadata, so that the object resembles a handwritten manifest.
 */
function toManifest({ status: _, data: __, ...object }: KubeObject): KubeObject {
  const { name, labels, annotations } = object.metadata;
  return {
    ...object,
    metadata: { name, namespace: 'cloud', ...(labels && { labels }), ...(annotations && { annotations }) },
  } as KubeObject;
}
