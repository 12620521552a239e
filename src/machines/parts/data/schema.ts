import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { ManagedResource, Observation } from '../../engine/child.ts';
import {
  stripInvalidationMarker,
  isInvalidatedForNewData,
  serializeJobInputs,
  invalidateJobRun,
  parseJobInputs,
  type JobInputs,
  type CheckpointPatch,
} from '../../engine/ledger.ts';
import { isOwned, buildManagedObject } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import { optionalResource } from '../optional.ts';
import { jobPhase, isBlocked, jobResource, getLiveJob, waitingObservation, type BlockedResult } from '../pods/job.ts';
import { deleteJobForRerun } from '../pods/job-failure.ts';
import type { ContainerOptions } from '../pods/pod-spec.ts';
import { isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { getServiceDatabase, databaseJobMutex, verifyDatabaseDataID, type DatabaseSpec } from './database.ts';
import { withInitialSyncRecovery } from './first-schema.ts';
import { checkReleaseCompatibility } from './release.ts';
import {
  releaseBeforeRestoreKey,
  isSchemaCompatible,
  releaseBeforeRestore,
  desiredRelease,
  schemaRelease,
  hasContractMigration,
  type ImageSpec,
} from './releases.ts';

const id = 'db-sync';

/** Where a schema comes to a release that takes something away: before the Pods of that release, and after them. */
export type MigrationPhase = 'expand' | 'contract';

export interface SchemaMigrationOptions<Spec> {
  readonly image: (scope: RenderContext<Spec>) => string;
  /** Makes the schema, or brings it to the release of the image; by one phase where one is given. */
  readonly container: (scope: RenderContext<Spec>, phase?: MigrationPhase) => Omit<ContainerOptions, 'name' | 'image'>;
  readonly baseNames?: readonly string[] | undefined;
  /** The service's `…-status`, which knows what has to be done before an upgrade. */
  readonly statusCommand: (scope: RenderContext<Spec>) => readonly string[];
  /** Returns the reason why the service cannot start an upgrade yet, or undefined if it can. */
  readonly upgradeBlocker?: (scope: RenderContext<Spec>) => BlockedResult | undefined;
  /**
   * Deployments and their images, of services that refuse to start once one of them was of a later release: there is a way
   * back until the first is replaced.
   */
  readonly rollbackGuardImages?: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
  /** Returns true if the checkpoint shows that these services have passed that point. It outlasts their Deployments. */
  readonly hasRunLaterRelease?: (scope: RenderContext<Spec>) => boolean;
}

/**
 * Job `-db-sync`: brings the schema to that of the image, once for each image and database. Before it comes to another
 * release, the service's own check has to pass. On the way back it does not run: what reads the newer schema works on that.
 */
export function dbSyncJob<Spec extends ImageSpec & DatabaseSpec>(
  options: SchemaMigrationOptions<Spec>,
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
        : (checkReleaseCompatibility(scope, options.image(scope)) ?? options.upgradeBlocker?.(scope) ?? inputs);
    },
    container: (scope) => {
      const isSameRelease = !isUpgrade(scope);
      const phase = !isSameRelease && hasContractMigration(scope.kind, desiredRelease(scope)) ? 'expand' : undefined;
      const container = { name: id, image: options.image(scope), ...options.container(scope, phase) };
      const env = isRestored(scope) ? { env: { ...container.env, IS_RESTORED: 'true' } } : {};
      const mayUpgrade = !isSameRelease || releaseBeforeRestore(scope.checkpoint) !== undefined;
      return withInitialSyncRecovery(
        getServiceDatabase(scope, options.baseNames),
        { ...container, ...env },
        mayUpgrade ? options.statusCommand(scope) : [],
      );
    },
    checkpointOnSuccess: (scope): CheckpointPatch => ({
      release: desiredRelease(scope),
      jobOutputs: { [id]: undefined, ...(isRestored(scope) ? { [releaseBeforeRestoreKey]: '' } : {}) },
    }),
  });
  return {
    ...baseJob,
    observe: (scope) => {
      const observation =
        observeSchemaRollback(scope, baseJob, options) ?? clearPendingUpgrade(scope, baseJob.observe(scope));
      if (observation.action?.verb !== 'create' || !isUpgrade(scope)) return observation;
      // From here on the schema may be of either release.
      const writeAhead = { ...observation.action.writeAhead, jobOutputs: { [id]: desiredRelease(scope) } };
      return { ...observation, action: { ...observation.action, writeAhead } };
    },
  };
}

