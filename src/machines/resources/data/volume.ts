import * as z from 'zod';
import { Builtin, refOf, type KubeObject, type PersistentVolumeClaim } from '../../../kube/object.ts';
import { toStoredMilliValue, type Quantity } from '../../../kube/quantity.ts';
import { parseDataAcceptance } from '../../engine/annotations.ts';
import {
  completedAs,
  type ManagedResource,
  type Action,
  type ResourceObservation,
  type Report,
} from '../../engine/managed-resource.ts';
import {
  findOwnershipConflict,
  getControllerRef,
  ownedObjectExists,
  metadataPatch,
  buildManagedObject,
} from '../../engine/ownership.ts';
import { getLiveObject, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { findObjectDifference } from '../applied-resource.ts';
import { liveReplicas, ordinalOf } from '../clustering/cluster-members.ts';
import { detectForeignFields, correctDrift } from '../drift.ts';
import { optionalResource } from '../optional-resource.ts';
import { defineEntryPerResource, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import { withGates } from '../../engine/gate.ts';
import { applyReport } from '../../engine/report.ts';
import { objectNameField, sizeField } from '../field-validation.ts';

/** The UID of a PVC that its StatefulSet has recreated. */
const recreatedClaimEntry = defineEntryPerResource('recreated', 'data', z.string());

/** The size of a volume that was expanded beyond the spec. It outlives the PVC, so that a replacement fits the data. */
const expandedSizeEntry = defineEntryPerResource('expanded-size', 'data', z.string());

/** Returns the reason why a PVC could not be resized, or undefined if it reports no resize error. */
function describeResizeFailure(claimLabel: string, live: PersistentVolumeClaim): string | undefined {
  const { conditions = [], capacity } = live.status ?? {};
  const resizeError = conditions.find(
    ({ type, status }) => /^(Controller|Node)ResizeError$/.test(type) && status === 'True',
  );
  if (resizeError === undefined) return undefined;
  const currentSize = capacity?.['storage'] ?? 'unknown';
  const cause = resizeError.message ?? resizeError.type;
  return `${claimLabel} could not be resized to ${storageRequestOf(live) ?? 'the requested size'} (current capacity: ${currentSize}): ${cause}`;
}

export const storageField = z
  .strictObject({
    size: sizeField({ min: '1Mi' })
      .default('10Gi')
      .describe('Size of the volume. Cannot be decreased once the volume may hold data. Defaults to 10Gi.'),
    storageClassName: objectNameField('a StorageClass')
      .optional()
      .describe(
        "Name of the StorageClass for the volume. Immutable once the volume may hold data. Defaults to the cluster's default StorageClass.",
      ),
  })
  .prefault({})
  .describe('Size and StorageClass of the persistent volume that stores the data.');

/** A `storageField` for a volume that Pods on several nodes can share. Protect it with `protectShareableStorage`. */
export const shareableStorageField = storageField
  .unwrap()
  .extend({
    // A default would change the stored specs of earlier versions.
    accessMode: z
      .enum(['ReadWriteOnce', 'ReadWriteMany'])
      .optional()
      .describe(
        'Access mode of the volume. ReadWriteMany lets several nodes mount it, and needs a StorageClass that supports it, such as NFS. Immutable once the volume may hold data. Defaults to ReadWriteOnce.',
      ),
  })
  .prefault({});

/** The `storage` section of a spec. */
export interface StorageSpec {
  readonly size: Quantity;
  readonly storageClassName?: string | undefined;
  readonly accessMode?: 'ReadWriteOnce' | 'ReadWriteMany' | undefined;
}

/** Returns true if Pods on several nodes can mount the volume at the same time. */
export const isSharedStorage = ({ accessMode }: StorageSpec): boolean => accessMode === 'ReadWriteMany';

export interface VolumeOptions<Spec> {
  readonly id: string;
  /** The ID of the workload that mounts the volume. */
  readonly component: string;
  readonly storage: (spec: Spec) => StorageSpec;
  /**
   * True if this PVC holds the custom resource's primary data. The PVC's UID then identifies that data. Replacing the
   * PVC blocks reconciliation until the user confirms the new PVC with the `accept-data` annotation.
   */
  readonly definesDataID?: boolean;
  /**
   * Describes the volume's irreplaceable files in status messages. If this is set, the operator reports a replaced PVC
   * until the user confirms the replacement. Reconciliation continues meanwhile.
   */
  readonly contentDescription?: string;
}

export interface StatefulSetVolumeOptions<Spec> extends VolumeOptions<Spec> {
  readonly statefulSetName: (scope: RenderContext<Spec>) => string;
  readonly replicas: (spec: Spec) => number;
}

function replicaClaim<Spec>(options: StatefulSetVolumeOptions<Spec>, ordinal: number): ManagedResource<Spec> {
  const { statefulSetName } = options;
  return claimResource(options, (scope) => `data-${statefulSetName(scope)}-${ordinal}`, statefulSetName);
}

/**
 * Declares the PVC of a StatefulSet with one replica. The operator creates the PVC first, because the StatefulSet would
 * adopt any PVC with that name. If the PVC is deleted later, the StatefulSet controller recreates it together with the
 * Pod.
 */
export function singleReplicaVolume<Spec>(options: StatefulSetVolumeOptions<Spec>): ManagedResource<Spec> {
  return withGates(replicaClaim(options, 0), {
    name: 'replicas',
    until: ({ scope, action }) => (action.verb === 'create' && options.replicas(scope.cr.spec) === 0 ? {} : undefined),
  });
}

/**
 * Returns the name of the first missing or unowned PVC in the range `ordinals`, if any. The StatefulSet may create the
 * range's Pods only once the custom resource owns all their PVCs.
 */
export function findMissingClaim<Spec>(
  scope: RenderContext<Spec>,
  setName: string,
  component: string,
  ordinals: { readonly from: number; readonly to: number },
): string | undefined {
  for (let ordinal = ordinals.from; ordinal < ordinals.to; ordinal++) {
    const name = `data-${setName}-${ordinal}`;
    if (!ownedObjectExists(scope, { id: component, type: Builtin.PersistentVolumeClaim, retain: true, name }))
      return name;
  }
  return undefined;
}

/** The maximum number of Pods in a quorum-based cluster. */
export const maxMembers = 5;

/** Returns the PVCs of a cluster's StatefulSet by ordinal, up to the last one that exists. */
export function listStatefulSetClaims<Spec>(
  scope: RenderContext<Spec>,
  setName: string,
): readonly (PersistentVolumeClaim | undefined)[] {
  const claims = Array.from({ length: maxMembers }, (_, ordinal) =>
    scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name: `data-${setName}-${ordinal}` }),
  );
  return claims.slice(0, claims.findLastIndex((candidate) => candidate !== undefined) + 1);
}

