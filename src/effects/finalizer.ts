import { type KubeObject, refOf, type ResourceType } from '../kube/object.ts';
import { OMITTED_FINALIZERS_MARKER } from '../machines/engine/annotations.ts';
import type { EffectContext } from './context.ts';
import type { OperatorDefinition } from '../machines/engine/operator-definition.ts';

/**
 * Adds the operator's finalizer to a custom resource, unless the resource is terminating. Also adds an annotation that
 * makes other operator instances ignore the resource.
 * @throws ApiError `Conflict` if the resource changed after it was read. Only one of two competing operators can
 * therefore succeed.
 */
export async function addFinalizer(
  type: ResourceType,
  cr: KubeObject,
  operatorNamespace: string,
  ctx: EffectContext,
): Promise<void> {
  const { operator, client, updateCache, signal } = ctx;
  if (canSkipAddingFinalizer(operator, cr, operatorNamespace)) return;
  const { resourceVersion, uid } = cr.metadata;
  const finalizers = await getAllFinalizers(type, cr, ctx);
  const added = !finalizers.includes(operator.finalizer) && { finalizers: [...finalizers, operator.finalizer] };
  const annotations = { [operator.annotations.operator]: operatorNamespace };
  const patch = { metadata: { uid, resourceVersion, annotations, ...added } };
  updateCache(type, await client.mergePatch(type, refOf(cr), patch, { signal }));
}

/** Returns true if the resource is terminating, or already has the finalizer and this operator's annotation. */
export function canSkipAddingFinalizer(
  operator: OperatorDefinition,
  { metadata }: KubeObject,
  operatorNamespace: string,
): boolean {
  const isManagedByThisOperator = metadata.annotations?.[operator.annotations.operator] === operatorNamespace;
  return (
    metadata.deletionTimestamp !== undefined ||
    (isManagedByThisOperator && metadata.finalizers?.includes(operator.finalizer) === true)
  );
}

/** Removes the operator's finalizer, which allows the deletion of the custom resource to complete. */
export async function removeFinalizer(type: ResourceType, cr: KubeObject, ctx: EffectContext): Promise<void> {
  const { operator, client, signal } = ctx;
  const { resourceVersion, uid } = cr.metadata;
  if (cr.metadata.finalizers?.includes(operator.finalizer) !== true) return;
  const finalizers = await getAllFinalizers(type, cr, ctx);
  const patch = {
    metadata: { uid, resourceVersion, finalizers: finalizers.filter((name) => name !== operator.finalizer) },
  };
  await client.mergePatch(type, refOf(cr), patch, { signal });
}

/**
 * Returns the complete finalizer list of a custom resource. If the cache has truncated the list, it is read from the
 * API server. A patch with a truncated list would remove the finalizers of other controllers.
 */
async function getAllFinalizers(type: ResourceType, cr: KubeObject, ctx: EffectContext): Promise<readonly string[]> {
  const { finalizers = [] } = cr.metadata;
  if (!finalizers.includes(OMITTED_FINALIZERS_MARKER)) return finalizers;
  return (await ctx.client.get(type, refOf(cr), { signal: ctx.signal })).metadata.finalizers ?? [];
}