/** It has run: that it was about to comes back with an older status, and would be taken for another upgrade. */
function clearPendingUpgrade<Spec>({ checkpoint }: RenderContext<Spec>, observation: Observation): Observation {
  if (observation.health !== 'ready' || checkpoint.jobOutputs[id] === undefined) return observation;
  return {
    ...observation,
    checkpointPatch: {
      ...observation.checkpointPatch,
      jobOutputs: { ...observation.checkpointPatch?.jobOutputs, [id]: undefined },
    },
  };
}

/** Returns true from the restore of a database that had a schema until the next successful migration. */
function isRestored<Spec>({ checkpoint }: RenderContext<Spec>): boolean {
  return (checkpoint.jobOutputs[releaseBeforeRestoreKey] ?? '') !== '';
}

const contractJobId = 'db-contract';
/**
 * Job `-db-contract`: takes away what only Pods of the release before read, once all that runs is of this one. From then on
 * there is no way back. Most releases take nothing away.
 */
export function dbContractJob<Spec extends ImageSpec & DatabaseSpec>(
  options: SchemaMigrationOptions<Spec>,
  workloads: readonly ManagedResource<Spec>[],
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
      name: contractJobId,
      image: options.image(scope),
      ...options.container(scope, 'contract'),
    }),
  });
  const gatedJob: ManagedResource<Spec> = {
    ...baseJob,
    observe: (scope) => {
      const pending = workloads
        .map((workload) => workload.observe(scope))
        .find(({ completed }) => !completed)?.involvedObject;
      // A rollout is complete while Pods of before still answer what they were asked.
      // mutation-site: contract-ignores-terminating-pods
      const terminatingPod = workloads
        .flatMap(({ id: workloadId }) => listComponentPods(scope, workloadId))
        .find(isPodTerminating);
      if (pending === undefined && terminatingPod === undefined) return withStartRecorded(baseJob.observe(scope));
      const involvedObject = { kind: 'Job', name: baseJob.name(scope) };
      const [kind, name] =
        pending === undefined ? ['Pod', terminatingPod?.metadata.name] : [pending.kind, pending.name];
      return waitingObservation(involvedObject, `Job/${involvedObject.name} is waiting for ${kind}/${name}`, 'Waiting');
    },
  };
  return optionalResource(gatedJob, (scope) => {
    if (hasContractMigration(scope.kind, desiredRelease(scope))) return undefined;
    return {
      reason: 'NotNeeded',
      message: 'This release has no contract migration (removal of obsolete tables or columns)',
    };
  });
}

/** Records the contract migration before its Job is created, because a rollback is unsafe from that moment. */
function withStartRecorded(observation: Observation): Observation {
  if (observation.action?.verb !== 'create') return observation;
  const writeAhead = { jobs: { [contractJobId]: invalidateJobRun(parseJobInputs(observation.jobInputs) ?? {}) } };
  return { ...observation, action: { ...observation.action, writeAhead } };
}

/** What a run of this Job stands for that brings data to an image; on data of a newer release the last one stands. */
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
  const live = scope.lookup.get(Builtin.Deployment, {
    namespace: scope.namespace,
    name: managedResourceName(scope, deployment),
  });
  const { template } = (live?.['spec'] ?? {}) as { template?: { spec?: { containers?: { image?: string }[] } } };
  return template?.spec?.containers?.some((container) => container.image !== image) === true;
}

