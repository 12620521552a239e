import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import {
  cachedPerContext,
  managedResourceName,
  type CachedPod,
  type RenderContext,
} from '../../engine/render-context.ts';
import type { LockUse } from '../../engine/lock.ts';
import { defineWorkflow, type Workflow, type WorkflowGuard, type WorkflowState } from '../../engine/workflow.ts';
import {
  canAddMembers,
  canRemoveLastMember,
  countMembers,
  currentClusterSize,
  formatMemberCount,
  hasLastMemberLeft,
  liveReplicas,
  memberAt,
  nextMemberToReplace,
  type QuorumClusterState,
} from './cluster-members.ts';
import { hasAnyPodStarted, isPodReady, listComponentPods } from '../pods/pods.ts';
import { listStatefulSetClaims } from '../data/volume.ts';
import { defineEntryPerResource, type EntryUpdates } from '../../engine/checkpoint-entry.ts';

interface QuorumClusterOptions<Spec> {
  /** The ID of the StatefulSet. */
  readonly id: string;
  /** The name suffix of the StatefulSet. Defaults to `id`. */
  readonly suffix?: string;
  readonly replicas: (spec: Spec) => number;
  /** Returns false if the spec requests a standalone server. */
  readonly isClustered: (spec: Spec) => boolean;
  /** Set if, during a scale-down, the surplus Pod leaves the cluster by itself before it is deleted. */
  readonly scaleDownMode?: 'selfRemoval';
  /** A CamelCase prefix for the names of the workflow and its guards. Required if a kind runs several clusters. */
  readonly label?: string;
  /** The lock that the cluster needs to add, remove or replace a member. */
  readonly lock?: LockUse<Spec>;
}

/** A StatefulSet whose Pods can form a quorum-based cluster, with the workflow that changes its members. */
export interface QuorumCluster<Spec> extends QuorumClusterOptions<Spec> {
  readonly membership: Workflow<Spec>;
}

/**
 * Declares a Galera, RabbitMQ or Raft cluster. The kind must list the returned `membership` in its `workflows`.
 *
 * The workflow decides when the cluster changes, and `planMembership` returns the change for each state. To preserve
 * the quorum, the workflow replaces or removes one member at a time, and only while the other members are ready.
 */
export function defineQuorumCluster<Spec>(options: QuorumClusterOptions<Spec>): QuorumCluster<Spec> {
  const { label = '', scaleDownMode } = options;
  const guards: Record<string, WorkflowGuard<Spec>> = {};
  // Read the state of the cluster once per render context, and share the result between all guards.
  const observe = cachedPerContext((scope: RenderContext<Spec>) => getQuorumClusterState(scope, options));
  const when = (name: keyof typeof membershipGuards, target: MembershipState) => {
    const guard = `${label} ${name}`.trim();
    guards[guard] = (scope) => options.isClustered(scope.cr.spec) && membershipGuards[name](observe(scope));
    return { guard, target };
  };
  const active = (description: string, rest?: Partial<WorkflowState<string, string, Spec>>) => ({
    description,
    progress: (scope: RenderContext<Spec>) => {
      const cluster = observe(scope);
      const total = Math.max(cluster.desired, currentClusterSize(cluster));
      return { step: countMembers(cluster).ready, total };
    },
    ...rest,
  });
  const runs = [options.id];
  const change = { runs, ...(options.lock && { lock: options.lock }) };
  const states = {
    Idle: {
      description: 'The server runs standalone. A cluster passes through this state whenever its state changes.',
      transitions: [
        when('scaled to zero', 'Stopped'),
        when('member can leave', 'Leaving'),
        when('member replaceable', 'Replacing'),
        when('cluster starting', 'Bootstrapping'),
        when('members can join', 'Joining'),
        when('member down', 'MemberDown'),
        when('size differs', 'WaitingToScale'),
        when('members ready', 'Healthy'),
      ],
    },
    Stopped: { description: 'The cluster is scaled to zero, and keeps its volumes.', runs, category: 'idle' as const },
    ...(scaleDownMode === 'selfRemoval'
      ? {
          Leaving: active('The last member leaves the cluster.', {
            ...change,
            transitions: [when('member has left', 'RemovingPod')],
          }),
          RemovingPod: active('The operator removes the Pod of the member that has left.', change),
        }
      : { Leaving: active('The last member stops, which removes it from the cluster.', change) }),
    Replacing: active('The operator replaces one outdated member.', change),
    Bootstrapping: active('The members start and form the cluster.', { runs }),
    Joining: active('New or replaced members join the cluster.', change),
    MemberDown: active('A member is not ready, but the others have a quorum.', {
      category: 'fault',
      isTolerated: true,
      transitions: [when('quorum lost', 'NoQuorum')],
    }),
    NoQuorum: active('Half or more of the members are not ready, so the cluster has no quorum.', { category: 'fault' }),
    WaitingToScale: active('Scaling waits until the members are ready and up to date.', {
      waitsUntil: 'members updated',
    }),
    Healthy: { description: 'The cluster has the requested members, and all are ready.', category: 'idle' as const },
  };
  const membership = defineWorkflow<Spec, string, string>({
    name: `${label}Membership`,
    description: 'Starts, scales and updates the cluster without losing its quorum.',
    activity: 'Progressing',
    guards,
    states,
  });
  return { ...options, membership };
}

