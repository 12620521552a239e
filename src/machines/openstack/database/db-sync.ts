import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import {
  invalidateJobRun,
  isInvalidatedForNewData,
  isJobRunInvalidated,
  parseJobInputs,
  serializeJobInputs,
  stripInvalidationMarker,
  type CheckpointPatch,
  type JobInputs,
} from '../../engine/checkpoint.ts';
import type { ManagedResource, Wait, Report } from '../../engine/managed-resource.ts';
import { getBySuffix, type RenderContext, cachedPerContext } from '../../engine/render-context.ts';
import { deleteJobForRerun } from '../../resources/jobs/job-failure.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { listComponentPods } from '../../resources/pods/pods.ts';
import { databaseJobMutex, getServiceDatabase, verifyDatabaseDataID, type DatabaseSpec } from './database.ts';
import { withInitialSyncRecovery } from './db-sync-script.ts';
import {
  desiredRelease,
  hasContractMigration,
  isSchemaCompatible,
  releaseBeforeRestore,
  releaseBeforeRestoreEntry,
  targetReleaseEntry,
  schemaRelease,
  type ImageSpec,
  type RollbackSupport,
} from '../upgrade/releases.ts';
import { omitCacheClientMounts } from '../clients/cache.ts';
import { quickStartEnv } from '../patches/load.ts';
import { withGates } from '../../engine/gate.ts';
import { backupGate } from './backup-wait.ts';
import type { Observation } from '../../engine/observation.ts';
import { withReport, skipWhile, withPrecondition } from '../../resources/refinement.ts';
import { getLiveJob, readJobInputs, isJobOwned } from '../../resources/jobs/live-job.ts';
import { attemptPhase } from '../../resources/jobs/job-phase.ts';
import { isBlocked, type BlockedResult } from '../../resources/jobs/job-options.ts';
import { defineResult } from '../../resources/pods/result.ts';
import { warning } from '../../engine/status/problem.ts';

const id = 'db-sync';
export const dbSyncJobId = id;
export const contractJobId = 'db-contract';

/** The db-sync Job reports this result if all databases of the service were empty. */
export const newSchemaResult = defineResult({ isNewSchema: z.literal(true) });

/**
 * A phase of a two-phase schema migration. `expand` runs before the Pods are upgraded, and `contract` runs afterwards.
 */
export type MigrationPhase = 'expand' | 'contract';

/** Describes how a service creates and upgrades its database schema. */
export interface SchemaMigrationOptions<Spec> {
  readonly image: (scope: RenderContext<Spec>) => string;
  /**
   * Returns the container that creates the schema or migrates it to the release of the image. If `phase` is given, it
   * runs only that phase.
   */
  readonly container: (scope: RenderContext<Spec>, phase?: MigrationPhase) => Omit<ContainerOptions, 'name' | 'image'>;
  readonly rollback: RollbackSupport;
  /** Returns the inputs of the db-sync Job other than the image and the database. A change reruns the Job. */
  readonly otherInputs?: ((spec: Spec) => JobInputs) | undefined;
  /** The databases of the service. Defaults to one database that is named after it. */
  readonly baseNames?: readonly string[] | undefined;
  /** Returns the service's `*-status` command, whose `upgrade check` runs before an upgrade. */
  readonly statusCommand: (scope: RenderContext<Spec>) => readonly string[];
  /** Returns the reason why the service cannot start an upgrade yet, or undefined if it can. */
  readonly upgradeBlocker?: (scope: RenderContext<Spec>) => BlockedResult | undefined;
  /**
   * Set this if a service's older processes refuse to start once a newer release has run. The function maps each
   * affected Deployment's ID to its desired image. Updating any of these Deployments makes a rollback impossible.
   */
  readonly rollbackGuardImages?: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
  /**
   * Returns true if the operator has recorded that a Deployment in `rollbackGuardImages` ran a newer release. The
   * record survives the deletion of the Deployment.
   */
  readonly hasRunLaterRelease?: (scope: RenderContext<Spec>) => boolean;
}

/**
 * Declares the `-db-sync` Job, which migrates the schema once for each combination of image and database. An upgrade to
 * another release first requires the service's upgrade check to pass. The Job does not run on a rollback, because the
 * older release uses the newer schema unchanged.
 *
 * @param findBlocker Returns the reason why the desired release must not be deployed, or undefined if it may be.
 */
