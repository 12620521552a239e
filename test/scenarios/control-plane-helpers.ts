import type { KubeObject } from '../../src/kube/object.ts';
import { valueAtPath, type ScenarioContext } from './harness.ts';

export const minimalControlPlaneSpec = { ovnNetwork: {}, nova: { virtType: 'fake' } };

/**
 * The custom resources that the control plane `cloud` creates, grouped by deployment phase. Each phase starts when the
 * previous one is Ready.
 */
export const resourcesByPhase = [
  ['MariaDB/cloud-mariadb', 'RabbitMQ/cloud-rabbitmq', 'Memcached/cloud-memcached', 'OVNNetwork/cloud-ovn'],
  ['Keystone/cloud-keystone'],
  ['Glance/cloud-glance', 'Placement/cloud-placement', 'Neutron/cloud-neutron', 'Nova/cloud-nova'],
] as const;

export const managedObjectKinds = ['Secret', 'Service', 'Deployment', 'StatefulSet', 'PersistentVolumeClaim', 'Job'];

/** Also waits for the Pod of the monitor, which can start after the control plane is Ready. */
export async function waitForControlPlaneReady(ctx: ScenarioContext, name = 'cloud'): Promise<void> {
  await ctx.waitForReady('OpenStackControlPlane', name, 300);
  await ctx.waitFor('the monitor is available', async () => {
    const monitor = await ctx.get('Deployment', `${name}-monitor`);
    return valueAtPath(monitor, 'status.availableReplicas') === 1;
  });
}

/** Lists the objects of the given kinds that have the operator's managed-by label. Defaults to `managedObjectKinds`. */
export const listManagedObjects = async (ctx: ScenarioContext, ...kinds: readonly string[]): Promise<KubeObject[]> => {
  const found = await Promise.all(
    (kinds.length === 0 ? managedObjectKinds : kinds).map((kind) =>
      ctx.list(kind, 'app.kubernetes.io/managed-by=openstack-operator'),
    ),
  );
  return found.flat();
};

export const debugConfigOption = { section: 'DEFAULT', key: 'debug', value: 'true' };

export function formatKindAndName({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}

export function formatVersionedName({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}@${metadata.resourceVersion}`;
}
