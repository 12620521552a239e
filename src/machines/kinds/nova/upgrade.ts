import { type ManagedResource, type Observation, unneeded } from '../../engine/managed-resource.ts';
import { asset } from '../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { withWriteAheadOutputs } from '../../resources/checkpoint-outputs.ts';
import { databaseJobMutex, type DatabaseSpec } from '../../openstack/database.ts';
import { desiredRelease, schemaRelease, type ImageSpec } from '../../openstack/releases.ts';
import { migrationJobInputs } from '../../openstack/db-sync.ts';
import { jobResource, type BlockedResult } from '../../resources/job.ts';
import { withMigrationBudget } from '../../resources/migration-job.ts';
import type { ContainerOptions } from '../../resources/pod-spec.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../../openstack/service-container.ts';
import { novaConfigPath } from './config.ts';

/*
 * The order of a Nova upgrade after the schema migration (ADR 29, and `doc/source/admin/upgrades.rst` in Nova):
 *
 * 1. The conductor and the scheduler, and then the APIs.
 * 2. The compute services. The Job `-compute-versions` confirms that each has registered the new service version.
 * 3. A restart of the control services. With `upgrade_levels.compute=auto`, each process caches the RPC version of the
 *    oldest compute service.
 * 4. The Job `-online-migrations`.
 */

const versionsJobId = 'compute-versions';
const migrationsJobId = 'online-migrations';
const controlReleaseEntry = 'control-release';

/**
 * Returns the release that all compute services are known to run. It differs from the desired release during an
 * upgrade.
 */
function computeRelease<Spec extends ImageSpec>(scope: RenderContext<Spec>): string {
  return scope.checkpoint.jobOutputs[versionsJobId] ?? desiredRelease(scope);
}

function isUpgrading<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  return computeRelease(scope) !== desiredRelease(scope);
}

/**
 * Returns an environment variable that changes once all compute services are upgraded. The change restarts Nova's
 * control services, so they stop using the older RPC version.
 */
export function rpcPinEnv<Spec extends ImageSpec>(scope: RenderContext<Spec>): Record<string, string> {
  return { COMPUTE_RELEASE: computeRelease(scope) };
}

/** Wraps `workload` to delay its release upgrade until all `predecessors` run the new release. */
export function withUpgradeHeldUntil<Spec extends ImageSpec>(
  predecessors: readonly ManagedResource<Spec>[],
  workload: ManagedResource<Spec>,
): ManagedResource<Spec> {
  return {
    ...workload,
    observe: (scope) => {
      const observation = workload.observe(scope);
      if (observation.action?.verb !== 'apply' || observation.completed || !isUpgrading(scope)) return observation;
      return withholdActionIfBlocked(
        observation,
        predecessors.map((resource) => resource.observe(scope)).find(({ completed }) => !completed)?.involvedObject,
      );
    },
  };
}

/**
 * Wraps `workload` so that the operator records each new release before it updates the workload. The release is stored
 * in the checkpoint (the persisted record of progress).
 */
export function withReleaseRecorded<Spec extends ImageSpec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...workload,
    observe: (scope) => {
      const observation = workload.observe(scope);
      const isTracked = isUpgrading(scope) || controlReleaseEntry in scope.checkpoint.jobOutputs;
      return isTracked
        ? withWriteAheadOutputs(observation, { [controlReleaseEntry]: desiredRelease(scope) })
        : observation;
    },
  };
}

/**
 * Returns true if a Nova service may already have run a release newer than the desired one. Services of the older
 * release then refuse to start.
 */
export function hasRunLaterRelease<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  return (scope.checkpoint.jobOutputs[controlReleaseEntry] ?? computeRelease(scope)) > desiredRelease(scope);
}

/** Blocks the next upgrade until the online data migrations of the current release have completed, as Nova requires. */
export function checkPreviousUpgradeFinished<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
): BlockedResult | undefined {
  const [current, desired] = [schemaRelease(scope.checkpoint), desiredRelease(scope)];
  const migrated = scope.checkpoint.jobOutputs[migrationsJobId];
  if (current === undefined || migrated === undefined || desired <= current || migrated >= current) return undefined;
  const message =
    `Nova/${scope.name} cannot upgrade to release ${desired} yet. The online data migrations of release ${current} have not ` +
    `completed. Set spec.release to ${current} and wait until Nova/${scope.name} is Ready`;
  return {
    blocked: {
      stalled: true,
      reason: 'IncompatibleRelease',
      message,
      involvedObject: { kind: scope.kind, name: scope.name },
    },
  };
}