/**
 * What there is to do where a schema is newer than the release that is wanted, or may be on its way there: nothing, if the
 * programs of that release read it. Their own schema programs do not even know where it is.
 */
function observeSchemaRollback<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  baseJob: ManagedResource<Spec>,
  options: SchemaMigrationOptions<Spec>,
): Observation | undefined {
  const { jobs, jobOutputs } = scope.checkpoint;
  const lastRun = jobs[id];
  const current = schemaRelease(scope.checkpoint);
  if (lastRun === undefined || current === undefined || isInvalidatedForNewData(lastRun)) return undefined;
  const desired = desiredRelease(scope);
  const newest = jobOutputs[id] ?? current;
  // mutation-site: rollback-after-contract
  if (!isSchemaCompatible(scope.kind, desired, newest) || jobs[contractJobId]?.['release'] === newest) return undefined;
  if (verifyDatabaseDataID(scope) !== lastRun['database']) return undefined;
  if (options.hasRunLaterRelease?.(scope) === true) return undefined;
  if (
    Object.entries(options.rollbackGuardImages?.(scope) ?? {}).some(([workloadId, image]) =>
      runsDifferentImage(scope, workloadId, image),
    )
  )
    return undefined;
  const involvedObject = { kind: 'Job', name: managedResourceName(scope, id) };
  const live = getLiveJob(scope, id);
  const liveInputs = parseJobInputs(live?.metadata.annotations?.[Annotation.key]);
  const hasOtherInputs =
    liveInputs !== undefined && serializeJobInputs(liveInputs) !== serializeJobInputs(stripInvalidationMarker(lastRun));
  if (live !== undefined && hasOtherInputs && isOwned(live, buildManagedObject(scope, baseJob, id))) {
    const pods = listComponentPods(scope, id);
    const phase = jobPhase(live, pods);
    if (phase === 'done') {
      const patch = { release: newest, jobOutputs: { [id]: undefined }, jobs: { [id]: liveInputs } };
      const message = `Job/${involvedObject.name} migrated the database schema to release ${newest} before the rollback took effect`;
      return {
        health: 'lost',
        completed: false,
        reason: 'Superseded',
        message,
        involvedObject,
        checkpointPatch: patch,
      };
    }
    if (phase === 'at work')
      return waitingObservation(
        involvedObject,
        `Job/${involvedObject.name} is still migrating the database schema to release ${newest}`,
        'OldRunActive',
      );
    if (phase === 'not begun' && live.metadata.deletionTimestamp === undefined) {
      const cause = `the upgrade was rolled back to release ${desired}`;
      return {
        ...waitingObservation(involvedObject, `Job/${involvedObject.name} is canceled because ${cause}`, 'KeyChanged'),
        ...deleteJobForRerun(live, cause),
      };
    }
  }
  if (newest !== current) return desired > current ? undefined : incompleteMigration(scope, current, newest);
  const message = `The database schema stays at release ${newest}, which is compatible with release ${desired}`;
  return { health: 'ready', completed: true, reason: 'Succeeded', message, involvedObject };
}

/** Allows the rollback of the Pods after a migration that did not complete, and warns that the schema may be partly changed. */
function incompleteMigration<Spec>(scope: RenderContext<Spec>, from: string, to: string): Observation {
  const message =
    `${scope.kind}/${scope.name}: the schema migration from release ${from} to ${to} did not complete. If the migration had started, the database schema ` +
    `may be partly changed. Complete the upgrade to ${to}, or restore a backup`;
  const condition = { type: 'SchemaConsistent', status: 'False', reason: 'MigrationIncomplete', message } as const;
  const involvedObject = { kind: 'Job', name: managedResourceName(scope, id) };
  return { health: 'ready', completed: true, reason: condition.reason, message, involvedObject, condition };
}