/** The storage of a new PVC, and the checkpoint entries that preserve its size. */
interface RequiredStorage {
  readonly storage: StorageSpec;
  readonly entries?: EntryUpdates;
}

/**
 * Returns the storage for a PVC that receives the data of `claims`. A user or an autoresizer may have expanded them
 * beyond the spec. If none of them exists anymore, their last size applies.
 */
function findRequiredStorage<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  storage: StorageSpec,
  claims: readonly (PersistentVolumeClaim | undefined)[],
): RequiredStorage {
  const owner = `${scope.kind}/${scope.name}`;
  const sizes = claims.flatMap((claim) => {
    if (claim?.metadata.annotations?.[scope.operator.annotations.owner] !== owner) return [];
    const hasResizeFailed = describeResizeFailure('', claim) !== undefined;
    return (hasResizeFailed ? claim.status?.capacity?.['storage'] : storageRequestOf(claim)) ?? [];
  });
  const entry = expandedSizeEntry(id);
  const recorded = entry.read(scope.checkpoint);
  const size = (sizes.length === 0 && recorded !== undefined ? [recorded] : sizes).reduce<Quantity>(
    (largest, each) => (isLarger(each, largest) ? each : largest),
    storage.size,
  );
  const expanded = size === storage.size ? undefined : String(size);
  return { storage: { ...storage, size }, ...(expanded !== recorded && { entries: entry.write(expanded) }) };
}

/** Returns the storage for a new PVC of the StatefulSet `component`, which is at least as large as its other PVCs. */
export function findReplicaStorage<Spec>(
  scope: RenderContext<Spec>,
  component: string,
  setName: string,
  storage: StorageSpec,
): RequiredStorage {
  return findRequiredStorage(scope, component, storage, listStatefulSetClaims(scope, setName));
}

function isLarger(size: Quantity, other: Quantity | undefined): boolean {
  return (toStoredMilliValue(size) ?? 0n) > (toStoredMilliValue(other) ?? 0n);
}

