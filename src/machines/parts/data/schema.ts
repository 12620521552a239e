import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Finding } from '../../engine/child.ts';
import { bareKey, isOutlived, keyText, overtake, parseKey, type Key, type Lesson } from '../../engine/ledger.ts';
import { isOwn, objectFor } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { optional } from '../optional.ts';
import { courseOf, isBlocked, job, jobOf, waiting, type Blocked } from '../pods/job.ts';
import { replaced } from '../pods/job-failure.ts';
import type { Program } from '../pods/pod-spec.ts';
import { isLeaving, podsOf } from '../pods/pods.ts';
import { databaseOf, onDatabase, trustedIdentity, type DatabaseSpec } from './database.ts';
import { fromTheBeginning } from './first-schema.ts';
import { refusedRelease } from './release.ts';
import {
  beforeRestoreEntry,
  reads,
  releaseBeforeRestore,
  releaseFor,
  releaseOn,
  takesAway,
  type Imaged,
} from './releases.ts';

const id = 'db-sync';

/** Where a schema comes to a release that takes something away: before the Pods of that release, and after them. */
export type Phase = 'expand' | 'contract';

export interface Schema<Spec> {
  readonly image: (scope: Scope<Spec>) => string;
  /** Makes the schema, or brings it to the release of the image; by one phase where one is given. */
  readonly program: (scope: Scope<Spec>, phase?: Phase) => Omit<Program, 'name' | 'image'>;
  readonly plain?: readonly string[] | undefined;
  /** The service's `…-status`, which knows what has to be done before an upgrade. */
  readonly status: (scope: Scope<Spec>) => readonly string[];
  /** Returns the reason why the service cannot start an upgrade yet, or undefined if it can. */
  readonly upgradeBlocker?: (scope: Scope<Spec>) => Blocked | undefined;
  /**
   * Deployments and their images, of services that refuse to start once one of them was of a later release: there is a way
   * back until the first is replaced.
   */
  readonly counts?: (scope: Scope<Spec>) => Readonly<Record<string, string>>;
  /** Returns true if the checkpoint shows that these services have passed that point. It outlasts their Deployments. */
  readonly hasRunLaterRelease?: (scope: Scope<Spec>) => boolean;
}

/**
 * Job `-db-sync`: brings the schema to that of the image, once for each image and database. Before it comes to another
 * release, the service's own check has to pass. On the way back it does not run: what reads the newer schema works on that.
 */
export function schemaJob<Spec extends Imaged & DatabaseSpec>(part: Schema<Spec>): Child<Spec> {
  const isUpgrade = (scope: Scope<Spec>): boolean => {
    const have = releaseOn(scope.record);
    return have !== undefined && have !== releaseFor(scope);
  };
  const child = job<Spec>({
    id,
    alone: onDatabase,
    isMigration: true,
    key: (scope) => {
      const key = dataKey(scope, id, part.image(scope));
      return isBlocked(key) ? key : (refusedRelease(scope, part.image(scope)) ?? part.upgradeBlocker?.(scope) ?? key);
    },
    program: (scope) => {
      const isFirst = !isUpgrade(scope);
      const phase = !isFirst && takesAway(scope.kind, releaseFor(scope)) ? 'expand' : undefined;
      const program = { name: id, image: part.image(scope), ...part.program(scope, phase) };
      const env = isRestored(scope) ? { env: { ...program.env, IS_RESTORED: 'true' } } : {};
      const mayUpgrade = !isFirst || releaseBeforeRestore(scope.record) !== undefined;
      return fromTheBeginning(
        databaseOf(scope, part.plain),
        { ...program, ...env },
        mayUpgrade ? part.status(scope) : [],
      );
    },
    learn: (scope): Lesson => ({
      release: releaseFor(scope),
      jobOutputs: { [id]: undefined, ...(isRestored(scope) ? { [beforeRestoreEntry]: '' } : {}) },
    }),
  });
  return {
    ...child,
    look: (scope) => {
      const found = newerSchema(scope, child, part) ?? withoutNote(scope, child.look(scope));
      if (found.due?.verb !== 'create' || !isUpgrade(scope)) return found;
      // From here on the schema may be of either release.
      const noted = { ...found.due.noted, jobOutputs: { [id]: releaseFor(scope) } };
      return { ...found, due: { ...found.due, noted } };
    },
  };
}

/** It has run: that it was about to comes back with an older status, and would be taken for another upgrade. */
function withoutNote<Spec>({ record }: Scope<Spec>, found: Finding): Finding {
  if (found.is !== 'ready' || record.jobOutputs[id] === undefined) return found;
  return { ...found, learned: { ...found.learned, jobOutputs: { ...found.learned?.jobOutputs, [id]: undefined } } };
}

/** Returns true from the restore of a database that had a schema until the next successful migration. */
function isRestored<Spec>({ record }: Scope<Spec>): boolean {
  return (record.jobOutputs[beforeRestoreEntry] ?? '') !== '';
}

const contractID = 'db-contract';
/**
 * Job `-db-contract`: takes away what only Pods of the release before read, once all that runs is of this one. From then on
 * there is no way back. Most releases take nothing away.
 */
