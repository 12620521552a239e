import { Builtin, type StatefulSet } from '../../../kube/object.ts';
import { toStoredMilliValue, type Quantity } from '../../../kube/quantity.ts';
import { Label } from '../../engine/annotations.ts';
import type {
  ManagedResource,
  Action,
  ResourceObservation,
  ActionGate,
  GateSubject,
  Report,
} from '../../engine/managed-resource.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import { type RenderContext, type CachedPod } from '../../engine/render-context.ts';
import { deleteUnchangedPod, buildDeleteAction } from '../delete-action.ts';
import { withOptimisticLock } from '../optimistic-lock.ts';
import { persistentVolumeClaimSpec, findMissingClaim, findReplicaStorage, type StorageSpec } from '../data/volume.ts';
import { findPodWithUnusableCertificate } from '../pods/pod-certificates.ts';
import {
  type QuorumClusterState,
  currentClusterSize,
  hasOnlyFailedMinority,
  hasQuorum,
  usesOnDeleteStrategy,
  liveReplicas,
  clusterRolloutStatus,
  findUnreachableMembers,
} from '../clustering/cluster-members.ts';
import {
  planMembership,
  clusterSizeEntry,
  recordUnconfirmedCopies,
  type MembershipPlan,
  type QuorumCluster,
} from '../clustering/membership.ts';
import { findPodFailure, listComponentPods, findUnreadyPod, isPodOutdated, podReadinessTimes } from '../pods/pods.ts';
import { checkMemberReplacement } from './change-checks.ts';
import { statefulSetRolloutStatus } from './rollout.ts';
import { hasRolledOut, workloadResource, type ReplicatedWorkloadOptions } from './workload.ts';
import { applyGates, targetOf } from '../../engine/gate.ts';
import { applyReport } from '../../engine/report.ts';

interface StatefulSetOptions<Spec> extends ReplicatedWorkloadOptions<Spec> {
  readonly service: (scope: RenderContext<Spec>) => string;
  readonly storage: (spec: Spec) => StorageSpec;
  /**
   * Set if the Pods can form a quorum-based cluster. Clustered Pods start in parallel, and the workload is available
   * only while a majority is ready.
   */
  readonly cluster?: QuorumCluster<Spec>;
}

/** Declares a StatefulSet with one volume claim template, named `data`. */
export function statefulSetResource<Spec>(options: StatefulSetOptions<Spec>): ManagedResource<Spec> {
  const isQuorumCluster = (scope: RenderContext<Spec>): boolean => options.cluster?.isClustered(scope.cr.spec) === true;
  const membershipOf = (scope: RenderContext<Spec>) =>
    options.cluster !== undefined && isQuorumCluster(scope) ? planMembership(scope, options.cluster) : undefined;
  // The StatefulSet controller recreates a deleted PVC from the template.
  const storageOf = (scope: RenderContext<Spec>): StorageSpec =>
    findReplicaStorage(scope, options.id, resource.name(scope), options.storage(scope.cr.spec)).storage;
  const resource: ManagedResource<Spec> = workloadResource(
    options,
    Builtin.StatefulSet,
    (live, pods, scope) => {
      if (!usesOnDeleteStrategy(live)) return statefulSetRolloutStatus(live);
      const desired = options.replicas(scope.cr.spec);
      return {
        ...clusterRolloutStatus(live, pods, desired, membershipOf(scope)?.cluster.publishedCount()),
        isTolerated: hasOnlyFailedMinority(live, pods, desired) && hasRolledOut(scope, options.id, live),
      };
    },
    (scope) => ({
      replicas: membershipOf(scope)?.replicas ?? options.replicas(scope.cr.spec),
      serviceName: options.service(scope),
      volumeClaimTemplates: [claimTemplate(scope, options.id, storageOf(scope))],
      // Use `OnDelete` so that the operator controls Pod replacement. A rolling update could replace one Pod while
      // another is down, and lose the quorum.
      ...(isQuorumCluster(scope) ? { podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } } : {}),
    }),
  );
  const locked = withOptimisticLock(resource);
  return {
    ...resource,
    observe: (scope) => {
      const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: resource.name(scope) });
      const pods = listComponentPods(scope, options.id);
      const plan = membershipOf(scope);
      const claims = plan === undefined ? options.replicas(scope.cr.spec) : requiredClaimCount(plan.cluster);
      const afterClaims = applyGates(
        [claimsGate(options.id, { from: liveReplicas({ live }), to: claims })],
        targetOf(scope, resource),
        (plan === undefined ? resource : locked).observe(scope),
      );
      const observation = plan === undefined ? afterClaims : withClusterState(scope, afterClaims, options.id, plan);
      if (live === undefined || ['absent', 'failed', 'blocked'].includes(observation.health)) return observation;
      const recreation = recreateForImmutableFields(live, storageOf(scope).size, isQuorumCluster(scope));
      const action =
        (recreation && afterSavingSize(recreation, options.id, plan)) ??
        replaceUnusableCertificate(scope, live, pods) ??
        replaceFailingPod(live, pods);
      if (action !== undefined) return { ...observation, action };
      return plan?.replace === undefined
        ? replaceUnreadyPod(observation, live, pods, scope.now)
        : replaceMember(targetOf(scope, resource), observation, live, plan.replace);
    },
  };
}

