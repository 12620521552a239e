import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../../src/tools/sandbox/store/store.ts';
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
} from '../invariant-context.ts';

/**
 * The kinds whose replicas leave their RabbitMQ or Raft cluster on their own. A replica must leave before its Pod is
 * deleted.
 */
const selfLeavingKinds: readonly string[] = ['RabbitMQ', 'OVNNetwork'];

interface Member {
  /** The time at which the member first became ready. */
  readonly firstReadyAt: number;
  /**
   * Set while the member is unready. `isCausedByOperator` is true if the operator deleted the Pod or caused its
   * deletion.
   */
  readonly unavailable?: { readonly since: number; readonly isCausedByOperator: boolean };
}

/**
 * Checks invariant I17 for Galera, RabbitMQ and Raft clusters. The operator must never make two members (replicas)
 * unavailable at once. It may remove a member only after that member has left the cluster.
 */
export function createClusterMembershipChecker(ctx: InvariantContext): InvariantChecker {
  /** The members that have been ready at least once, by StatefulSet name and ordinal. */
  const membersByStatefulSet = new Map<string, Map<number, Member>>();
  /** The last observed cluster size, by StatefulSet or Secret. A Secret passes the size to the cluster's Pods. */
  const memberCounts = new Map<string, number>();
  /** Maps each key of `membersByStatefulSet` and `memberCounts` to its custom resource, as `Kind/name`. */
  const owners = new Map<string, string>();
  const ownerOf = (object: KubeObject): string =>
    `${findManagingKind(ctx, object)?.type.kind}/${object.metadata.labels?.[Label.instance]}`;
  const mustBeObserved = (since: number): boolean => ctx.clock.now() - since > maxObservationDelayMs;

  /** Returns true if the object belongs to a clustered resource that is not being deleted. */
  function belongsToActiveCluster(object: KubeObject): boolean {
    const { namespace = '', labels } = object.metadata;
    const kind = findManagingKind(ctx, object);
    const cr = kind && findStoredObject(ctx, kind.type, namespace, labels?.[Label.instance] ?? '');
    const isClustered = ['galeraEnabled', 'clusterEnabled', 'enableRaftClustering'].some((field) =>
      getPath(cr, 'spec', field),
    );
    return isClustered && cr?.metadata.deletionTimestamp === undefined && !isNamespaceTerminating(ctx, namespace);
  }

  /**
   * Describes an unavailable cluster member (Pod), or returns undefined. A member counts only if the operator caused
   * the outage or had time to observe it. Checks the ordinals below `count`, except `ordinal`.
   */
  function findUnavailableMember(statefulSet: string, count: number, ordinal: number): string | undefined {
    const found = [...(membersByStatefulSet.get(statefulSet) ?? [])].find(
      ([other, { unavailable }]) =>
        other !== ordinal &&
        other < count &&
        unavailable &&
        (unavailable.isCausedByOperator || mustBeObserved(unavailable.since)),
    );
    return found && `${statefulSet}-${found[0]} is unavailable`;
  }

  function checkPodChange({ type, object }: StoreEvent): void {
    const [, statefulSet = '', digits] = /^(.*)-(\d+)$/.exec(object.metadata.name) ?? [];
    const { namespace = '' } = object.metadata;
    const ordinal = Number(digits);
    const members = membersByStatefulSet.get(statefulSet) ?? new Map<number, Member>();
    membersByStatefulSet.set(statefulSet, members);
    owners.set(statefulSet, ownerOf(object));
    const live = findStoredObject(ctx, Builtin.StatefulSet, namespace, statefulSet);
    const count = Number(getPath(live, 'spec', 'replicas') ?? Infinity);
    const first = findStoredObject(ctx, Builtin.Pod, namespace, `${statefulSet}-0`);
    if (type === 'ADDED' && ordinal > 0 && first !== undefined && !isClusteredPod(first))
      ctx.reportViolation(
        'I17',
        `${formatKindAndName(object)} is created before ${formatKindAndName(first)}, which was standalone, runs in clustered mode`,
      );
    const isServing = type !== 'DELETED' && isPodServing(object);
    const member = members.get(ordinal);
    if (isServing) members.set(ordinal, { firstReadyAt: member?.firstReadyAt ?? ctx.clock.now() });
    else if (member !== undefined && member.unavailable === undefined) {
      const isDeleted = type === 'DELETED' || object.metadata.deletionTimestamp !== undefined;
      // If a user deletes the StatefulSet, the deletion of its Pods is not attributed to the operator.
      const isCausedByOperator =
        isDeleted && !ctx.isUserWrite() && live !== undefined && live.metadata.uid === controllerUidOf(object);
      const other = isCausedByOperator ? findUnavailableMember(statefulSet, count, ordinal) : undefined;
      if (other !== undefined) ctx.reportViolation('I17', `${formatKindAndName(object)} is deleted while ${other}`);
      members.set(ordinal, { ...member, unavailable: { since: ctx.clock.now(), isCausedByOperator } });
    }
    if (type === 'DELETED' && ordinal >= count) members.delete(ordinal);
  }

  /** Checks that a decrease of the desired member count is safe. */
  function checkMemberCount(object: KubeObject, statefulSet: string, newCount: number): void {
    const key = `${object.kind}/${statefulSet}`;
    const oldCount = memberCounts.get(key) ?? 0;
    memberCounts.set(key, newCount);
    owners.set(key, ownerOf(object));
    if (newCount >= oldCount || newCount === 0) return;
    // Skips the check if the cluster size in a Secret is at least the StatefulSet's replica count. Such an update
    // removes no Pod from the cluster.
    const { namespace = '' } = object.metadata;
    if (
      object.kind === 'Secret' &&
      newCount >=
        Number(getPath(findStoredObject(ctx, Builtin.StatefulSet, namespace, statefulSet), 'spec', 'replicas'))
    )
      return;
    const report = (problem: string): void =>
      ctx.reportViolation(
        'I17',
        `${formatKindAndName(object)} has the member count ${newCount} instead of ${oldCount}, ${problem}`,
      );
    const removed = [...(membersByStatefulSet.get(statefulSet) ?? [])].filter(
      ([ordinal, { firstReadyAt }]) => ordinal >= newCount && mustBeObserved(firstReadyAt),
    );
    if (removed.length > 1) report('but only one member may leave at a time');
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
          for (const key of all.keys()) if (owners.get(key) === `${object.kind}/${name}`) all.delete(key);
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

/** Returns true if the Pod exists, is Ready and is not terminating. */
export function isPodServing(pod: KubeObject | undefined): boolean {
  return pod !== undefined && isConditionTrue(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined;
}

function controllerUidOf({ metadata: { ownerReferences = [] } }: KubeObject): string | undefined {
  return ownerReferences.find(({ controller }) => controller === true)?.uid;
}

/** Returns true if the Pod runs in clustered mode. Such a Pod mounts the Secret that contains the cluster size. */
function isClusteredPod(pod: KubeObject): boolean {
  const volumes = (getPath(pod, 'spec', 'volumes') ?? []) as { secret?: { secretName: string } }[];
  return volumes.some(({ secret }) => secret?.secretName.endsWith('-members') === true);
}