type MembershipState =
  | 'Stopped'
  | 'Leaving'
  | 'RemovingPod'
  | 'Replacing'
  | 'Bootstrapping'
  | 'Joining'
  | 'MemberDown'
  | 'NoQuorum'
  | 'WaitingToScale'
  | 'Healthy';

const membershipGuards = {
  'scaled to zero': ({ desired }) => desired === 0,
  // If a scale-down and a rollout are both pending, replace outdated Pods until the surplus member has left the
  // cluster. After it has left, removing its Pod has priority.
  'member can leave': (cluster) =>
    canRemoveLastMember(cluster) && (hasLastMemberLeft(cluster) || nextMemberToReplace(cluster) === undefined),
  'member has left': hasLastMemberLeft,
  'member replaceable': (cluster) => nextMemberToReplace(cluster) !== undefined,
  'cluster starting': (cluster) => {
    const { ready, down } = countMembers(cluster);
    return liveReplicas(cluster) === 0 || ready + down === 0;
  },
  'members can join': (cluster) => {
    const { ready, down } = countMembers(cluster);
    return cluster.desired === currentClusterSize(cluster)
      ? ready < cluster.desired && down === 0
      : canAddMembers(cluster);
  },
  'member down': (cluster) => countMembers(cluster).down > 0,
  'quorum lost': (cluster) => {
    const { ready, joined } = countMembers(cluster);
    return ready * 2 <= joined;
  },
  'size differs': (cluster) => cluster.desired !== currentClusterSize(cluster),
  'members ready': (cluster) => countMembers(cluster).ready === cluster.desired,
} satisfies Record<string, (cluster: QuorumClusterState) => boolean>;

/** The changes to make to a cluster in the current state of its `Membership` workflow. */
export interface MembershipPlan {
  readonly cluster: QuorumClusterState;
  /** The replica count of the StatefulSet. */
  readonly replicas: number;
  /** Returns the cluster size to publish to the Pods through a Secret. */
  readonly memberCount: () => number;
  /** The outdated Pod to delete. */
  readonly replace?: CachedPod | undefined;
}

/**
 * Returns the replica count, the member count and the Pod to replace, according to the current state of the
 * `Membership` workflow. In a state that makes no change, such as `MemberDown`, the cluster keeps its size and its
 * Pods.
 */
export function planMembership<Spec>(scope: RenderContext<Spec>, options: QuorumCluster<Spec>): MembershipPlan {
  const cluster = getQuorumClusterState(scope, options);
  return { cluster, ...planForState(scope.workflowState(options.membership), cluster) };
}

