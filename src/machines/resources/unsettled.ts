import type { ManagedResource, Observation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';

/** Returns the kind and name of the first resource that is not ready or has a pending action, if there is one. */
export function findUnsettled<Spec>(
  scope: RenderContext<Spec>,
  resources: readonly ManagedResource<Spec>[],
): Observation['involvedObject'] | undefined {
  for (const resource of resources) {
    const { health, action, involvedObject } = resource.observe(scope);
    if (health !== 'ready' || action !== undefined) return involvedObject;
  }
  return undefined;
}
