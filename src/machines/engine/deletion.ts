import { refOf, type ResourceType } from '../../kube/object.ts';
import {
  expandInstances,
  type ManagedResource,
  type Action,
  type ResourceObservation,
  type EventSpec,
  type ObservedResource,
} from './managed-resource.ts';
import { observeWithImagePolicy } from './images.ts';
import type { KindDefinition } from './kind.ts';
import { invalidateForNewData, parseJobInputs, type JobInputs, type CheckpointPatch } from './checkpoint.ts';
import {
  createStepStatus,
  aggregateStep,
  type DeletionStep,
  type MachineInput,
  type StepStatus,
} from './machine/machine-input.ts';
import { buildManagedObject, getControllerRef, isOwnedOrAdoptable } from './ownership.ts';
import { setOwners, transferOwnershipToParent, willBeRecreated } from './recreation.ts';
import { getLiveObject, type RenderContext } from './render-context.ts';
import { readStoredStatus, type StoredResource } from './status/stored-status.ts';
import type { ReferringResource, ClusterSnapshot } from './cluster-snapshot.ts';

/** The progress of a custom resource's deletion, and the pending actions of each deletion step. */
export interface DeletionPlan {
  readonly steps: MachineInput['deletion'];
  readonly actions: Partial<Record<DeletionStep, readonly Action[]>>;
  readonly cleanupJobs: readonly Pick<ObservedResource, 'managed' | 'observation'>[];
  readonly events: readonly EventSpec[];
  readonly checkpointPatch?: CheckpointPatch;
}

const podOwnerKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'];

/**
 * Computes the remaining deletion steps for a custom resource.
 *
 * The `Retain` policy keeps the data and all external state. Nothing is removed in three cases: the resource's parent
 * will recreate it, it is deleted with `--cascade=orphan`, or its CRD is being deleted.
 */
export function planDeletion(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  snapshot: ClusterSnapshot,
): DeletionPlan {
  if (willBeRecreated(kind, scope, snapshot)) return planRecreation(kind, scope);
  if (isOrphaned(kind, scope)) return planOrphanDeletion(scope);
  if (snapshot.crdTerminating) return planCrdDeletion(kind, scope);
  const unreferenced = unreferencedStatus(scope, snapshot.referrer);
  const policy = scope.cr.spec.deletionPolicy;
  const resources = lastNestedResources(kind, scope);
  if (policy !== 'Delete') {
    const kept = createStepStatus(
      'done',
      'The data of this custom resource is kept because spec.deletionPolicy is Retain',
    );
    return {
      steps: {
        Unreferenced: unreferenced,
        Stopped: migrationStatus(kind, scope) ?? removalStatus(resources, 'stopped'),
        CleanedUp: kept,
        Removed: kept,
      },
      actions: { Stopped: resources.flatMap(removalActions) },
      cleanupJobs: [],
      events: [],
    };
  }
  const running = [
    ...resources,
    ...findOwned(scope, kind.managedResources, ({ type }) => podOwnerKinds.includes(type.kind)),
  ];
  const cleanupJobs = (kind.plan.cleanUp ?? []).map((managed) => ({
    managed,
    observation: observeWithImagePolicy(kind, scope, managed),
  }));
  const cleanupObservations = cleanupJobs.map(({ observation }) => observation);
  const data = findOwned(scope, kind.managedResources, ({ retain, verb }) => retain && verb !== 'require');
  const cleanupStatus = aggregateStep(cleanupObservations, undefined, kind.operator.runbook);
  const startedJobs = findUnrecordedJobs(kind, scope);
  return {
    steps: {
      Unreferenced: unreferenced,
      Stopped: removalStatus(running, 'stopped'),
      CleanedUp:
        cleanupObservations.length === 0
          ? createStepStatus('done', 'No cleanup Jobs need to run before this custom resource is deleted')
          : cleanupStatus,
      Removed: removalStatus(data, 'removed'),
    },
    actions: {
      Stopped: running.filter(({ object }) => startedJobs.every(({ job }) => job !== object)).flatMap(removalActions),
      CleanedUp: cleanupObservations.flatMap(({ action }, index) =>
        action === undefined ? [] : [withJobInvalidation(kind, scope, index, action)],
      ),
      Removed: data.flatMap(removalActions),
    },
    cleanupJobs,
    events: [],
    checkpointPatch: { jobs: Object.fromEntries(startedJobs.map(({ id, inputs }) => [id, inputs])) },
  };
}

