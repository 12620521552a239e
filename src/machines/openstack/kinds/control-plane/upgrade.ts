/** The `Upgrade` workflow of a control plane, which changes the release of one service at a time (ADR 11). */

import * as z from 'zod';
import {
  getBySuffix,
  cachedPerContext,
  managedResourceName,
  type RenderContext,
} from '../../../engine/render-context.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { claimLock, checkLock } from '../../../engine/lock.ts';
import { dependencyNotReady, isSettled } from '../../../engine/status/dependencies.ts';
import { readStatusCheckpoint, type StoredResource } from '../../../engine/status/stored-status.ts';
import { defineWorkflow, type Workflow, type WorkflowGuard, type WorkflowState } from '../../../engine/workflow.ts';
import { describeExternalBackup } from '../../database/backup-time.ts';
import { useDatabaseLock } from '../../database/database-lock.ts';
import {
  isSchemaCompatible,
  releaseInImageTag,
  schemaRelease,
  specRelease,
  type RollbackSupport,
  requestedRelease,
} from '../../upgrade/releases.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { migratingSchemaState } from '../../service/service-upgrade.ts';
import { releaseRejectedState, rollbackStatePrefix, upgradeWorkflowName } from '../../upgrade/upgrade-workflow.ts';
import { mariadb } from '../mariadb/index.ts';
import { findUpgradingServer, listRequestedServerUpgrades } from './infrastructure-versions.ts';
import { type ControlPlaneSpec, sectionOf } from './spec.ts';
import { isProvisioned } from '../../../engine/checkpoint.ts';
import {
  awaitsBackup,
  describeBackupWait,
  isBackupRequired,
  selectUpgradeSchedule,
} from '../../database/backup-wait.ts';
import { hasBeenDeployed, type ComponentWait } from './component-resource.ts';
import { isOlderVersion } from '../../upgrade/downgrade-guard.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { withReport } from '../../../resources/refinement.ts';

type Scope = RenderContext<ControlPlaneSpec>;

/** Describes a service that must stay at its current release while the control plane moves to another release. */
interface UpgradeWait extends ComponentWait {
  readonly currentRelease: string;
}

interface KeptVersion {
  readonly live: StoredResource;
  readonly wait: ComponentWait;
}

export interface ControlPlaneUpgrade {
  readonly workflow: Workflow<ControlPlaneSpec>;
  /** Returns why a component must wait before it moves to its requested release, or undefined if it can move now. */
  readonly findWait: (scope: Scope, kind: string) => UpgradeWait | undefined;
  /** Returns why the requested upgrades cannot start, or undefined unless one of them needs a backup. */
  readonly findBackupWait: (scope: Scope) => ComponentWait | undefined;
  /** Returns a component with its own `release` or `image` if it must keep its version, and the reason. */
  readonly findKeptVersion: (scope: Scope, kind: string) => KeptVersion | undefined;
  /** Makes a resource record the release of the last finished upgrade in `checkpoint.release`. */
  readonly recordSettledRelease: (resource: ManagedResource<ControlPlaneSpec>) => ManagedResource<ControlPlaneSpec>;
  /** Returns the status fields `release` and `rollback`. */
  readonly status: (scope: Scope) => { readonly release?: string; readonly rollback?: string };
}

interface UpgradeInputs {
  readonly targetRelease: (scope: Scope) => string;
  /** Returns the custom resource of an enabled service. */
  readonly getService: (scope: Scope, kind: OpenStackServiceKind) => StoredResource | undefined;
  /** Returns true if the service uses the control plane's release, instead of setting its own `release` or `image`. */
  readonly followsTarget: (scope: Scope, kind: OpenStackServiceKind) => boolean;
}

/** How far one service has progressed toward the target release. */
interface ServiceProgress {
  readonly kind: string;
  readonly name: string;
  /** The release in the service's spec. */
  readonly release: string;
  /** The OpenStack release that the service's API Pods last rolled out completely. */
  readonly apiRelease: string;
  /** The state of the service's own `Upgrade` workflow. Undefined if it is idle. */
  readonly state: string | undefined;
  readonly isReady: boolean;
  /** True if the service is not Ready because of a fault. A planned change, such as a TLS migration, is not a fault. */
  readonly isFailing: boolean;
  readonly isAtTarget: boolean;
  /** True if the service has not received the target release, which would change its data irreversibly. */
  readonly needsBackup: boolean;
  /** True if the service refuses to return to the target release. */
  readonly rejectsRollback: boolean;
  /**
   * Whether the service still has to start or finish an upgrade or a rollback. Undefined if it has nothing left to do.
   */
  readonly pending: Direction | undefined;
}

