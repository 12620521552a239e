import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource, Observation, EventSpec } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../applied-resource.ts';
import { currentClusterSize, liveReplicas } from './cluster-members.ts';
import { isPodReady, listComponentPods } from '../pods/pods.ts';
import { getQuorumClusterState, type QuorumCluster } from './membership.ts';
import { requiredClaimCount } from '../workloads/stateful-set.ts';
import { listStatefulSetClaims, verifyVolumeDataID, perReplicaVolumes } from '../data/volume.ts';

type ReplicatedVolumeOptions<Spec> = Parameters<typeof perReplicaVolumes<Spec>>[0] & {
  /** The StatefulSet that runs the cluster's Pods. */
  readonly statefulSet: QuorumCluster<Spec>;
  /**
   * True if another component can rebuild the data. The loss of all volumes then needs no confirmation from the user.
   */
  readonly isRebuildable?: true;
};

/** The PVCs of a cluster's members, including those that a scale-down has not removed yet. */
export function clusterMemberVolumes<Spec>(options: ReplicatedVolumeOptions<Spec>): ManagedResource<Spec> {
  return perReplicaVolumes(options, (scope) => {
    const cluster = getQuorumClusterState(scope, options.statefulSet);
    // Keep observing the PVCs of a stopping cluster until the StatefulSet is scaled to 0. The cluster no longer
    // requires them, but stopping its Pods lets a pending PVC deletion complete.
    return requiredClaimCount(cluster) || liveReplicas(cluster);
  });
}

/**
 * Declares the PVCs of a cluster in which every Pod has a full copy of the data. A Pod that loses its volume copies the
 * data from the others, without user confirmation. The UID of the original first PVC identifies the data. This data ID
 * stays valid while at least one copy exists.
 */
export function replicatedVolumes<Spec>(options: ReplicatedVolumeOptions<Spec>): ManagedResource<Spec> {
  const volumes = clusterMemberVolumes(options);
  return {
    ...volumes,
    instances: (scope) =>
      isLostWhileStopped(scope, options)
        ? [
            {
              ...volumes,
              id: `${options.id}-0`,
              observe: (memberScope) => observeLostWhileStopped(memberScope, volumes),
            },
          ]
        : (volumes.instances?.(scope) ?? []).map((volume) => ({
            ...volume,
            observe: (memberScope) => observeMemberVolume(memberScope, options, volume),
          })),
  };
}

/**
 * Returns true if all PVCs of a cluster were deleted while it was scaled to zero. This needs its own check, because the
 * PVCs of a stopped cluster are not observed individually.
 */
function isLostWhileStopped<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  const cluster = getQuorumClusterState(scope, options.statefulSet);
  const isStopped = cluster.desired === 0 && liveReplicas(cluster) === 0;
  const isInUse = scope.cr.metadata.deletionTimestamp === undefined && scope.checkpoint.dataID !== undefined;
  return options.isRebuildable !== true && isStopped && isInUse && cluster.claims() === 0;
}

function observeLostWhileStopped<Spec>(scope: RenderContext<Spec>, volumes: ManagedResource<Spec>): Observation {
  const message = `${scope.kind}/${scope.name} has lost its data, because all of its PVCs were deleted while it was scaled to zero. Restore the PVCs if you can. Otherwise, increase spec.replicas to create empty PVCs, and then restore a backup`;
  const involvedObject = { kind: 'PersistentVolumeClaim', name: volumes.name(scope) };
  return { health: 'failed', completed: true, stalled: true, reason: 'VolumeLost', message, involvedObject };
}

/**
 * Returns an error if a standalone server would start on a cluster's volumes. `fieldAndValue` names the spec setting
 * that enables clustering.
 */
export function rejectStandaloneOnClusterData<Spec>(
  scope: RenderContext<Spec>,
  options: Pick<ReplicatedVolumeOptions<Spec>, 'id' | 'statefulSetName'>,
  fieldAndValue: string,
): UndeterminedState | undefined {
  // Check whether the volumes belonged to a cluster. The operator's saved volume records show this. If the records are
  // lost, a second PVC shows it too.
  const hasOtherClaims = listStatefulSetClaims(scope, options.statefulSetName(scope)).length > 1;
  if (scope.checkpoint.volumes[`${options.id}-0`] === undefined && !hasOtherClaims) return undefined;
  const message = `${scope.kind}/${scope.name} has data from a cluster, so it cannot run as a standalone server. To enable clustering again, set spec.${fieldAndValue}`;
  const involvedObject = { kind: scope.kind, name: scope.name };
  return { unknown: { stalled: true, reason: 'ClusteringRequired', message, involvedObject } };
}

/**
 * Returns the cluster's data ID, which is the UID of the original first PVC. Returns undefined if there is neither a
 * PVC nor a saved ID.
 */
export function getReplicatedDataID<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
): string | undefined {
  const recorded = getRecordedDataID(scope, options);
  return hasRecordedVolume(scope, options) ? recorded : (getClaimUid(scope, options, 0) ?? recorded);
}

function getRecordedDataID<Spec>(
  { checkpoint }: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
): string | undefined {
  return options.isRebuildable === true ? checkpoint.volumes[options.id] : checkpoint.dataID;
}

