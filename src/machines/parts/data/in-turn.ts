import type { KubeObject } from '../../../kube/object.ts';
import { dependencyNotReady } from '../../engine/status/peers.ts';
import { isSchemaCompatible, specRelease } from './releases.ts';

/** A service that stays at its release for now, though its cloud is to be of another. */
export interface UpgradeHold {
  readonly currentRelease: string;
  readonly message: string;
}

/**
 * Services of a cloud go to another release one after the other, each when those before it are Ready there: so whatever goes
 * wrong concerns one, and all others are what they were. On the way back to an older one the last goes first, and who is in
 * trouble at once. One that is made anew, or has got there, is held by nobody.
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

/** Its services refuse to start once one of them was of a later release. */
const lastUpgradedKind = 'Nova';

interface ServiceRelease {
  readonly kind: string;
  readonly release?: string | undefined;
}

/** Where a cloud is that is to be of this release, for its status; on the way there, whether it could go back. */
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

/** It is not Ready at its present generation. */
export function isResourceNotReady(object: KubeObject): boolean {
  return dependencyNotReady({ kind: object.kind, name: object.metadata.name, object }) !== undefined;
}