type Direction = 'upgrade' | 'rollback';

const lock = useDatabaseLock<ControlPlaneSpec>('upgrade', (scope) => managedResourceName(scope, 'mariadb'));

/** The target release of the upgrade that is in progress. */
const startedEntry = defineEntry('upgrade-started', 'resource', z.string());

const pointOfNoReturnState = 'PointOfNoReturn';
const rollbackRejectedState = 'RollbackRejected';
const upgradingState = (kind: string): string => `Upgrading${kind}`;
const rollingBackState = (kind: string): string => rollbackStatePrefix + kind;

/**
 * Defines the upgrade of a control plane. `services` must be in upgrade order.
 *
 * - Idle → UpgradingKeystone → … → UpgradingNova → PointOfNoReturn → UpgradingBarbican
 * - Idle → RollingBackBarbican → … → RollingBackKeystone
 * - Idle → RollbackRejected
 *
 * Each service waits until the previous services are Ready at the target release, so a failure affects only one. A new
 * service never waits. A failing service rolls back immediately, unless another service has rejected the rollback.
 */
export function defineControlPlaneUpgrade(
  services: readonly OpenStackServiceKind[],
  inputs: UpgradeInputs,
): ControlPlaneUpgrade {
  const listProgress = cachedPerContext((scope: Scope) =>
    services.flatMap((kind) => observeService(scope, kind, inputs) ?? []),
  );
  const kinds = services.map(({ type }) => type.kind);
  const irreversibleKind = services.find(({ service }) => service.rollback === 'until-first-pod')?.type.kind;
  const isBackupMissing = (scope: Scope): boolean =>
    !isFirstDeployment(scope, services, inputs) &&
    isBackupRequired(scope, getMariaDB(scope), scope.cr.spec.backupBeforeUpgrade?.maxAge);
  const listUnsaved = cachedPerContext((scope: Scope) => {
    const requested = [...listRequestedServerUpgrades(scope), ...listOwnUpgrades(scope, services, inputs)];
    return requested.length > 0 && isBackupMissing(scope) ? requested : [];
  });
  const findBackupWait = cachedPerContext((scope: Scope) => {
    const [target, [unsaved], progress] = [inputs.targetRelease(scope), listUnsaved(scope), listProgress(scope)];
    // The backup precedes the first service that changes. Earlier services can have the release already.
    // After the loss of the status, only the first service shows whether the upgrade has started.
    const mayHaveStarted = startedEntry.read(scope.checkpoint) === target || scope.checkpoint.release === undefined;
    const starting = mayHaveStarted ? progress.slice(0, 1) : progress;
    const isRollback = progress.some(({ pending }) => pending === 'rollback');
    if (!isRollback && starting.some(({ needsBackup }) => needsBackup) && isBackupMissing(scope))
      return reportBackupWait(scope, `to release ${target}`);
    return unsaved && reportBackupWait(scope, `of ${unsaved.kind}`);
  });
  const findKeptVersion = cachedPerContext((scope: Scope, kind: string): KeptVersion | undefined => {
    const live = listUnsaved(scope).find((each) => each.kind === kind);
    return live === undefined ? findLockedServer(scope, kind) : { live, wait: reportBackupWait(scope, `of ${kind}`) };
  });
  const workflow = buildWorkflow(services, irreversibleKind, listProgress, { ...inputs, findBackupWait });
  const laterKinds = kinds.slice(kinds.findIndex((kind) => kind === irreversibleKind) + 1);
  const irreversibleStates = [pointOfNoReturnState, ...laterKinds.map(upgradingState)];

  return {
    workflow,
    findBackupWait,
    findKeptVersion,
    recordSettledRelease: (resource) =>
      withReport(resource, (scope) => {
        const isWaiting = findBackupWait(scope) !== undefined;
        const impact = isWaiting ? awaitsBackup : {};
        const [isIdle, target] = [scope.workflowState(workflow) === 'Idle', inputs.targetRelease(scope)];
        if (isIdle && isWaiting) return { impact };
        const isUpgrading = listProgress(scope).some(({ pending, isAtTarget }) => pending === 'upgrade' && isAtTarget);
        const entries = isIdle || isUpgrading ? startedEntry.write(isIdle ? undefined : target) : {};
        return { impact, checkpointPatch: { entries, release: isIdle ? target : undefined } };
      }),
    findWait: (scope, kind) => {
      const kept = findKeptVersion(scope, kind);
      if (kept !== undefined) return { currentRelease: specRelease(kept.live) ?? '', ...kept.wait };
      const progress = listProgress(scope);
      const service = progress.find((each) => each.kind === kind);
      if (service?.pending === undefined || service.isAtTarget) return undefined;
      const [state, target] = [scope.workflowState(workflow), inputs.targetRelease(scope)];
      const isRollback = target < service.release;
      const ownState = (isRollback ? rollingBackState : upgradingState)(kind);
      const skipsWait =
        isRollback && state !== rollbackRejectedState && (service.isFailing || isChangingRelease(service));
      const backupWait = state === 'Idle' ? findBackupWait(scope) : undefined;
      if (backupWait !== undefined) return { currentRelease: service.release, ...backupWait };
      const lockWait = workflow.states[state]?.lock && claimLock(scope, lock).wait;
      if (lockWait !== undefined)
        return {
          currentRelease: service.release,
          message: `${kind}/${service.name} stays at release ${service.release}`,
          ...lockWait,
        };
      if (state === ownState || skipsWait) return findInfrastructureWait(scope, service);
      const current = progress.find((other) =>
        state === pointOfNoReturnState
          ? other.kind === irreversibleKind
          : [upgradingState(other.kind), rollingBackState(other.kind)].includes(state),
      );
      const until =
        current === undefined
          ? `while the upgrade is in the state ${state}`
          : `until ${current.kind}/${current.name} has reached release ${target} and is Ready`;
      return {
        currentRelease: service.release,
        message: `${kind}/${service.name} stays at release ${service.release} ${until}`,
        ...(current && { involvedObject: { kind: current.kind, name: current.name } }),
      };
    },
    status: (scope) => {
      const target = inputs.targetRelease(scope);
      const specReleases = services.map((kind) => specRelease(inputs.getService(scope, kind)));
      const known = [...specReleases, ...listProgress(scope).map(({ apiRelease }) => apiRelease)].filter(
        (release) => release !== undefined,
      );
      if (known.length === 0) return {};
      const others = [...new Set(known)].filter((release) => release !== target).toSorted();
      const release = [...others, target].join(' → ').slice(0, 40);
      const [from] = others;
      // Check the releases as well as the workflow's state. The state alone is unreliable, because the workflow moves
      // back to an already upgraded service if that service stops being Ready.
      const isUpgrading =
        (from !== undefined && from < target) || irreversibleStates.includes(scope.workflowState(workflow));
      const isPastPointOfNoReturn =
        isUpgrading && listProgress(scope).some((each) => each.kind === irreversibleKind && isReplacingPods(each));
      if (isPastPointOfNoReturn)
        return {
          release,
          rollback: `A rollback is no longer possible, because ${irreversibleKind} Pods run release ${target}. To return to the previous release, restore a backup`,
        };
      if (from === undefined || target < from) return { release };
      const deployed = services.flatMap(({ type, service }, index) =>
        specReleases[index] === undefined
          ? []
          : [{ kind: type.kind, rollback: service.rollback, release: specReleases[index] }],
      );
      return { release, rollback: describeRollback(deployed, from, target) };
    },
  };
}

