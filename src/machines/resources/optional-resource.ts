import type { ManagedResource, Observation } from '../engine/managed-resource.ts';
import { isOwnedOrAdoptable, buildManagedObject } from '../engine/ownership.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { buildDeleteAction } from './delete-action.ts';

/** The condition reason and message that explain why a managed resource is disabled. */
export interface DisabledReason {
  /** The status omits the reason `NotNeeded` once reconciliation is complete. It shows any other reason. */
  readonly reason: string;
  readonly message: string;
}

/**
 * Makes a managed resource conditional. While `getDisabledReason` returns a reason, the object is deleted and its step
 * completes without it.
 */
export function optionalResource<Spec>(
  resource: ManagedResource<Spec>,
  getDisabledReason: (scope: RenderContext<Spec>) => DisabledReason | undefined,
): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const reason = getDisabledReason(scope);
      return reason === undefined ? resource.observe(scope) : observeDisabledResource(scope, resource, reason);
    },
  };
}

function observeDisabledResource<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  { reason, message }: DisabledReason,
): Observation {
  const name = resource.name(scope);
  const involvedObject = { kind: resource.type.kind, name };
  const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name });
  const existsAndIsOwned =
    live?.metadata.deletionTimestamp === undefined &&
    live !== undefined &&
    isOwnedOrAdoptable(scope, resource, live, buildManagedObject(scope, resource, resource.id));
  // An object that holds data is retained, as it is when its custom resource is deleted.
  if (!existsAndIsOwned || resource.retain)
    return { health: 'ready', completed: true, reason, message, involvedObject };
  return {
    health: 'ready',
    completed: true,
    reason,
    message,
    involvedObject,
    action: buildDeleteAction(resource.type, live, 'Background', message),
  };
}

/** Marks a managed resource as non-blocking: the custom resource stays Ready while the object is absent. */
export function nonBlockingResource<Spec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      return observation.health === 'absent' ? { ...observation, health: 'ready', completed: true } : observation;
    },
  };
}
