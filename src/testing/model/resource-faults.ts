/** The part of the fault catalog that needs the definition of a kind. See docs/contributing/faults.md. */

import { apiVersionOf, Builtin, refOf } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import {
  applyCheckpointPatches,
  serializeCheckpoint,
  readCheckpoint,
  type Checkpoint,
} from '../../machines/engine/checkpoint.ts';
import { toMachineValue } from '../../machines/engine/machine/state-value.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import { selectorLabels } from '../../machines/engine/ownership.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { repairedByOperator, type AsyncRepair, type Fault } from '../../tools/sandbox/faults/fault.ts';
import {
  getCustomResource,
  getLiveObject,
  ignoreNotFound,
  injectObjectFault,
  patchTargetSpec,
  renderContextOfTarget,
  requireLiveObject,
  type FaultTarget,
} from './fault-target.ts';
import { emptyRenderContext, getCheckpointSecret } from './observed.ts';
import { buildCustomResource, findReferencePatch } from './specs.ts';

export const resourceFaults = {
  'name-taken': {
    appliesTo: 'managed resource',
    description: 'A foreign object has the name and the labels of an object that the operator must create',
    inject: createConflictingObject,
  },
  'owner-foreign': {
    appliesTo: 'managed resource',
    description: 'An object of the operator is marked as belonging to another owner',
    inject: assignForeignOwner,
  },
  'reference-missing': {
    appliesTo: 'managed resource',
    description: 'The spec names a required object that does not exist',
    inject: referToMissingObject,
  },
  'checkpoint-entry-lost': {
    appliesTo: 'managed resource',
    description: 'The checkpoint loses its record that a Job or a rollout has completed',
    inject: (target: FaultTarget, resource: ManagedResource<unknown>) =>
      rewriteCheckpoint(target, resource, (checkpoint) => withoutCheckpointEntry(checkpoint, resource)),
  },
  'checkpoint-stale': {
    appliesTo: 'managed resource',
    description: 'The checkpoint records other inputs for a completed Job',
    inject: (target: FaultTarget, resource: ManagedResource<unknown>) =>
      rewriteCheckpoint(target, resource, (checkpoint) => withStaleJobInputs(checkpoint, resource)),
  },
  'state-restored': {
    appliesTo: 'state',
    description: 'While the operator is stopped, the status gets another state, as from an old backup',
    inject: restoreStoredState,
  },
  'referrer-added': {
    appliesTo: 'custom resource',
    description: 'Another custom resource refers to the target, which blocks its deletion',
    inject: createReferrer,
  },
} satisfies Record<
  string,
  Fault<'managed resource' | 'state' | 'custom resource', FaultTarget, never, Promise<AsyncRepair>>
>;

async function referToMissingObject(target: FaultTarget, resource: ManagedResource<unknown>): Promise<AsyncRepair> {
  const patches = findReferencePatch(target.kind, resource, 'nowhere');
  if (patches === undefined) throw new Error(`no field of the spec names the ${resource.type.kind} '${resource.id}'`);
  await patchTargetSpec(target, patches.set);
  return () => patchTargetSpec(target, patches.unset);
}

/** Call it before the operator creates its own object. */
async function createConflictingObject(target: FaultTarget, resource: ManagedResource<unknown>): Promise<AsyncRepair> {
  const { cluster } = target;
  const scope = emptyRenderContext(target.kind, buildCustomResource(target.kind, cluster.namespace, target.name));
  const ref = { namespace: cluster.namespace, name: resource.name(scope) };
  const labels = { ...selectorLabels(scope, resource.id), [Label.managedBy]: scope.operator.name };
  const { action } = resource.observe(scope);
  const desired = action !== undefined && 'object' in action ? action.object : {};
  const { apiVersion, kind } = { apiVersion: apiVersionOf(resource.type), kind: resource.type.kind };
  await cluster.client.create(resource.type, { ...desired, apiVersion, kind, metadata: { ...ref, labels } });
  return () => ignoreNotFound(cluster.client.delete(resource.type, ref));
}

async function assignForeignOwner(target: FaultTarget, resource: ManagedResource<unknown>): Promise<AsyncRepair> {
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

async function createReferrer({ cluster, name }: FaultTarget): Promise<AsyncRepair> {
  const kind = cluster.kinds.find(({ declaration }) => declaration.kind === 'Referrer');
  if (kind === undefined) throw new Error('the Referrer kind is not installed');
  const ref = { namespace: cluster.namespace, name: 'referrer' };
  await cluster.client.create(kind.type, buildCustomResource(kind, ref.namespace, ref.name, { target: name }));
  return () => ignoreNotFound(cluster.client.delete(kind.type, ref));
}

/**
 * Simulates restoring an older checkpoint (the operator's record of completed Jobs). The operator is stopped during the
 * edit. If `resource` is a Job, that Job and its Pods are deleted. So is any other Job that holds the same lock.
 */
async function rewriteCheckpoint(
  target: FaultTarget,
  resource: ManagedResource<unknown>,
  edit: (checkpoint: Checkpoint) => Checkpoint,
): Promise<AsyncRepair> {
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
    await injectObjectFault(target, job, 'object-deleted');
    const labels = selectorLabels(renderContextOfTarget(target), job.id);
    const isGone = () => getLiveObject(target, job) === undefined && cluster.list(Builtin.Pod, labels).length === 0;
    if (!(await cluster.waitFor(isGone))) throw new Error(`the Pods of the Job '${job.id}' were not deleted`);
  }
  // Wait until the managed resource is incomplete before restarting the operator. If it were still complete, the
  // operator would record it in the checkpoint again and undo the edit.
  if (!(await cluster.waitFor(() => !resource.observe(renderContextOfTarget(target)).completed)))
    throw new Error(`'${resource.id}' is still complete`);
  await cluster.startOperator();
  return repairedByOperator;
}

async function restoreStoredState(target: FaultTarget, state: string): Promise<AsyncRepair> {
  const { cluster, kind } = target;
  await cluster.stopOperator();
  const cr = getCustomResource(target);
  const { status = {} } = cr;
  const restored = { ...status, machine: { ...status.machine, value: toMachineValue(state, status.machine?.value) } };
  await cluster.client.replace(kind.type, { ...cr, status: restored }, { subresource: 'status' });
  await cluster.startOperator();
  return repairedByOperator;
}

function withoutCheckpointEntry(checkpoint: Checkpoint, resource: ManagedResource<unknown>): Checkpoint {
  return applyCheckpointPatches(checkpoint, {
    jobs: { [resource.id]: undefined },
    completed: { [resource.id]: undefined },
  });
}

function withStaleJobInputs(checkpoint: Checkpoint, resource: ManagedResource<unknown>): Checkpoint {
  const inputs = Object.keys(checkpoint.jobs[resource.id] ?? {}).map((input) => [input, 'something else']);
  return applyCheckpointPatches(checkpoint, {
    jobs: { [resource.id]: Object.fromEntries(inputs) as Record<string, string> },
  });
}
