import { listGates, observeResource } from '../engine/gate.ts';
import type { Action, ManagedResource, ResourceObservation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { applyReport } from '../engine/report.ts';

/** An action that is due, or the time at which one will be. */
export interface FollowUp {
  readonly action?: Action;
  readonly requeueAt?: number;
}

/**
 * Changes another object in response to the content of this one, such as a report. The action runs while the object has
 * no action of its own that passes its gates. Those gates do not delay it.
 */
export function withFollowUp<Spec>(
  resource: ManagedResource<Spec>,
  plan: (scope: RenderContext<Spec>) => FollowUp,
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const { action, ...timer } = plan(scope);
    return applyReport({ ...(action && { action }), ...observeResource(scope, resource) }, timer);
  };
  return { ...resource, observe, gates: (scope) => listGates(scope, resource, 'check') };
}
