/** Evaluates the gates of a pending action. No other module removes an action from an observation (ADR 2). */

import type {
  ActionGate,
  CheckResult,
  Gate,
  GateSubject,
  ManagedResource,
  ObservedResource,
  PendingAction,
  Report,
  ResourceObservation,
  Wait,
} from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';
import { applyReport } from './report.ts';

/** Adds gates to a managed resource. They are evaluated after the gates that it already has. */
export function withGates<Spec>(
  resource: ManagedResource<Spec>,
  ...gates: readonly Gate<Spec>[]
): ManagedResource<Spec> {
  const { gates: earlier } = resource;
  return { ...resource, gates: earlier ? (scope) => [...earlier(scope), ...gates] : () => gates };
}

/**
 * Evaluates gates in order. The first closed gate removes the action, reports its wait, and is recorded in `delay`. A
 * check is also evaluated if no action is pending or an earlier gate is closed, and then replaces that record.
 */
export function applyGates<Spec>(
  gates: readonly Gate<Spec>[],
  target: Omit<GateSubject<Spec>, 'observation'>,
  planned: ResourceObservation,
): ResourceObservation {
  let observation = planned;
  for (const gate of gates) {
    const { action } = observation;
    if ('check' in gate) observation = applyCheck(gate.name, observation, gate.check({ ...target, observation }));
    else if (action !== undefined) {
      const wait = gate.until({ ...target, observation, action });
      if (wait !== undefined) observation = close(gate.name, observation, wait);
    }
  }
  return observation;
}

function close(gate: string, { action, ...observation }: ResourceObservation, wait: Wait): ResourceObservation {
  const { instead, ...report } = wait;
  const { requeueAt } = report;
  const waiting = {
    ...observation,
    ...(action !== undefined && observation.isTolerated === true && { isTolerated: false }),
    ...(requeueAt !== undefined && { requeueAt }),
    ...(instead && { action: instead }),
    delay: { gate, wait, action: action ?? observation.delay?.action },
  };
  return applyReport(waiting, report);
}

function applyCheck(
  gate: string,
  unchecked: ResourceObservation,
  result: CheckResult | undefined,
): ResourceObservation {
  if (result === undefined) return unchecked;
  const { wait, isLocal = false, ...reads } = result;
  const observation = applyReport(unchecked, reads);
  if (wait === undefined) return observation;
  const { action, health, delay } = observation;
  // A Pod may be replaced, because it uses the live template. An object that is blocked keeps its own cause.
  const checked =
    action?.type.kind === 'Pod'
      ? applyReport(observation, wait)
      : health === 'blocked' && action === undefined
        ? applyReport(observation, { impact: wait.impact ?? {} })
        : close(gate, observation, wait);
  const delayed = checked.action === undefined ? (action ?? delay?.action) : undefined;
  return { ...checked, delay: { gate, wait, action: delayed, holdsChange: !isLocal } };
}

/** Returns the gates of a resource. The engine evaluates the checks after all other gates. */
export function listGates<Spec>(scope: RenderContext<Spec>, { gates }: ManagedResource<Spec>, type: 'check' | 'until') {
  return gates?.(scope).filter((gate) => type in gate) ?? [];
}

/** Returns the observation of a resource behind its own gates. Use it to read the state of another resource. */
export function observeResource<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
): ResourceObservation {
  const planned = resource.observe(scope);
  const observation =
    planned.action === undefined
      ? planned
      : applyGates(listGates(scope, resource, 'until'), targetOf(scope, resource), planned);
  return resource.isBackground ? { isUnneeded: true, ...observation, nonBlocking: true, stalled: false } : observation;
}

/** Returns the wait of a check of the resource that keeps the spec from being accepted. */
export function findHeldChange<Spec>(scope: RenderContext<Spec>, resource: ManagedResource<Spec>): Wait | undefined {
  return getHeldChange(
    applyGates(listGates(scope, resource, 'check'), targetOf(scope, resource), resource.observe(scope)),
  );
}

export function getHeldChange({ delay }: ResourceObservation): Wait | undefined {
  return delay?.holdsChange === true ? delay.wait : undefined;
}

/** A closed gate, with the status that its object reports. */
export interface DelayedAction extends Pick<ResourceObservation, 'reason' | 'message' | 'involvedObject'> {
  readonly gate: string;
  /** The action, such as `create Job/db-sync`. Undefined if it cannot be planned yet. */
  readonly action: string | undefined;
}

/** Returns the closed gates of the resources. */
export function listDelays(resources: readonly ObservedResource[]): DelayedAction[] {
  return resources.flatMap(({ observation }) => {
    if (observation.delay === undefined) return [];
    const { gate, action, wait } = observation.delay;
    const { reason, message, involvedObject } = { ...observation, ...wait };
    const name = action && ('object' in action ? action.object.metadata.name : action.ref.name);
    return { gate, action: action && `${action.verb} ${action.type.kind}/${name}`, reason, message, involvedObject };
  });
}

export function targetOf<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  declarationId = resource.id,
) {
  return { scope, declarationId, managed: resource as ManagedResource<unknown> };
}

/** The reason why an input of an object is missing or invalid. */
export type Blocker = Report & Pick<ResourceObservation, 'reason' | 'message' | 'involvedObject'>;

/** Returns the observation of an object whose action cannot be planned, because the gate `gate` withholds an input. */
export function blockedAt(gate: string, blocker: Blocker, completed = false): ResourceObservation {
  const { reason, message, involvedObject } = blocker;
  return close(gate, { health: 'blocked', completed, reason, message, involvedObject }, blocker);
}

/** Returns the wait "Kind/name is waiting for AWAITED" if the action creates or updates its object. */
export function waitFor<Spec>({ scope, managed, action }: PendingAction<Spec>, awaited: string): Wait | undefined {
  if (action.verb !== 'create' && action.verb !== 'apply') return undefined;
  const message = `${managed.type.kind}/${managed.name(scope)} is waiting for ${awaited}`;
  return { health: 'absent', reason: 'Waiting', message };
}

/** Returns a gate that delays the creation and the updates of an object while `findAwaited` returns a description. */
export function waitingFor<Spec>(
  name: string,
  findAwaited: (pending: PendingAction<Spec>) => string | undefined,
): ActionGate<Spec> {
  const until: ActionGate<Spec>['until'] = (pending) => {
    const awaited = ['create', 'apply'].includes(pending.action.verb) ? findAwaited(pending) : undefined;
    return awaited === undefined ? undefined : waitFor(pending, awaited);
  };
  return { name, until };
}
