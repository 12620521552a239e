import type { Scope } from '../../engine/scope.ts';
import type { Blocked } from '../pods/job.ts';
import { releaseBeforeRestore, releaseFor, releaseOn, releases, releasesAfter, type Imaged } from './releases.ts';

/** Why the image of this resource may not be rolled out on the recorded schema; undefined when it may. */
export function refusedRelease<Spec extends Imaged>(scope: Scope<Spec>, image: string): Blocked | undefined {
  const wanted = releaseFor(scope);
  const have = releaseOn(scope.record);
  const by = { kind: scope.kind, name: scope.name };
  const refuse = (message: string): Blocked => ({
    blocked: { stalled: true, reason: 'IncompatibleRelease', message, by },
  });
  if (releases[wanted] === undefined) {
    const known = Object.keys(releases).join(', ');
    return refuse(
      `Release ${wanted} (image ${image}) is not supported by this operator version. Supported releases: ${known}`,
    );
  }
  // A backup can be older than the data that it replaced, so only upgrades are restricted.
  const previous = releaseBeforeRestore(scope.record);
  if (previous !== undefined && wanted > previous && !releasesAfter(previous).includes(wanted)) {
    return refuse(
      `the database was at release ${previous} before the restore and cannot be upgraded directly to ${wanted}; set ` +
        `spec.release to ${releasesAfter(previous).join(' or ')} first. If the backup has a later release, annotate the ` +
        `MariaDB with openstack.k8s.io/accept-data=${scope.record.dataID}=restored:RELEASE`,
    );
  }
  if (have === undefined || wanted === have) return undefined;
  if (wanted < have)
    return refuse(
      `Release ${wanted} (image ${image}) is incompatible with the database schema of release ${have}. Set spec.release to ${have}, or restore a backup taken on ${wanted} into a new control plane with the same name`,
    );
  const next = releasesAfter(have);
  if (next.includes(wanted)) return undefined;
  return refuse(
    `A direct upgrade from release ${have} to ${wanted} is not supported. Set spec.release to ${next.join(' or ')} first`,
  );
}
