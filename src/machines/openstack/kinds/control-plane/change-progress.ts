/** Records which edits of the control plane each component has not finished yet (ADR 9). */

import * as z from 'zod';
import { createMergePatch } from '../../../../kube/foreign-fields.ts';
import { type KubeObject, omitUndefined } from '../../../../kube/object.ts';
import { isSameInputValue, type CheckpointPatch } from '../../../engine/checkpoint.ts';
import { defineEntryPerResource } from '../../../engine/checkpoint-entry.ts';
import { unkeyedHash } from '../../../engine/digest.ts';
import { lifecycleOf } from '../../../engine/machine/machine-input.ts';
import type { Action, ManagedResource, ResourceObservation } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { dependencyUnavailable, isSettled } from '../../../engine/status/dependencies.ts';
import { readStoredStatus, type StoredResource } from '../../../engine/status/stored-status.ts';
import { isOpenStackService } from '../../service/service-descriptor.ts';
import { isCheckSkipped } from '../../../resources/workloads/change-checks.ts';
import type { ComponentChange, ControlPlaneComponent } from './component-resource.ts';
import { getStoredRevision } from '../../../engine/revision.ts';
import { buildManagedObject } from '../../../engine/ownership.ts';
import { haRolloutName } from './ha-rollout.ts';

/**
 * A change of one of these fields never waits for its turn, even if other fields do. The HA, TLS and CA
 * workflows and the public endpoints have their own order. An outdated `deletionPolicy` could delete data that the user wants to retain.
 * `serviceLabels` restarts no Pod, and the schema rejects the label that would turn off kube-proxy for a Service.
 */
const unorderedFields = /^(availability|tls|\w+Endpoint|deletionPolicy|serviceLabels)$/;

/**
 * The edits of a component whose rollout is still in progress. The generations are those of the
 * control plane. They let an edit pass a component that is stuck on an older, unrelated edit.
 */
const UnfinishedChange = z.object({
  /** Zero once the component has been Ready with the change. */
  firstGeneration: z.number(),
  /** Zero if the component was failing before the change. Its health then reveals nothing about the change. */
  lastGeneration: z.number(),
  specHash: z.string(),
  /** True if the component was failing, or had not finished its previous spec, at the last edit. */
  mayRepair: z.boolean(),
  /** True if the edits include a field that is not one of the `unorderedFields`. */
  isOrdered: z.boolean().optional(),
  isQueued: z.boolean().optional(),
});
type UnfinishedChange = z.output<typeof UnfinishedChange>;

export interface ComponentProgress {
  /** The digest of the last manifest with which the component was Ready. */
  readonly readyDigest?: string | undefined;
  readonly change?: UnfinishedChange | undefined;
  /** True if the component has a pending update that must wait for its turn. */
  readonly isQueued?: boolean | undefined;
  /** The update of only the `unorderedFields`, if the queued update also changes one of them. */
  readonly unorderedUpdate?: Action | undefined;
  /** True if later components do not wait for this one. */
  readonly isSkipped?: boolean;
}

const readyKey = (id: string): string => `rollout:${id}`;
const changeEntry = defineEntryPerResource('change', 'resource', UnfinishedChange);

/** Returns the patch that stores the progress of a component. */
export function saveProgress(id: string, { readyDigest, change, isQueued }: ComponentProgress) {
  return {
    entries: changeEntry(id).write(change && { ...change, isQueued }),
    digests: { [readyKey(id)]: readyDigest },
  } satisfies CheckpointPatch;
}

/** Returns the field `change` of a component's entry in `status.services`. */
export function describeChange(
  scope: RenderContext<unknown>,
  id: string,
  live: KubeObject | undefined,
): ComponentChange | undefined {
  const { isQueued, isOrdered, firstGeneration } = changeEntry(id).read(scope.checkpoint) ?? {};
  if (live === undefined) return undefined;
  if (isQueued === true) return 'Queued';
  if (getStoredRevision(live)?.isOutdated === true) return 'NotAccepted';
  if (isOrdered !== true || firstGeneration === 0) return undefined;
  return readStoredStatus(live)?.observedGeneration === live.metadata.generation ? 'Accepted' : 'NotAccepted';
}

const isUpdate = (action: Action | undefined): boolean =>
  action !== undefined && 'cause' in action && action.cause === 'desiredState';

/** The HA conversion also changes ordered fields, but its own workflow follows their rollouts. */
function markOrdered(scope: RenderContext<unknown>, change: UnfinishedChange, { isQueued }: ComponentProgress) {
  const isEdit = isQueued === true && scope.workflowState<string>({ name: haRolloutName, states: {} }) === 'Idle';
  return isEdit ? { ...change, isOrdered: true } : change;
}

