import { isApiError } from '../../kube/errors.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import {
  isOperatingState,
  provisioningState,
  toMachineValue,
  type PersistedState,
} from '../../machines/engine/machine/state-value.ts';
import {
  readStoredStatus,
  type NotReadyCause,
  type StoredResource,
} from '../../machines/engine/status/stored-status.ts';
import { omitUndefined } from '../../kube/object.ts';
import { withoutFieldWriters } from '../history/changes.ts';
import { compareProblems, maxProblems, readProblems, type Problem } from '../../machines/engine/status/problem.ts';
import { recordHistory } from '../history/record.ts';
import type { ReconcileContext } from './context.ts';
import type { ReconcileResult } from './reconcile-state.ts';
import { toKubernetesTime } from '../../kube/time.ts';

const transitionReasons = {
  InvalidSpec: 'The spec is invalid',
  IncompatibleState: 'The namespace has state of another operator version',
};

/**
 * Sets the conditions of a custom resource that the operator refuses to reconcile. An example is a spec that passed the
 * API server's validation but fails the operator's. The resource's managed objects stay unchanged.
 */
export async function reportRefusal(
  context: ReconcileContext,
  kind: KindDefinition,
  cr: StoredResource,
  { reason, message }: { readonly reason: keyof typeof transitionReasons; readonly message: string },
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const previousStatus = cr.status ?? {};
  const { generation = 0 } = cr.metadata;
  const timestamp = new Date(context.clock.now()).toISOString();
  const lastTransitionTime = toKubernetesTime(Date.parse(timestamp));
  const condition = (type: string, status: string) => ({
    type,
    status,
    reason,
    message,
    observedGeneration: generation,
    lastTransitionTime,
  });
  const previousConditions = previousStatus.conditions ?? [];
  if (
    previousStatus.observedGeneration === generation &&
    previousStatus.waitingFor === message &&
    previousConditions.some((previous) => previous.reason === reason)
  )
    return { result: 'done' };
  const replacedTypes = ['Ready', 'Stalled', 'Reconciling', 'Progressing', 'Degraded'];
  const otherConditions = previousConditions.filter(({ type }) => !replacedTypes.includes(type));
  const state = provisioningState(previousStatus.machine?.value);
  const degraded = isOperatingState(state) ? [condition('Degraded', 'True')] : [];
  const { name } = cr.metadata;
  const cause: NotReadyCause = { kind: cr.kind, name, reason, since: lastTransitionTime, needs: 'UserAction' };
  const subject = { kind: cr.kind, name };
  const refusal: Problem = { id: reason, reason, severity: 'Stalled', subject, message, since: lastTransitionTime };
  const status = {
    ...previousStatus,
    observedGeneration: generation,
    conditions: [condition('Ready', 'False'), condition('Stalled', 'True'), ...degraded, ...otherConditions],
    ...(state === 'Ready' || state === 'Progressing'
      ? { state: 'Degraded', machine: toDegradedState(previousStatus.machine, timestamp) }
      : {}),
    waitingFor: message,
    cause,
    problems: [refusal, ...readProblems(cr).filter(({ id }) => id !== reason)]
      .sort(compareProblems)
      .slice(0, maxProblems),
  };
  const stored = readStoredStatus({ ...cr, status });
  const transitions =
    stored?.state === state
      ? []
      : [{ at: timestamp, from: state ?? '', to: 'Degraded', reason: transitionReasons[reason] }];
  const { run, incident, machine } = stored
    ? recordHistory({ kind, cr, status: stored, transitions, now: context.clock.now() }).status
    : {};
  try {
    const written = await context.effectContext.client.replace(
      kind.type,
      { ...withoutFieldWriters(cr), status: { ...status, ...omitUndefined({ run, incident, machine }) } },
      { subresource: 'status', signal },
    );
    context.effectContext.updateCache(kind.type, written);
    return { result: 'done' };
  } catch (error) {
    return isApiError(error, 'Conflict', 'NotFound')
      ? { result: 'requeue' }
      : { result: 'failed', error, terminal: false };
  }
}

function toDegradedState(machine: unknown, since: string): object {
  const stored = machine as Partial<PersistedState> | undefined;
  return { ...stored, value: toMachineValue('Degraded', stored?.value), since };
}
