import { Builtin } from '../../../kube/object.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import type { Unknown } from '../applied.ts';
import { isReady, podsOf } from '../pods/pods.ts';
import { identified, volumesOf } from './volume.ts';

type Copies<Spec> = Parameters<typeof volumesOf<Spec>>[0] & {
  /** Where all are gone, somebody makes what was on them again: nobody is asked. */
  readonly madeAgain?: true;
};

/**
 * The volumes of members that each have all the data: what one loses it gets from the others, and nobody is asked. The
 * identity of the data is that of the first volume it was on, for as long as any of those that had it is there.
 */
export function copiesOf<Spec>(part: Copies<Spec>): Child<Spec> {
  const volumes = volumesOf(part);
  return {
    ...volumes,
    members: (scope) =>
      (volumes.members?.(scope) ?? []).map((one) => ({ ...one, look: (inner) => look(inner, part, one) })),
  };
}

/** Why a single server is not begun on the data of a cluster, which a resource of this name was; `by`: the field that says so. */
export function unlessOfCluster<Spec>(scope: Scope<Spec>, id: string, by: string): Unknown | undefined {
  if (scope.record.volumes[`${id}-0`] === undefined) return undefined;
  const message = `the data of ${scope.kind}/${scope.name} is that of a cluster, which stays one; write ${by}`;
  const who = { kind: scope.kind, name: scope.name };
  return { unknown: { stalled: true, reason: 'ClusterExpected', message, by: who } };
}

/** Of what is there now; undefined while nothing is. */
export function identityOfCopies<Spec>(scope: Scope<Spec>, part: Copies<Spec>): string | undefined {
  const recorded = recordedOf(scope, part);
  return hasAnyKnown(scope, part) ? recorded : (uidAt(scope, part, 0) ?? recorded);
}

function recordedOf<Spec>({ record }: Scope<Spec>, part: Copies<Spec>): string | undefined {
  return part.madeAgain === true ? record.volumes[part.id] : record.dataID;
}

function look<Spec>(scope: Scope<Spec>, part: Copies<Spec>, one: Child<Spec>): Finding {
  const found = one.look(scope);
  if (found.reason === 'VolumeTerminating' && hasAnyKnown(scope, part)) {
    const message = `PersistentVolumeClaim/${one.nameIn(scope)} is being deleted: its member goes on until its Pod ends, and then gets a copy from the others`;
    return { is: 'ready', settled: true, reason: 'Bound', message, by: found.by };
  }
  const uid = found.learned?.volumes?.[one.id];
  if (uid === undefined) return found;
  const { notes: _, ...rest }: Finding = found;
  const isFirst = one.id === `${part.id}-0`;
  const at = `PersistentVolumeClaim/${one.nameIn(scope)}`;
  const isThere = hasAnyKnown(scope, part);
  const recorded = recordedOf(scope, part);
  const identity = isThere ? (recorded ?? uid) : uid;
  const judged: Finding = !isFirst
    ? rest
    : part.madeAgain === true
      ? { ...rest, learned: { volumes: { [one.id]: uid, [part.id]: identity } } }
      : identified(scope, rest, { at, uid: identity, by: found.by });
  const before = scope.record.volumes[one.id];
  if (before === uid || judged.is === 'failed' || recorded === undefined) return judged;
  // It counts as one that has the data once its member answers: before that there is nothing on it, or half a copy.
  const { [one.id]: _1, ...volumes } = judged.learned?.volumes ?? {};
  // mutation-site: loss-of-all-volumes-ignored
  if (!isThere || !hasAnswered(scope, part, one)) return { ...judged, learned: { ...judged.learned, volumes } };
  if (before === undefined) return judged;
  const message = `${at} is a new volume (${uid}): its member gets a copy from the others`;
  return { ...judged, notes: [...(judged.notes ?? []), { type: 'Normal', reason: 'VolumeReplaced', message }] };
}

function hasAnswered<Spec>(scope: Scope<Spec>, part: Copies<Spec>, one: Child<Spec>): boolean {
  const name = one.nameIn(scope).slice('data-'.length);
  return podsOf(scope, part.component).some((pod) => pod.metadata.name === name && isReady(pod));
}

/** One of those that had the data is there. */
function hasAnyKnown<Spec>(scope: Scope<Spec>, part: Copies<Spec>): boolean {
  const { volumes } = scope.record;
  const known = Object.entries(volumes).filter(([id]) => id.startsWith(`${part.id}-`));
  const uids = known.map(([id, uid]) => [uidAt(scope, part, Number(id.slice(part.id.length + 1))), uid]);
  return (
    uids.some(([live, uid]) => live !== undefined && live === uid) || uidAt(scope, part, 0) === recordedOf(scope, part)
  );
}

function uidAt<Spec>(scope: Scope<Spec>, part: Copies<Spec>, ordinal: number): string | undefined {
  const name = `data-${part.of(scope)}-${ordinal}`;
  return scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name })?.metadata.uid;
}
