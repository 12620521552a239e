import { isApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { listRecreatableObjects } from '../../machines/engine/deletion.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { createRenderContext } from '../../machines/engine/observe.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { API_GROUP, type CustomResource } from '../../machines/engine/resource.ts';
import type { ClusterSnapshot } from '../../machines/engine/world.ts';
import type { ReconcileContext } from './context.ts';
import { findParentRef, type TerminationState } from './world.ts';

/** Whether the definition of its kind is being deleted. Asked only of what is being deleted; who may not ask does not know. */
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
 * Whether what a deleted resource made still has it for its owner, as the cache says: what was orphaned must not be
 * stopped, and the finalizer that says so may be gone before it is seen. One object is asked for; the collector has been
 * through with all of them before it lets the resource go.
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
  // Since the look the cache has heard that all of it lost its owner.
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

/** What is being deleted around a resource, and it with it. */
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

/** Reads the parent of a terminating resource. Whether data is deleted depends on it, so a cached copy is not sufficient. */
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
 * Asked only when it matters: while a resource is being deleted, and in a namespace that has been said to end. Another
 * of its name may have been made since.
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
    // Who may not ask has only what was said to it.
    if (isApiError(error, 'Forbidden')) return terminatingNamespaces.wasRecentlyReported(name);
    throw error;
  }
}

/**
 * Whether the resource that the cache shows is the present one; if not, it is from now on. A watch may be silent for a
 * minute before anybody knows, and who has just become the leader has seen no answer of the server that would have told.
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
    // Not by its hands: somebody else wrote it, so it calls for a look at once, whatever the back-off is.
    caches.upsert(kind.type, live);
    return false;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}
