import type { KubeObject } from '../../../kube/object.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { isSchemaCompatible, specRelease, type RollbackSupport } from '../../openstack/releases.ts';

/** Describes a service that must stay at its current release while the control plane moves to another release. */
export interface UpgradeHold {
  readonly currentRelease: string;
  readonly message: string;
}

/**
 * Returns why a service must wait before it moves to `targetRelease`, or undefined if it can proceed. Services upgrade
 * one at a time, so a failure affects only one. Each waits until the previous services are Ready at the target release.
 *
 * A rollback uses the reverse order, but an unhealthy service rolls back immediately. A service never waits if it is
 * new or already at the target release.
 */
export function upgradeGate(
  targetRelease: string,
  service: KubeObject,
  getOtherServices: () => { readonly before: readonly KubeObject[]; readonly after: readonly KubeObject[] },
): UpgradeHold | undefined {
  const currentRelease = specRelease(service);
  if (currentRelease === undefined || currentRelease === targetRelease) return undefined;
  const isRollback = targetRelease < currentRelease;
  if (isRollback && isResourceNotReady(service)) return undefined;
  const { before, after } = getOtherServices();
  const blockingService = (isRollback ? after.toReversed() : before).find(
    (other) => specRelease(other) !== targetRelease || isResourceNotReady(other),
  );
  if (blockingService === undefined) return undefined;
  const otherService = `${blockingService.kind}/${blockingService.metadata.name}`;
  return {
    currentRelease,
    message: `${service.kind}/${service.metadata.name} stays at release ${currentRelease} until ${otherService} has reached release ${targetRelease} and is Ready`,
  };
}

interface ServiceRelease {
  readonly kind: string;
  readonly rollback: RollbackSupport;
  readonly release?: string | undefined;
}

/**
 * Returns the `release` and `rollback` status fields of a control plane. During an upgrade, `rollback` is a message
 * that states whether the upgrade can be rolled back. `services` must be in upgrade order.
 */
export function upgradeStatus(
  target: string,
  services: readonly ServiceRelease[],
): { readonly release?: string; readonly rollback?: string } {
  const known = services.filter((service) => service.release !== undefined);
  if (known.length === 0) return {};
  const otherReleases = [...new Set(known.flatMap(({ release = '' }) => release))]
    .filter((candidate) => candidate !== target)
    .toSorted();
  const release = [...otherReleases, target].join(' → ').slice(0, 40);
  const [from] = otherReleases;
  if (from === undefined || target < from) return { release };
  return { release, rollback: describeRollback(known, from, target) };
}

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
  if (pointOfNoReturn === undefined) return `To roll back without data loss, set spec.release to "${oldRelease}"`;
  const { kind, release } = pointOfNoReturn;
  if (release === newRelease)
    return `You can roll back until the first ${kind} Pod is upgraded. To roll back before then, set spec.release to "${oldRelease}"`;
  const service = pointOfNoReturn === services.at(-1) ? `${kind}, the last service,` : kind;
  return `To roll back without data loss, set spec.release to "${oldRelease}". This is possible until the first Pod of ${service} is upgraded`;
}
