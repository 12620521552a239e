/** Passes the IDs of changes from one custom resource to another (ADR 6). */

import { withAnnotations, type KubeObject } from '../../kube/object.ts';
import type { Action } from '../../machines/engine/managed-resource.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { formatRevisionID, formatRunID, ifOpen, type Change, type Run } from '../../machines/engine/status/run.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { getSpecHash, hashFields } from './changes.ts';
import type { RunObservation } from './observation.ts';

/** Returns the number of the next change or incident. */
export function getNextRunNumber({ status }: StoredResource): number {
  return Math.max(status?.run?.id ?? 0, status?.incident?.id ?? 0) + 1;
}

/** Returns the ID of the change that an action belongs to. The status may not list that change yet. */
function getChangeID(operator: OperatorDefinition, cr: StoredResource, action: Action): string | undefined {
  const { generation = 0 } = cr.metadata;
  const [revision, open] = [formatRevisionID(cr), ifOpen(cr.status?.run)];
  if (action.generation !== undefined && action.generation < generation) return formatRevisionID(cr, action.generation);
  // Edits that have canceled each other between two reconciles start no run.
  const isUnrecorded =
    cr.status?.observedGeneration !== generation &&
    getSpecHash(hashFields(operator, cr)) !== getSpecHash(cr.status?.machine?.recorder?.fields ?? '');
  if (isUnrecorded || open?.changes.some(({ id }) => id === revision)) return revision;
  if (open !== undefined) return formatRunID(cr, open.id);
  // The parent waits for an updated child, which starts a change. It need not wait for a new one, such as a backup.
  return action.verb === 'apply' ? formatRunID(cr, getNextRunNumber(cr)) : undefined;
}

/** Adds the annotation `change` to the creation or the update of a child custom resource. A repair gets none. */
export function withChangeID(operator: OperatorDefinition, cr: KubeObject, action: Action): Action {
  if (action.type.group !== operator.group || (action.verb !== 'create' && action.verb !== 'apply')) return action;
  const isRepair = action.verb === 'create' ? action.isRecreation === true : action.cause !== 'desiredState';
  const id = isRepair ? undefined : getChangeID(operator, cr, action);
  if (id === undefined) return action;
  return { ...action, object: withAnnotations(action.object, { [operator.annotations.change]: id }) };
}

type Reference = { readonly kind: string; readonly name: string } | undefined;

/** Returns the custom resource with that name, unless it is the one that is being reconciled. */
export function findOther({ snapshot, cr }: RunObservation, reference: Reference): StoredResource | undefined {
  const other = reference && snapshot?.getCustomResource(reference.kind, reference.name);
  return other?.metadata.uid === cr.metadata.uid ? undefined : other;
}

/**
 * Returns the ID of the change that causes a new run. For a new resource, that is the change of its parent. For a run
 * without an edit, it is the unfinished change of the resource that has deleted, paused, blocked or triggered this one.
 */
export function findCausingChange(observation: RunObservation, type: Run['type'], edits: readonly Change[]) {
  const { kind, cr, observed, problems, transitions } = observation;
  if (type === 'Deployment' || type === 'Operation') return cr.metadata.annotations?.[kind.operator.annotations.change];
  const triggers = transitions.map(({ trigger }) => {
    const [triggerKind = '', name = ''] = trigger?.type === 'Watch' ? trigger.object.split('/') : [];
    return { kind: triggerKind, name };
  });
  const ownID = formatRunID(cr, getNextRunNumber(cr));
  const others = edits.length === 0 ? [...problems.map(({ cause }) => cause), ...triggers] : [];
  const deletedBy = cr.metadata.deletionTimestamp === undefined ? undefined : getControllerRef(cr);
  for (const reference of [deletedBy, observed?.pauseCause?.involvedObject, ...others]) {
    const other = findOther(observation, reference);
    // A child that this run has just updated is not its cause.
    if (other === undefined || other.metadata.annotations?.[kind.operator.annotations.change] === ownID) continue;
    if (other.status?.observedGeneration !== other.metadata.generation) return formatRevisionID(other);
    const run = ifOpen(other.status?.run);
    if (run !== undefined) return formatRunID(other, run.id);
  }
  return undefined;
}