/** A service needs a stable broker for its upgrade, and OVN must be upgraded before Neutron. A rollback does not wait. */
function findInfrastructureWait(
  scope: Scope,
  { kind, name, release, pending }: ServiceProgress,
): UpgradeWait | undefined {
  const server = pending === 'upgrade' ? findUpgradingServer(scope) : undefined;
  if (server === undefined) return undefined;
  return {
    currentRelease: release,
    message: `${kind}/${name} stays at release ${release} until ${server.kind}/${server.metadata.name} has finished its change`,
    involvedObject: { kind: server.kind, name: server.metadata.name },
  };
}

const getMariaDB = (scope: Scope) => getBySuffix(scope, mariadb.type, 'mariadb');

function reportBackupWait(scope: Scope, subject: string): ComponentWait {
  const report = (
    advice: string,
    reason = 'BackupRequired',
    involvedObject = { kind: scope.kind, name: scope.name },
  ) => ({
    reason,
    message: describeBackupWait(scope, subject, advice, scope.cr.spec.backupBeforeUpgrade?.maxAge),
    involvedObject,
  });
  // The schedule of an external server stores only the keys.
  const external = describeExternalBackup(getMariaDB(scope));
  if (external !== undefined) return report(external);
  const [kind, name] = ['OpenStackBackupSchedule', selectUpgradeSchedule(scope, scope.cr)];
  if (name === undefined) return report('Create an OpenStackBackup');
  const schedule: StoredResource<{ controlPlaneRef: string; suspend: boolean }> | undefined = scope.getCustomResource(
    kind,
    name,
  );
  if (schedule?.spec?.controlPlaneRef !== scope.name)
    return report(
      `This control plane has no ${kind}/${name}. Create it, or correct spec.backupBeforeUpgrade.scheduleRef`,
    );
  if (schedule.spec.suspend === true)
    return report(
      `${kind}/${name} is suspended. Set its spec.suspend to false, or create an OpenStackBackup`,
      'ScheduleSuspended',
    );
  return report(`${kind}/${name} creates it`, 'Waiting', { kind, name });
}

