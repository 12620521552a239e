import type { ManagedResource, ResourceObservation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { observeResource } from '../engine/gate.ts';

/** Returns the kind and name of the first resource that is not ready or has a pending action, if there is one. */
export function findUnsettled<Spec>(
  scope: RenderContext<Spec>,
  resources: readonly ManagedResource<Spec>[],
): ResourceObservation['involvedObject'] | undefined {
  for (const resource of resources) {
    const { health, action, involvedObject } = observeResource(scope, resource);
    if (health !== 'ready' || action !== undefined) return involvedObject;
  }
  return undefined;
}