/** Records the size and the unconfirmed copies of a cluster. Without a quorum, it is unavailable despite ready Pods. */
function withClusterState<Spec>(
  scope: RenderContext<Spec>,
  observation: ResourceObservation,
  id: string,
  plan: MembershipPlan,
): ResourceObservation {
  const { live, pods } = plan.cluster;
  const outage = live !== undefined &&
    !hasQuorum(live, pods) && {
      ...(observation.health === 'progressing' && findUnreachableMembers(live, pods)),
      impact: { available: false },
    };
  const checkpointPatch = { entries: recordUnconfirmedCopies(scope, id, plan.cluster) };
  return applyReport(applyReport(observation, recordSize(id, plan)), { ...outage, checkpointPatch });
}

/** A new size is saved before the StatefulSet is scaled. */
function recordSize(id: string, { cluster, replicas: next }: MembershipPlan): Report | undefined {
  const replicas = liveReplicas(cluster);
  if (next === 0 && replicas === 0) return undefined;
  const patch = { entries: clusterSizeEntry(id).write(next || currentClusterSize(cluster)) };
  const isCurrent = next === replicas || (replicas === 0 && cluster.recorded === undefined);
  return isCurrent ? { checkpointPatch: patch } : { writeAhead: patch };
}

/**
 * Makes the deletion of a StatefulSet wait until the cluster size is saved. The operator would otherwise derive the size
 * from the PVCs, which may already include those of members that have not joined yet.
 */
function afterSavingSize(deletion: Action, id: string, plan: MembershipPlan | undefined): Action {
  const size = plan === undefined ? 0 : currentClusterSize(plan.cluster);
  if (size === 0 || deletion.verb !== 'delete') return deletion;
  return { ...deletion, writeAhead: { entries: clusterSizeEntry(id).write(size) } };
}

/** Returns the number of PVCs that a cluster needs now. During a scale-down, this exceeds the replicas in the spec. */
export function requiredClaimCount(cluster: QuorumClusterState): number {
  return cluster.desired === 0 ? 0 : Math.max(cluster.desired, currentClusterSize(cluster));
}

/**
 * Waits to create or update a StatefulSet until this custom resource owns all the required PVCs. A StatefulSet mounts
 * any PVC with a matching name, regardless of the PVC's owner.
 */
function claimsGate<Spec>(id: string, ordinals: { readonly from: number; readonly to: number }): ActionGate<Spec> {
  const until: ActionGate<Spec>['until'] = ({ scope, managed, action }) => {
    if (action.verb !== 'create' && action.verb !== 'apply') return undefined;
    const claim = findMissingClaim(scope, managed.name(scope), id, ordinals);
    if (claim === undefined) return undefined;
    const message = `StatefulSet/${managed.name(scope)} is waiting for PersistentVolumeClaim/${claim}`;
    return action.verb === 'create' ? { reason: 'Waiting', message } : {};
  };
  return { name: 'volumes', until };
}

function claimTemplate<Spec>(scope: RenderContext<Spec>, component: string, storage: StorageSpec) {
  return {
    metadata: {
      name: 'data',
      labels: { ...selectorLabels(scope, component), [Label.managedBy]: scope.operator.name },
      annotations: { [scope.operator.annotations.owner]: `${scope.kind}/${scope.name}` },
    },
    spec: persistentVolumeClaimSpec(storage),
  };
}