export function dbSyncJob<Spec extends ImageSpec & DatabaseSpec>(
  options: SchemaMigrationOptions<Spec>,
  findBlocker: (scope: RenderContext<Spec>, options: SchemaMigrationOptions<Spec>) => BlockedResult | undefined,
): ManagedResource<Spec> {
  const isUpgrade = (scope: RenderContext<Spec>): boolean => {
    const current = schemaRelease(scope.checkpoint);
    return current !== undefined && current !== desiredRelease(scope);
  };
  const baseJob = jobResource<Spec>({
    id,
    mutex: databaseJobMutex,
    isMigration: true,
    inputs: (scope) => {
      const inputs = migrationJobInputs(scope, id, options.image(scope));
      return isBlocked(inputs)
        ? inputs
        : (findBlocker(scope, options) ?? { ...inputs, ...options.otherInputs?.(scope.cr.spec) });
    },
    container: (scope) => {
      const isSameRelease = !isUpgrade(scope);
      const phase = !isSameRelease && hasContractMigration(scope.kind, desiredRelease(scope)) ? 'expand' : undefined;
      const container = { name: id, image: options.image(scope), ...options.container(scope, phase) };
      const env = { ...quickStartEnv, ...container.env, ...(isRestored(scope) && { IS_RESTORED: 'true' }) };
      const mayUpgrade = !isSameRelease || releaseBeforeRestore(scope.checkpoint) !== undefined;
      // The first migration does not wait for Memcached, and an empty database has no cache entries to invalidate.
      const isFirst = schemaRelease(scope.checkpoint) === undefined;
      return withInitialSyncRecovery(
        getServiceDatabase(scope, options.baseNames),
        { ...container, env, ...(isFirst && { mounts: omitCacheClientMounts(container.mounts) }) },
        mayUpgrade ? options.statusCommand(scope) : [],
      );
    },
    result: { type: newSchemaResult },
    checkpointOnSuccess: (scope): CheckpointPatch => ({
      release: desiredRelease(scope),
      entries: {
        ...targetReleaseEntry.write(undefined),
        ...(isRestored(scope) && releaseBeforeRestoreEntry.write('')),
      },
    }),
  });
  const gate = backupGate<Spec>((scope) => {
    if (!isUpgrade(scope)) return undefined;
    const desired = desiredRelease(scope);
    const isPending =
      desired > (schemaRelease(scope.checkpoint) ?? '') && targetReleaseEntry.read(scope.checkpoint) !== desired;
    return isPending ? { mariadb: scope.dependency('database').object, subject: `to release ${desired}` } : undefined;
  });
  const job = withReport(withGates(baseJob, gate), (scope, { health, action }) => {
    // Save the target release before creating the Job, because the schema may then be at the old or the new release.
    if (action?.verb === 'create' && isUpgrade(scope))
      return { writeAhead: { entries: targetReleaseEntry.write(desiredRelease(scope)) } };
    // A stale status can bring the entry back, and the operator would mistake it for another upgrade.
    const isStale = health === 'ready' && targetReleaseEntry.read(scope.checkpoint) !== undefined;
    return isStale ? { checkpointPatch: { entries: targetReleaseEntry.write(undefined) } } : undefined;
  });
  const isRollback = cachedPerContext(
    (scope: RenderContext<Spec>) => supportsRollback(scope, options) && typeof verifyDatabaseDataID(scope) === 'string',
  );
  return withPrecondition(
    skipWhile(job, (scope) => (isRollback(scope) ? describeKeptSchema(scope) : undefined)),
    'earlier-migration',
    (scope) => (isRollback(scope) ? waitForUpgradeJob(scope, baseJob) : undefined),
  );
}

/**
 * Returns true if a database with an existing schema was restored from a backup, and no migration has succeeded since.
 */
function isRestored<Spec>({ checkpoint }: RenderContext<Spec>): boolean {
  return (releaseBeforeRestoreEntry.read(checkpoint) ?? '') !== '';
}

/**
 * Declares the `-db-contract` Job, which drops obsolete tables and columns after all Pods run the new release. A
 * rollback is impossible afterwards. Most releases have no contract migration.
 */
