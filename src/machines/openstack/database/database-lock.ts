/** The lock that orders all work on the databases of one MariaDB (ADR 2). */

import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { lockGate, type Lock, type LockHolder, type LockUse } from '../../engine/lock.ts';
import type { Action, ManagedResource } from '../../engine/managed-resource.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { isMigrating, withMigrationBudget } from '../../resources/jobs/migration-job.ts';
import {
  findPodFailure,
  hasAnyPodStarted,
  hasPodFinished,
  isNodeUnreachable,
  isPodReady,
  isPodTerminating,
  listComponentPods,
} from '../../resources/pods/pods.ts';
import { findRestoreOfData } from '../restore-state.ts';
import { withGates } from '../../engine/gate.ts';

type Scope = RenderContext<unknown>;
type Mode = 'restore' | 'upgrade' | 'conversion' | 'dump' | 'migration' | 'keyRotation' | 'restart';

/** The kind and resource ID of the backup Job that dumps the databases. */
export const backupJob = { kind: 'OpenStackBackup', id: 'upload' } as const;

const restoreKind = 'OpenStackRestore';

/** The first three modes are claimed. The others are single actions, which only check the lock. */
export const databaseLock: Lock<Mode> = {
  kind: 'MariaDB',
  modes: {
    restore: {
      activity: 'restore',
      waitsFor: ['restore', 'upgrade', 'conversion', 'dump', 'migration'],
      yieldsTo: ['conversion', 'restart'],
      findHolder: findUnfinishedRestore,
    },
    upgrade: { activity: 'upgrade', waitsFor: ['restore'], yieldsTo: ['restore', 'dump'] },
    conversion: { activity: 'change of the Galera members', waitsFor: ['restore'], yieldsTo: ['restore', 'dump'] },
    dump: {
      activity: 'database dump',
      waitsFor: ['restore', 'upgrade', 'conversion', 'migration'],
      // The dump runs in an init container, so only a Pod whose main container has not started can still be dumping.
      findHolder: (scope, name) =>
        findPod(
          scope,
          name,
          (pod) => isPodOf(backupJob.kind, backupJob.id, pod) && isStarting(pod, scope.now) && !isNodeUnreachable(pod),
        ),
    },
    migration: {
      activity: 'database migration',
      waitsFor: ['restore', 'dump'],
      findHolder: (scope, name) =>
        findPod(scope, name, (pod) => isMigration(scope, pod) && (isMigrating(pod) || isStarting(pod, scope.now))),
    },
    keyRotation: { activity: 'key rotation', waitsFor: ['restore', 'dump'] },
    restart: { activity: 'restart of the database', waitsFor: ['restore', 'migration', 'dump'] },
  },
};

/** Declares that a kind uses the lock of the MariaDB resource that `name` returns. */
export function useDatabaseLock<Spec>(
  mode: Mode,
  name: LockUse<Spec>['name'],
  isNeededBy: LockUse<Spec>['isNeededBy'] = () => true,
): LockUse<Spec> {
  return { lock: databaseLock, mode, name, isNeededBy };
}

const databaseOfService = (scope: Scope): string => scope.dependency('database').name;

/** Returns the migration Job of a service, which waits for the lock, together with its PodDisruptionBudget. */
export function migrationResources<Spec>(job: ManagedResource<Spec>): readonly ManagedResource<Spec>[] {
  const lock = useDatabaseLock<Spec>('migration', databaseOfService, ({ action }) => action.verb === 'create');
  return withMigrationBudget(withGates(job, lockGate(lock)));
}

/** Makes the rotation of a service's Secret wait for the lock. A backup must contain the keys that match its dump. */
export function lockKeyRotation<Spec>(secret: ManagedResource<Spec>): ManagedResource<Spec> {
  const lock = useDatabaseLock<Spec>('keyRotation', databaseOfService, ({ action }) => action.verb === 'rotate');
  return withGates(secret, lockGate(lock));
}

/** Makes the restart of an available MariaDB workload wait for the lock. The restart would interrupt the holder. */
export function lockRestart<Spec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  const lock = useDatabaseLock<Spec>(
    'restart',
    ({ name }) => name,
    ({ scope, action, observation }) =>
      observation.available === true && restartsPods(action, listComponentPods(scope, workload.id)),
  );
  return withGates(workload, lockGate(lock));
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

/**
 * Returns the restore that has stopped the services. It keeps the lock even if it loses its status or is deleted,
 * because the databases may be incomplete. Another restore takes over from a deleted or failed one, and from an
 * unconfirmed one that has reused the name.
 */
function findUnfinishedRestore(scope: Scope, mariadb: string): LockHolder | undefined {
  const name = findRestoreOfData(scope, mariadb);
  if (name === undefined) return undefined;
  const restore = scope.getCustomResource(restoreKind, name);
  const { state, startTime, conditions = [] } = restore?.status ?? {};
  const isUnconfirmed =
    startTime === undefined && conditions.some(({ type, status }) => type === 'Confirmed' && status !== 'True');
  const isTakenOver = scope.kind === restoreKind && (restore === undefined || state === 'Failed' || isUnconfirmed);
  // Without a claim or a running import, the restore must not block a repair of the MariaDB.
  const isImport = (pod: CachedPod) => isPodOf(restoreKind, 'import', pod) && isMigrating(pod);
  return isTakenOver ? undefined : { kind: restoreKind, name, hasFailed: !findPod(scope, mariadb, isImport) };
}

/** Returns a matching Pod, unless its custom resource is known to use a MariaDB other than `mariadb`. */
function findPod({ lookup }: Scope, mariadb: string, matches: (pod: CachedPod) => boolean): LockHolder | undefined {
  const pod = lookup.namespacePods().find((each) => {
    if (!matches(each)) return false;
    const labels = each.metadata.labels ?? {};
    const owner: StoredResource<{ mariadbRef: string; controlPlaneRef: string }> | undefined = lookup
      .namespaceResources()
      .find(
        ({ kind, metadata }) => kind.toLowerCase() === labels[Label.name] && metadata.name === labels[Label.instance],
      );
    const { controlPlaneRef, mariadbRef = controlPlaneRef && `${controlPlaneRef}-mariadb` } = owner?.spec ?? {};
    return (mariadbRef ?? mariadb) === mariadb;
  });
  return pod && { kind: 'Pod', name: pod.metadata.name };
}

function isPodOf(kind: string, component: string, { metadata: { labels } }: CachedPod): boolean {
  return labels?.[Label.component] === component && labels[Label.name] === kind.toLowerCase();
}

function isMigration({ operator }: Scope, { metadata }: CachedPod): boolean {
  return metadata.labels?.[operator.labels.migration] !== undefined;
}

/**
 * How long an unschedulable Pod still counts as about to start. Short delays are normal while its volume is provisioned
 * or an autoscaler adds a node.
 */
const schedulingGraceMs = 120_000;

/** Returns true if the Pod can start at any moment, for example because it is pulling its image. */
function isStarting(pod: CachedPod, now: number): boolean {
  if (hasAnyPodStarted([pod]) || hasPodFinished(pod) || isPodTerminating(pod)) return false;
  const failure = findPodFailure([pod]);
  if (failure === undefined) return true;
  return failure.reason === 'Unschedulable' && now - (failure.since ?? 0) < schedulingGraceMs;
}
