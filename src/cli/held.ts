import type { KubeClient, ListOptions } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from '../machines/engine/annotations.ts';

/** What a resource is made of besides other resources. */
export const managedObjectTypes = [
  Builtin.Secret,
  Builtin.PersistentVolumeClaim,
  Builtin.Service,
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
  Builtin.Job,
] as const satisfies readonly ResourceType[];

/** What bears our label and does not go with an owner: data, and what was orphaned. Undefined where it may not be listed. */
export async function listOwnerlessManagedObjects(
  client: KubeClient,
  namespace: string | undefined,
): Promise<KubeObject[] | undefined> {
  try {
    const lists = await Promise.all(managedObjectTypes.map((type) => listManagedObjects(client, type, namespace)));
    return lists.flat().filter(({ metadata }) => (metadata.ownerReferences ?? []).length === 0);
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

/** All that a list has; `selection` says how much comes at a time. */
export async function* listPaginated(
  client: KubeClient,
  type: ResourceType,
  listOptions: ListOptions,
): AsyncGenerator<KubeObject, void> {
  for (let token: string | undefined, hasMore = true; hasMore;) {
    const list = await client.list(type, { ...listOptions, ...(token === undefined ? {} : { continue: token }) });
    yield* list.items;
    token = list.metadata.continue;
    hasMore = token !== undefined && token !== '';
  }
}

/** All of a type that bear our label, page by page; of what they hold only what `keep` takes of it. */
export async function listManagedObjects(
  client: KubeClient,
  type: ResourceType,
  namespace: string | undefined,
  selectFields: (object: KubeObject) => object = () => ({}),
): Promise<KubeObject[]> {
  const objects: KubeObject[] = [];
  const listOptions = {
    limit: 500,
    labelSelector: `${Label.managedBy}=${MANAGED_BY}`,
    ...(namespace === undefined ? {} : { namespace }),
  };
  for await (const item of listPaginated(client, type, listOptions)) {
    const { metadata } = item;
    objects.push({ apiVersion: '', kind: type.kind, metadata, ...selectFields({ ...item, kind: type.kind }) });
  }
  return objects;
}

/** Whose an object says it is, as `Kind/name`; anybody may write that. */
export function getAnnotatedOwner({ metadata }: KubeObject): string | undefined {
  const annotation = metadata.annotations?.[Annotation.owner];
  return annotation?.split('/').slice(0, 2).join('/');
}