interface NovaUpgradeOptions<Spec> {
  readonly controlServices: readonly ManagedResource<Spec>[];
  readonly computes: ManagedResource<Spec>;
  /** Returns the base container settings for a Job that uses Nova's image and configuration. */
  readonly container: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name' | 'command'>;
}

/**
 * Returns the Job `-compute-versions`. It runs only during a release upgrade, and fails with the names of outdated
 * compute services.
 */
export function computeVersionCheckJob<Spec extends ImageSpec>({
  computes,
  container,
}: NovaUpgradeOptions<Spec>): ManagedResource<Spec> {
  const checkJob = jobResource<Spec>({
    id: versionsJobId,
    mutex: databaseJobMutex,
    after: computes,
    inputs: (scope) => ({ release: desiredRelease(scope) }),
    container: (scope) => ({
      ...container(scope),
      name: versionsJobId,
      command: [kollaVenvBinary('python3'), '-c', computeVersionCheckScript, '--config-file', novaConfigPath],
      env: { WAIT_SECONDS: '60' },
    }),
  });
  return {
    ...checkJob,
    observe: (scope) => {
      const jobRef = { kind: checkJob.type.kind, name: checkJob.name(scope) };
      const observation: Observation =
        isUpgrading(scope) || scope.checkpoint.jobs[versionsJobId] !== undefined
          ? checkJob.observe(scope)
          : {
              health: 'ready',
              completed: true,
              ...unneeded,
              message: 'No upgrade is in progress',
              involvedObject: jobRef,
            };
      if (observation.health !== 'ready') return observation;
      return {
        ...observation,
        checkpointPatch: { ...observation.checkpointPatch, jobOutputs: { [versionsJobId]: desiredRelease(scope) } },
      };
    },
  };
}

/** Returns the Job `-online-migrations` and its PodDisruptionBudget. */
export function onlineDataMigrationResources<Spec extends ImageSpec & DatabaseSpec>(
  options: NovaUpgradeOptions<Spec>,
): readonly ManagedResource<Spec>[] {
  const migrations = jobResource<Spec>({
    id: migrationsJobId,
    mutex: databaseJobMutex,
    isMigration: true,
    inputs: (scope) => migrationJobInputs(scope, migrationsJobId, options.container(scope).image),
    container: (scope) => ({
      ...options.container(scope),
      name: migrationsJobId,
      command: withRelaxedPythonGc([
        kollaVenvBinary('nova-manage'),
        '--config-file',
        novaConfigPath,
        'db',
        'online_data_migrations',
      ]),
    }),
    checkpointOnSuccess: (scope) => ({ jobOutputs: { [migrationsJobId]: desiredRelease(scope) } }),
  });
  const findBlocker = (scope: RenderContext<Spec>): Observation['involvedObject'] | undefined => {
    if (isUpgrading(scope)) return { kind: 'Job', name: managedResourceName(scope, versionsJobId) };
    // The first run of the online migrations does not wait, because a new deployment has no services of an older
    // release.
    if (scope.checkpoint.jobs[migrationsJobId] === undefined) return undefined;
    const computes = options.computes.observe(scope);
    if (!computes.completed) return computes.involvedObject;
    const services = options.controlServices.map((resource) => resource.observe(scope));
    return services.find(({ health, action }) => health !== 'ready' || action !== undefined)?.involvedObject;
  };
  return withMigrationBudget({
    ...migrations,
    observe: (scope) => {
      const observation = migrations.observe(scope);
      return observation.action?.verb === 'create'
        ? withholdActionIfBlocked(observation, findBlocker(scope))
        : observation;
    },
  });
}

/**
 * Removes a Job's pending action from an observation while the Job waits for the object `blocker`. The health becomes
 * `absent`, the least severe value. The status therefore reports `blocker` instead of the Job.
 */
function withholdActionIfBlocked(
  observation: Observation,
  blocker: Observation['involvedObject'] | undefined,
): Observation {
  if (blocker === undefined) return observation;
  const { action: _, ...rest } = observation;
  const message = `${observation.involvedObject.kind}/${observation.involvedObject.name} is waiting for ${blocker.kind}/${blocker.name}`;
  return { ...rest, health: 'absent', reason: 'Waiting', message };
}

/** Python program that waits until every compute service has the service version of this release. */
export const computeVersionCheckScript = asset(import.meta.url, 'scripts/check_compute_versions.py');

/**
 * Python program for the pre-upgrade check. It reports any compute hosts that are too old for the target release, and
 * runs `nova-status` if there are none.
 */
export const novaUpgradeCheckScript = asset(import.meta.url, 'scripts/upgrade_check.py');