/**
 * Returns a status that delays deletion while a database migration runs, or undefined if none runs. During the delay,
 * the resource still refers to its database, so the database cannot be deleted (ADR 11).
 */
function migrationStatus(kind: KindDefinition, scope: RenderContext<unknown>): StepStatus | undefined {
  const [pod] = kind.managedResources.flatMap((managed) => managed.runningMigration?.(scope) ?? []);
  if (pod === undefined) return undefined;
  const involvedObject = { kind: 'Pod', name: pod.metadata.name };
  const message = `${scope.kind}/${scope.name} will be deleted when the database migration in Pod/${involvedObject.name} has finished`;
  return terminatingStatus(message, involvedObject);
}

function unreferencedStatus(scope: RenderContext<unknown>, referrer: ReferringResource | undefined): StepStatus {
  if (referrer === undefined)
    return createStepStatus('done', 'No other custom resource refers to the one being deleted');
  const { isTerminating, ...involvedObject } = referrer;
  const [self, other] = [`${scope.kind}/${scope.name}`, `${involvedObject.kind}/${involvedObject.name}`];
  const blocked = {
    progress: 'blocked',
    healthy: false,
    reason: 'StillReferenced',
    involvedObject,
    severity: 'Planned',
  } as const;
  if (isTerminating)
    return {
      ...blocked,
      message: `The deletion of ${self} is waiting until ${other} is deleted. ${other} refers to ${self} and is already terminating`,
    };
  const message =
    `The deletion of ${self} is blocked because ${other} refers to it. Delete ${other} or change its reference. ` +
    `A deletion cannot be canceled. To keep the workloads and data of ${self}, delete it again with --cascade=orphan and reapply its manifest`;
  return { ...blocked, message, severity: 'Stalled' };
}

/**
 * Plans the deletion of a child custom resource that its parent will recreate. The plan hands the child's objects over
 * to the parent. It therefore ignores the deletion policy and any references to the child.
 */
function planRecreation(kind: KindDefinition, scope: RenderContext<unknown>): DeletionPlan {
  const { cr } = scope;
  const parent = getControllerRef(cr);
  const explanation = `${parent?.kind}/${parent?.name} recreates ${scope.kind}/${scope.name}`;
  // In a foreground deletion, hand no objects over to the parent, because the garbage collector is already deleting
  // them.
  const isForeground = cr.metadata.finalizers?.includes('foregroundDeletion') === true;
  const owned = isForeground
    ? []
    : listRecreatableObjects(kind, scope).filter(({ object }) => getControllerRef(object) !== undefined);
  const message = `${scope.kind}/${scope.name} was deleted, but ${parent?.kind}/${parent?.name} still needs it. The operator recreates it with its existing data. To remove ${scope.kind}/${scope.name} permanently, change the spec of its owner so that it is no longer needed, or delete the owner`;
  const actions = owned.map(({ type, object }) => transferOwnershipToParent(cr, type, object));
  const stopped = createStepStatus(owned.length === 0 ? 'done' : 'working', explanation);
  return planWithoutRemoval(explanation, { type: 'Normal', reason: 'Recreating', message }, stopped, actions);
}

/** Returns a plan that removes nothing. Only the step `Stopped` can have work. */
function planWithoutRemoval(
  explanation: string,
  event: EventSpec,
  stopped?: StepStatus,
  actions?: readonly Action[],
): DeletionPlan {
  const done = createStepStatus('done', explanation);
  const steps = { Unreferenced: done, Stopped: stopped ?? done, CleanedUp: done, Removed: done };
  return { steps, actions: { ...(actions && { Stopped: actions }) }, cleanupJobs: [], events: [event] };
}

/**
 * Returns true if the resource was deleted with `--cascade=orphan`. At first, the resource has the `orphan` finalizer.
 * The garbage collector then removes that finalizer and the owner references of the resource's objects. Afterwards, the
 * missing references are the only evidence.
 */
function isOrphaned(kind: KindDefinition, scope: RenderContext<unknown>): boolean {
  if (scope.cr.metadata.finalizers?.includes('orphan') === true) return true;
  const owned = listRecreatableObjects(kind, scope);
  return owned.length > 0 && owned.every(({ object }) => getControllerRef(object) === undefined);
}

