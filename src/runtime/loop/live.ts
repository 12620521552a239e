import { isApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { madeBy } from '../../machines/engine/deletion.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { scopeFor } from '../../machines/engine/observe.ts';
import { controllerOf } from '../../machines/engine/ownership.ts';
import { GROUP, type Resource } from '../../machines/engine/resource.ts';
import type { World } from '../../machines/engine/world.ts';
import type { ReconcileContext } from './context.ts';
import { parentRefOf, type Ending } from './world.ts';

/** Whether the definition of its kind is being deleted. Asked only of what is being deleted; who may not ask does not know. */
async function isDefinitionEnding(
  { hands }: Pick<ReconcileContext, 'hands'>,
  kind: Kind,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  if (cr.metadata.deletionTimestamp === undefined) return false;
  try {
    const name = `${kind.type.plural}.${GROUP}`;
    const definition = await hands.client.get(Builtin.CustomResourceDefinition, { name }, { signal });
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
export async function isStillOwner(
  { hands, caches }: Pick<ReconcileContext, 'hands' | 'caches'>,
  kind: Kind,
  cr: Resource<unknown>,
  world: World,
  signal: AbortSignal,
): Promise<boolean> {
  if (cr.metadata.deletionTimestamp === undefined) return true;
  const made = madeBy(kind, scopeFor(kind, cr, world, world.ledger));
  const owned = made.filter((one) => controllerOf(one.object) !== undefined);
  // Since the look the cache has heard that all of it lost its owner.
  if (made.length > 0 && owned.length === 0) return false;
  for (const { type, object } of owned) {
    try {
      const live = await hands.client.get(type, refOf(object), { signal });
      if (controllerOf(live)?.uid === cr.metadata.uid) return true;
      caches.remember(type, live);
      return false;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }
  return true;
}

/** What is being deleted around a resource, and it with it. */
export async function endingOf(
  context: Pick<ReconcileContext, 'hands' | 'endings' | 'kinds'>,
  kind: Kind,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<Ending> {
  const [namespaceTerminating, definitionTerminating, parent] = await Promise.all([
    isTerminating(context, cr, signal),
    isDefinitionEnding(context, kind, cr, signal),
    readParent(context, cr, signal),
  ]);
  return { namespaceTerminating, definitionTerminating, parent };
}

/** Reads the parent of a terminating resource. Whether data is deleted depends on it, so a cached copy is not sufficient. */
async function readParent(
  { hands, kinds }: Pick<ReconcileContext, 'hands' | 'kinds'>,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<KubeObject | undefined> {
  const parent = cr.metadata.deletionTimestamp === undefined ? undefined : parentRefOf(kinds, cr);
  if (parent === undefined) return undefined;
  try {
    const live = await hands.client.get(parent.type, parent.ref, { signal });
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
async function isTerminating(
  { hands, endings }: Pick<ReconcileContext, 'hands' | 'endings'>,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  const name = cr.metadata.namespace ?? '';
  if (cr.metadata.deletionTimestamp === undefined && !endings.has(name)) return false;
  try {
    const namespace = await hands.client.get(Builtin.Namespace, { name }, { signal });
    if (namespace.metadata.deletionTimestamp !== undefined) return true;
    endings.forget(name);
    return false;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return true;
    // Who may not ask has only what was said to it.
    if (isApiError(error, 'Forbidden')) return endings.hasLately(name);
    throw error;
  }
}

/**
 * Whether the resource that the cache shows is the present one; if not, it is from now on. A watch may be silent for a
 * minute before anybody knows, and who has just become the leader has seen no answer of the server that would have told.
 */
export async function isCurrent(
  { hands, caches }: ReconcileContext,
  kind: Kind,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const live = await hands.client.get(kind.type, refOf(cr), { signal });
    if (live.metadata.uid === cr.metadata.uid && live.metadata.resourceVersion === cr.metadata.resourceVersion) {
      return true;
    }
    // Not by its hands: somebody else wrote it, so it calls for a look at once, whatever the back-off is.
    caches.remember(kind.type, live);
    return false;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}
