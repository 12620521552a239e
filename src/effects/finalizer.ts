import { type KubeObject, refOf, type ResourceType } from '../kube/object.ts';
import { Annotation, FINALIZER, OMITTED_FINALIZERS_MARKER } from '../machines/engine/annotations.ts';
import type { EffectContext } from './ports.ts';

/**
 * Asks to be told before the resource goes, and says which operator manages it: another one keeps off. Conflict when it
 * changed meanwhile, so that of two operators one is first; never on one that is being deleted.
 */
export async function addFinalizer(
  type: ResourceType,
  cr: KubeObject,
  operatorNamespace: string,
  { client, updateCache, signal }: EffectContext,
): Promise<void> {
  if (canSkipAddingFinalizer(cr, operatorNamespace)) return;
  const { resourceVersion, uid } = cr.metadata;
  const finalizers = await getAllFinalizers(type, cr, client, signal);
  const finalizerPatch = finalizers.includes(FINALIZER) ? {} : { finalizers: [...finalizers, FINALIZER] };
  const patch = {
    metadata: { uid, resourceVersion, annotations: { [Annotation.operator]: operatorNamespace }, ...finalizerPatch },
  };
  updateCache(type, await client.mergePatch(type, refOf(cr), patch, { signal }));
}

/** Nothing is to be done for that: it is held by this operator, or is being deleted. */
export function canSkipAddingFinalizer({ metadata }: KubeObject, operatorNamespace: string): boolean {
  const isManagedByThisOperator = metadata.annotations?.[Annotation.operator] === operatorNamespace;
  return (
    metadata.deletionTimestamp !== undefined ||
    (isManagedByThisOperator && metadata.finalizers?.includes(FINALIZER) === true)
  );
}

/** Lets the resource go. */
export async function removeFinalizer(
  type: ResourceType,
  cr: KubeObject,
  { client, signal }: EffectContext,
): Promise<void> {
  const { resourceVersion, uid } = cr.metadata;
  if (cr.metadata.finalizers?.includes(FINALIZER) !== true) return;
  const finalizers = await getAllFinalizers(type, cr, client, signal);
  const patch = { metadata: { uid, resourceVersion, finalizers: finalizers.filter((name) => name !== FINALIZER) } };
  await client.mergePatch(type, refOf(cr), patch, { signal });
}

/** All of them: the cache leaves some out where there are many, and who writes the rest would take them away. */
async function getAllFinalizers(
  type: ResourceType,
  cr: KubeObject,
  client: EffectContext['client'],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { finalizers = [] } = cr.metadata;
  if (!finalizers.includes(OMITTED_FINALIZERS_MARKER)) return finalizers;
  return (await client.get(type, refOf(cr), { signal })).metadata.finalizers ?? [];
}