function planOrphanDeletion(scope: RenderContext<unknown>): DeletionPlan {
  const explanation = `${scope.kind}/${scope.name} is being deleted with --cascade=orphan`;
  const message = `${scope.kind}/${scope.name} is being deleted with --cascade=orphan, so its workloads keep running and its data is kept. If you create a new ${scope.kind} with the same name, it adopts the workloads and the data`;
  return planWithoutRemoval(explanation, { type: 'Normal', reason: 'Orphaned', message });
}

/**
 * Plans the deletion of a custom resource whose CRD is being deleted, as during an uninstall. The workloads must
 * survive, so the plan removes the owner references from the resource's objects. The operator re-adopts the objects
 * when the CRD and the resource are recreated.
 */
function planCrdDeletion(kind: KindDefinition, scope: RenderContext<unknown>): DeletionPlan {
  const name = `${kind.type.plural}.${kind.operator.group}`;
  const explanation = `CustomResourceDefinition/${name} is being deleted`;
  const owned = findOwned(scope, kind.managedResources).filter(({ object }) => getControllerRef(object) !== undefined);
  const [first] = owned;
  const stopped: StepStatus | undefined = first && {
    progress: 'working',
    healthy: false,
    severity: 'Planned',
    reason: 'CRDDeleted',
    message: `Removing the owner reference from ${first.object.kind}/${first.object.metadata.name} so that it is not garbage collected`,
    involvedObject: { kind: first.object.kind, name: first.object.metadata.name },
  };
  const message =
    `Kubernetes is deleting ${scope.kind}/${scope.name} because its CRD (${name}) is being deleted. Its workloads and data are kept. ` +
    'To manage them again, reapply the CRD and then the custom resource';
  const actions = owned.map((entry) => removeOwnerReference(entry, explanation));
  return planWithoutRemoval(explanation, { type: 'Warning', reason: 'CRDDeleted', message }, stopped, actions);
}

/** Returns the action that removes the controller reference, so that the object outlives the custom resource. */
function removeOwnerReference({ type, object }: OwnedObject, why: string): Action {
  const others = object.metadata.ownerReferences?.filter(({ controller }) => controller !== true) ?? [];
  const reason = `removing the owner reference to protect ${object.kind}/${object.metadata.name} from garbage collection, because ${why}`;
  return setOwners(type, object, others, reason);
}

/** Returns the owned objects that hold no data and are not terminating. */
export function listRecreatableObjects(kind: KindDefinition, scope: RenderContext<unknown>): readonly OwnedObject[] {
  const recreatable = findOwned(scope, kind.managedResources, ({ retain }) => !retain);
  return recreatable.filter(({ object }) => object.metadata.deletionTimestamp === undefined);
}

/**
 * Returns the existing Jobs that need cleanup but are missing from the checkpoint. Such a Job may already have done its
 * work. The caller must record the Job before deleting it, because a deleted Job leaves no other trace.
 */
function findUnrecordedJobs(kind: KindDefinition, scope: RenderContext<unknown>) {
  return (kind.plan.cleanUp ?? []).flatMap(({ undoes }) => {
    const managed = kind.managedResources.find(({ id }) => id === undoes);
    if (undoes === undefined || managed === undefined || scope.checkpoint.jobs[undoes] !== undefined) return [];
    return findOwned(scope, [managed]).map(({ object: job }) => ({
      id: undoes,
      job,
      inputs: parseJobInputs(job.metadata.annotations?.[kind.operator.annotations.key]) ?? {},
    }));
  });
}

/**
 * Adds a checkpoint write before the creation of a cleanup Job. The cleanup undoes earlier Job runs, so the write marks
 * those runs as stale. If the deletion is interrupted, a new resource with the same name then reruns those Jobs.
 */
function withJobInvalidation(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  index: number,
  action: Action,
): Action {
  const undoneJobId = kind.plan.cleanUp?.[index]?.undoes;
  if (action.verb !== 'create' || undoneJobId === undefined) return action;
  const sharesDatabase = (inputs: JobInputs): boolean =>
    'database' in inputs && 'database' in (scope.checkpoint.jobs[undoneJobId] ?? {});
  const undone = Object.entries(scope.checkpoint.jobs).filter(
    ([id, inputs]) => id === undoneJobId || sharesDatabase(inputs),
  );
  return {
    ...action,
    writeAhead: { jobs: Object.fromEntries(undone.map(([id, inputs]) => [id, invalidateForNewData(inputs)])) },
  };
}

