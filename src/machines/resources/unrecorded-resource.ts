import type { ManagedResource, ResourceObservation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';

/**
 * Reconciles an object without recording it in the checkpoint. A workload then takes no part in the upgrades and the
 * recovery of its custom resource.
 */
export function unrecordedResource<Spec>({
  desiredImage: _,
  ...resource
}: ManagedResource<Spec>): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const { checkpointPatch: __, ...observation } = resource.observe(scope);
    return observation;
  };
  return { ...resource, observe };
}
