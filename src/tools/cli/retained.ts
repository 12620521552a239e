import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType, omitUndefined } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { Annotation, MANAGED_BY } from '../../machines/openstack/operator.ts';
import { listPaginated } from './pagination.ts';

/** The CLI searches these built-in types to find a custom resource's objects. */
export const managedObjectTypes = [
  Builtin.Secret,
  Builtin.PersistentVolumeClaim,
  Builtin.Service,
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
  Builtin.Job,
] as const satisfies readonly ResourceType[];

/**
 * Lists the operator-managed objects that have no owner reference: retained data and orphaned objects. Returns
 * undefined if the user lacks permission to list them.
 */
export async function listOwnerlessManagedObjects(
  client: KubeClient,
  namespace: string | undefined,
): Promise<KubeObject[] | undefined> {
  const lists = Promise.all(managedObjectTypes.map((type) => listManagedObjects(client, type, namespace)));
  return (await ignoreApiError(lists, 'Forbidden'))?.flat().filter(({ metadata }) => !metadata.ownerReferences?.length);
}

/**
 * Lists the objects of one type that have the operator's managed-by label. Each result contains only the kind, the
 * metadata and the fields that `selectFields` returns.
 */
export async function listManagedObjects(
  client: KubeClient,
  type: ResourceType,
  namespace: string | undefined,
  selectFields: (object: KubeObject) => object = () => ({}),
): Promise<KubeObject[]> {
  const options = { limit: 500, labelSelector: `${Label.managedBy}=${MANAGED_BY}`, ...omitUndefined({ namespace }) };
  const { kind } = type;
  return Array.fromAsync(listPaginated(client, type, options), (item) => ({
    apiVersion: '',
    kind,
    metadata: item.metadata,
    ...selectFields({ ...item, kind }),
  }));
}

/**
 * Returns the `Kind/name` in the owner annotation. The value is not verified, and any user with write access can set
 * it.
 */
export function getAnnotatedOwner({ metadata }: KubeObject): string | undefined {
  const annotation = metadata.annotations?.[Annotation.owner];
  return annotation?.split('/').slice(0, 2).join('/');
}

export function kindAndName({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
