import { Builtin } from '../../../kube/object.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import {
  completedAs,
  type ManagedResource,
  type ResourceObservation,
  type Report,
} from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../applied-resource.ts';
import { currentClusterSize, liveReplicas, memberAt } from './cluster-members.ts';
import { isPodReady, listComponentPods } from '../pods/pods.ts';
import { getQuorumClusterState, type QuorumCluster } from './membership.ts';
import { getOutdatedClaimUid, recordAbsence, type DataCopy } from './outdated-copies.ts';
import { requiredClaimCount } from '../workloads/stateful-set.ts';
import {
  listStatefulSetClaims,
  maxMembers,
  verifyVolumeDataID,
  perReplicaVolumes,
  type StatefulSetVolumeOptions,
} from '../data/volume.ts';
import { applyReport } from '../../engine/report.ts';

export type ReplicatedVolumeOptions<Spec> = StatefulSetVolumeOptions<Spec> & {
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
 * stays valid while at least one copy exists that is not outdated.
 */
export function replicatedVolumes<Spec>(options: ReplicatedVolumeOptions<Spec>): ManagedResource<Spec> {
  const volumes = clusterMemberVolumes(options);
  const instances = (scope: RenderContext<Spec>): ManagedResource<Spec>[] => {
    if (isLostWhileStopped(scope, options))
      return [{ ...volumes, id: `${options.id}-0`, observe: (each) => observeLostWhileStopped(each, volumes) }];
    return (volumes.instances?.(scope) ?? []).map((volume) => ({
      ...volume,
      observe: (each) =>
        applyReport(observeMemberVolume(each, options, volume), trackAbsence(each, options, volume.id)),
    }));
  };
  return { ...volumes, instances };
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

function observeLostWhileStopped<Spec>(
  scope: RenderContext<Spec>,
  volumes: ManagedResource<Spec>,
): ResourceObservation {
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
  const uid = getClaimUid(scope, options, 0);
  if (uid === undefined || hasCurrentCopy(scope, options)) return recorded ?? uid;
  // The UID of an outdated PVC may already identify the lost data.
  return getOutdatedClaimUid(scope, `${options.id}-0`, recorded) === uid
    ? `${uid}-${unkeyedHash(recorded ?? '')}`
    : uid;
}

/** Returns the Pod names of the members whose volumes have missed writes. */
export function listOutdatedMembers<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
): readonly string[] {
  const outdated = listCopies(scope, options).filter(({ isOutdated }) => isOutdated);
  return outdated.map(({ ordinal }) => `${options.statefulSetName(scope)}-${ordinal}`);
}

/**
 * Returns true if all current copies were lost while a member was outdated, until a user accepts the data. The result
 * stays true if that member loses its volume too, because the others may have copied its data.
 */
export function hasOnlyOutdatedData<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  const dataID = getRecordedDataID(scope, options);
  const isMarked = (ordinal: number) => getOutdatedClaimUid(scope, `${options.id}-${ordinal}`, dataID) !== undefined;
  return memberOrdinals.some(isMarked) && !hasCurrentCopy(scope, options);
}

function getRecordedDataID<Spec>(
  { checkpoint }: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
): string | undefined {
  return options.isRebuildable === true ? checkpoint.volumes[options.id] : checkpoint.dataID;
}

/** Updates the record of a member's absence. Without a current copy, a ready member proves nothing, so it is kept. */
function trackAbsence<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volumeId: string,
): Report | undefined {
  const dataID = getRecordedDataID(scope, options);
  if (dataID === undefined || !hasCurrentCopy(scope, options)) return undefined;
  const pods = listComponentPods(scope, options.component);
  const members = listCopies(scope, options).map((copy) => ({ ...copy, pod: memberAt(pods, copy.ordinal) }));
  return recordAbsence(scope, volumeId, { dataID, members });
}

