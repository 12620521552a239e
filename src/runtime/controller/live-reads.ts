import { ignoreApiError, isApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { listRecreatableObjects } from '../../machines/engine/deletion.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { createRenderContext } from '../../machines/engine/observe.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import type { CustomResource } from '../../machines/engine/custom-resource.ts';
import type { ClusterSnapshot } from '../../machines/engine/cluster-snapshot.ts';
import type { ReconcileContext } from './context.ts';
import { findParentRef, type TerminationState } from './snapshot.ts';

/**
 * Returns true if the CRD of a terminating custom resource is also being deleted. Returns false if the operator lacks
 * permission to read the CRD.
 */
async function isCrdTerminating(
  { effectContext }: Pick<ReconcileContext, 'effectContext'>,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  if (cr.metadata.deletionTimestamp === undefined) return false;
  const name = `${kind.type.plural}.${kind.operator.group}`;
  const request = effectContext.client.get(Builtin.CustomResourceDefinition, { name }, { signal });
  return (await ignoreApiError(request, 'Forbidden'))?.metadata.deletionTimestamp !== undefined;
}

/**
 * Returns true if a terminating custom resource still owns its managed objects. It does not after a deletion with the
 * orphan policy, and its workloads must then keep running. The check reads from the API server, because the cache may
 * have missed the short-lived `orphan` finalizer.
 *
 * One object is enough to check. The garbage collector orphans all objects before it removes that finalizer.
 */
export async function stillOwnsManagedResources(
  { effectContext, caches }: Pick<ReconcileContext, 'effectContext' | 'caches'>,
  kind: KindDefinition,
  cr: CustomResource<unknown>,
  snapshot: ClusterSnapshot,
  signal: AbortSignal,
): Promise<boolean> {
  if (cr.metadata.deletionTimestamp === undefined) return true;
  const managed = listRecreatableObjects(kind, createRenderContext(kind, cr, snapshot, snapshot.checkpoint));
  const owned = managed.filter((entry) => getControllerRef(entry.object) !== undefined);
  // No API request is needed if the cache already shows that the custom resource owns none of its objects.
  if (managed.length > 0 && owned.length === 0) return false;
  for (const { type, object } of owned) {
    const live = await ignoreApiError(effectContext.client.get(type, refOf(object), { signal }), 'NotFound');
    if (live === undefined) continue;
    if (getControllerRef(live)?.uid === cr.metadata.uid) return true;
    caches.upsert(type, live);
    return false;
  }
  return true;
}

/**
 * Reads the state that affects the deletion of `cr`: whether its namespace or its CRD is terminating. If `cr` is
 * terminating, the result also includes the parent resource.
 */
export async function getTerminationState(
  context: Pick<ReconcileContext, 'effectContext' | 'terminatingNamespaces' | 'kinds'>,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<TerminationState> {
  const [namespaceTerminating, crdTerminating, parent] = await Promise.all([
    isNamespaceTerminating(context, cr, signal),
    isCrdTerminating(context, kind, cr, signal),
    readParent(context, cr, signal),
  ]);
  return { namespaceTerminating, crdTerminating, parent };
}

/**
 * Reads the parent (the controlling custom resource) of a terminating resource. The read bypasses the cache, because
 * the parent determines whether data is deleted.
 */
async function readParent(
  { effectContext, kinds }: Pick<ReconcileContext, 'effectContext' | 'kinds'>,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<KubeObject | undefined> {
  const parent = cr.metadata.deletionTimestamp === undefined ? undefined : findParentRef(kinds, cr);
  if (parent === undefined) return undefined;
  const live = await ignoreApiError(effectContext.client.get(parent.type, parent.ref, { signal }), 'NotFound');
  return live?.metadata.uid === parent.uid ? live : undefined;
}

/**
 * Returns true if the namespace of `cr` is terminating. The Namespace is read in only two cases: `cr` is terminating,
 * or the API server reported the namespace as terminating. Such a report can be outdated, because the namespace may
 * have been recreated.
 */
async function isNamespaceTerminating(
  { effectContext, terminatingNamespaces }: Pick<ReconcileContext, 'effectContext' | 'terminatingNamespaces'>,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  const name = cr.metadata.namespace ?? '';
  if (cr.metadata.deletionTimestamp === undefined && !terminatingNamespaces.has(name)) return false;
  try {
    const namespace = await effectContext.client.get(Builtin.Namespace, { name }, { signal });
    if (namespace.metadata.deletionTimestamp !== undefined) return true;
    terminatingNamespaces.remove(name);
    return false;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return true;
    // The operator lacks permission to read Namespaces. Fall back to whether the API server recently reported this
    // namespace as terminating.
    if (isApiError(error, 'Forbidden')) return terminatingNamespaces.wasRecentlyReported(name);
    throw error;
  }
}

/**
 * Re-reads a custom resource from the API server and returns true if the cached copy is current. If the copy is stale,
 * updates the cache and returns false.
 *
 * A broken watch can leave the cache stale for a minute. Write responses would reveal that, but a new leader has not
 * written anything yet.
 */
export async function isCachedResourceCurrent(
  { effectContext, caches }: ReconcileContext,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  const live = await ignoreApiError(effectContext.client.get(kind.type, refOf(cr), { signal }), 'NotFound');
  if (live === undefined) return false;
  if (live.metadata.uid === cr.metadata.uid && live.metadata.resourceVersion === cr.metadata.resourceVersion)
    return true;
  // Cache the live object as an external change, not as the operator's own write. An external change must trigger a
  // reconcile regardless of backoff.
  caches.upsert(kind.type, live);
  return false;
}
