import type { ManagedResource, Observation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';

/**
 * Postpones creating or updating `resource` while `isHeld` returns true. The status then shows "Kind/name is waiting
 * for X", where X is the result of `describeAwaited`.
 */
export function withHold<Spec>(
  resource: ManagedResource<Spec>,
  isHeld: (scope: RenderContext<Spec>) => boolean,
  describeAwaited: (scope: RenderContext<Spec>) => string,
): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      const verb = observation.action?.verb;
      if ((verb !== 'create' && verb !== 'apply') || !isHeld(scope)) return observation;
      const { action: _, ...rest } = observation;
      const message = `${resource.type.kind}/${resource.name(scope)} is waiting for ${describeAwaited(scope)}`;
      return { ...rest, health: 'absent', reason: 'Waiting', message };
    },
  };
}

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
