import type { Condition } from '../../../src/kube/object.ts';
import { RealCeph } from '../../support/real-ceph.ts';
import { applyObject, getObject, kubectl, waitFor } from './kubectl.ts';

/** Starts Ceph on the host, and stores the keys of its users in `namespace`, which must exist. */
export async function startCeph(namespace: string): Promise<RealCeph> {
  const ceph = new RealCeph();
  for (const user of ['glance', 'cinder', 'cinder-backup', 'manila', 'nova'])
    await storeCephKey(namespace, user, ceph.keyOf(user));
  return ceph;
}

export function storeCephKey(namespace: string, user: string, userKey: string): Promise<string> {
  const metadata = { name: `ceph-${user}`, namespace };
  return applyObject({ apiVersion: 'v1', kind: 'Secret', metadata, data: { userKey: btoa(userKey) } });
}

/** Waits until the `Ready` condition of a resource is current and has the given reason. Returns its message. */
export async function waitForReadyReason(
  namespace: string,
  resource: string,
  reason: string,
  seconds = 180,
): Promise<string> {
  const [type = '', name = ''] = resource.split('/');
  const findMessage = async () => {
    const live = await getObject(namespace, type, name);
    const { conditions = [] } = (live?.['status'] ?? {}) as { conditions?: Condition[] };
    const ready = conditions.find((condition) => condition.type === 'Ready');
    return ready?.observedGeneration === live?.metadata.generation && ready?.reason === reason && ready.message;
  };
  return waitFor(`${resource} to report ${reason}`, seconds, findMessage, 2000);
}

/** Sets the annotation that the `StorageChangeUnconfirmed` message of a resource suggests. */
export async function confirmStorageChange(namespace: string, resource: string): Promise<void> {
  const message = await waitForReadyReason(namespace, resource, 'StorageChangeUnconfirmed');
  await kubectl([
    'annotate',
    '-n',
    namespace,
    resource,
    '--overwrite',
    /openstack\.k8s\.io\/\S+=\d+/.exec(message)?.[0] ?? '',
  ]);
}