function observeMemberVolume<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volume: ManagedResource<Spec>,
): ResourceObservation {
  const observation = volume.observe(scope);
  const cluster = getQuorumClusterState(scope, options.statefulSet);
  // Forget the volume of a Pod that a scale-down removed. Its data is out of date, so it no longer counts as a copy.
  if (
    liveReplicas(cluster) > 0 &&
    Number(volume.id.slice(options.id.length + 1)) >= currentClusterSize(cluster) &&
    volume.id in scope.checkpoint.volumes
  )
    return { ...observation, checkpointPatch: { volumes: { [volume.id]: undefined } } };
  if (observation.dataRisk === 'terminatingVolume' && hasSurvivingCopy(scope, options)) {
    const claimName = volume.name(scope);
    const message = `PersistentVolumeClaim/${claimName} is being deleted. Kubernetes keeps the PVC until its Pod is deleted. The replacement Pod then automatically copies the data from the other cluster members`;
    return { ...completedAs('Bound', message), involvedObject: observation.involvedObject };
  }
  const uid = observation.checkpointPatch?.volumes?.[volume.id];
  if (uid === undefined) return observation;
  const { events: _, ...rest }: ResourceObservation = observation;
  const isFirst = volume.id === `${options.id}-0`;
  const claimLabel = `PersistentVolumeClaim/${volume.name(scope)}`;
  const recorded = getRecordedDataID(scope, options);
  const dataID = getReplicatedDataID(scope, options) ?? uid;
  const result: ResourceObservation = !isFirst
    ? rest
    : options.isRebuildable === true
      ? { ...rest, checkpointPatch: { ...rest.checkpointPatch, volumes: { [volume.id]: uid, [options.id]: dataID } } }
      : verifyVolumeDataID(scope, rest, { claimLabel, uid: dataID, involvedObject: observation.involvedObject });
  if (result.reason === 'DataReplaced' && hasOnlyOutdatedData(scope, options))
    return { ...result, message: describeOutdatedData(scope, options, dataID) };
  const recordedUid = scope.checkpoint.volumes[volume.id];
  // Record the volume immediately if the operator has no record of this cluster's data. The volume may already hold
  // data, even though its Pod is not ready.
  const isAdopted = recorded === undefined && (isFirst || cluster.recorded === undefined);
  if (recordedUid === uid || result.health === 'failed' || isAdopted) return result;
  return recordCopyWhenReady(scope, options, volume, result, uid);
}

function describeOutdatedData<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  dataID: string,
): string {
  const pods = listOutdatedMembers(scope, options).map((name) => `Pod/${name}`);
  return (
    `${scope.kind}/${scope.name} has lost all volumes with its newest data, so it serves no client. ` +
    (pods.length > 0 ? `The data of ${pods.join(' and ')} is outdated. ` : '') +
    `Restore a backup. To continue with the remaining data instead, set the annotation ${scope.operator.annotations.acceptData} on ${scope.kind}/${scope.name} to "${dataID}=restored"`
  );
}

/**
 * Records a new volume as a copy of the cluster's data once its Pod is ready. Before that, the volume is empty or
 * incomplete.
 */
function recordCopyWhenReady<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  volume: ManagedResource<Spec>,
  result: ResourceObservation,
  uid: string,
): ResourceObservation {
  const claimLabel = `PersistentVolumeClaim/${volume.name(scope)}`;
  const hasKnownData = hasCurrentCopy(scope, options);
  const recordedUid = scope.checkpoint.volumes[volume.id];
  const { [volume.id]: _1, ...volumes } = result.checkpointPatch?.volumes ?? {};
  const podName = volume.name(scope).slice('data-'.length);
  const pods = listComponentPods(scope, options.component);
  if (!hasKnownData || !pods.some((pod) => pod.metadata.name === podName && isPodReady(pod)))
    return { ...result, checkpointPatch: { ...result.checkpointPatch, volumes } };
  if (recordedUid === undefined) return result;
  const message = `${claimLabel} is a new volume (UID ${uid}). The Pod that uses it automatically copies the data from the other cluster members`;
  return { ...result, events: [...(result.events ?? []), { type: 'Normal', reason: 'VolumeReplaced', message }] };
}

const memberOrdinals = [...Array(maxMembers).keys()];

/** Returns the recorded volumes that still exist. An accepted first volume counts before its member is ready. */
function listCopies<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): readonly DataCopy[] {
  const dataID = getRecordedDataID(scope, options);
  return memberOrdinals.flatMap((ordinal) => {
    const [volumeId, uid] = [`${options.id}-${ordinal}`, getClaimUid(scope, options, ordinal)];
    if (uid === undefined || (uid !== scope.checkpoint.volumes[volumeId] && uid !== dataID)) return [];
    return { volumeId, ordinal, uid, isOutdated: getOutdatedClaimUid(scope, volumeId, dataID) === uid };
  });
}

function hasCurrentCopy<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  return listCopies(scope, options).some(({ isOutdated }) => !isOutdated);
}

/** Returns true if a current copy of the data remains. A PVC that is being deleted does not count. */
function hasSurvivingCopy<Spec>(scope: RenderContext<Spec>, options: ReplicatedVolumeOptions<Spec>): boolean {
  const { holdsData } = getQuorumClusterState(scope, options.statefulSet);
  return listCopies(scope, options).some(({ ordinal, isOutdated }) => !isOutdated && holdsData(ordinal));
}

function getClaimUid<Spec>(
  scope: RenderContext<Spec>,
  options: ReplicatedVolumeOptions<Spec>,
  ordinal: number,
): string | undefined {
  const name = `data-${options.statefulSetName(scope)}-${ordinal}`;
  return scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name })?.metadata.uid;
}
