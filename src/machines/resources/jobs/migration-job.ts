import type { CachedPod } from '../../engine/render-context.ts';
import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { type ManagedResource, type Action, unneeded } from '../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { optionalResource } from '../optional-resource.ts';
import {
  hasPodFinished,
  hasAnyPodStarted,
  isPodTerminating,
  isPodReady,
  isNodeUnreachable,
  listComponentPods,
  findPodFailure,
} from '../pods/pods.ts';
import type { OperatorDefinition } from '../../engine/operator-definition.ts';

/**
 * Settings that protect the Pod of a migration Job from interruption (ADR 29). MariaDB cannot roll back a schema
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
    (scope) =>
      job.lock?.holderState(scope) === undefined
        ? { ...unneeded, message: 'No database migration is running' }
        : undefined,
  );
  return [
    { ...deferDuringBackups(job), runningMigration: (scope) => listComponentPods(scope, job.id).find(isMigrating) },
    { ...budget, observe: (scope) => ({ ...budget.observe(scope), nonBlocking: true }) },
  ];
}

/**
 * The kind and resource ID of the backup Job that dumps the databases. The operator uses them to find the Job's Pod,
 * because a dump and a schema migration must not run at the same time (ADR 49).
 */
export const backupJob = { kind: 'OpenStackBackup', id: 'upload' } as const;

/** Returns a Pod that is dumping the databases or is about to. */
export function findActiveBackup(pods: readonly CachedPod[], now: number): CachedPod | undefined {
  const isBackup = ({ metadata: { labels } }: CachedPod): boolean =>
    labels?.[Label.component] === backupJob.id && labels[Label.name] === backupJob.kind.toLowerCase();
  // The dump runs in an init container, so only a Pod whose main container has not started can still be dumping.
  return pods.find((pod) => isBackup(pod) && isStarting(pod, now) && !isNodeUnreachable(pod));
}

/** Returns a Pod that is migrating a database or is about to. */
export function findActiveMigration(
  operator: OperatorDefinition,
  pods: readonly CachedPod[],
  now: number,
): CachedPod | undefined {
  return pods.find(
    (pod) =>
      pod.metadata.labels?.[operator.labels.migration] !== undefined && (isMigrating(pod) || isStarting(pod, now)),
  );
}

function deferDuringBackups<Spec>(job: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...job,
    observe: (scope) => {
      const observation = job.observe(scope);
      const { action, ...rest } = observation;
      const backup = action?.verb === 'create' ? findActiveBackup(scope.lookup.namespacePods(), scope.now) : undefined;
      if (backup === undefined) return observation;
      const message = `Job/${job.name(scope)} is waiting for the database dump in Pod/${backup.metadata.name} to finish`;
      return { ...rest, health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + MIGRATION_POLL_MS };
    },
  };
}

function isMigrating(pod: CachedPod): boolean {
  return hasAnyPodStarted([pod]) && !hasPodFinished(pod) && !isNodeUnreachable(pod);
}

/**
 * How long an unschedulable Pod still counts as about to start. Short delays are normal while its volume is provisioned
 * or an autoscaler adds a node.
 */
const SCHEDULING_GRACE_MS = 120_000;

/** Returns true if the Pod can start at any moment, for example because it is pulling its image. */
function isStarting(pod: CachedPod, now: number): boolean {
  if (hasAnyPodStarted([pod]) || hasPodFinished(pod) || isPodTerminating(pod)) return false;
  const failure = findPodFailure([pod]);
  if (failure === undefined) return true;
  return failure.reason === 'Unschedulable' && now - (failure.since ?? 0) < SCHEDULING_GRACE_MS;
}

/**
 * Returns true if the action can restart a ready Pod. Deleting the StatefulSet counts, because it is recreated with the
 * new Pod template.
 */
function restartsPods(action: Action, pods: readonly CachedPod[]): boolean {
  if (action.verb === 'apply') return action.cause === 'desiredState';
  if (action.verb !== 'delete') return false;
  return action.type !== Builtin.Pod || pods.some((pod) => pod.metadata.uid === action.uid && isPodReady(pod));
}

const MIGRATION_POLL_MS = 10_000;

/**
 * Wraps a database workload so that its updates are postponed while a schema migration is running. Restarting the
 * database would interrupt the migration.
 */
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
      const migration = findActiveMigration(scope.operator, scope.lookup.podsOfDependents(), scope.now);
      if (migration === undefined) return observation;
      const workloadLabel = `${workload.type.kind}/${workload.name(scope)}`;
      const message = `The operator will update ${workloadLabel} when the database migration in Pod/${migration.metadata.name} has finished`;
      return { ...rest, health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + MIGRATION_POLL_MS };
    },
  };
}