export function dbContractJob<Spec extends ImageSpec & DatabaseSpec>(
  options: SchemaMigrationOptions<Spec>,
): ManagedResource<Spec> {
  const baseJob = jobResource<Spec>({
    id: contractJobId,
    mutex: databaseJobMutex,
    isMigration: true,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      return typeof database === 'string' ? { release: desiredRelease(scope), database } : database;
    },
    container: (scope) => ({
      image: options.image(scope),
      ...options.container(scope, 'contract'),
    }),
  });
  // Record the start before creating the Job, because a rollback is unsafe as soon as the Job exists.
  const job = withReport(baseJob, (_, { action, jobInputs }) =>
    action?.verb === 'create'
      ? { writeAhead: { jobs: { [contractJobId]: invalidateJobRun(parseJobInputs(jobInputs) ?? {}) } } }
      : undefined,
  );
  return optionalResource(job, (scope) =>
    hasContractMigration(scope.kind, desiredRelease(scope))
      ? undefined
      : `The db-contract Job is not needed, because this ${scope.kind} release has no obsolete database tables or columns to drop`,
  );
}

/**
 * Returns true if the schema is migrated to the desired release, but that release still needs its `-db-contract` Job,
 * which drops obsolete tables and columns.
 */
export function isContractMigrationPending<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  const release = desiredRelease(scope);
  if (!hasContractMigration(scope.kind, release) || schemaRelease(scope.checkpoint) !== release) return false;
  const lastRun = scope.checkpoint.jobs[contractJobId];
  return lastRun?.['release'] !== release || isJobRunInvalidated(lastRun);
}

/**
 * Returns the inputs of a data migration Job. The Job reruns whenever they change. A rollback to an older release keeps
 * the last run's inputs, which prevents a rerun.
 */
export function migrationJobInputs<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  jobId: string,
  image: string,
): JobInputs | BlockedResult {
  const database = verifyDatabaseDataID(scope);
  if (typeof database !== 'string') return database;
  const lastRun = scope.checkpoint.jobs[jobId];
  const isRollback = desiredRelease(scope) < (schemaRelease(scope.checkpoint) ?? '');
  return isRollback && lastRun !== undefined ? { ...stripInvalidationMarker(lastRun), database } : { image, database };
}

function runsDifferentImage<Spec>(scope: RenderContext<Spec>, deployment: string, image: string): boolean {
  const live = getBySuffix(scope, Builtin.Deployment, deployment);
  return live?.spec?.template.spec?.containers.some((container) => container.image !== image) === true;
}

/**
 * Returns true if the desired release can still run on the database after a newer release has migrated the schema,
 * fully or partly.
 */
function supportsRollback<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  options: SchemaMigrationOptions<Spec>,
): boolean {
  const { jobs } = scope.checkpoint;
  const lastRun = jobs[id];
  const current = schemaRelease(scope.checkpoint);
  if (lastRun === undefined || current === undefined || isInvalidatedForNewData(lastRun)) return false;
  const desired = desiredRelease(scope);
  const newest = targetReleaseEntry.read(scope.checkpoint) ?? current;
  if (!isSchemaCompatible(options.rollback, desired, newest) || jobs[contractJobId]?.['release'] === newest)
    return false;
  // Refuse the rollback if MariaDB holds different data than at the last migration. Skip this test if the data ID
  // cannot be verified, because the db-sync Job is then blocked and reports that problem itself.
  const database = verifyDatabaseDataID(scope);
  if (typeof database === 'string' && database !== lastRun['database']) return false;
  if (options.hasRunLaterRelease?.(scope) === true) return false;
  return !Object.entries(options.rollbackGuardImages?.(scope) ?? {}).some(([workloadId, image]) =>
    runsDifferentImage(scope, workloadId, image),
  );
}

/** Returns true if the desired release is a rollback that uses the current schema without a migration. */
export function isSchemaKept<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  options: SchemaMigrationOptions<Spec>,
): boolean {
  return supportsRollback(scope, options) && desiredRelease(scope) <= (schemaRelease(scope.checkpoint) ?? '');
}