export function contractJob<Spec extends Imaged & DatabaseSpec>(
  part: Schema<Spec>,
  running: readonly Child<Spec>[],
): Child<Spec> {
  const child = job<Spec>({
    id: contractID,
    alone: onDatabase,
    isMigration: true,
    key: (scope) => {
      const database = trustedIdentity(scope);
      return typeof database === 'string' ? { release: releaseFor(scope), database } : database;
    },
    program: (scope) => ({ name: contractID, image: part.image(scope), ...part.program(scope, 'contract') }),
  });
  const inTurn: Child<Spec> = {
    ...child,
    look: (scope) => {
      const open = running.map((each) => each.look(scope)).find(({ settled }) => !settled)?.by;
      // A rollout is complete while Pods of before still answer what they were asked.
      // mutation-site: contract-ignores-terminating-pods
      const leaving = running.flatMap(({ id: of }) => podsOf(scope, of)).find(isLeaving);
      if (open === undefined && leaving === undefined) return withStartRecorded(child.look(scope));
      const by = { kind: 'Job', name: child.nameIn(scope) };
      const [kind, name] = open === undefined ? ['Pod', leaving?.metadata.name] : [open.kind, open.name];
      return waiting(by, `Job/${by.name} is waiting for ${kind}/${name}`, 'Waiting');
    },
  };
  return optional(inTurn, (scope) => {
    if (takesAway(scope.kind, releaseFor(scope))) return undefined;
    return {
      reason: 'NotNeeded',
      message: 'This release has no contract migration (removal of obsolete tables or columns)',
    };
  });
}

/** Records the contract migration before its Job is created, because a rollback is unsafe from that moment. */
function withStartRecorded(found: Finding): Finding {
  if (found.due?.verb !== 'create') return found;
  const noted = { jobs: { [contractID]: overtake(parseKey(found.key) ?? {}) } };
  return { ...found, due: { ...found.due, noted } };
}

/** What a run of this Job stands for that brings data to an image; on data of a newer release the last one stands. */
export function dataKey<Spec extends Imaged & DatabaseSpec>(
  scope: Scope<Spec>,
  job: string,
  image: string,
): Key | Blocked {
  const database = trustedIdentity(scope);
  if (typeof database !== 'string') return database;
  const last = scope.record.jobs[job];
  const isBehind = releaseFor(scope) < (releaseOn(scope.record) ?? '');
  return isBehind && last !== undefined ? { ...bareKey(last), database } : { image, database };
}

function isReplaced<Spec>(scope: Scope<Spec>, deployment: string, image: string): boolean {
  const live = scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name: childName(scope, deployment) });
  const { template } = (live?.['spec'] ?? {}) as { template?: { spec?: { containers?: { image?: string }[] } } };
  return template?.spec?.containers?.some((container) => container.image !== image) === true;
}

/**
 * What there is to do where a schema is newer than the release that is wanted, or may be on its way there: nothing, if the
 * programs of that release read it. Their own schema programs do not even know where it is.
 */
function newerSchema<Spec extends Imaged & DatabaseSpec>(
  scope: Scope<Spec>,
  child: Child<Spec>,
  part: Schema<Spec>,
): Finding | undefined {
  const { jobs, jobOutputs } = scope.record;
  const last = jobs[id];
  const have = releaseOn(scope.record);
  if (last === undefined || have === undefined || isOutlived(last)) return undefined;
  const wanted = releaseFor(scope);
  const newest = jobOutputs[id] ?? have;
  // mutation-site: rollback-after-contract
  if (!reads(scope.kind, wanted, newest) || jobs[contractID]?.['release'] === newest) return undefined;
  if (trustedIdentity(scope) !== last['database']) return undefined;
  if (part.hasRunLaterRelease?.(scope) === true) return undefined;
  if (Object.entries(part.counts?.(scope) ?? {}).some(([of, image]) => isReplaced(scope, of, image))) return undefined;
  const by = { kind: 'Job', name: childName(scope, id) };
  const live = jobOf(scope, id);
  const ran = parseKey(live?.metadata.annotations?.[Annotation.key]);
  const isOther = ran !== undefined && keyText(ran) !== keyText(bareKey(last));
  if (live !== undefined && isOther && isOwn(live, objectFor(scope, child, id))) {
    const pods = podsOf(scope, id);
    const course = courseOf(live, pods);
    if (course === 'done') {
      const learned = { release: newest, jobOutputs: { [id]: undefined }, jobs: { [id]: ran } };
      const message = `Job/${by.name} migrated the database schema to release ${newest} before the rollback took effect`;
      return { is: 'lost', settled: false, reason: 'Superseded', message, by, learned };
    }
    if (course === 'at work')
      return waiting(by, `Job/${by.name} is still migrating the database schema to release ${newest}`, 'OldRunActive');
    if (course === 'not begun' && live.metadata.deletionTimestamp === undefined) {
      const why = `the upgrade was rolled back to release ${wanted}`;
      return { ...waiting(by, `Job/${by.name} is canceled because ${why}`, 'KeyChanged'), ...replaced(live, why) };
    }
  }
  if (newest !== have) return wanted > have ? undefined : incompleteMigration(scope, have, newest);
  const message = `The database schema stays at release ${newest}, which is compatible with release ${wanted}`;
  return { is: 'ready', settled: true, reason: 'Succeeded', message, by };
}

/** Allows the rollback of the Pods after a migration that did not complete, and warns that the schema may be partly changed. */
function incompleteMigration<Spec>(scope: Scope<Spec>, from: string, to: string): Finding {
  const message =
    `${scope.kind}/${scope.name}: the schema migration from release ${from} to ${to} did not complete. If the migration had started, the database schema ` +
    `may be partly changed. Complete the upgrade to ${to}, or restore a backup`;
  const condition = { type: 'SchemaConsistent', status: 'False', reason: 'MigrationIncomplete', message } as const;
  const by = { kind: 'Job', name: childName(scope, id) };
  return { is: 'ready', settled: true, reason: condition.reason, message, by, condition };
}
