import { isApiError } from '../../kube/errors.ts';
import {
  apiVersionOf,
  Builtin,
  refOf,
  type KubeObject,
  type ObjectMeta,
  type ResourceType,
  ofType,
  type Job,
} from '../../kube/object.ts';
import { toMachineValue } from '../../machines/engine/machine/state-value.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { serializeCheckpoint, readCheckpoint, type Checkpoint } from '../../machines/engine/checkpoint.ts';
import { selectorLabels } from '../../machines/engine/ownership.ts';
import type { RenderContext } from '../../machines/engine/render-context.ts';
import { readStoredStatus, type StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { ModelCluster } from './cluster.ts';
import { getCheckpointSecret, liveRenderContext } from './observed.ts';

/** Removes an injected fault. Succeeds even if the affected object has been deleted in the meantime. */
export type UndoFault = () => Promise<void>;

/** The custom resource that faults are injected into, and its cluster. */
export interface FaultTarget {
  readonly cluster: ModelCluster;
  readonly kind: KindDefinition;
  readonly name: string;
  /**
   * Copies of the custom resource's managed objects, keyed by managed resource ID. They are taken when deletion of the
   * custom resource starts.
   */
  readonly backups: Map<string, KubeObject>;
}

export function getCustomResource({ cluster, kind, name }: FaultTarget): StoredResource {
  const cr = cluster.get(kind.type, name);
  if (cr === undefined) throw new Error(`${kind.declaration.kind}/${name} does not exist`);
  return cr;
}

export function renderContextOfTarget(target: FaultTarget): RenderContext<unknown> {
  return liveRenderContext(target.cluster, target.kind, getCustomResource(target));
}

export function getLiveObject(target: FaultTarget, resource: ManagedResource<unknown>): KubeObject | undefined {
  return target.cluster.get(resource.type, resource.name(renderContextOfTarget(target)));
}

function requireLiveObject(target: FaultTarget, resource: ManagedResource<unknown>): KubeObject {
  const live = getLiveObject(target, resource);
  if (live === undefined) throw new Error(`${resource.type.kind} '${resource.id}' does not exist`);
  return live;
}

/**
 * Causes a name conflict by creating a foreign object with the name and labels of a managed resource. Call it before
 * the operator creates its own object.
 */
export async function createConflictingObject(
  target: FaultTarget,
  resource: ManagedResource<unknown>,
  scope: RenderContext<unknown>,
): Promise<UndoFault> {
  const { cluster } = target;
  const ref = { namespace: cluster.namespace, name: resource.name(scope) };
  const labels = { ...selectorLabels(scope, resource.id), [Label.managedBy]: scope.operator.name };
  const { action } = resource.observe(scope);
  const desired = action !== undefined && 'object' in action ? action.object : {};
  const { apiVersion, kind } = { apiVersion: apiVersionOf(resource.type), kind: resource.type.kind };
  await cluster.client.create(resource.type, { ...desired, apiVersion, kind, metadata: { ...ref, labels } });
  return () => ignoreNotFound(cluster.client.delete(resource.type, ref));
}

/** Applies a merge patch to the spec of the target. Does nothing if the target has been deleted. */
export async function patchTargetSpec({ cluster, kind, name }: FaultTarget, spec: object): Promise<void> {
  await ignoreNotFound(cluster.client.mergePatch(kind.type, { namespace: cluster.namespace, name }, { spec }));
}

/** Marks the live object of a managed resource as belonging to another owner. */
export async function assignForeignOwner(target: FaultTarget, resource: ManagedResource<unknown>): Promise<UndoFault> {
  const { client } = target.cluster;
  const keys = target.kind.operator.annotations;
  const live = requireLiveObject(target, resource);
  const { annotations = {}, ownerReferences = [] } = live.metadata;
  const patch = (metadata: object) => client.mergePatch(resource.type, refOf(live), { metadata });
  // Replace the ownership signature with a wrong one. Removing the signature is not enough: the operator accepts an
  // unsigned object if the status lists it.
  const foreignOwnership = {
    [keys.owner]: 'Other/owner',
    [keys.signature]: target.cluster.digest('an object of another owner'),
  };
  await patch({ annotations: foreignOwnership, ownerReferences: [] });
  const { [keys.owner]: owner, [keys.signature]: signature } = annotations;
  return () =>
    ignoreNotFound(patch({ annotations: { [keys.owner]: owner, [keys.signature]: signature }, ownerReferences }));
}

export async function deleteLiveObject(target: FaultTarget, resource: ManagedResource<unknown>): Promise<void> {
  const live = requireLiveObject(target, resource);
  await target.cluster.client.delete(resource.type, refOf(live), { propagationPolicy: 'Background' });
}

/** Deletes an object that the operator cannot regenerate. Returns a function that restores it from a backup. */
export async function deleteWithBackup(target: FaultTarget, resource: ManagedResource<unknown>): Promise<UndoFault> {
  const live = requireLiveObject(target, resource);
  await deleteLiveObject(target, resource);
  return async () => {
    await target.cluster.client.create(resource.type, toBackupManifest(live));
  };
}

const finalizer = 'example.org/not-yet';

/** Adds a foreign finalizer that blocks the deletion of an object. */
export async function addBlockingFinalizer(
  cluster: ModelCluster,
  type: ResourceType,
  live: KubeObject,
): Promise<UndoFault> {
  const patch = (finalizers: readonly string[]) =>
    cluster.client.mergePatch(type, refOf(live), { metadata: { finalizers } });
  await patch([...(live.metadata.finalizers ?? []), finalizer]);
  return () => removeBlockingFinalizer(cluster, type, live);
}

/** Removes the test finalizer, and preserves concurrent changes to other finalizers. */
async function removeBlockingFinalizer(
  { client }: ModelCluster,
  type: ResourceType,
  object: KubeObject,
): Promise<void> {
  for (;;) {
    try {
      const { resourceVersion, finalizers = [] } = (await client.get(type, refOf(object))).metadata;
      if (!finalizers.includes(finalizer)) return;
      const metadata = { resourceVersion, finalizers: finalizers.filter((name) => name !== finalizer) };
      await client.mergePatch(type, refOf(object), { metadata });
      return;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return;
      if (!isApiError(error, 'Conflict')) throw error;
    }
  }
}

/**
 * Restores an object from a backup while the object's owner is being deleted. A finalizer keeps the object until the
 * test has observed it.
 */
export async function restoreWithFinalizer(
  cluster: ModelCluster,
  type: ResourceType,
  backup: KubeObject,
): Promise<UndoFault> {
  const metadata = { ...backup.metadata, finalizers: [finalizer] };
  const live = await cluster.client.create(type, { ...backup, metadata });
  return () => removeBlockingFinalizer(cluster, type, live);
}

/** Returns the object without the fields that the API server populates. */
export function toBackupManifest(live: KubeObject): KubeObject {
  const { status: _, ...rest } = live;
  const { name, namespace, labels = {}, annotations = {}, ownerReferences = [] } = live.metadata;
  const metadata = { name, ...(namespace === undefined ? {} : { namespace }), labels, annotations, ownerReferences };
  const backup = { ...rest, apiVersion: live.apiVersion, kind: live.kind, metadata };
  const job = ofType(Builtin.Job, backup);
  return job === undefined ? backup : withoutJobControllerLabels(job);
}

/**
 * Removes the selector and labels that tie a Job's Pods to its UID. The API server rejects them on a Job with a
 * different UID.
 */
function withoutJobControllerLabels(job: Job): KubeObject {
  const { selector: _, template, ...spec } = job.spec ?? {};
  const isUserLabel = ([label]: [string, string]): boolean => !/(^|\/)(controller-uid|job-name)$/.test(label);
  const clean = <Metadata extends Pick<ObjectMeta, 'labels'>>(source: Metadata): Metadata => ({
    ...source,
    labels: Object.fromEntries(Object.entries(source.labels ?? {}).filter(isUserLabel)),
  });
  const cleanTemplate =
    template?.metadata === undefined ? template : { ...template, metadata: clean(template.metadata) };
  return { ...job, metadata: clean(job.metadata), spec: { ...spec, template: cleanTemplate } };
}

/**
 * Simulates restoring an older checkpoint (the operator's record of completed Jobs). The operator is stopped during the
 * edit. If `resource` is a Job, that Job and its Pods are deleted. So is any other Job that holds the same lock.
 */
export async function rewriteCheckpoint(
  target: FaultTarget,
  resource: ManagedResource<unknown>,
  edit: (checkpoint: Checkpoint) => Checkpoint,
): Promise<void> {
  const { cluster, kind } = target;
  await cluster.stopOperator();
  const cr = getCustomResource(target);
  const { machine } = readStoredStatus(cr) ?? {};
  const checkpointSecret = getCheckpointSecret(cluster, kind, cr);
  const checkpoint = edit(
    readCheckpoint(checkpointSecret?.metadata.annotations?.[kind.operator.annotations.record], machine?.checkpoint),
  );
  const status = { ...cr.status, machine: { ...machine, checkpoint } };
  await cluster.client.replace(kind.type, { ...cr, status }, { subresource: 'status' });
  if (checkpointSecret !== undefined) {
    const annotations = { [kind.operator.annotations.record]: serializeCheckpoint(checkpoint) };
    await cluster.client.mergePatch(Builtin.Secret, refOf(checkpointSecret), { metadata: { annotations } });
  }
  const holdsSameLock = (other: ManagedResource<unknown>) =>
    other.lock !== undefined &&
    other.lock.name === resource.lock?.name &&
    other.lock.holderState(renderContextOfTarget(target)) !== undefined;
  for (const job of [
    resource,
    ...kind.managedResources.filter((other) => other.id !== resource.id && holdsSameLock(other)),
  ]) {
    if (job.verb !== 'run' || getLiveObject(target, job) === undefined) continue;
    await deleteLiveObject(target, job);
    const labels = selectorLabels(renderContextOfTarget(target), job.id);
    const isGone = () => getLiveObject(target, job) === undefined && cluster.list(Builtin.Pod, labels).length === 0;
    if (!(await cluster.waitFor(isGone))) throw new Error(`the Pods of the Job '${job.id}' were not deleted`);
  }
  // Wait until the managed resource is incomplete before restarting the operator. If it were still complete, the
  // operator would record it in the checkpoint again and undo the edit.
  if (!(await cluster.waitFor(() => !resource.observe(renderContextOfTarget(target)).completed)))
    throw new Error(`'${resource.id}' is still complete`);
  await cluster.startOperator();
}

/** Simulates restoring an old backup. Stops the operator and overwrites the state in the resource's status. */
export async function restoreStoredState(target: FaultTarget, state: string): Promise<void> {
  const { cluster, kind } = target;
  await cluster.stopOperator();
  const cr = getCustomResource(target);
  const { status = {} } = cr;
  const restored = { ...status, machine: { ...status.machine, value: toMachineValue(state, status.machine?.value) } };
  await cluster.client.replace(kind.type, { ...cr, status: restored }, { subresource: 'status' });
  await cluster.startOperator();
}

export async function ignoreNotFound(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
}
