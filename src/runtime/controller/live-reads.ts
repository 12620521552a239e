import { isApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { listRecreatableObjects } from '../../machines/engine/deletion.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { createRenderContext } from '../../machines/engine/observe.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { API_GROUP, type CustomResource } from '../../machines/engine/custom-resource.ts';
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
  try {
    const name = `${kind.type.plural}.${API_GROUP}`;
    const definition = await effectContext.client.get(Builtin.CustomResourceDefinition, { name }, { signal });
    return definition.metadata.deletionTimestamp !== undefined;
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return false;
    throw error;
  }
}

/**
 * Checks on the API server that a terminating custom resource still owns the objects that the operator created for it.
 * After a deletion with the orphan policy, its workloads must keep running. The cache can be too stale to show that,
 * because the `orphan` finalizer may already be gone.
 *
 * Reading one object is enough, because the garbage collector orphans all of them before it removes that finalizer.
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
    try {
      const live = await effectContext.client.get(type, refOf(object), { signal });
      if (getControllerRef(live)?.uid === cr.metadata.uid) return true;
      caches.upsert(type, live);
      return false;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }
  return true;
}

/**
 * Reads whether the namespace or CRD of a custom resource is being deleted, and reads its parent if the resource is
 * terminating.
 */
export async function getTerminationState(
  context: Pick<ReconcileContext, 'effectContext' | 'terminatingNamespaces' | 'kinds'>,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<TerminationState> {
  const [namespaceTerminating, definitionTerminating, parent] = await Promise.all([
    isNamespaceTerminating(context, cr, signal),
    isCrdTerminating(context, kind, cr, signal),
    readParent(context, cr, signal),
  ]);
  return { namespaceTerminating, crdTerminating: definitionTerminating, parent };
}

/**
 * Reads the custom resource that controls a terminating resource from the API server. A cached copy is not safe to use,
 * because this parent determines whether data is deleted.
 */
async function readParent(
  { effectContext, kinds }: Pick<ReconcileContext, 'effectContext' | 'kinds'>,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<KubeObject | undefined> {
  const parent = cr.metadata.deletionTimestamp === undefined ? undefined : findParentRef(kinds, cr);
  if (parent === undefined) return undefined;
  try {
    const live = await effectContext.client.get(parent.type, parent.ref, { signal });
    return live.metadata.uid === parent.uid ? live : undefined;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

/**
 * Returns true if the namespace of `cr` is being deleted. The Namespace is read only if `cr` is terminating, or if the
 * API server earlier reported the namespace as terminating. An earlier report needs confirmation, because the namespace
 * may have been recreated since.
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
    // If the operator may not read Namespaces, treat the namespace as terminating if the API server recently rejected a
    // request for that reason.
    if (isApiError(error, 'Forbidden')) return terminatingNamespaces.wasRecentlyReported(name);
    throw error;
  }
}

/**
 * Re-reads a custom resource from the API server and returns true if the cached copy is current. If the copy is stale,
 * updates the cache and returns false.
 *
 * The cache can be stale because a broken watch can go unnoticed for a minute. A new leader has also made no write yet
 * whose response would reveal that.
 */
export async function isCachedResourceCurrent(
  { effectContext, caches }: ReconcileContext,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const live = await effectContext.client.get(kind.type, refOf(cr), { signal });
    if (live.metadata.uid === cr.metadata.uid && live.metadata.resourceVersion === cr.metadata.resourceVersion) {
      return true;
    }
    // Store the live object in the cache without recording it as one of the operator's own writes. Another client made
    // this change, so it must trigger a reconcile regardless of backoff.
    caches.upsert(kind.type, live);
    return false;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}
