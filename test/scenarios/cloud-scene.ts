import type { KubeObject } from '../../src/kube/object.ts';
import { Scene } from './bench.ts';

export const minimal = { ovnNetwork: {}, nova: { virtType: 'fake' } };

/** What the control plane called `cloud` makes, phase by phase. */
export const phases = [
  ['MariaDB/cloud-mariadb', 'RabbitMQ/cloud-rabbitmq', 'Memcached/cloud-memcached', 'OVNNetwork/cloud-ovn'],
  ['Keystone/cloud-keystone'],
  ['Glance/cloud-glance', 'Placement/cloud-placement', 'Neutron/cloud-neutron', 'Nova/cloud-nova'],
] as const;

export const childKinds = ['Secret', 'Service', 'Deployment', 'StatefulSet', 'PersistentVolumeClaim', 'Job'];

export const ready = (it: Scene, name = 'cloud'): Promise<void> => it.ready('OpenStackControlPlane', name, 300);
export const ours = async (it: Scene, ...of: readonly string[]): Promise<KubeObject[]> => {
  const found = await Promise.all(
    (of.length === 0 ? childKinds : of).map((kind) => it.list(kind, 'app.kubernetes.io/managed-by=openstack-operator')),
  );
  return found.flat();
};

export const debug = { section: 'DEFAULT', key: 'debug', value: 'true' };

export function label({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}

export function version({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}@${metadata.resourceVersion}`;
}