/** Returns true until each required service has been Ready. The cloud has no data to lose before then. */
function isFirstDeployment(scope: Scope, services: readonly OpenStackServiceKind[], inputs: UpgradeInputs): boolean {
  if (isProvisioned(scope.checkpoint, scope.cr)) return false;
  const required = services.filter(({ service }) => service.controlPlane.isRequired === true);
  return required.map((kind) => inputs.getService(scope, kind)).some((live) => !live || !hasBeenDeployed(live));
}

/**
 * Returns true if a release that a service has not received yet would migrate its database, or pass its point of no
 * return. A return to the current release after a rejected rollback does neither.
 */
function changesData(live: StoredResource, kind: OpenStackServiceKind, release: string): boolean {
  const isNewer = isOlderVersion(requestedRelease(live.spec ?? {}), release);
  if (!isNewer || kind.plan.dependencies?.['database'] === undefined) return false;
  const { apiRelease = '', schema = '' } = readUpgradeStatus(live, kind);
  return schema < release || (kind.service.rollback === 'until-first-pod' && apiRelease < release);
}

/** Returns the services whose own `release` or `image` requests a newer release than their specs have. */
function listOwnUpgrades(scope: Scope, services: readonly OpenStackServiceKind[], inputs: UpgradeInputs) {
  return services.flatMap((kind) => {
    const live = inputs.followsTarget(scope, kind) ? undefined : inputs.getService(scope, kind);
    const requested =
      requestedRelease(sectionOf(scope.cr.spec, kind.service.name) ?? {}) ?? inputs.targetRelease(scope);
    return live !== undefined && changesData(live, kind, requested) ? live : [];
  });
}

/** Returns the server of this kind if its upgrade waits for a restore. */
function findLockedServer(scope: Scope, kind: string): KeptVersion | undefined {
  // MariaDB checks the lock itself, because a new image can be the repair of a failed restore.
  const live = kind === 'MariaDB' ? undefined : listRequestedServerUpgrades(scope).find((each) => each.kind === kind);
  const wait = live && checkLock(scope, lock);
  return live && wait && { live, wait: { message: `${kind}/${live.metadata.name} keeps its version`, ...wait } };
}

function observeService(scope: Scope, kind: OpenStackServiceKind, inputs: UpgradeInputs): ServiceProgress | undefined {
  const live = inputs.followsTarget(scope, kind) ? inputs.getService(scope, kind) : undefined;
  const release = specRelease(live);
  if (live === undefined || release === undefined) return undefined;
  const target = inputs.targetRelease(scope);
  const { name } = live.metadata;
  const isReady = isSettled(live);
  const isFailing = !isReady && !isChangePlanned(scope, live);
  const { apiRelease = release, schema = release, state } = isReady ? {} : readUpgradeStatus(live, kind);
  const isAtTarget = release === target;
  const rejectsRollback = isAtTarget && state === releaseRejectedState && schema > target;
  const isRollingBack = isAtTarget
    ? apiRelease > target || rejectsRollback || state?.startsWith(rollbackStatePrefix) === true
    : release > target;
  const isUpgrading = !isAtTarget || apiRelease < target || state !== undefined;
  // A service that has refused another image still runs the target release, so only its spec must be corrected.
  const isUnchanged = hasRefusedImage(live, state) && [apiRelease, schema].every((each) => each === target);
  const pending = isUnchanged ? undefined : isRollingBack ? 'rollback' : isUpgrading ? 'upgrade' : undefined;
  return {
    kind: live.kind,
    name,
    release,
    apiRelease,
    state,
    isReady,
    isFailing,
    isAtTarget,
    needsBackup: changesData(live, kind, target),
    rejectsRollback,
    pending,
  };
}