/** The number of StatefulSet ordinals that are checked for PVCs. */
const maxReplicas = 32;

/**
 * Declares one PVC per replica of a StatefulSet. The PVCs of removed replicas are retained, and are deleted only with
 * the rest of the resource's data.
 */
export function perReplicaVolumes<Spec>(
  options: StatefulSetVolumeOptions<Spec>,
  count = (scope: RenderContext<Spec>): number => options.replicas(scope.cr.spec),
): ManagedResource<Spec> {
  const message = 'This PVC is not needed, because it belongs to a replica beyond the current size of the StatefulSet';
  const volumes = Array.from({ length: maxReplicas }, (_, ordinal) =>
    optionalResource(replicaClaim({ ...options, id: `${options.id}-${ordinal}` }, ordinal), (scope) =>
      ordinal < count(scope) ? undefined : message,
    ),
  );
  return {
    ...replicaClaim(options, 0),
    instances: (scope) => {
      const needed = count(scope);
      return volumes.filter((volume, ordinal) => ordinal < needed || getLiveObject(scope, volume) !== undefined);
    },
  };
}

/**
 * Declares the PVC of a Deployment or DaemonSet. The operator creates and expands the PVC, and reports if it was
 * replaced by a new one.
 */
export function deploymentVolume<Spec>(options: VolumeOptions<Spec>): ManagedResource<Spec> {
  return claimResource(options, (scope) => managedResourceName(scope, options.id));
}

/** Declares a PVC. `statefulSetName` is set if the PVC belongs to a StatefulSet. */
function claimResource<Spec>(
  options: VolumeOptions<Spec>,
  getName: ManagedResource<Spec>['name'],
  statefulSetName?: (scope: RenderContext<Spec>) => string,
): ManagedResource<Spec> {
  const resource: ManagedResource<Spec> = {
    id: options.id,
    type: Builtin.PersistentVolumeClaim,
    verb: 'claim',
    retain: true,
    name: getName,
    watches: (scope) => {
      const name = options.storage(scope.cr.spec).storageClassName;
      return name === undefined ? [] : [{ type: Builtin.StorageClass, ref: { name } }];
    },
    ...(statefulSetName && {
      isRecreatedByStatefulSet: (scope, live) =>
        isRecreatedFromTemplate(scope, options, live, buildManagedObject(scope, resource, options.component)),
    }),
    observe: (scope) => observeClaim(scope, resource, options, statefulSetName?.(scope)),
  };
  return resource;
}

/** Returns the spec for a PVC or a volume claim template. */
export function persistentVolumeClaimSpec({ size, storageClassName, accessMode }: StorageSpec): object {
  return {
    accessModes: [accessMode ?? 'ReadWriteOnce'],
    resources: { requests: { storage: String(size) } },
    ...(storageClassName === undefined ? {} : { storageClassName }),
  };
}

function observeClaim<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  options: VolumeOptions<Spec>,
  setName: string | undefined,
): ResourceObservation {
  const specified = options.storage(scope.cr.spec);
  const name = resource.name(scope);
  const live = withoutStatefulSetOwner(
    scope,
    scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name }),
    setName,
  );
  const { storage, entries } =
    setName === undefined
      ? findRequiredStorage(scope, options.id, specified, [live])
      : findReplicaStorage(scope, options.component, setName, specified);
  const object = buildManagedObject(scope, resource, options.component);
  const recorded = options.definesDataID === true ? scope.checkpoint.dataID : scope.checkpoint.volumes[options.id];
  const desiredClass = storage.storageClassName;
  const isBound = live?.status?.phase === 'Bound';
  if (!isBound && desiredClass !== undefined && isStorageClassMissing(scope, desiredClass)) {
    const message = `StorageClass/${desiredClass} does not exist, but the storageClassName field of ${scope.kind}/${scope.name} refers to it. Create the StorageClass`;
    const involvedObject = { kind: 'StorageClass', name: desiredClass };
    return { health: 'blocked', completed: false, reason: 'StorageClassNotFound', message, involvedObject };
  }
  const isUsedBySet = setName !== undefined && ordinalOf(object) < statefulSetReplicas(scope, setName);
  if (live === undefined) return observeMissingClaim(object, storage, recorded !== undefined, isUsedBySet);
  const conflict = findOwnershipConflict(scope, resource, live, object);
  // A PVC that is not recorded yet, such as the retained one of a removed member, receives the data of the others.
  const desired = recorded === live.metadata.uid ? specified : storage;
  const observation = observeExistingClaim(scope, options, desired, live, object, recorded);
  if (conflict === undefined) return applyReport(observation, entries && { checkpointPatch: { entries } });
  // A StatefulSet recreates only the PVCs of its current replicas. Any other PVC must have been recognized earlier.
  const [entry, uid = ''] = [recreatedClaimEntry(options.id), live.metadata.uid];
  const wasRecognized = isBound && entry.read(scope.checkpoint) === uid;
  if (!(isUsedBySet || wasRecognized) || !isRecreatedFromTemplate(scope, options, live, object)) return conflict;
  // The first PVC may need the user's confirmation before it is signed, so save its UID in the meantime.
  if (ordinalOf(object) === 0) return applyReport(observation, { checkpointPatch: { entries: entry.write(uid) } });
  // Sign any other PVC even while it is pending, because a scale-down may remove its replica before it is bound. Do not
  // resize it yet, because Kubernetes rejects that for a pending PVC.
  return { ...observation, ...planClaimUpdate(scope, live, object, { size: storageRequestOf(live) ?? storage.size }) };
}

