import type { ManagedResource, Observation } from '../engine/child.ts';
import { isOwnedOrAdoptable, buildManagedObject } from '../engine/ownership.ts';
import type { RenderContext } from '../engine/scope.ts';
import { buildDeleteAction } from './deletion-of.ts';

/** Why a child is not wanted: a word for the condition, a sentence for a person. */
export interface DisabledReason {
  /** `NotNeeded` is not worth telling once all is done; any other is. */
  readonly reason: string;
  readonly message: string;
}

/** The child, but where there is a reason against it: then it is taken away, and its step is done without it. */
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
  // What holds data stays, as it does when its resource goes.
  if (!existsAndIsOwned || resource.holds === 'data')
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

/** Marks a child as non-blocking: the resource stays Ready while the child is absent. */
export function nonBlockingResource<Spec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      return observation.health === 'absent' ? { ...observation, health: 'ready', completed: true } : observation;
    },
  };
}
