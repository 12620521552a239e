import type { RenderContext } from '../../engine/render-context.ts';
import {
  releaseBeforeRestore,
  desiredRelease,
  schemaRelease,
  supportedReleases,
  allowedUpgradeTargets,
  type ImageSpec,
} from './releases.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/**
 * Checks that the desired release can be rolled out on the current database schema. Returns the reason if it cannot.
 */
export function checkReleaseCompatibility<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  image: string,
): BlockedResult | undefined {
  const desired = desiredRelease(scope);
  const current = schemaRelease(scope.checkpoint);
  const involvedObject = { kind: scope.kind, name: scope.name };
  const reject = (message: string): BlockedResult => ({
    blocked: { stalled: true, impact: { refusesSpec: true }, reason: 'IncompatibleRelease', message, involvedObject },
  });
  if (supportedReleases[desired] === undefined) {
    const supported = Object.keys(supportedReleases).join(', ');
    return reject(
      `Release ${desired} (image ${image}) is not supported by this operator version. Supported releases: ${supported}`,
    );
  }
  // After a restore, allow a newer release only if the pre-restore release can upgrade directly to it. Older releases
  // are allowed, because the backup may come from one of them.
  const previous = releaseBeforeRestore(scope.checkpoint);
  if (previous !== undefined && desired > previous && !allowedUpgradeTargets(previous).includes(desired)) {
    const intermediateRelease = allowedUpgradeTargets(previous).join(' or ');
    return reject(
      `The operator assumes that the restored database is at release ${previous}. A direct upgrade from that release to ${desired} is not supported. Set ` +
        `spec.release to ${intermediateRelease} first. If the backup was taken on a later release, set the annotation openstack.k8s.io/accept-data ` +
        `on the MariaDB to "${scope.checkpoint.dataID}=restored:RELEASE", where RELEASE is the release of the backup`,
    );
  }
  if (current === undefined || desired === current) return undefined;
  if (desired < current)
    return reject(
      `Release ${desired} (image ${image}) is incompatible with the database schema of release ${current}. Set spec.release to ${current}. To downgrade instead, restore a backup from release ${desired} into a new control plane with the same name`,
    );
  const upgradeTargets = allowedUpgradeTargets(current);
  if (upgradeTargets.includes(desired)) return undefined;
  const intermediateRelease = upgradeTargets.join(' or ');
  return reject(
    `A direct upgrade from release ${current} to ${desired} is not supported. Set spec.release to ${intermediateRelease} first`,
  );
}