function observeMemberVolume<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volume: ManagedResource<Spec>,
): Observation {
  const observation = volume.observe(scope);
  const cluster = getQuorumClusterState(scope, options.statefulSet);
  // Forget the volume of a Pod that a scale-down removed. Its data is out of date, so it no longer counts as a copy.
  if (
    liveReplicas(cluster) > 0 &&
    ordinalOf(options, volume.id) >= currentClusterSize(cluster) &&
    volume.id in scope.checkpoint.volumes
  )
    return { ...observation, checkpointPatch: { volumes: { [volume.id]: undefined } } };
  if (observation.dataRisk === 'terminatingVolume' && hasSurvivingCopy(scope, options)) {
    const claimName = volume.name(scope);
    const message = `PersistentVolumeClaim/${claimName} is being deleted. Kubernetes keeps the PVC until its Pod is deleted. The replacement Pod then automatically copies the data from the other cluster members`;
    return { health: 'ready', completed: true, reason: 'Bound', message, involvedObject: observation.involvedObject };
  }
  const uid = observation.checkpointPatch?.volumes?.[volume.id];
  if (uid === undefined) return observation;
  const { events: _, ...rest }: Observation = observation;
  const isFirst = volume.id === `${options.id}-0`;
  const claimLabel = `PersistentVolumeClaim/${volume.name(scope)}`;
  const recorded = getRecordedDataID(scope, options);
  const dataID = hasRecordedVolume(scope, options) ? (recorded ?? uid) : uid;
  const result: Observation = !isFirst
    ? rest
    : options.isRebuildable === true
      ? { ...rest, checkpointPatch: { volumes: { [volume.id]: uid, [options.id]: dataID } } }
      : verifyVolumeDataID(scope, rest, { claimLabel, uid: dataID, involvedObject: observation.involvedObject });
  const recordedUid = scope.checkpoint.volumes[volume.id];
  // Record the volume immediately if the operator has no record of this cluster's data. The volume may already hold
  // data, even though its Pod is not ready.
  const isAdopted = recorded === undefined && (isFirst || cluster.recorded === undefined);
  if (recordedUid === uid || result.health === 'failed' || isAdopted) return result;
  return recordCopyWhenReady(scope, options, volume, result, uid);
}

/**
 * Records a new volume as a copy of the cluster's data once its Pod is ready. Before that, the volume is empty or
 * incomplete.
 */
function recordCopyWhenReady<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volume: ManagedResource<Spec>,
  result: Observation,
  uid: string,
): Observation {
  const claimLabel = `PersistentVolumeClaim/${volume.name(scope)}`;
  const hasKnownData = hasRecordedVolume(scope, options);
  const recordedUid = scope.checkpoint.volumes[volume.id];
  const { [volume.id]: _1, ...volumes } = result.checkpointPatch?.volumes ?? {};
  const events = [
    ...(result.events ?? []),
    ...(hasKnownData && recordedUid !== undefined ? staleCopyWarning(scope, options, claimLabel) : []),
  ];
  if (!hasKnownData || !isMemberReady(scope, options, volume))
    return { ...result, events, checkpointPatch: { ...result.checkpointPatch, volumes } };
  if (recordedUid === undefined) return result;
  const message = `${claimLabel} is a new volume (UID ${uid}). The Pod that uses it automatically copies the data from the other cluster members`;
  return { ...result, events: [...(result.events ?? []), { type: 'Normal', reason: 'VolumeReplaced', message }] };
}

/**
 * Returns a warning about possible data loss if a volume was replaced while no Pod of the cluster was ready. The lost
 * volume may then have held the only copy of the latest writes.
 */
function staleCopyWarning<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  claim: string,
): EventSpec[] {
  if (options.isRebuildable === true || listComponentPods(scope, options.component).some(isPodReady)) return [];
  const message = `${claim} was replaced while no cluster member was ready. The cluster restarts from the volumes of the other members, so recent writes may be lost. Check the data, and restore your latest backup if it is newer`;
  return [{ type: 'Warning', reason: 'DataMayBeOutdated', message }];
}

function isMemberReady<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volume: ManagedResource<Spec>,
): boolean {
  const name = volume.name(scope).slice('data-'.length);
  return listComponentPods(scope, options.component).some((pod) => pod.metadata.name === name && isPodReady(pod));
}

/** Returns true if at least one recorded data volume still exists. */
function hasRecordedVolume<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  const { volumes } = scope.checkpoint;
  const known = Object.entries(volumes).filter(([id]) => id.startsWith(`${options.id}-`));
  const uids = known.map(([id, uid]) => [getClaimUid(scope, options, ordinalOf(options, id)), uid]);
  return (
    uids.some(([live, uid]) => live !== undefined && live === uid) ||
    getClaimUid(scope, options, 0) === getRecordedDataID(scope, options)
  );
}

/** Returns true if at least one copy of the data remains. A PVC that is being deleted does not count. */
function hasSurvivingCopy<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  const { claims, holdsData } = getQuorumClusterState(scope, options.statefulSet);
  return Array.from({ length: claims() }, (_, ordinal) => holdsData(ordinal)).includes(true);
}

function ordinalOf<Spec>(options: ReplicatedVolumeOptions<Spec>, id: string): number {
  return Number(id.slice(options.id.length + 1));
}

function getClaimUid<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  ordinal: number,
): string | undefined {
  const name = `data-${options.statefulSetName(scope)}-${ordinal}`;
  return scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name })?.metadata.uid;
}