/** A live object that belongs to the custom resource, with its resource type. */
export interface OwnedObject {
  readonly isCustomResource: boolean;
  readonly type: ResourceType;
  readonly object: StoredResource;
  /** For a nested custom resource: the `deletionPolicy` that it must have when it is deleted. */
  readonly policy: string | undefined;
}

/**
 * Returns the child custom resources to delete next. They belong to the last reconcile step that still has children.
 * Deletion therefore reverses the order of creation.
 */
function lastNestedResources({ plan, operator }: KindDefinition, scope: RenderContext<unknown>): OwnedObject[] {
  const children = Object.values(plan.steps).map(({ resources }) =>
    findOwned(scope, resources, ({ type }) => type.group === operator.group),
  );
  return children.findLast((found) => found.length > 0) ?? [];
}

function findOwned(
  scope: RenderContext<unknown>,
  resources: readonly ManagedResource<unknown>[],
  selects: (managed: ManagedResource<unknown>) => boolean = () => true,
): OwnedObject[] {
  return expandInstances(resources.filter(selects), scope).flatMap((instance) => {
    const object = getLiveObject(scope, instance);
    if (object === undefined) return [];
    const desired = buildManagedObject(scope, instance, instance.id);
    const belongsToResource =
      isOwnedOrAdoptable(scope, instance, object, desired) ||
      instance.isRecreatedByStatefulSet?.(scope, object) === true;
    const policy = instance.deletionPolicy?.(scope.cr.spec);
    const isCustomResource = instance.type.group === scope.operator.group;
    return belongsToResource ? { type: instance.type, object, isCustomResource, policy } : [];
  });
}

function hasStalledDeletion({ isCustomResource, object }: OwnedObject): boolean {
  const status = isCustomResource ? readStoredStatus(object) : undefined;
  const isStalled =
    status?.conditions.some((condition) => condition.type === 'Stalled' && condition.status === 'True') === true;
  return isStalled && status.state.startsWith('Deleting');
}

function removalStatus(remaining: readonly OwnedObject[], stoppedOrRemoved: string): StepStatus {
  const stalled = remaining.find(hasStalledDeletion);
  const first = stalled ?? remaining[0];
  if (first === undefined)
    return createStepStatus('done', `No more objects of this custom resource need to be ${stoppedOrRemoved}`);
  const involvedObject = { kind: first.object.kind, name: first.object.metadata.name };
  const waitingFor = first.object.status?.waitingFor;
  const detail = first.isCustomResource && typeof waitingFor === 'string' ? `: ${waitingFor}` : '';
  const message = `Waiting for ${involvedObject.kind}/${involvedObject.name} to be deleted${detail}`;
  return { ...terminatingStatus(message, involvedObject), ...(stalled && { severity: 'Stalled' }) };
}

function terminatingStatus(message: string, involvedObject: ResourceObservation['involvedObject']): StepStatus {
  return { progress: 'working', healthy: false, reason: 'Terminating', message, involvedObject, severity: 'Planned' };
}

function removalActions({ type, object, policy, isCustomResource }: OwnedObject): Action[] {
  // Copy the parent's deletion policy to the child custom resource before deleting the child. The child's value can be
  // outdated, for example if the policy changed after the deletion started.
  if (policy !== undefined && object.spec?.deletionPolicy !== policy) {
    const patch = { metadata: { uid: object.metadata.uid }, spec: { deletionPolicy: policy } };
    const why = `copying spec.deletionPolicy (${policy}) to ${object.kind}/${object.metadata.name} from the custom resource that owns it, because that owner is being deleted`;
    return [{ verb: 'patch', type, ref: refOf(object), patch, why }];
  }
  if (object.metadata.deletionTimestamp !== undefined) return [];
  return [
    {
      verb: 'delete',
      type,
      ref: refOf(object),
      uid: object.metadata.uid ?? '',
      // Delete a child custom resource in the background, because a foreground deletion would garbage collect its
      // cleanup Jobs.
      propagation: isCustomResource ? 'Background' : 'Foreground',
      why: isCustomResource
        ? 'deleting this custom resource because its parent custom resource is being deleted'
        : 'deleting the object together with its custom resource, because spec.deletionPolicy is Delete',
    },
  ];
}