function observeExistingClaim<Spec>(
  scope: RenderContext<Spec>,
  options: VolumeOptions<Spec>,
  storage: StorageSpec,
  live: PersistentVolumeClaim,
  object: KubeObject,
  recordedUid: string | undefined,
): ResourceObservation {
  const unusable = checkClaimUsable(live, storage, recordedUid);
  if (unusable !== undefined) return unusable;
  const involvedObject = { kind: 'PersistentVolumeClaim', name: live.metadata.name };
  const claimLabel = `PersistentVolumeClaim/${live.metadata.name}`;
  const message = describeResizeFailure(claimLabel, live);
  const observation: ResourceObservation = {
    ...completedAs('Bound', `${claimLabel} is bound`),
    ...(message !== undefined && { health: 'progressing', stalled: true, reason: 'VolumeResizeFailed', message }),
    involvedObject,
    ...planClaimUpdate(scope, live, object, storage),
  };
  const volume = { claimLabel, uid: live.metadata.uid ?? '', involvedObject };
  return options.definesDataID === true
    ? verifyVolumeDataID(scope, observation, volume)
    : verifyVolumeUid(scope, options, observation, volume);
}

function observeMissingClaim(
  object: KubeObject,
  storage: StorageSpec,
  existedBefore: boolean,
  willSetRecreateClaim: boolean,
): ResourceObservation {
  const type = Builtin.PersistentVolumeClaim;
  const claimLabel = `${type.kind}/${object.metadata.name}`;
  const missing = { completed: false, involvedObject: { kind: type.kind, name: object.metadata.name } };
  const action: Action = { verb: 'create', type, object: { ...object, spec: persistentVolumeClaimSpec(storage) } };
  if (!existedBefore)
    return { ...missing, health: 'absent', reason: 'Absent', message: `${claimLabel} does not exist yet`, action };
  const lost = { ...missing, health: 'lost', reason: 'VolumeLost' } as const;
  if (!willSetRecreateClaim)
    return { ...lost, message: `${claimLabel} was deleted and will be recreated with an empty volume`, action };
  const message = `${claimLabel} was deleted, and its data is no longer available`;
  return { ...lost, message, action: { verb: 'relabel', type, object } };
}

/** Reports a PVC that has lost its volume, is not bound, cannot be shared as specified or is being deleted. */
function checkClaimUsable(
  live: PersistentVolumeClaim,
  storage: StorageSpec,
  recordedUid: string | undefined,
): ResourceObservation | undefined {
  const involvedObject = { kind: 'PersistentVolumeClaim', name: live.metadata.name };
  const claimLabel = `PersistentVolumeClaim/${live.metadata.name}`;
  const phase = live.status?.phase ?? 'Pending';
  if (phase === 'Lost') {
    const message = `${claimLabel} is in phase Lost because its PersistentVolume no longer exists. Restore the PersistentVolume, or delete the PVC to start with an empty volume`;
    return { health: 'failed', completed: false, stalled: true, reason: 'VolumeLost', message, involvedObject };
  }
  if (phase !== 'Bound') {
    const storageClassName = storage.storageClassName ?? '(default)';
    const message = `${claimLabel} is ${phase}: waiting for a ${isSharedStorage(storage) ? 'ReadWriteMany ' : ''}volume of StorageClass ${storageClassName}`;
    return { health: 'progressing', completed: false, reason: 'VolumePending', message, involvedObject };
  }
  if (isSharedStorage(storage) && live.spec?.accessModes?.includes('ReadWriteMany') !== true) {
    const message = `${claimLabel} already exists without the access mode ReadWriteMany, which the spec requires. Copy its data to a ReadWriteMany PVC of the same name`;
    return { health: 'blocked', completed: false, stalled: true, reason: 'VolumeNotShared', message, involvedObject };
  }
  if (live.metadata.deletionTimestamp === undefined) return undefined;
  const message = `${claimLabel} is being deleted, which cannot be undone. Its data will be lost when the Pod that uses it is deleted. Back up the data now`;
  const terminating = { reason: 'VolumeTerminating', dataRisk: 'terminatingVolume', stalled: true } as const;
  const completed = recordedUid === live.metadata.uid;
  return { health: 'progressing', completed, ...terminating, message, involvedObject };
}