function isChangePlanned({ operator }: Scope, object: StoredResource): boolean {
  return (
    dependencyNotReady(operator, { kind: object.kind, name: object.metadata.name, object })?.severity === 'Planned'
  );
}

function hasRefusedImage({ status }: StoredResource, state: string | undefined): boolean {
  return state === releaseRejectedState || status?.cause?.reason === 'ImageNotAllowed';
}

/** Returns true if the service has not finished applying the release in its spec. */
function isChangingRelease({ release, apiRelease, state }: ServiceProgress): boolean {
  return apiRelease !== release || state !== undefined;
}

/**
 * Reads the upgrade progress from a service's status: the release of its API Pods, the release of its database schema,
 * and the state of its `Upgrade` workflow.
 */
function readUpgradeStatus(live: StoredResource, { plan }: OpenStackServiceKind) {
  const checkpoint = readStatusCheckpoint(live);
  return {
    apiRelease: releaseInImageTag(checkpoint?.completed[plan.scaleTarget ?? '']),
    schema: checkpoint && schemaRelease(checkpoint),
    state: live.status?.workflows?.find(({ name }) => name === upgradeWorkflowName)?.state,
  };
}

/**
 * Returns true if the service `kind` has finished its upgrade or rollback, so that the workflow can move to the next
 * service. `progress` must list the services in the order in which they change.
 *
 * A finished service must also be Ready, unless the next service has already started its change. A failure therefore
 * stops the next change from starting, but does not interrupt one that is running.
 */
function hasFinished(progress: readonly ServiceProgress[], kind: string, direction: Direction): boolean {
  const service = progress.find((each) => each.kind === kind);
  if (service === undefined) return true;
  if (service.pending === direction) return false;
  return service.isReady || progress.find(({ pending }) => pending === direction)?.isAtTarget === true;
}

/** Returns true if the service has started to replace its Pods with the target release. */
function isReplacingPods({ isAtTarget, release, apiRelease, state }: ServiceProgress): boolean {
  if (!isAtTarget) return false;
  if (state === undefined) return apiRelease === release;
  return ![migratingSchemaState, releaseRejectedState].includes(state) && !state.startsWith(rollbackStatePrefix);
}