function planForState(state: string, cluster: QuorumClusterState): Omit<MembershipPlan, 'cluster'> {
  const { desired, scaleDownMode, publishedCount } = cluster;
  const size = currentClusterSize(cluster);
  // The Pods read the cluster size from a Secret. If members remove themselves, do not raise that size in the middle of
  // a scale-down, because a surplus Pod may already be leaving.
  const countAtMost = (limit: number) => () =>
    scaleDownMode === 'selfRemoval' ? Math.min(limit, Math.max(publishedCount() ?? size, desired)) : size;
  const unchanged = { replicas: size, memberCount: countAtMost(size) };
  const resized = { replicas: desired, memberCount: () => desired };
  switch (state) {
    case 'Stopped':
      // Stop all Pods, but keep the full cluster size in the Secret. With a lower size, a Pod would not wait for its
      // peers when the cluster starts again.
      return { replicas: 0, memberCount: () => size };
    case 'Bootstrapping':
      // Restart a stopped cluster at its previous size, because any of its Pods may hold the newest data.
      return size === 0 ? resized : unchanged;
    case 'Joining':
      return resized;
    case 'Leaving':
      return { replicas: scaleDownMode === 'selfRemoval' ? size : size - 1, memberCount: countAtMost(size - 1) };
    case 'RemovingPod':
      return { ...unchanged, replicas: size - 1 };
    case 'Replacing':
      return { ...unchanged, replace: nextMemberToReplace(cluster) };
    default:
      return unchanged;
  }
}

export const clusterSizeEntry = defineEntryPerResource('size', 'data', z.number());
const unconfirmedCopiesEntry = defineEntryPerResource('unconfirmed-copies', 'data', z.array(z.string()));

/**
 * Returns the checkpoint entry that lists the PVCs whose Pod has started but has never been ready. These PVCs may hold
 * data. The operator saves the list because a stopped cluster has no Pods to inspect. Returns no entry if the saved
 * list is current. An empty list removes the entry.
 */
export function recordUnconfirmedCopies<Spec>(
  { checkpoint }: RenderContext<Spec>,
  id: string,
  cluster: QuorumClusterState,
): EntryUpdates {
  const ordinals = Array.from({ length: currentClusterSize(cluster) }, (_, ordinal) => ordinal);
  // The declaration of the PVCs confirms the copy of a ready member in the same reconcile, which can be the last one.
  const isBeingConfirmed = (pod: CachedPod | undefined) =>
    pod !== undefined && isPodReady(pod) && ordinals.some(cluster.holdsData);
  const copies = ordinals
    .filter((ordinal) => !isBeingConfirmed(memberAt(cluster.pods, ordinal)))
    .flatMap((ordinal) => cluster.unconfirmedCopy(ordinal) ?? []);
  const entry = unconfirmedCopiesEntry(id);
  if (copies.join() === (entry.read(checkpoint) ?? []).join()) return {};
  return entry.write(copies.length === 0 ? undefined : copies);
}

/** Returns the observed and the desired state of the cluster that a StatefulSet runs. */
export function getQuorumClusterState<Spec>(
  scope: RenderContext<Spec>,
  options: QuorumClusterOptions<Spec>,
): QuorumClusterState {
  const { id, suffix = id, scaleDownMode } = options;
  const { namespace, lookup } = scope;
  const name = managedResourceName(scope, suffix);
  const recorded = clusterSizeEntry(id).read(scope.checkpoint) ?? 0;
  const claims = () => listStatefulSetClaims(scope, name);
  const pods = listComponentPods(scope, id);
  const usableClaimUid = (ordinal: number) => {
    const { uid, deletionTimestamp } = claims()[ordinal]?.metadata ?? {};
    return deletionTimestamp === undefined ? uid : undefined;
  };
  const holdsData = (ordinal: number) =>
    Object.values(scope.checkpoint.volumes).includes(usableClaimUid(ordinal) ?? '');
  return {
    live: lookup.get(Builtin.StatefulSet, { namespace, name }),
    pods,
    desired: options.replicas(scope.cr.spec),
    publishedCount: () => {
      const digests = lookup.get(Builtin.Secret, { namespace, name: `${name}-members` })?.digests;
      return [1, 2, 3, 4, 5].find((count) => scope.digest(btoa(formatMemberCount(count))) === digests?.['count']);
    },
    scaleDownMode,
    recorded: recorded > 0 ? recorded : undefined,
    claims: () => claims().length,
    holdsData,
    unconfirmedCopy: (ordinal) => {
      const [uid, pod] = [usableClaimUid(ordinal), memberAt(pods, ordinal)];
      if (uid === undefined || holdsData(ordinal)) return undefined;
      const isListed = unconfirmedCopiesEntry(id).read(scope.checkpoint)?.includes(uid) === true;
      return isListed || (pod !== undefined && hasAnyPodStarted([pod])) ? uid : undefined;
    },
  };
}
