import type { KubeObject } from '../../../kube/object.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { isSchemaCompatible, specRelease } from '../../openstack/releases.ts';

/** Describes a service that must stay at its current release while the control plane moves to another release. */
export interface UpgradeHold {
  readonly currentRelease: string;
  readonly message: string;
}

/**
 * Returns a hold if a service must wait before it moves to `targetRelease`, or undefined if it can proceed. Services
 * upgrade sequentially, each after the previous ones are Ready at the target release, so a failure affects only one
 * service.
 *
 * A rollback uses the reverse order, except that an unhealthy service rolls back immediately. A new service, or one
 * that is already at the target release, is never held.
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
  const name = `${blockingService.kind}/${blockingService.metadata.name}`;
  return {
    currentRelease,
    message: `${service.kind}/${service.metadata.name} stays at release ${currentRelease} until ${name} has reached release ${targetRelease} and is Ready`,
  };
}

/** Nova is upgraded last, because its older processes refuse to start after any of them has run a newer release. */
const lastUpgradedKind = 'Nova';

interface ServiceRelease {
  readonly kind: string;
  readonly release?: string | undefined;
}

/**
 * Returns the `release` and `rollback` status fields of a control plane. During an upgrade, `rollback` explains whether
 * a rollback is still possible.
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
  const incompatibleKinds = known.filter(({ kind }) => !isSchemaCompatible(kind, from, target)).map(({ kind }) => kind);
  const isLastServiceUpgrading = known.some(
    ({ kind, release: serviceRelease }) => kind === lastUpgradedKind && serviceRelease === target,
  );
  const rollbackMessage = isLastServiceUpgrading
    ? `Rollback is impossible after the first ${lastUpgradedKind} Pod is upgraded. Until then, you can roll back by setting spec.release to "${from}"`
    : `To roll back without data loss, set spec.release to "${from}". This is possible until the first Pod of ${lastUpgradedKind}, the last service, is upgraded`;
  const incompatibleMessage = `${incompatibleKinds.join(', ')} cannot be rolled back to release ${from} after being upgraded to release ${target}. Before that upgrade, you can roll back by setting spec.release to "${from}"`;
  return { release, rollback: incompatibleKinds.length === 0 ? rollbackMessage : incompatibleMessage };
}
