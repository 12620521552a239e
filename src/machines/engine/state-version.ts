/** Recognizes the custom resources and the retained data of an incompatible operator version (ADR 8). */

import type { KubeObject } from '../../kube/object.ts';
import { Label } from './annotations.ts';
import { emptyCheckpoint } from './checkpoint.ts';
import { toMachineValue } from './machine/state-value.ts';
import type { OperatorDefinition } from './operator-definition.ts';
import type { CustomResourceStatus, StoredResource } from './status/stored-status.ts';

export const incompatibleStateReason = 'IncompatibleState';

/**
 * Returns the version of the state in the status of a custom resource, or in a retained Secret or PVC. State that
 * predates the version has version 0. Returns undefined if the object holds no state.
 */
export function readStateVersion(
  { annotations: keys }: OperatorDefinition,
  { kind, metadata: { annotations, labels }, status }: StoredResource,
): number | undefined {
  if (kind !== 'Secret' && kind !== 'PersistentVolumeClaim')
    return status?.machine?.stateVersion ?? (status?.machine?.version === undefined ? undefined : 0);
  const isRetained = annotations?.[keys.signature] !== undefined && labels?.[Label.notBackedUp] === undefined;
  return isRetained ? Number(annotations[keys.stateVersion]) || 0 : undefined;
}

/** Returns true if the object holds state of an older or newer version. The operator must not write to it. */
export function hasIncompatibleState(operator: OperatorDefinition, object: KubeObject): boolean {
  return (readStateVersion(operator, object) ?? operator.stateVersion) !== operator.stateVersion;
}

/** Returns the message for an object with incompatible state, including how to proceed. */
export function describeIncompatibleState(operator: OperatorDefinition, object: KubeObject): string {
  const version = readStateVersion(operator, object) ?? 0;
  const [age, advice] =
    version > operator.stateVersion
      ? ['a newer', 'Install the newer version again']
      : ['an older', operator.olderStateAdvice ?? 'Install the older version again'];
  return `${object.kind}/${object.metadata.name} belongs to ${age} operator version (state version ${version} instead of ${operator.stateVersion}), so this version leaves it unchanged and deploys nothing in its namespace. ${advice}`;
}

/**
 * Returns the custom resource as readers must see it. The operator never updates the status of an incompatible
 * resource, so its stored conditions are stale. The result then has a status that reports this. Never store it.
 */
export function maskIncompatibleStatus(operator: OperatorDefinition, cr: KubeObject): KubeObject {
  if (!hasIncompatibleState(operator, cr)) return cr;
  const { name, generation: observedGeneration = 0, creationTimestamp: since = '' } = cr.metadata;
  const [reason, message] = [incompatibleStateReason, describeIncompatibleState(operator, cr)];
  const condition = { reason, message, observedGeneration, lastTransitionTime: since };
  const status: CustomResourceStatus = {
    state: 'Pending',
    observedGeneration,
    conditions: [
      { type: 'Ready', status: 'False', ...condition },
      { type: 'Stalled', status: 'True', ...condition },
    ],
    waitingFor: message,
    cause: { kind: cr.kind, name, reason, since, needs: 'UserAction' },
    machine: {
      stateVersion: readStateVersion(operator, cr) ?? 0,
      version: 0,
      value: toMachineValue('Pending'),
      since,
      checkpoint: emptyCheckpoint,
    },
  };
  return { ...cr, status };
}
