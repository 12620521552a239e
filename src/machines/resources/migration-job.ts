import type { CachedPod } from '../engine/render-context.ts';
import { Builtin } from '../../kube/object.ts';
import { Label } from '../engine/annotations.ts';
import { type ManagedResource, type Action, unneeded } from '../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../engine/ownership.ts';
import { serverSideAppliedResource } from './applied-resource.ts';
import { optionalResource } from './optional-resource.ts';
import {
  hasPodFinished,
  hasAnyPodStarted,
  isPodTerminating,
  isPodReady,
  isNodeUnreachable,
  listComponentPods,
  findPodFailure,
} from './pods.ts';

/**
 * Settings for the Pod of a migration Job (ADR 29). MariaDB cannot roll back a schema change, so an interrupted
 * migration can fail on every retry.
 */
export const migrationPodSettings = {
  labels: { [Label.migration]: 'true' },
  annotations: {
    'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
    'karpenter.sh/do-not-disrupt': 'true',
  },
  // Deletions and preemption bypass the PodDisruptionBudget but honor the grace period. Migrations ignore SIGTERM.
  container: { gracePeriodSeconds: 24 * 3600 },
} as const;

/**
 * Returns a migration Job and the PodDisruptionBudget that blocks the eviction of its Pod. The Job must have a lock.
 *
 * The budget exists only while the Job is unfinished, because a budget without healthy Pods triggers common alerts.
 * It does not affect the readiness of the resource.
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
          // `maxUnavailable` needs an owner with a scale subresource, which a Job does not have.
          spec: { minAvailable: 1, selector: { matchLabels: selectorLabels(scope, job.id) } },
        },
      }),
    }),
    (scope) =>
      job.lock?.holderState(scope) === undefined
        ? { ...unneeded, message: 'No database migration is running' }
        : undefined,
  );
  return [
    { ...job, runningMigration: (scope) => listComponentPods(scope, job.id).find(isMigrating) },
    { ...budget, observe: (scope) => ({ ...budget.observe(scope), nonBlocking: true }) },
  ];
}

function isMigrating(pod: CachedPod): boolean {
  return hasAnyPodStarted([pod]) && !hasPodFinished(pod) && !isNodeUnreachable(pod);
}

/** Returns true if the Pod can start at any moment, for example because it is pulling its image. */
function isStarting(pod: CachedPod): boolean {
  return (
    !hasAnyPodStarted([pod]) && !hasPodFinished(pod) && !isPodTerminating(pod) && findPodFailure([pod]) === undefined
  );
}

/** Returns true if the action can restart a ready Pod. A deleted StatefulSet is recreated with the desired template. */
function restartsPods(action: Action, pods: readonly CachedPod[]): boolean {
  if (action.verb === 'apply') return action.cause === 'desiredState';
  if (action.verb !== 'delete') return false;
  return action.type !== Builtin.Pod || pods.some((pod) => pod.metadata.uid === action.uid && isPodReady(pod));
}

const MIGRATION_POLL_MS = 10_000;

/** Returns a database workload that is not updated while it serves a running migration, which a restart would interrupt. */
export function deferUpdatesDuringMigrations<Spec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...workload,
    observe: (scope) => {
      const observation = workload.observe(scope);
      const { action, ...rest } = observation;
      if (
        action === undefined ||
        observation.available !== true ||
        !restartsPods(action, listComponentPods(scope, workload.id))
      )
        return observation;
      const migration = scope.lookup
        .podsOfDependents()
        .filter((pod) => pod.metadata.labels?.[Label.migration] !== undefined)
        .find((pod) => isMigrating(pod) || isStarting(pod));
      if (migration === undefined) return observation;
      const workloadLabel = `${workload.type.kind}/${workload.name(scope)}`;
      const message = `The operator will update ${workloadLabel} when the database migration in Pod/${migration.metadata.name} has finished`;
      return { ...rest, health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + MIGRATION_POLL_MS };
    },
  };
}
