import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../../src/sandbox/store/store.ts';
import {
  getPath,
  findStoredObject,
  isConditionTrue,
  isNamespaceTerminating,
  findManagingKind,
  maxObservationDelayMs,
  formatKindAndName,
  decodeSecretValue,
  type InvariantChecker,
  type InvariantContext,
} from '../truth.ts';

/** Who leaves its cluster by itself, before its Pod is taken away. */
const selfLeavingKinds: readonly string[] = ['RabbitMQ', 'OVNNetwork'];

interface Member {
  /** When it answered first. */
  readonly firstReadyAt: number;
  /** Since when it does not answer; `isOurs`: the operator has taken it away, or had it taken away. */
  readonly unavailable?: { readonly since: number; readonly isCausedByOperator: boolean };
}

/** I17: a cluster is never asked to do without two members, nor to forget more of them than have left. */
export function createClusterMembershipChecker(ctx: InvariantContext): InvariantChecker {
  /** Set → ordinal → one that has answered since it was made. */
  const membersByStatefulSet = new Map<string, Map<number, Member>>();
  /** Set, or Secret → how many members it last spoke of. */
  const memberCounts = new Map<string, number>();
  const mustBeObserved = (since: number): boolean => ctx.clock.now() - since > maxObservationDelayMs;

  /** Whether an object is of a cluster that is to go on. */
  function belongsToActiveCluster(object: KubeObject): boolean {
    const { namespace = '', labels } = object.metadata;
    const kind = findManagingKind(ctx, object);
    const cr = kind && findStoredObject(ctx, kind.type, namespace, labels?.[Label.instance] ?? '');
    const isClustered = ['galeraEnabled', 'clusterEnabled', 'enableRaftClustering'].some((field) =>
      getPath(cr, 'spec', field),
    );
    return isClustered && cr?.metadata.deletionTimestamp === undefined && !isNamespaceTerminating(ctx, namespace);
  }

  /** One of those below `count`, but for `ordinal`, of which the operator knows that it is away. */
  function findUnavailableMember(statefulSet: string, count: number, ordinal: number): string | undefined {
    const found = [...(membersByStatefulSet.get(statefulSet) ?? [])].find(
      ([other, { unavailable }]) =>
        other !== ordinal &&
        other < count &&
        unavailable &&
        (unavailable.isCausedByOperator || mustBeObserved(unavailable.since)),
    );
    return found && `${statefulSet}-${found[0]} is away`;
  }

  function checkPodChange({ type, object }: StoreEvent): void {
    const [, statefulSet = '', digits] = /^(.*)-(\d+)$/.exec(object.metadata.name) ?? [];
    const { namespace = '' } = object.metadata;
    const ordinal = Number(digits);
    const members = membersByStatefulSet.get(statefulSet) ?? new Map<number, Member>();
    membersByStatefulSet.set(statefulSet, members);
    const live = findStoredObject(ctx, Builtin.StatefulSet, namespace, statefulSet);
    const count = Number(getPath(live, 'spec', 'replicas') ?? Infinity);
    const first = findStoredObject(ctx, Builtin.Pod, namespace, `${statefulSet}-0`);
    if (type === 'ADDED' && ordinal > 0 && first !== undefined && !isClusteredPod(first))
      ctx.reportViolation(
        'I17',
        `${formatKindAndName(object)} is made before ${formatKindAndName(first)}, which was alone, belongs to a cluster`,
      );
    const isServing = type !== 'DELETED' && isPodServing(object);
    const member = members.get(ordinal);
    if (isServing) members.set(ordinal, { firstReadyAt: member?.firstReadyAt ?? ctx.clock.now() });
    else if (member !== undefined && member.unavailable === undefined) {
      const isDeleted = type === 'DELETED' || object.metadata.deletionTimestamp !== undefined;
      // Those of a set that a person has deleted go with it.
      const isCausedByOperator =
        isDeleted && !ctx.isUserWrite() && live !== undefined && live.metadata.uid === controllerUidOf(object);
      const other = isCausedByOperator ? findUnavailableMember(statefulSet, count, ordinal) : undefined;
      if (other !== undefined) ctx.reportViolation('I17', `${formatKindAndName(object)} is taken away while ${other}`);
      members.set(ordinal, { ...member, unavailable: { since: ctx.clock.now(), isCausedByOperator } });
    }
    if (type === 'DELETED' && ordinal >= count) members.delete(ordinal);
  }

  /** How many members there are to be is another number now. */
  function checkMemberCount(object: KubeObject, statefulSet: string, newCount: number): void {
    const key = `${object.kind}/${statefulSet}`;
    const oldCount = memberCounts.get(key) ?? 0;
    memberCounts.set(key, newCount);
    if (newCount >= oldCount || newCount === 0) return;
    // A count that follows the StatefulSet removes no member.
    const { namespace = '' } = object.metadata;
    if (
      object.kind === 'Secret' &&
      newCount >=
        Number(getPath(findStoredObject(ctx, Builtin.StatefulSet, namespace, statefulSet), 'spec', 'replicas'))
    )
      return;
    const report = (problem: string): void =>
      ctx.reportViolation('I17', `${formatKindAndName(object)} says ${newCount} instead of ${oldCount}, ${problem}`);
    const removed = [...(membersByStatefulSet.get(statefulSet) ?? [])].filter(
      ([ordinal, { firstReadyAt }]) => ordinal >= newCount && mustBeObserved(firstReadyAt),
    );
    if (removed.length > 1) report('and one at a time may leave');
    const other = findUnavailableMember(statefulSet, newCount, oldCount - 1);
    if (other !== undefined) report(`while ${other}`);
    const mustLeaveFirst =
      object.kind === 'StatefulSet' && selfLeavingKinds.includes(findManagingKind(ctx, object)?.declaration.kind ?? '');
    const stillJoined = mustLeaveFirst ? removed.find(([, { unavailable }]) => unavailable === undefined) : undefined;
    if (stillJoined !== undefined) report(`and ${statefulSet}-${stillJoined[0]} has not left`);
  }

  return {
    onObjectChanged: (event) => {
      const { type, object } = event;
      const { name } = object.metadata;
      if (ctx.kinds.some(({ declaration }) => declaration.kind === object.kind) && type === 'DELETED') {
        for (const all of [membersByStatefulSet, memberCounts])
          for (const key of all.keys()) if (key.includes(name)) all.delete(key);
      } else if (!['Pod', 'StatefulSet', 'Secret'].includes(object.kind) || !belongsToActiveCluster(object)) return;
      else if (object.kind === 'Pod') checkPodChange(event);
      else if (type === 'DELETED') return;
      else if (object.kind === 'StatefulSet')
        checkMemberCount(object, name, Number(getPath(object, 'spec', 'replicas')));
      else if (name.endsWith('-members'))
        checkMemberCount(object, name.slice(0, -'-members'.length), Number(decodeSecretValue(object, 'count')));
    },
  };
}

/** It is there, ready, and not to end. */
export function isPodServing(pod: KubeObject | undefined): boolean {
  return pod !== undefined && isConditionTrue(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined;
}

function controllerUidOf({ metadata: { ownerReferences = [] } }: KubeObject): string | undefined {
  return ownerReferences.find(({ controller }) => controller === true)?.uid;
}

/** It reads how many they are. */
function isClusteredPod(pod: KubeObject): boolean {
  const volumes = (getPath(pod, 'spec', 'volumes') ?? []) as { secret?: { secretName: string } }[];
  return volumes.some(({ secret }) => secret?.secretName.endsWith('-members') === true);
}
