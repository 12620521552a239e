import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { databaseJobMutex, type DatabaseSpec } from '../../database/database.ts';
import { desiredRelease, schemaRelease, type ImageSpec } from '../../upgrade/releases.ts';
import { dbSyncJobId, migrationJobInputs, newSchemaResult } from '../../database/db-sync.ts';
import type { ServiceUpgradeOptions } from '../../service/service-upgrade.ts';
import { deploymentRolloutStatus } from '../../../resources/workloads/rollout.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { migrationResources } from '../../database/database-lock.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../../pods/service-container.ts';
import { novaConfigPath } from './config.ts';
import { changedJobInputs } from '../../../engine/checkpoint.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { withReport, skipWhile } from '../../../resources/refinement.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { isBlocked, type BlockedResult } from '../../../resources/jobs/job-options.ts';

const versionsJobId = 'compute-versions';
const migrationsJobId = 'online-migrations';
const computeReleaseEntry = defineEntry('compute-release', 'data', z.string());
const controlReleaseEntry = defineEntry('control-release', 'data', z.string());
/** The last release whose online data migrations have completed. */
const migratedReleaseEntry = defineEntry('migrated-release', 'data', z.string());
const rpcPinVariable = 'COMPUTE_RELEASE';

/**
 * Returns the release that all compute services are known to run. It differs from the desired release during an
 * upgrade.
 */
function computeRelease<Spec extends ImageSpec>(scope: RenderContext<Spec>): string {
  return computeReleaseEntry.read(scope.checkpoint) ?? desiredRelease(scope);
}

function isUpgrading<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  return computeRelease(scope) !== desiredRelease(scope);
}

/**
 * Returns an environment variable that changes once all compute services are upgraded. The change restarts Nova's
 * control services, so they stop using the older RPC version.
 */
export function rpcPinEnv<Spec extends ImageSpec>(scope: RenderContext<Spec>): Record<string, string> {
  return { [rpcPinVariable]: computeRelease(scope) };
}

/** Returns true if a Deployment has completed a rollout with the RPC version of the desired release. */
function usesNewRpcVersion<Spec extends ImageSpec>(scope: RenderContext<Spec>, id: string): boolean {
  const name = managedResourceName(scope, id);
  const live = scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name });
  const pin = live?.spec?.template.spec?.containers[0]?.env?.find((variable) => variable.name === rpcPinVariable);
  return live !== undefined && pin?.value === desiredRelease(scope) && deploymentRolloutStatus(live).complete;
}

/**
 * Returns the order of a Nova upgrade after the schema migration. Sources: ADR 11, and `doc/source/admin/upgrades.rst`
 * in Nova. `ids` lists the workloads by role. `isDeployed` returns false for a workload that the spec does not need.
 */
export function novaUpgradeOrder<Spec extends ImageSpec>(
  ids: Readonly<Record<'rpcServers' | 'frontends' | 'computes', readonly string[]>>,
  image: (scope: RenderContext<Spec>) => string,
  isDeployed: (spec: Spec, id: string) => boolean,
): ServiceUpgradeOptions<Spec> {
  const areDataMigrationsOutdated = (scope: RenderContext<Spec>): boolean => {
    const lastRun = scope.checkpoint.jobs[migrationsJobId];
    const isRollback = desiredRelease(scope) < (schemaRelease(scope.checkpoint) ?? '');
    return lastRun !== undefined && lastRun['image'] !== image(scope) && !isRollback;
  };
  return {
    groups: [
      { name: 'Conductor', label: 'conductor and scheduler', workloads: ids.rpcServers },
      { name: 'API', label: 'API Pods', workloads: ids.frontends },
      { name: 'Computes', label: 'compute Pods', workloads: ids.computes },
    ],
    finalStages: [
      {
        state: 'VerifyingComputes',
        description: 'The compute-versions Job confirms that every compute service has registered the new release.',
        completeWhen: 'compute-versions Job succeeded',
        isComplete: (scope) => !isUpgrading(scope),
        job: { id: versionsJobId, isOutdated: isUpgrading },
      },
      {
        // Restart the control services after the compute services are upgraded. With `upgrade_levels.compute=auto`,
        // each process keeps using the RPC version of the oldest compute service until it restarts.
        state: 'UnpinningRPC',
        description: 'The control services restart, so that they stop using the RPC version of the old release.',
        completeWhen: 'control services restarted',
        isComplete: (scope) =>
          [...ids.rpcServers, ...ids.frontends].every(
            (id) => !isDeployed(scope.cr.spec, id) || usesNewRpcVersion(scope, id),
          ),
      },
      {
        state: 'MigratingData',
        description: 'The online-migrations Job converts the existing records to the new format.',
        job: { id: migrationsJobId, isOutdated: areDataMigrationsOutdated },
      },
    ],
  };
}

