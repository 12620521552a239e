import { Builtin } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import { applied } from '../applied.ts';
import { optional } from '../optional.ts';

/**
 * Settings for the Pod of a migration Job (ADR 29). MariaDB cannot roll back a schema change, so an interrupted
 * migration can fail on every retry.
 */
export const migrationPod = {
  annotations: {
    'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
    'karpenter.sh/do-not-disrupt': 'true',
  },
  // Deletions and preemption bypass the PodDisruptionBudget but honor the grace period. Migrations ignore SIGTERM.
  program: { grace: 24 * 3600 },
} as const;

/**
 * Returns a migration Job and the PodDisruptionBudget that blocks the eviction of its Pod. The Job must have a lock.
 *
 * The budget exists only while the Job is unfinished, because a budget without healthy Pods triggers common alerts.
 * It does not affect the readiness of the resource.
 */
export function withMigrationBudget<Spec>(job: Child<Spec>): readonly Child<Spec>[] {
  const budget = optional(
    applied<Spec>({
      id: `${job.id}-pdb`,
      suffix: job.id,
      type: Builtin.PodDisruptionBudget,
      want: (scope, self) => ({
        object: {
          ...objectFor(scope, self, job.id),
          // `maxUnavailable` needs an owner with a scale subresource, which a Job does not have.
          spec: { minAvailable: 1, selector: { matchLabels: selectorFor(scope, job.id) } },
        },
      }),
    }),
    (scope) =>
      job.lock?.holds(scope) === undefined ? { reason: 'NotNeeded', message: 'no migration is running' } : undefined,
  );
  return [job, { ...budget, look: (scope) => ({ ...budget.look(scope), beside: true }) }];
}
