import type { Child, Finding } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { withAnswersAhead } from '../checkpoint-answers.ts';
import { onDatabase, type DatabaseSpec } from '../data/database.ts';
import { releaseFor, releaseOn, type Imaged } from '../data/releases.ts';
import { dataKey } from '../data/schema.ts';
import { job, type Blocked } from '../pods/job.ts';
import { withMigrationBudget } from '../pods/migration.ts';
import type { Program } from '../pods/pod-spec.ts';
import { bin, collectingSeldom } from '../pods/program.ts';
import { conf } from './nova-files.ts';

/*
 * The order of a Nova upgrade after the schema migration (ADR 29, and `doc/source/admin/upgrades.rst` in Nova):
 *
 * 1. The conductor and the scheduler, and then the APIs.
 * 2. The compute services. The Job `-compute-versions` confirms that each has registered the new service version.
 * 3. A restart of the control services. With `upgrade_levels.compute=auto`, each process caches the RPC version of the
 *    oldest compute service.
 * 4. The Job `-online-migrations`.
 */

const versionsID = 'compute-versions';
const migrationsID = 'online-migrations';
const controlReleaseEntry = 'control-release';

/** The release that all compute services are known to run. It differs from the desired release during an upgrade. */
function computeRelease<Spec extends Imaged>(scope: Scope<Spec>): string {
  return scope.record.jobOutputs[versionsID] ?? releaseFor(scope);
}

function isUpgrading<Spec extends Imaged>(scope: Scope<Spec>): boolean {
  return computeRelease(scope) !== releaseFor(scope);
}

/** Environment for the control services. Nova does not read it. Its change restarts the Pods, which lifts the RPC pin. */
export function rpcPinEnv<Spec extends Imaged>(scope: Scope<Spec>): Record<string, string> {
  return { COMPUTE_RELEASE: computeRelease(scope) };
}

/** Returns `workload`, which is not updated during a release upgrade until `first` runs the new release. */
export function upgradedAfter<Spec extends Imaged>(first: readonly Child<Spec>[], workload: Child<Spec>): Child<Spec> {
  return {
    ...workload,
    look: (scope) => {
      const found = workload.look(scope);
      if (found.due?.verb !== 'apply' || found.settled || !isUpgrading(scope)) return found;
      return waitFor(found, first.map((child) => child.look(scope)).find(({ settled }) => !settled)?.by);
    },
  };
}

/** Returns `workload`, which records a new release in the checkpoint before it receives that release. */
export function withReleaseRecorded<Spec extends Imaged>(workload: Child<Spec>): Child<Spec> {
  return {
    ...workload,
    look: (scope) => {
      const found = workload.look(scope);
      const isTracked = isUpgrading(scope) || controlReleaseEntry in scope.record.jobOutputs;
      return isTracked ? withAnswersAhead(found, { [controlReleaseEntry]: releaseFor(scope) }) : found;
    },
  };
}

/** Returns true if a Nova service may have registered with a later release. Older services then refuse to start. */
export function hasRunLaterRelease<Spec extends Imaged>(scope: Scope<Spec>): boolean {
  return (scope.record.jobOutputs[controlReleaseEntry] ?? computeRelease(scope)) > releaseFor(scope);
}

/** Blocks the next upgrade until the online data migrations of the current release have completed, as Nova requires. */
export function unfinishedUpgrade<Spec extends Imaged>(scope: Scope<Spec>): Blocked | undefined {
  const [current, desired] = [releaseOn(scope.record), releaseFor(scope)];
  const migrated = scope.record.jobOutputs[migrationsID];
  if (current === undefined || migrated === undefined || desired <= current || migrated >= current) return undefined;
  const message =
    `Nova/${scope.name} cannot upgrade to ${desired} because the online data migrations of ${current} have not ` +
    `completed. Set spec.release to ${current} and wait until Nova/${scope.name} is Ready`;
  return {
    blocked: { stalled: true, reason: 'IncompatibleRelease', message, by: { kind: scope.kind, name: scope.name } },
  };
}

interface NovaUpgrade<Spec> {
  readonly controlServices: readonly Child<Spec>[];
  readonly computes: Child<Spec>;
  /** The container of a Job with Nova's image and configuration. */
  readonly container: (scope: Scope<Spec>) => Omit<Program, 'name' | 'command'>;
}

