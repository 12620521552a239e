import { isProvisioned } from '../checkpoint.ts';
import type { KindDefinition } from '../kind.ts';
import type { ManagedResource, ResourceObservation } from '../managed-resource.ts';
import type { RenderContext } from '../render-context.ts';
import { dependencyNotReady, dependencyUnavailable } from './dependencies.ts';
import { hasJobFailed } from './severity.ts';

const deletionDeadlineMs = 60_000;

/**
 * Returns a function that adjusts the severity of a managed resource, using information from outside that
 * resource:
 *
 * - A failed Job counts as a fault until a retry succeeds.
 * - After the first deployment, a terminating object counts as a fault once `deletionDeadlineMs` has passed.
 * - Unready Pods are not a fault while a required dependency, such as the only database server, is down for an update.
 */
export function createFaultClassifier(kind: KindDefinition, scope: RenderContext<unknown>) {
  const isDependencyRestarting = (): boolean =>
    Object.entries(kind.plan.dependencies ?? {}).some(([name, { critical }]) => {
      if (critical !== true || !scope.hasDependency(name)) return false;
      const dependency = scope.dependency(name);
      return (
        dependencyUnavailable(dependency) !== undefined &&
        dependencyNotReady(scope.operator, dependency)?.severity === 'Planned'
      );
    });
  return ({ type, name }: ManagedResource<unknown>, observation: ResourceObservation): ResourceObservation => {
    const { completed, reason, severity } = observation;
    const fault = { severity: severity === 'Failing' ? severity : 'Disrupted' } as const;
    if (reason === 'Terminating' && isProvisioned(scope.checkpoint, scope.cr)) {
      const live = scope.lookup.get(type, { namespace: scope.namespace, name: name(scope) });
      const deadline = (Date.parse(live?.metadata.deletionTimestamp ?? '') || scope.now) + deletionDeadlineMs;
      return { ...observation, ...(deadline <= scope.now ? fault : { requeueAt: deadline }) };
    }
    if (!completed && hasJobFailed(observation)) return { ...observation, ...fault };
    const isExpected = reason === 'Degraded' && isDependencyRestarting();
    return isExpected ? { ...observation, severity: 'Planned', reason: 'DependencyNotReady' } : observation;
  };
}