function buildWorkflow(
  services: readonly OpenStackServiceKind[],
  irreversibleKind: string | undefined,
  listProgress: (scope: Scope) => readonly ServiceProgress[],
  { targetRelease, findBackupWait }: UpgradeInputs & Pick<ControlPlaneUpgrade, 'findBackupWait'>,
): Workflow<ControlPlaneSpec> {
  const kinds = services.map(({ type }) => type.kind);
  const isPending = (direction: Direction) => (scope: Scope) =>
    listProgress(scope).some(({ pending }) => pending === direction);
  const guards: Record<string, WorkflowGuard<ControlPlaneSpec>> = {
    'newer release requested': (scope) => isPending('upgrade')(scope) && findBackupWait(scope) === undefined,
    'older release requested': isPending('rollback'),
    'a service rejects the rollback': (scope) => listProgress(scope).some(({ rejectsRollback }) => rejectsRollback),
  };
  const states: Record<string, WorkflowState<string, string, ControlPlaneSpec>> = {};

  const addBranch = (direction: Direction): void => {
    const isUpgrade = direction === 'upgrade';
    const inOrder = <T>(items: readonly T[]): readonly T[] => (isUpgrade ? items : items.toReversed());
    const [stateOf, verb] = isUpgrade ? [upgradingState, 'upgrades'] : [rollingBackState, 'rolls back'];
    const order = inOrder(kinds);
    order.forEach((kind, index) => {
      const progress = (scope: Scope) => ({
        message: `The operator ${verb} ${kind} to release ${targetRelease(scope)}`,
      });
      const next = order[index + 1];
      const finished = `${kind} ${isUpgrade ? 'upgraded' : 'rolled back'} and Ready`;
      if (next !== undefined) guards[finished] = (scope) => hasFinished(inOrder(listProgress(scope)), kind, direction);
      const transitions = next === undefined ? [] : [{ guard: finished, target: stateOf(next) }];
      const description = `The operator ${verb} ${kind}, and waits until it is Ready.`;
      const isSkipped = (scope: Scope): boolean => listProgress(scope).every((service) => service.kind !== kind);
      const runs = services.flatMap(({ type, service }) => (type.kind === kind ? service.name : []));
      const common = { runs, lock, progress, isSkipped, rollsBack: !isUpgrade };
      states[stateOf(kind)] = { description, ...common, transitions };
      if (!isUpgrade || kind !== irreversibleKind) return;

      const started = `first ${kind} Pod upgraded`;
      guards[started] = (scope) => listProgress(scope).every((each) => each.kind !== kind || isReplacingPods(each));
      states[stateOf(kind)] = {
        description: `The operator migrates the database schema of ${kind}. A rollback is still possible.`,
        ...common,
        transitions: [{ guard: started, target: pointOfNoReturnState }],
      };
      states[pointOfNoReturnState] = {
        description: `The operator replaces the ${kind} Pods. A rollback is no longer possible.`,
        ...common,
        transitions,
      };
    });
  };
  addBranch('upgrade');
  addBranch('rollback');

  return defineWorkflow<ControlPlaneSpec, string, string>({
    name: upgradeWorkflowName,
    description: 'Upgrades or rolls back the OpenStack services, one at a time.',
    activity: 'Upgrading',
    targetVersion: targetRelease,
    isRefused: (scope) =>
      listProgress(scope).some(({ state, isAtTarget }) => isAtTarget && state === releaseRejectedState),
    guards,
    states: {
      Idle: {
        description: 'All services that follow spec.release run that release.',
        transitions: [
          { guard: 'a service rejects the rollback', target: rollbackRejectedState },
          { guard: 'older release requested', target: rollingBackState(kinds.at(-1) ?? '') },
          { guard: 'newer release requested', target: upgradingState(kinds[0] ?? '') },
        ],
      },
      ...states,
      [rollbackRejectedState]: {
        description: 'A service cannot return to the older release. Set spec.release back to the newer release.',
        category: 'fault',
        waitsUntil: 'release corrected',
      },
    },
  });
}

interface ServiceRelease {
  readonly kind: string;
  readonly rollback: RollbackSupport;
  readonly release: string | undefined;
}

/** Describes whether and how an upgrade can still be rolled back. `services` must be in upgrade order. */
function describeRollback(services: readonly ServiceRelease[], oldRelease: string, newRelease: string): string {
  const pointOfNoReturn = services.find(({ rollback }) => rollback === 'until-first-pod');
  // Find the services whose new database schema prevents a rollback. Services that upgrade after `pointOfNoReturn`
  // count only once they have the new release. They can get there first if `pointOfNoReturn` sets its own release.
  const lastIndex = pointOfNoReturn === undefined ? services.length : services.indexOf(pointOfNoReturn);
  const incompatibleKinds = services
    .filter(({ release }, index) => index <= lastIndex || release === newRelease)
    .filter(({ rollback }) => !isSchemaCompatible(rollback, oldRelease, newRelease))
    .map(({ kind }) => kind)
    .join(', ');
  if (incompatibleKinds !== '')
    return `You can roll back until the upgrade to release ${newRelease} reaches ${incompatibleKinds}. To roll back before then, set spec.release to "${oldRelease}"`;
  if (pointOfNoReturn === undefined)
    return `You can still roll back without data loss: set spec.release to "${oldRelease}"`;
  const { kind, release } = pointOfNoReturn;
  if (release === newRelease)
    return `You can roll back until the first ${kind} Pod is upgraded. To roll back before then, set spec.release to "${oldRelease}"`;
  const service = pointOfNoReturn === services.at(-1) ? `${kind}, the last service,` : kind;
  return `You can still roll back without data loss: set spec.release to "${oldRelease}". This is possible until the first Pod of ${service} is upgraded`;
}
