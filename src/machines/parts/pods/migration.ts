import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { Child, Due } from '../../engine/child.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import { applied } from '../applied.ts';
import { optional } from '../optional.ts';
import { hasEnded, hasStarted, isLeaving, isReady, isUnheard, podsOf, troubleIn } from './pods.ts';

/**
 * Settings for the Pod of a migration Job (ADR 29). MariaDB cannot roll back a schema change, so an interrupted
 * migration can fail on every retry.
 */
export const migrationPod = {
  labels: { [Label.migration]: 'true' },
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
      job.lock?.holds(scope) === undefined
        ? { reason: 'NotNeeded', message: 'No database migration is running' }
        : undefined,
  );
  return [
    { ...job, runningMigration: (scope) => podsOf(scope, job.id).find(isMigrating) },
    { ...budget, look: (scope) => ({ ...budget.look(scope), beside: true }) },
  ];
}

function isMigrating(pod: KubeObject): boolean {
  return hasStarted([pod]) && !hasEnded(pod) && !isUnheard(pod);
}

/** Returns true if the Pod can start at any moment, for example because it is pulling its image. */
function isStarting(pod: KubeObject): boolean {
  return !hasStarted([pod]) && !hasEnded(pod) && !isLeaving(pod) && troubleIn([pod]) === undefined;
}

/** Returns true if the action can restart a ready Pod. A deleted StatefulSet is recreated with the desired template. */
function restartsPods(due: Due, pods: readonly KubeObject[]): boolean {
  if (due.verb === 'apply') return due.cause === 'desiredState';
  if (due.verb !== 'delete') return false;
  return due.type !== Builtin.Pod || pods.some((pod) => pod.metadata.uid === due.uid && isReady(pod));
}

const MIGRATION_POLL_MS = 10_000;

/** Returns a database workload that is not updated while it serves a running migration, which a restart would interrupt. */
export function updatedAfterMigrations<Spec>(workload: Child<Spec>): Child<Spec> {
  return {
    ...workload,
    look: (scope) => {
      const found = workload.look(scope);
      const { due, ...rest } = found;
      if (due === undefined || found.serves !== true || !restartsPods(due, podsOf(scope, workload.id))) return found;
      const migration = scope.lookup
        .podsOfDependents()
        .filter((pod) => pod.metadata.labels?.[Label.migration] !== undefined)
        .find((pod) => isMigrating(pod) || isStarting(pod));
      if (migration === undefined) return found;
      const name = `${workload.type.kind}/${workload.nameIn(scope)}`;
      const message = `${name} will be updated when the migration in Pod/${migration.metadata.name} has finished`;
      return { ...rest, is: 'progressing', reason: 'Waiting', message, wakeAt: scope.now + MIGRATION_POLL_MS };
    },
  };
}