/** Compares a deployed component with its recorded progress. `observation` includes its pending update. */
export function observeProgress<Spec>(
  scope: RenderContext<Spec>,
  component: ControlPlaneComponent<Spec>,
  resource: ManagedResource<Spec>,
  live: KubeObject,
  observation: ResourceObservation,
): ComponentProgress {
  const { action } = observation;
  const applied = live.metadata.annotations?.[scope.operator.annotations.applied];
  const isReady = isSettled(live);
  const readyDigest =
    isReady || isWaitingAfterStatusLoss(scope, live) ? applied : scope.checkpoint.digests[readyKey(component.id)];
  const wasReady = isSameInputValue(readyDigest, applied);
  const isPending = isUpdate(action);
  const previous = changeEntry(component.id).read(scope.checkpoint);
  // Pausing a component that the change has taken down must not release that change to the others.
  const isSkipped = lifecycleOf(scope.operator, live) === 'paused' && isAvailable(live);
  if (!isPending && wasReady)
    return { readyDigest, change: previous && { ...previous, firstGeneration: 0 }, isSkipped: isSkipped || isReady };

  const desired = component.spec(scope);
  const change = updateChange(previous, {
    isPending,
    generation: scope.cr.metadata.generation ?? 1,
    specHash: unkeyedHash(JSON.stringify(desired)),
    isFailing: !isReady && isComponentFailing(live, observation),
    isUpdating: !wasReady && (readyDigest !== undefined || !isPending),
  });
  if (!isPending || (change.mayRepair && change === previous)) return { readyDigest, change, isSkipped };
  const update = splitUpdate(scope, component, live, desired, resource);
  const progress = { readyDigest, change: markOrdered(scope, change, update), isSkipped };
  return change.mayRepair || isCheckSkipped(scope, 'order') ? progress : { ...progress, ...update };
}

/**
 * Adds an edit to the unfinished change of a component. Only the health at the time of the edit counts. Otherwise, a
 * change that breaks the database would count as a repair of every service.
 */
function updateChange(
  previous: UnfinishedChange | undefined,
  current: { generation: number; specHash: string; isPending: boolean; isFailing: boolean; isUpdating: boolean },
): UnfinishedChange {
  const { generation, specHash, isPending, isFailing, isUpdating } = current;
  // A pending update reopens a finished change, even if the desired spec is the same.
  if (previous?.specHash === specHash && (previous.firstGeneration > 0 || !isPending)) return previous;
  const hasOlderFault = isFailing && (previous === undefined ? !isUpdating : previous.lastGeneration === 0);
  return {
    firstGeneration: previous?.firstGeneration || generation,
    lastGeneration: hasOlderFault ? 0 : generation,
    specHash,
    mayRepair: isFailing || isUpdating,
    ...(previous?.isOrdered === true && previous.firstGeneration > 0 && { isOrdered: true }),
  };
}

/** After the loss of the status, a component that only waits for a dependency has no edit of its own to finish. */
function isWaitingAfterStatusLoss({ statusCheckpoint }: RenderContext<unknown>, live: KubeObject): boolean {
  const { cause, observedGeneration } = readStoredStatus(live) ?? {};
  return (
    statusCheckpoint === undefined && cause?.needs === 'Dependency' && observedGeneration === live.metadata.generation
  );
}

const isAvailable = (object: KubeObject): boolean =>
  dependencyUnavailable({ kind: object.kind, name: object.metadata.name, object }) === undefined;

/** Returns false for a component that serves requests and only reports the fault of a dependency. */
function isComponentFailing(live: KubeObject, { severity = 'Planned' }: ResourceObservation): boolean {
  return severity !== 'Planned' && (!isAvailable(live) || readStoredStatus(live)?.cause?.needs !== 'Dependency');
}

/** Queues an update, unless it changes only `unorderedFields`. Those fields of a queued update are applied first. */
function splitUpdate<Spec>(
  scope: RenderContext<Spec>,
  { id, kind }: ControlPlaneComponent<Spec>,
  live: StoredResource,
  desired: object | undefined,
  resource: ManagedResource<Spec>,
): Pick<ComponentProgress, 'isQueued' | 'unorderedUpdate'> {
  const [before, after] = [live.spec, desired].map((spec) => kind.declaration.spec.safeParse(spec).data);
  if (before === undefined || after === undefined) return { isQueued: true };
  const isScaledExternally = kind.plan.scaleTarget !== undefined && !('replicas' in (desired ?? {}));
  const changes = Object.entries(createMergePatch(before, after) as object).filter(
    ([field]) => !(field === 'replicas' && isScaledExternally),
  );
  // The `Upgrade` workflow orders the releases of the services. A release must not run with the images of another one.
  const isUpgraded = isOpenStackService(kind) && changes.some(([field]) => field === 'release');
  const upgradeFields = isUpgraded ? ['release', 'image', 'imagePins'] : [];
  const unordered = changes.filter(([field]) => unorderedFields.test(field) || upgradeFields.includes(field));
  if (unordered.length === changes.length) return { isQueued: false };
  if (unordered.length === 0) return { isQueued: true };
  const { uid = '', resourceVersion, annotations = {} } = live.metadata;
  const { applied } = scope.operator.annotations;
  const fields = unordered.map(([field]) => [field, Reflect.get(desired ?? {}, field) as unknown]);
  const spec = omitUndefined({
    ...live.spec,
    ...(isScaledExternally && { replicas: undefined }),
    ...Object.fromEntries(fields),
  });
  // A merge patch would become a second owner of the fields, and a later apply could then not remove them.
  const unorderedUpdate: Action = {
    verb: 'apply',
    type: kind.type,
    object: { ...buildManagedObject(scope, resource, id, { [applied]: annotations[applied] ?? '' }), spec },
    uid,
    resourceVersion,
    cause: 'desiredState',
    why: `updating ${unordered.map(([field]) => `spec.${field}`).join(', ')} ahead of the other changes`,
  };
  return { isQueued: true, unorderedUpdate };
}