/**
 * Returns a delete action if an immutable field must change. The Pods are orphaned, and a later reconcile recreates the
 * StatefulSet.
 */
function recreateForImmutableFields(live: StatefulSet, size: Quantity, isQuorumCluster: boolean): Action | undefined {
  const { volumeClaimTemplates: templates = [], podManagementPolicy: policy } = live.spec ?? {};
  const currentSizeRequest = templates[0]?.spec?.resources?.requests?.['storage'];
  const why =
    currentSizeRequest !== undefined && toStoredMilliValue(currentSizeRequest) !== toStoredMilliValue(size)
      ? `the requested storage size changed from ${currentSizeRequest} to ${size}, and volumeClaimTemplates is immutable`
      : isQuorumCluster && policy !== 'Parallel'
        ? 'clustering requires podManagementPolicy: Parallel, and that field is immutable'
        : undefined;
  if (why === undefined) return undefined;
  const message = `recreating the StatefulSet because ${why}. The existing Pods keep running`;
  return buildDeleteAction(Builtin.StatefulSet, live, 'Orphan', message);
}

function replaceUnusableCertificate(scope: RenderContext<unknown>, live: StatefulSet, pods: readonly CachedPod[]) {
  const pod = findPodWithUnusableCertificate(scope.operator, live, pods, scope.now);
  const why =
    'replacing the Pod because its TLS certificate has expired or was signed by a previous CA, so the updated cluster members reject the certificate';
  return pod === undefined ? undefined : buildDeleteAction(Builtin.Pod, pod, 'Background', why);
}

/** A StatefulSet would wait forever for a failing Pod of an outdated revision to become ready. */
function replaceFailingPod(live: StatefulSet, pods: readonly CachedPod[]): Action | undefined {
  const pod = pods.find((each) => isPodOutdated(each, live.status?.updateRevision) && findPodFailure([each]));
  const why = 'replacing the outdated Pod, because it is failing and blocks the rollout of the StatefulSet';
  return pod && deleteUnchangedPod(pod, why);
}

/** Deletes the cluster member that the `Membership` workflow has selected, if its replacement can run. */
function replaceMember<Spec>(
  target: Omit<GateSubject<Spec>, 'observation'>,
  observation: ResourceObservation,
  live: StatefulSet,
  member: CachedPod,
): ResourceObservation {
  const { wait, pendingDiagnosis = [] } = checkMemberReplacement(target.scope, live, member);
  const checked = applyReport(observation, { pendingDiagnosis });
  // A pending update of the StatefulSet can end the wait, for example with a new toleration.
  if (wait !== undefined && observation.action !== undefined) return checked;
  const why = 'replacing the outdated Pod now that all other cluster members are ready';
  const gate = {
    name: 'rollout-check',
    until: () => wait && { impact: { isTolerated: checked.isTolerated === true }, ...wait },
  };
  return applyGates([gate], target, { ...checked, action: deleteUnchangedPod(member, why) });
}

/** How long an outdated Pod may be unready before the operator replaces it. */
const unreadyGraceMs = 120_000;

/**
 * Replaces an outdated Pod that runs but stays unready, because a rolling update would wait for it forever. A Pod that
 * has not passed its startup probe may be recovering its data, and so may a cluster member. Both keep running.
 */
function replaceUnreadyPod(
  observation: ResourceObservation,
  live: StatefulSet,
  pods: readonly CachedPod[],
  now: number,
): ResourceObservation {
  if (usesOnDeleteStrategy(live) || observation.action !== undefined) return observation;
  if (live.status?.observedGeneration !== live.metadata.generation) return observation;
  const pod = pods.find(
    (each) => isPodOutdated(each, live.status?.updateRevision) && findUnreadyPod([each])?.uid !== undefined,
  );
  if (pod === undefined) return observation;
  const hasStarted = pod.status?.containerStatuses?.every(({ started }) => started === true) === true;
  // Poll, because the success of a startup probe does not trigger a reconcile.
  if (!hasStarted || now < (podReadinessTimes(pod).since ?? now) + unreadyGraceMs)
    return applyReport(observation, { requeueAt: now + 30_000 });
  const why = 'replacing the outdated Pod, because it stays unready and blocks the rollout of the StatefulSet';
  return { ...observation, action: deleteUnchangedPod(pod, why) };
}
