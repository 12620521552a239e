import type { ResourceObservation } from '../managed-resource.ts';
import type { KindDefinition } from '../kind.ts';
import type { RenderContext } from '../render-context.ts';
import { dependencyUnavailable, type ServiceAvailability } from './dependencies.ts';

/**
 * Computes the Available condition. A custom resource is available if all of its request-serving workloads and all of
 * its critical dependencies are available.
 */
export function computeAvailability(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  observations: readonly ResourceObservation[],
): ServiceAvailability {
  const components = observations.filter(({ available }) => available !== undefined);
  const unavailable = components.find(({ available }) => available === false);
  if (unavailable !== undefined) {
    const { involvedObject, since } = unavailable;
    const { reason, message } = unavailable.podFailure ?? unavailable;
    const isStopped = unavailable.health === 'ready';
    return {
      available: false,
      reason: isStopped ? 'Stopped' : reason,
      message: isStopped ? `${involvedObject.kind}/${involvedObject.name} is scaled to zero replicas` : message,
      involvedObject,
      ...(since === undefined ? {} : { since }),
    };
  }
  for (const [name, dependency] of Object.entries(kind.plan.dependencies ?? {})) {
    if (dependency.critical !== true || !scope.hasDependency(name)) continue;
    const failure = dependencyUnavailable(scope.dependency(name));
    if (failure !== undefined) return { available: false, ...failure };
  }
  const [latest] = components
    .filter(({ since }) => since !== undefined)
    .sort((a, b) => (b.since ?? 0) - (a.since ?? 0));
  return {
    available: true,
    reason: 'Serving',
    message: 'The service that this custom resource deploys is available',
    ...(latest === undefined ? {} : { involvedObject: latest.involvedObject, since: latest.since ?? 0 }),
    ...(latest?.interruptedAt === undefined ? {} : { interruptedAt: latest.interruptedAt }),
  };
}
