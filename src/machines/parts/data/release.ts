import type { Scope } from '../../engine/scope.ts';
import type { Blocked } from '../pods/job.ts';
import { releaseFor, releaseOn, releases, releasesAfter, type Imaged } from './releases.ts';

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
    return refuse(`release ${wanted} of image ${image} is not known to this operator (it knows ${known})`);
  }
  if (have === undefined || wanted === have) return undefined;
  if (wanted < have)
    return refuse(
      `the database is at release ${have}, with which programs of ${wanted} (image ${image}) do not work; set spec.release to ${have}. The way to ${wanted} is a copy of the databases from then, in a new cloud`,
    );
  const next = releasesAfter(have);
  if (next.includes(wanted)) return undefined;
  return refuse(
    `from release ${have} there is no way to ${wanted} at once; set spec.release to ${next.join(' or ')} first`,
  );
}