/** Returns true if an existing schema was last migrated with another image, and must be migrated again. */
export function isSchemaOutdated<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  options: SchemaMigrationOptions<Spec>,
): boolean {
  const lastRun = scope.checkpoint.jobs[id];
  return lastRun !== undefined && lastRun['image'] !== options.image(scope) && !isSchemaKept(scope, options);
}

/** Returns true if the db-sync Job has succeeded with the desired image, or if a rollback keeps the schema. */
export function isSchemaMigrated<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  options: SchemaMigrationOptions<Spec>,
): boolean {
  const lastRun = scope.checkpoint.jobs[id];
  return (lastRun?.['image'] === options.image(scope) && !isJobRunInvalidated(lastRun)) || isSchemaKept(scope, options);
}

/** Returns true if the db-sync Job of a newer release than the desired one is pending or running. */
export function isLaterMigrationActive<Spec extends ImageSpec>(scope: RenderContext<Spec>): boolean {
  const live =
    (targetReleaseEntry.read(scope.checkpoint) ?? '') > desiredRelease(scope) ? getLiveJob(scope, id) : undefined;
  return live !== undefined && ['pending', 'running'].includes(attemptPhase(live, listComponentPods(scope, id)));
}

/** Returns the newest release whose migration has started. */
const getNewestRelease = ({ checkpoint }: RenderContext<unknown>) =>
  targetReleaseEntry.read(checkpoint) ?? schemaRelease(checkpoint);

/**
 * Returns why a rollback skips the migration, or undefined if it must run. Older migration tools do not recognize newer
 * revisions. The Pods also roll back after an incomplete migration.
 */
function describeKeptSchema(scope: RenderContext<ImageSpec>): (Report & Observation) | undefined {
  const [current = '', newest] = [schemaRelease(scope.checkpoint), getNewestRelease(scope)];
  const desired = desiredRelease(scope);
  const kept = { health: 'ready', impact: { isUnneeded: false } } as const;
  if (newest === current) {
    const message = `The database schema stays at release ${newest}, which is compatible with the requested release ${desired}`;
    return { ...kept, reason: 'Succeeded', message };
  }
  if (desired > current) return undefined;
  const message =
    `${scope.kind}/${scope.name}: the schema migration from release ${current} to ${newest} did not complete. The database schema ` +
    `may be partly migrated. Complete the upgrade to ${newest}, or restore a backup`;
  const condition = {
    type: 'SchemaConsistent',
    status: 'False',
    reason: 'MigrationIncomplete',
    message,
    problem: warning,
  } as const;
  return { ...kept, reason: condition.reason, message, condition };
}

/** Waits for the db-sync Job of an upgrade that was rolled back. Cancels the Job if it has not started. */
function waitForUpgradeJob<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  job: ManagedResource<Spec>,
): (Wait & Observation) | undefined {
  const [live, lastRun = {}] = [getLiveJob(scope, id), scope.checkpoint.jobs[id]];
  const liveInputs = readJobInputs(scope, live);
  const hasOtherInputs =
    liveInputs !== undefined && serializeJobInputs(liveInputs) !== serializeJobInputs(stripInvalidationMarker(lastRun));
  if (live === undefined || !hasOtherInputs || !isJobOwned(scope, job, live)) return undefined;
  const [{ name }, newest = ''] = [live.metadata, getNewestRelease(scope)];
  const phase = attemptPhase(live, listComponentPods(scope, id));
  if (phase === 'passed') {
    const patch = { release: newest, entries: targetReleaseEntry.write(undefined), jobs: { [id]: liveInputs } };
    const message = `Job/${name} had already migrated the database schema to release ${newest} when the upgrade was rolled back`;
    return { health: 'lost', reason: 'Superseded', message, checkpointPatch: patch };
  }
  if (phase === 'running') {
    const message = `Job/${name} is still migrating the database schema to release ${newest}`;
    return { health: 'progressing', reason: 'OldRunActive', message };
  }
  if (phase !== 'pending' || live.metadata.deletionTimestamp !== undefined) return undefined;
  const cause = `the OpenStack upgrade was rolled back to release ${desiredRelease(scope)}`;
  const instead = deleteJobForRerun(live, cause).action;
  return { health: 'progressing', reason: 'KeyChanged', message: `Job/${name} is canceled because ${cause}`, instead };
}