/** The Job `-compute-versions`. It runs only in a release upgrade, and fails with the names of outdated compute services. */
export function computeVersionsJob<Spec extends Imaged>({ computes, container }: NovaUpgrade<Spec>): Child<Spec> {
  const check = job<Spec>({
    id: versionsID,
    alone: onDatabase,
    after: computes,
    key: (scope) => ({ release: releaseFor(scope) }),
    program: (scope) => ({
      ...container(scope),
      name: versionsID,
      command: [bin('python3'), '-c', computeVersionsScript, '--config-file', conf],
      env: { WAIT_SECONDS: '60' },
    }),
  });
  return {
    ...check,
    look: (scope) => {
      const by = { kind: check.type.kind, name: check.nameIn(scope) };
      const found: Finding =
        isUpgrading(scope) || scope.record.jobs[versionsID] !== undefined
          ? check.look(scope)
          : { is: 'ready', settled: true, reason: 'NotNeeded', message: 'No upgrade is in progress', by };
      if (found.is !== 'ready') return found;
      return { ...found, learned: { ...found.learned, jobOutputs: { [versionsID]: releaseFor(scope) } } };
    },
  };
}

/** The Job `-online-migrations` and its disruption budget. */
export function onlineMigrations<Spec extends Imaged & DatabaseSpec>(part: NovaUpgrade<Spec>): readonly Child<Spec>[] {
  const migrations = job<Spec>({
    id: migrationsID,
    alone: onDatabase,
    isMigration: true,
    key: (scope) => dataKey(scope, migrationsID, part.container(scope).image),
    program: (scope) => ({
      ...part.container(scope),
      name: migrationsID,
      command: collectingSeldom([bin('nova-manage'), '--config-file', conf, 'db', 'online_data_migrations']),
    }),
    learn: (scope) => ({ jobOutputs: { [migrationsID]: releaseFor(scope) } }),
  });
  const blocker = (scope: Scope<Spec>): Finding['by'] | undefined => {
    if (isUpgrading(scope)) return { kind: 'Job', name: childName(scope, versionsID) };
    // A new deployment has no older services.
    if (scope.record.jobs[migrationsID] === undefined) return undefined;
    const computes = part.computes.look(scope);
    if (!computes.settled) return computes.by;
    const services = part.controlServices.map((child) => child.look(scope));
    return services.find(({ is, due }) => is !== 'ready' || due !== undefined)?.by;
  };
  return withMigrationBudget({
    ...migrations,
    look: (scope) => {
      const found = migrations.look(scope);
      return found.due?.verb === 'create' ? waitFor(found, blocker(scope)) : found;
    },
  });
}

/** Withholds the pending action while there is a blocker. `absent` is the least severe state, so the status shows the blocker. */
function waitFor(found: Finding, blocker: Finding['by'] | undefined): Finding {
  if (blocker === undefined) return found;
  const { due: _, ...rest } = found;
  const message = `${found.by.kind}/${found.by.name} is waiting for ${blocker.kind}/${blocker.name}`;
  return { ...rest, is: 'absent', reason: 'Waiting', message };
}

/**
 * Waits up to $WAIT_SECONDS until every compute service has the service version of this release. A Pod can be ready
 * before its service has registered. The filter matches `service_get_minimum_version`, from which Nova derives the pin.
 */
export const computeVersionsScript = `import os
import sys
import time

import nova.conf
import sqlalchemy
from nova import config
from nova.objects import service

config.parse_args(["compute-versions", *sys.argv[1:]])
engine = sqlalchemy.create_engine(nova.conf.CONF.database.connection)
query = sqlalchemy.text(
    "SELECT host FROM services WHERE \`binary\` = 'nova-compute' AND deleted = 0 AND forced_down = 0 AND version < :version ORDER BY host"
)
deadline = time.monotonic() + int(os.environ["WAIT_SECONDS"])
while True:
    with engine.connect() as connection:
        hosts = connection.execute(query, {"version": service.SERVICE_VERSION}).scalars().all()
    if not hosts:
        break
    if time.monotonic() >= deadline:
        names = ", ".join(hosts[:10]) + (f" and {len(hosts) - 10} more" if len(hosts) > 10 else "")
        sys.exit(
            f"nova-compute has not started with the new release on: {names}. Start nova-compute on each host. "
            "If a host is powered off, run: openstack compute service set --down HOST nova-compute"
        )
    time.sleep(2)
`;
