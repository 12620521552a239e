import type { Condition } from '../../../src/kube/object.ts';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import { cloudName, namespace } from '../guest/cloud.ts';
import { getObject, kubectl, waitFor } from '../support/kubectl.ts';
import { patchCloud } from './cloud.ts';

/** Waits until the Ready condition of a service, such as `heat`, is current and satisfies `holds`. Returns it. */
export function waitForReadyCondition(
  service: string,
  holds: (ready: Condition, resource: StoredResource<{ publicEndpoint: string }>) => boolean = ({ status }) =>
    status === 'True',
): Promise<Condition> {
  const poll = async () => {
    const resource = await getObject(namespace, service, `${cloudName}-${service}`);
    const ready = conditionOf(resource, 'Ready');
    return (
      resource && ready?.observedGeneration === resource.metadata.generation && ready && holds(ready, resource) && ready
    );
  };
  return waitFor(`the Ready condition of ${service}`, 540, poll, 2000);
}

/** Adds a service to the control plane, and waits until it is Ready with its public URL. */
export async function enableService(service: string): Promise<void> {
  await patchCloud({ [service]: {} });
  await waitForReadyCondition(
    service,
    ({ status }, { spec }) => status === 'True' && spec?.publicEndpoint !== undefined,
  );
}

/** Rotates a credential of a service, and waits until the service is Ready again. */
export async function rotateAndWait(service: string, credential: string): Promise<void> {
  const request = `openstack.k8s.io/rotate=${credential}=${Date.now()}`;
  await kubectl(['annotate', '--overwrite', '-n', namespace, `${service}/${cloudName}-${service}`, request]);
  await waitForReadyCondition(service, ({ status }) => status === 'False');
  await waitForReadyCondition(service);
}