/** Plans the expansion of the volume, or else the repair of its metadata. */
function planClaimUpdate<Spec>(
  scope: RenderContext<Spec>,
  live: PersistentVolumeClaim,
  object: KubeObject,
  { size }: StorageSpec,
): Partial<ResourceObservation> {
  const target = { verb: 'patch', type: Builtin.PersistentVolumeClaim, ref: refOf(live) } as const;
  const difference = findObjectDifference(scope.operator, live, object);
  const metadataAction = difference && { ...target, patch: metadataPatch(live, object), ...difference };
  const repair = correctDrift(scope, target.type, live, detectForeignFields(live, object), metadataAction);
  const requestedSize = storageRequestOf(live);
  if (!isLarger(size, requestedSize)) return repair;
  const patch = {
    metadata: { uid: live.metadata.uid ?? '' },
    spec: { resources: { requests: { storage: String(size) } } },
  };
  const oldSize = requestedSize ?? 'an unknown size';
  const why = `resizing the volume from ${oldSize} to ${size}`;
  return { ...repair, action: { ...target, patch, why } };
}

interface BoundVolume {
  readonly claimLabel: string;
  readonly uid: string;
  readonly involvedObject: ResourceObservation['involvedObject'];
}

/**
 * Detects a replaced PVC by comparing its UID with the saved UID. This check is for volumes without the resource's
 * primary data. If the volume has irreplaceable files (`contentDescription`), the user must confirm the replacement.
 * For other volumes, the operator only emits a warning Event.
 */
function verifyVolumeUid<Spec>(
  scope: RenderContext<Spec>,
  options: VolumeOptions<Spec>,
  observation: ResourceObservation,
  { claimLabel, uid, involvedObject }: BoundVolume,
): ResourceObservation {
  const recorded = scope.checkpoint.volumes[options.id];
  const checkpointPatch = { volumes: { [options.id]: uid } };
  const accepted = scope.pendingRequest('acceptData');
  if (parseDataAcceptance(accepted).id === uid)
    return { ...observation, checkpointPatch: { ...checkpointPatch, handledRequests: { acceptData: accepted } } };
  if (recorded === undefined || recorded === uid) return { ...observation, checkpointPatch };
  if (options.contentDescription === undefined) {
    const message = `${claimLabel} is a new volume (UID ${uid}). The data of the previous volume (UID ${recorded}) is lost`;
    return { ...observation, checkpointPatch, events: [{ type: 'Warning', reason: 'VolumeReplaced', message }] };
  }
  const message =
    `${claimLabel} is a new volume (UID ${uid}) that lacks the ${options.contentDescription} of the previous volume (UID ${recorded}). Restore the files, and then ` +
    `set the annotation ${scope.operator.annotations.acceptData} on ${scope.kind}/${scope.name} to "${uid}=restored". To continue without the files, set the annotation to "${uid}=empty"`;
  return { health: 'failed', completed: true, stalled: true, reason: 'VolumeReplaced', message, involvedObject };
}

/**
 * Returns the report that saves the UID of a volume as the data ID, on first use and after a user has accepted it.
 * Returns undefined if another volume held the data.
 */
