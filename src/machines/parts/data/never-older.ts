import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { versionInTag } from './releases.ts';

interface Server<Spec> {
  readonly image: (scope: Scope<Spec>) => string;
  /** The name of the claim with its data. */
  readonly claim: (scope: Scope<Spec>) => string;
}

/**
 * A server that does not read what a later version of it has written, as MariaDB and RabbitMQ. Which version that was is
 * on record with the volume since it ran on it; an older image is then refused, and what is there stays as it is. Versions
 * are those of the tags: an image without one (`latest`, a digest) is taken at its word.
 */
export function neverOlder<Spec>(child: Child<Spec>, server: Server<Spec>): Child<Spec> {
  return { ...child, look: (scope) => look(scope, child, server) };
}

function look<Spec>(scope: Scope<Spec>, child: Child<Spec>, { image, claim }: Server<Spec>): Finding {
  const found = child.look(scope);
  const name = claim(scope);
  const volume = scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name })?.metadata.uid;
  const version = versionInTag(image(scope));
  if (volume === undefined || version === undefined) return found;
  const [last = '', on] = (scope.record.answers[child.id] ?? '').split(' ');
  const live = scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
  if (on === volume && isOlder(version, last)) {
    const at = `${child.type.kind}/${child.nameIn(scope)}`;
    const message =
      `${at} is ${live === undefined ? 'not made' : 'left as it is'}: ${image(scope)} is of version ${version}, and ` +
      `PersistentVolumeClaim/${name} was written by ${last}, which older ones do not read; set spec.image to one of ` +
      `${last} or later; to go back, make a new resource and put a dump into it`;
    const { due: _, ...rest } = found;
    return { ...rest, is: 'blocked', settled: live !== undefined, stalled: true, reason: 'ReleaseRefused', message };
  }
  if (found.is !== 'ready' || !hasRun(live)) return found;
  return {
    ...found,
    learned: { ...found.learned, answers: { ...found.learned?.answers, [child.id]: `${version} ${volume}` } },
  };
}

/** Never where one is a release of OpenStack and the other a version of the server itself: nobody can tell. */
export function isOlder(version: string, than: string): boolean {
  const [[major = 0, minor = 0], [otherMajor = 0, otherMinor = 0]] = [version, than].map((text) =>
    text.split('.').map(Number),
  ) as [number[], number[]];
  if (major > 2000 !== otherMajor > 2000) return false;
  return major < otherMajor || (major === otherMajor && minor < otherMinor);
}

function hasRun(live: KubeObject | undefined): boolean {
  return ((live?.['status'] as { readyReplicas?: number } | undefined)?.readyReplicas ?? 0) > 0;
}
