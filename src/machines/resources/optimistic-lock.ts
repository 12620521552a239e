import type { ManagedResource } from '../engine/managed-resource.ts';

/**
 * Makes each update of the object conditional on the `resourceVersion` that the operator observed.
 *
 * The API server can execute an update after the operator has timed out and sent a newer one. For most objects, the
 * next reconcile corrects that. Use this function if even a briefly outdated value causes damage. For example, an
 * outdated replica count can remove a database member.
 */
export function withOptimisticLock<Spec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      const { action } = observation;
      if (action?.verb !== 'apply') return observation;
      const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name: resource.name(scope) });
      return { ...observation, action: { ...action, resourceVersion: live?.metadata.resourceVersion } };
    },
  };
}