export function recordDataID<Spec>(scope: RenderContext<Spec>, claimLabel: string, uid: string): Report | undefined {
  const accepted = scope.pendingRequest('acceptData');
  const { id, mode } = parseDataAcceptance(accepted);
  // Process the `accept-data` annotation even if the volume's UID is unchanged. A dependent service may have saved an
  // older volume's UID. That service waits for this confirmation.
  if (id !== uid) return (scope.checkpoint.dataID ?? uid) === uid ? { checkpointPatch: { dataID: uid } } : undefined;
  const message = `The operator now uses ${claimLabel} (UID ${uid}), because a user accepted the volume as '${mode}' with the annotation ${scope.operator.annotations.acceptData}`;
  return {
    checkpointPatch: { dataID: uid, handledRequests: { acceptData: accepted } },
    events: [{ type: 'Warning', reason: 'DataAccepted', message }],
  };
}

/** Records the data ID, or reports the blocking failure `DataReplaced` until the user accepts the new volume. */
export function verifyVolumeDataID<Spec>(
  scope: RenderContext<Spec>,
  observation: ResourceObservation,
  { claimLabel, uid, involvedObject }: BoundVolume,
): ResourceObservation {
  const record = recordDataID(scope, claimLabel, uid);
  if (record !== undefined) return applyReport(observation, record);
  const recorded = scope.checkpoint.dataID;
  const message =
    `${claimLabel} is a new volume (UID ${uid}), not the volume that held the data (UID ${recorded}). Restore a backup. After a manual import, set the annotation ` +
    `${scope.operator.annotations.acceptData} on ${scope.kind}/${scope.name} to "${uid}=restored". To start without the data, set the annotation to "${uid}=empty"`;
  const failure = { health: 'failed', completed: false, stalled: true, reason: 'DataReplaced' } as const;
  const { entries } = observation.checkpointPatch ?? {};
  return { ...failure, message, involvedObject, ...(entries && { checkpointPatch: { entries } }) };
}

/**
 * Returns true if the StatefulSet controller recreated this PVC from its claim template. Such a PVC has the operator's
 * labels and owner annotation, but no ownership signature. The operator reports it as a replaced volume instead of
 * requiring its adoption.
 */
function isRecreatedFromTemplate<Spec>(
  scope: RenderContext<Spec>,
  options: VolumeOptions<Spec>,
  live: KubeObject,
  desired: KubeObject,
): boolean {
  const recordedUid =
    options.definesDataID === true ? scope.statusCheckpoint?.dataID : scope.statusCheckpoint?.volumes[options.id];
  const { annotations = {}, labels = {}, ownerReferences = [] } = live.metadata;
  const { annotations: desiredAnnotations = {}, labels: desiredLabels = {} } = desired.metadata;
  const matchesTemplate =
    annotations[scope.operator.annotations.owner] === desiredAnnotations[scope.operator.annotations.owner] &&
    annotations[scope.operator.annotations.signature] === undefined &&
    Object.entries(desiredLabels).every(([name, value]) => labels[name] === value);
  return (
    recordedUid !== undefined &&
    live.metadata.name === desired.metadata.name &&
    ownerReferences.length === 0 &&
    matchesTemplate
  );
}

/**
 * Returns true only if the StorageClass is known not to exist. A namespace-scoped operator cannot read StorageClasses,
 * and relies on the PVC's status instead.
 */
function isStorageClassMissing<Spec>({ lookup }: RenderContext<Spec>, storageClass: string): boolean {
  const ref = { name: storageClass };
  return lookup.get(Builtin.StorageClass, ref) === undefined && !lookup.isExistenceUnknown(Builtin.StorageClass, ref);
}

/**
 * Returns the PVC without its owner reference to the StatefulSet, so that the custom resource still counts as the
 * owner. Kubernetes adds that reference if another client sets the PVC retention policy to `Delete`. The operator
 * reverts that policy change.
 */
function withoutStatefulSetOwner<Spec>(
  scope: RenderContext<Spec>,
  claim: PersistentVolumeClaim | undefined,
  setName = '',
): PersistentVolumeClaim | undefined {
  const owner = claim && getControllerRef(claim);
  const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: setName });
  if (claim === undefined || owner === undefined || live?.metadata.uid !== owner.uid) return claim;
  const { ownerReferences: _, ...metadata } = claim.metadata;
  return { ...claim, metadata };
}

/** Returns `spec.replicas` of a StatefulSet, or 0 if it does not exist. */
function statefulSetReplicas<Spec>({ lookup, namespace }: RenderContext<Spec>, name: string): number {
  return liveReplicas({ live: lookup.get(Builtin.StatefulSet, { namespace, name }) });
}

function storageRequestOf(live: PersistentVolumeClaim): string | undefined {
  return live.spec?.resources?.requests?.['storage'];
}
