import { Builtin } from '../../../kube/object.ts';
import type { Child, Finding, Note } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import type { Unknown } from '../applied.ts';
import { currentSize, liveReplicas } from '../pods/members.ts';
import { isReady, podsOf } from '../pods/pods.ts';
import { claimsNeeded, clusterIn, type Membered } from '../pods/stateful-set.ts';
import { claimsOf, identified, volumesOf } from './volume.ts';

type Copies<Spec> = Parameters<typeof volumesOf<Spec>>[0] & {
  /** The StatefulSet of the members. */
  readonly set: Membered<Spec>;
  /** Where all are gone, somebody makes what was on them again: nobody is asked. */
  readonly madeAgain?: true;
};

/** The PVCs of a cluster's members, including those that a scale-down has not removed yet. */
export function memberVolumes<Spec>(part: Copies<Spec>): Child<Spec> {
  return volumesOf(part, (scope) => {
    const cluster = clusterIn(scope, part.set);
    // Stopping a cluster releases its terminating PVCs, so they are observed until the StatefulSet is scaled to 0.
    return claimsNeeded(cluster) || liveReplicas(cluster);
  });
}

/**
 * The volumes of members that each have all the data: what one loses it gets from the others, and nobody is asked. The
 * identity of the data is that of the first volume it was on, for as long as any of those that had it is there.
 */
export function copiesOf<Spec>(part: Copies<Spec>): Child<Spec> {
  const volumes = memberVolumes(part);
  return {
    ...volumes,
    members: (scope) =>
      isLostWhileStopped(scope, part)
        ? [{ ...volumes, id: `${part.id}-0`, look: (inner) => lostWhileStopped(inner, volumes) }]
        : (volumes.members?.(scope) ?? []).map((one) => ({ ...one, look: (inner) => look(inner, part, one) })),
  };
}

/** A stopped cluster needs no PVC, so its PVCs are not checked individually. */
function isLostWhileStopped<Spec>(scope: Scope<Spec>, part: Copies<Spec>): boolean {
  const cluster = clusterIn(scope, part.set);
  const isStopped = cluster.wanted === 0 && liveReplicas(cluster) === 0;
  const isInUse = scope.cr.metadata.deletionTimestamp === undefined && scope.record.dataID !== undefined;
  return part.madeAgain !== true && isStopped && isInUse && cluster.claims() === 0;
}

function lostWhileStopped<Spec>(scope: Scope<Spec>, volumes: Child<Spec>): Finding {
  const message = `${scope.kind}/${scope.name} is stopped and all of its PVCs were deleted. Restore the PVCs, or increase the number of replicas and then restore a backup`;
  const by = { kind: 'PersistentVolumeClaim', name: volumes.nameIn(scope) };
  return { is: 'failed', settled: true, stalled: true, reason: 'VolumeLost', message, by };
}

/** Why a single server is not begun on the data of a cluster, which a resource of this name was; `by`: the field that says so. */
export function unlessOfCluster<Spec>(
  scope: Scope<Spec>,
  part: Pick<Copies<Spec>, 'id' | 'of'>,
  by: string,
): Unknown | undefined {
  // Without a checkpoint, the PVCs of the other members identify a cluster.
  const hasOtherClaims = claimsOf(scope, part.of(scope)).length > 1;
  if (scope.record.volumes[`${part.id}-0`] === undefined && !hasOtherClaims) return undefined;
  const message = `${scope.kind}/${scope.name} has volumes that were written by a cluster, and a standalone server cannot use them. Set spec.${by}`;
  const who = { kind: scope.kind, name: scope.name };
  return { unknown: { stalled: true, reason: 'ClusteringRequired', message, by: who } };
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
  const cluster = clusterIn(scope, part.set);
  // The volume of a removed member is out of date, so it no longer counts as a copy of the data.
  if (liveReplicas(cluster) > 0 && ordinalOf(part, one.id) >= currentSize(cluster) && one.id in scope.record.volumes)
    return { ...found, learned: { volumes: { [one.id]: undefined } } };
  if (found.reason === 'VolumeTerminating' && hasSurvivingCopy(scope, part)) {
    const message = `PersistentVolumeClaim/${one.nameIn(scope)} is being deleted. The cluster member that uses this PVC keeps running until its Pod is deleted. The replacement Pod copies the data from the other members`;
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
  // A volume that is older than the checkpoint can hold data, even if its member is not ready.
  const isAdopted = recorded === undefined && (isFirst || cluster.recorded === undefined);
  if (before === uid || judged.is === 'failed' || isAdopted) return judged;
  // It counts as one that has the data once its member answers: before that there is nothing on it, or half a copy.
  const { [one.id]: _1, ...volumes } = judged.learned?.volumes ?? {};
  const notes = [
    ...(judged.notes ?? []),
    ...(isThere && before !== undefined ? staleCopyWarning(scope, part, at) : []),
  ];
  // mutation-site: loss-of-all-volumes-ignored
  if (!isThere || !hasAnswered(scope, part, one)) return { ...judged, notes, learned: { ...judged.learned, volumes } };
  if (before === undefined) return judged;
  const message = `${at} is a new volume (${uid}). The cluster member that uses this volume copies the data from the other members`;
  return { ...judged, notes: [...(judged.notes ?? []), { type: 'Normal', reason: 'VolumeReplaced', message }] };
}

/** A ready member has every write. Without one, the lost volume may have held the only copy of the latest writes. */
function staleCopyWarning<Spec>(scope: Scope<Spec>, part: Copies<Spec>, claim: string): Note[] {
  if (part.madeAgain === true || podsOf(scope, part.component).some(isReady)) return [];
  const message = `${claim} was replaced while no cluster member was ready. The cluster restarts from the remaining volumes, which may lack recent writes. Check the data. If your latest backup is more recent than the data, restore the backup`;
  return [{ type: 'Warning', reason: 'DataMayBeOutdated', message }];
}

function hasAnswered<Spec>(scope: Scope<Spec>, part: Copies<Spec>, one: Child<Spec>): boolean {
  const name = one.nameIn(scope).slice('data-'.length);
  return podsOf(scope, part.component).some((pod) => pod.metadata.name === name && isReady(pod));
}

/** One of those that had the data is there. */
function hasAnyKnown<Spec>(scope: Scope<Spec>, part: Copies<Spec>): boolean {
  const { volumes } = scope.record;
  const known = Object.entries(volumes).filter(([id]) => id.startsWith(`${part.id}-`));
  const uids = known.map(([id, uid]) => [uidAt(scope, part, ordinalOf(part, id)), uid]);
  return (
    uids.some(([live, uid]) => live !== undefined && live === uid) || uidAt(scope, part, 0) === recordedOf(scope, part)
  );
}

/** Returns true if a PVC that holds the data is not being deleted. */
function hasSurvivingCopy<Spec>(scope: Scope<Spec>, part: Copies<Spec>): boolean {
  const { claims, holdsData } = clusterIn(scope, part.set);
  return Array.from({ length: claims() }, (_, ordinal) => holdsData(ordinal)).includes(true);
}

function ordinalOf<Spec>(part: Copies<Spec>, id: string): number {
  return Number(id.slice(part.id.length + 1));
}

function uidAt<Spec>(scope: Scope<Spec>, part: Copies<Spec>, ordinal: number): string | undefined {
  const name = `data-${part.of(scope)}-${ordinal}`;
  return scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name })?.metadata.uid;
}
