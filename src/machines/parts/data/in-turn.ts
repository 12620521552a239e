import type { KubeObject } from '../../../kube/object.ts';
import { peerTrouble } from '../../engine/status/peers.ts';
import { reads, releaseSaid } from './releases.ts';

/** A service that stays at its release for now, though its cloud is to be of another. */
export interface Held {
  readonly at: string;
  readonly message: string;
}

/**
 * Services of a cloud go to another release one after the other, each when those before it are Ready there: so whatever goes
 * wrong concerns one, and all others are what they were. On the way back to an older one the last goes first, and who is in
 * trouble at once. One that is made anew, or has got there, is held by nobody.
 */
export function inTurn(
  release: string,
  own: KubeObject,
  others: () => { readonly before: readonly KubeObject[]; readonly after: readonly KubeObject[] },
): Held | undefined {
  const at = releaseSaid(own);
  if (at === undefined || at === release) return undefined;
  const isWayBack = release < at;
  if (isWayBack && isTroubled(own)) return undefined;
  const { before, after } = others();
  const late = (isWayBack ? after.toReversed() : before).find(
    (each) => releaseSaid(each) !== release || isTroubled(each),
  );
  if (late === undefined) return undefined;
  const name = `${late.kind}/${late.metadata.name}`;
  return {
    at,
    message: `${own.kind}/${own.metadata.name} stays at release ${at} until ${name} has reached release ${release} and is Ready`,
  };
}

/** Its services refuse to start once one of them was of a later release. */
const last = 'Nova';

interface Said {
  readonly kind: string;
  readonly release?: string | undefined;
}

/** Where a cloud is that is to be of this release, for its status; on the way there, whether it could go back. */
export function between(
  target: string,
  services: readonly Said[],
): { readonly release?: string; readonly rollback?: string } {
  const known = services.filter((service) => service.release !== undefined);
  if (known.length === 0) return {};
  const others = [...new Set(known.flatMap(({ release = '' }) => release))]
    .filter((each) => each !== target)
    .toSorted();
  const release = [...others, target].join(' → ').slice(0, 40);
  const [from] = others;
  if (from === undefined || target < from) return { release };
  const staying = known.filter(({ kind }) => !reads(kind, from, target)).map(({ kind }) => kind);
  const isLast = known.some(({ kind, release: at }) => kind === last && at === target);
  const back = isLast
    ? `Rollback is impossible after the first ${last} Pod is upgraded. Until then, you can roll back by setting spec.release to "${from}"`
    : `To roll back without data loss, set spec.release to "${from}". This is possible until the first Pod of ${last}, the last service, is upgraded`;
  const some = `${staying.join(', ')} cannot be rolled back to release ${from} after being upgraded to release ${target}. Before that upgrade, you can roll back by setting spec.release to "${from}"`;
  return { release, rollback: staying.length === 0 ? back : some };
}

/** It is not Ready at its present generation. */
export function isTroubled(object: KubeObject): boolean {
  return peerTrouble({ kind: object.kind, name: object.metadata.name, object }) !== undefined;
}