/**
 * Wraps `workload` so that the operator records each new release before it updates the workload. The release is stored
 * in the checkpoint.
 */
export function withReleaseRecorded<Spec extends ImageSpec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(workload, (scope) =>
    isUpgrading(scope) || controlReleaseEntry.read(scope.checkpoint) !== undefined
      ? { writeAhead: { entries: controlReleaseEntry.write(desiredRelease(scope)) } }
      : undefined,
  );
}

/**
 * Returns true if a Nova service may already have run a release newer than the desired one. Services of the older
 * release then refuse to start.
 */
export function hasRunLaterRelease<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  return (controlReleaseEntry.read(scope.checkpoint) ?? computeRelease(scope)) > desiredRelease(scope);
}

/** Blocks the next upgrade until the online data migrations of the current release have completed, as Nova requires. */
export function checkPreviousUpgradeFinished<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
): BlockedResult | undefined {
  const [current, desired] = [schemaRelease(scope.checkpoint), desiredRelease(scope)];
  const migrated = migratedReleaseEntry.read(scope.checkpoint);
  if (current === undefined || migrated === undefined || desired <= current || migrated >= current) return undefined;
  const message =
    `Nova/${scope.name} cannot upgrade to release ${desired} yet. The online data migrations of release ${current} have not ` +
    `completed. Set spec.release to ${current} and wait until Nova/${scope.name} is Ready`;
  return {
    blocked: {
      stalled: true,
      impact: { refusesSpec: true },
      reason: 'IncompatibleRelease',
      message,
      involvedObject: { kind: scope.kind, name: scope.name },
    },
  };
}

interface NovaUpgradeOptions<Spec> {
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
      command: [kollaVenvBinary('python3'), computeVersionCheckScript, '--config-file', novaConfigPath],
      env: { WAIT_SECONDS: '60' },
    }),
  });
  const skipped = skipWhile(checkJob, (scope) =>
    isUpgrading(scope) || scope.checkpoint.jobs[versionsJobId] !== undefined
      ? undefined
      : { message: 'No upgrade is in progress' },
  );
  return withReport(skipped, (scope, { health }) =>
    health === 'ready' ? { checkpointPatch: { entries: computeReleaseEntry.write(desiredRelease(scope)) } } : undefined,
  );
}

/** Returns the Job `-online-migrations` and its PodDisruptionBudget. A new schema is recorded as migrated without a run. */
export function onlineDataMigrationResources<Spec extends ImageSpec & DatabaseSpec>(
  options: NovaUpgradeOptions<Spec>,
): readonly ManagedResource<Spec>[] {
  const inputs = (scope: RenderContext<Spec>) =>
    migrationJobInputs(scope, migrationsJobId, options.container(scope).image);
  const recordRelease = (scope: RenderContext<Spec>) => ({
    entries: migratedReleaseEntry.write(desiredRelease(scope)),
  });
  const skippedMessage = 'No online data migration is pending';
  const migrations = jobResource<Spec>({
    id: migrationsJobId,
    mutex: databaseJobMutex,
    isMigration: true,
    skippedMessage,
    inputs,
    container: (scope) => ({
      ...options.container(scope),
      command: withRelaxedPythonGc([
        kollaVenvBinary('nova-manage'),
        '--config-file',
        novaConfigPath,
        'db',
        'online_data_migrations',
      ]),
    }),
    checkpointOnSuccess: recordRelease,
  });
  return migrationResources(
    skipWhile(migrations, (scope) => {
      const { [migrationsJobId]: lastRun, [dbSyncJobId]: schema = {} } = scope.checkpoint.jobs;
      if (lastRun !== undefined || newSchemaResult.read(scope, dbSyncJobId) === undefined) return undefined;
      const desired = inputs(scope);
      if (isBlocked(desired) || changedJobInputs(schema, desired).length > 0) return undefined;
      const checkpointPatch = { ...recordRelease(scope), jobs: { [migrationsJobId]: desired } };
      return { message: skippedMessage, checkpointPatch };
    }),
  );
}

/** Python program that waits until every compute service has the service version of this release. */
export const computeVersionCheckScript = pythonProgram(import.meta.url, 'scripts/check_compute_versions.py');

/**
 * Python program for the pre-upgrade check. It reports any compute hosts that are too old for the target release, and
 * runs `nova-status` if there are none.
 */
export const novaUpgradeCheckScript = pythonProgram(import.meta.url, 'scripts/upgrade_check.py');
