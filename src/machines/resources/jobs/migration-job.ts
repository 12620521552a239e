import type { CachedPod } from '../../engine/render-context.ts';
import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { optionalResource } from '../optional-resource.ts';
import { hasPodFinished, hasAnyPodStarted, isNodeUnreachable, listComponentPods } from '../pods/pods.ts';

/**
 * Settings that protect the Pod of a migration Job from interruption (ADR 11). MariaDB cannot roll back a schema
 * change, so an interrupted migration can fail on every retry.
 */
export const migrationPodSettings = {
  annotations: {
    'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
    'karpenter.sh/do-not-disrupt': 'true',
  },
  // Give the migration 24 hours to finish if its Pod is deleted or preempted. A PodDisruptionBudget prevents neither
  // event. The migration ignores SIGTERM.
  container: { gracePeriodSeconds: 24 * 3600 },
} as const;

/**
 * Returns the migration Job together with a PodDisruptionBudget that blocks the eviction of its Pod. The Job must set
 * the `mutex` option.
 *
 * The budget exists only while the Job is unfinished, because a budget without healthy Pods triggers common alerts. It
 * does not affect the readiness of the custom resource.
 */
export function withMigrationBudget<Spec>(job: ManagedResource<Spec>): readonly ManagedResource<Spec>[] {
  const budget = optionalResource(
    serverSideAppliedResource<Spec>({
      id: `${job.id}-pdb`,
      suffix: job.id,
      type: Builtin.PodDisruptionBudget,
      desired: (scope, self) => ({
        object: {
          ...buildManagedObject(scope, self, job.id),
          // Use `minAvailable`, because `maxUnavailable` requires a Pod owner with a scale subresource, and a Job has
          // none.
          spec: { minAvailable: 1, selector: { matchLabels: selectorLabels(scope, job.id) } },
        },
      }),
    }),
    (scope) => (job.lock?.holderState(scope) === undefined ? 'No database migration is running' : undefined),
  );
  return [
    { ...job, runningMigration: (scope) => listComponentPods(scope, job.id).find(isMigrating) },
    { ...budget, observe: (scope) => ({ ...budget.observe(scope), nonBlocking: true }) },
  ];
}

/** Returns true if the Pod of a migration Job is running on a reachable node. */
export function isMigrating(pod: CachedPod): boolean {
  return hasAnyPodStarted([pod]) && !hasPodFinished(pod) && !isNodeUnreachable(pod);
}
