import { notNeeded, type ManagedResource, type ResourceObservation, unneeded } from '../engine/managed-resource.ts';
import { isOwnedOrAdoptable, buildManagedObject } from '../engine/ownership.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { buildDeleteAction } from './delete-action.ts';
import { withReport } from './refinement.ts';

/**
 * The reason and message that explain why an optional object is not created. Set `isUnneeded` to keep the message out
 * of the status.
 */
export type DisabledReason = Pick<ResourceObservation, 'reason' | 'message' | 'isUnneeded' | 'checkpointPatch'> & {
  /** With `Foreground`, the object remains until its Pods are gone. */
  readonly propagation?: 'Foreground';
};

/**
 * Makes a Kubernetes object optional. While `getDisabledReason` returns a reason, the operator deletes the object and
 * reconciliation continues without it. A string is the message of an object that is not needed.
 */
export function optionalResource<Spec>(
  resource: ManagedResource<Spec>,
  getDisabledReason: (scope: RenderContext<Spec>) => DisabledReason | string | undefined,
): ManagedResource<Spec> {
  const { gates } = resource;
  return {
    ...resource,
    observe: (scope) => {
      const reason = getDisabledReason(scope);
      if (reason === undefined) return resource.observe(scope);
      return observeDisabledResource(scope, resource, typeof reason === 'string' ? notNeeded(reason) : reason);
    },
    ...(gates && { gates: (scope) => (getDisabledReason(scope) === undefined ? gates(scope) : []) }),
  };
}

function observeDisabledResource<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  { propagation, ...disabled }: DisabledReason,
): ResourceObservation {
  const name = resource.name(scope);
  const involvedObject = { kind: resource.type.kind, name };
  const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name });
  const observation: ResourceObservation = { ...disabled, health: 'ready', completed: true, involvedObject };
  // Do not delete a disabled object that holds data (`retain`), or one that this custom resource does not own.
  if (resource.retain || live === undefined || live.metadata.deletionTimestamp !== undefined) return observation;
  if (!isOwnedOrAdoptable(scope, resource, live, buildManagedObject(scope, resource, resource.id))) return observation;
  return {
    ...observation,
    action: buildDeleteAction(resource.type, live, propagation ?? 'Background', disabled.message),
  };
}

/**
 * Manages a workload only while `isEnabled` returns true, and deletes it otherwise. Disabling it also clears the
 * recorded image of its last rollout. If it is enabled again, the operator therefore treats it as new, not as an
 * upgrade or as an object that was deleted by accident.
 */
export function optionalWorkload<Spec>(
  workload: ManagedResource<Spec>,
  isEnabled: (spec: Spec) => boolean,
): ManagedResource<Spec> {
  return optionalResource(workload, (scope) => {
    if (isEnabled(scope.cr.spec)) return undefined;
    const message = `${workload.type.kind}/${workload.name(scope)} is not needed for the current spec`;
    return { ...unneeded, message, checkpointPatch: { completed: { [workload.id]: undefined } } };
  });
}

/** Marks a managed resource as non-blocking: the custom resource stays Ready while the object is absent. */
export function nonBlockingResource<Spec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(resource, (_, { health }) =>
    health === 'absent' ? { health: 'ready', impact: { completed: true } } : undefined,
  );
}
