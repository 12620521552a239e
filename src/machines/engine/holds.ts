/** Decides which pending actions may run. No other module removes an action from an observation (ADR 2). */

import { checkLock, claimLock, type LockUse } from './lock.ts';
import { effectKey } from './machine/machine.ts';
import type { Action, Hold, HoldReport, ManagedResource, Observation, PendingAction } from './managed-resource.ts';
import { isFault } from './status/faults.ts';
import type { Workflow, WorkflowState } from './workflow.ts';

/** Returns the observation without its action, and with the fields of `report`. */
export function withoutAction({ action, ...observation }: Observation, report?: HoldReport): Observation {
  const hasPendingWork = action !== undefined && observation.isTolerated === true;
  return { ...observation, ...(hasPendingWork && { isTolerated: false }), ...report };
}

/** Reports a hold and withholds the change. Replacing a Pod stays possible, because it uses the live template. */
export function applyChangeHold(observation: Observation): Observation {
  const { action, health } = observation;
  const changeHold = observation.changeHold ?? observation.restartHold;
  if (changeHold === undefined || (health === 'blocked' && action === undefined)) return observation;
  return action?.type.kind === 'Pod' ? { ...observation, ...changeHold } : withoutAction(observation, changeHold);
}

/** The managed resource that a hold examines. */
type HoldTarget<Spec> = Omit<PendingAction<Spec>, 'observation' | 'action'>;

/** Returns the observation, without its action if `hold` applies to it. */
export function applyHold<Spec>(hold: Hold<Spec>, target: HoldTarget<Spec>, observation: Observation): Observation {
  const { action } = observation;
  const report = action && hold({ ...target, observation, action });
  return report === undefined ? observation : withoutAction(observation, report);
}

/** Makes the actions of a resource subject to a precondition. A workflow declares its holds on its states instead. */
export function withHold<Spec>(resource: ManagedResource<Spec>, hold: Hold<Spec>): ManagedResource<Spec> {
  const target = { declarationId: resource.id, managed: resource as ManagedResource<unknown> };
  return { ...resource, observe: (scope) => applyHold(hold, { ...target, scope }, resource.observe(scope)) };
}

/**
 * Returns a hold that postpones the creation and the updates of an object while `findAwaited` returns a description.
 * The status then shows "Kind/name is waiting for DESCRIPTION".
 */
export function waitingFor<Spec>(findAwaited: (pending: PendingAction<Spec>) => string | undefined): Hold<Spec> {
  return (pending) => {
    const { scope, managed, action } = pending;
    const awaited = action.verb === 'create' || action.verb === 'apply' ? findAwaited(pending) : undefined;
    if (awaited === undefined) return undefined;
    const message = `${managed.type.kind}/${managed.name(scope)} is waiting for ${awaited}`;
    return { health: 'absent', reason: 'Waiting', message };
  };
}

/** Returns a hold that postpones the actions that need the lock until `findWait` returns undefined. */
export function holdForLock<Spec>(use: LockUse<Spec>, findWait: typeof checkLock<Spec> = checkLock): Hold<Spec> {
  return (pending) => {
    const wait = use.isNeededBy?.(pending) === false ? undefined : findWait(pending.scope, use);
    return wait && { health: 'progressing', ...wait };
  };
}

/** Returns a hold that postpones the actions of a state until the custom resource holds the state's lock. */
export function holdUntilClaimed<Spec>(use: LockUse<Spec>): Hold<Spec> {
  return holdForLock(use, (scope) => claimLock(scope, use).wait);
}

/** Returns the default of `Workflow.reserves`. */
function reserveWhileActive(workflow: Workflow<unknown>): Hold<unknown> {
  return ({ scope, declarationId, observation: { involvedObject } }) => {
    const states = Object.entries(workflow.states);
    if (scope.workflowState(workflow) === states[0]?.[0]) return undefined;
    const names = states.flatMap(([name, { runs }]) => (runs?.includes(declarationId) ? name : []));
    const message = `${involvedObject.kind}/${involvedObject.name} changes only in the state ${names.join(' or ')} of the workflow ${workflow.name}`;
    return { reason: 'Waiting', message };
  };
}

/**
 * Applies the current workflow states to the action of a resource. The first hold that applies withholds the action.
 * Otherwise, the action is assigned to the first workflow whose state runs the resource, if there is one.
 */
export function applyWorkflows(
  workflows: readonly Workflow<unknown>[],
  target: HoldTarget<unknown>,
  observation: Observation,
): Observation {
  if (observation.action === undefined) return observation;
  const runsResource = ({ runs }: Pick<WorkflowState<string, string>, 'runs'>) => runs?.includes(target.declarationId);
  return workflows.reduce((current, workflow) => {
    const state = workflow.states[target.scope.workflowState(workflow)] ?? {};
    const { holds = {}, lock }: Partial<WorkflowState<string, string, unknown>> = state;
    const apply = (held: Observation, hold: Hold<unknown> | undefined) => (hold ? applyHold(hold, target, held) : held);
    const held = Object.values(holds).reduce(apply, current);
    if (runsResource(state) === true)
      return apply({ workflow: workflow.name, ...held }, lock && holdUntilClaimed(lock));
    if (workflow.reserves === 'nothing' || !Object.values(workflow.states).some(runsResource)) return held;
    return apply(held, workflow.reserves ?? reserveWhileActive(workflow));
  }, observation);
}

/** A managed resource (an object that the operator maintains for a custom resource), paired with its observed state. */
export interface ObservedResource {
  /**
   * The ID of the resource's declaration, as used by the state machine. If one declaration expands to several objects,
   * they all share this ID.
   */
  readonly declarationId: string;
  readonly managed: ManagedResource<unknown>;
  readonly observation: Observation;
}

/**
 * A safety rule that holds back some operator actions for a custom resource. The rule applies while `isTriggeredBy` is
 * true for any of the resource's objects.
 */
interface ActionGate {
  readonly isTriggeredBy: (resource: ObservedResource) => boolean;
  /** Returns true if the gate holds back `action`. `kind` is the kind of the object that the action changes. */
  readonly appliesTo: (kind: string, action: Action) => boolean;
}

const isWorkload = (kind: string): boolean => ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
const isRollout = (kind: string, { verb }: Action): boolean =>
  isWorkload(kind) && (verb === 'create' || verb === 'apply');
const startsPods = (kind: string, action: Action): boolean =>
  isRollout(kind, action) || (kind === 'Job' && action.verb === 'create');
const rewritesConfig = (kind: string, { verb }: Action): boolean => kind === 'Secret' && verb === 'apply';

const needsRepair = ({ observation }: ObservedResource): boolean =>
  observation.available === false && observation.changeHold === undefined && isFault(observation);

/**
 * Extends `changeHold` to the configuration, the passwords and the schema that the old Pods need. The accepted revision
 * cannot keep them if the change has another cause than the spec, such as a new operator version. Repairs and the
 * renewal of certificates continue. So does everything else if it may end the outage of another workload.
 */
function omitHeldInputs(resources: readonly ObservedResource[]): readonly ObservedResource[] {
  if (resources.every(({ observation }) => observation.changeHold === undefined) || resources.some(needsRepair))
    return resources;
  return resources.filter(({ managed, observation: { action, nonBlocking } }) => {
    if (action === undefined || nonBlocking === true) return true;
    if (action.verb === 'apply') return action.cause !== 'desiredState';
    if (action.verb === 'create') return !startsPods(managed.type.kind, action) || action.isRecreation === true;
    return action.verb !== 'rotate' || managed.observeCertificates !== undefined;
  });
}

const actionGates: Readonly<Record<string, ActionGate>> = {
  // Start no Pods while a Secret has a pending change. A Pod could otherwise start with the old password but be
  // recorded as having the new one.
  pendingSecret: {
    isTriggeredBy: ({ managed, observation: { action } }) =>
      managed.type.kind === 'Secret' && action !== undefined && action.verb !== 'relabel',
    appliesTo: startsPods,
  },
  // Do not create or update workloads while a configuration Secret cannot be rendered, because their desired
  // configuration is unknown.
  unknownConfig: {
    isTriggeredBy: ({ managed, observation }) =>
      managed.type.kind === 'Secret' &&
      managed.verb === 'apply' &&
      managed.checksSpec !== true &&
      observation.health === 'blocked',
    appliesTo: isRollout,
  },
  // While a Secret holds an invalid value, do not rewrite the configuration or start Pods. The rendered configuration
  // Secret holds the only remaining copy of the previous value.
  invalidValue: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'invalidValue',
    appliesTo: (kind, action) => rewritesConfig(kind, action) || startsPods(kind, action),
  },
  replacedKey: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'replacedKey',
    appliesTo: (kind, action) => rewritesConfig(kind, action) || isRollout(kind, action),
  },
  // Do not change existing workloads while a PVC is terminating. Kubernetes deletes the PVC as soon as its Pod stops,
  // and the user needs that Pod to rescue the data.
  terminatingVolume: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'terminatingVolume',
    appliesTo: (kind, { verb }) => isWorkload(kind) && verb !== 'create',
  },
};

/**
 * Returns the pending actions by the effect that runs them (see `effectKey`). Omits any action that a safety rule in
 * `actionGates` holds back.
 */
export function collectActions(
  resources: readonly ObservedResource[],
  hasMissingDependency: boolean,
): Map<string, readonly Action[]> {
  const gates = Object.values(actionGates).filter((gate) => resources.some(gate.isTriggeredBy));
  const actions = new Map<string, Action[]>();
  for (const { declarationId, managed, observation } of omitHeldInputs(resources)) {
    const { action } = observation;
    if (action === undefined || gates.some((gate) => gate.appliesTo(managed.type.kind, action))) continue;
    // While a dependency is missing, skip updates to the desired state. That state was rendered without the dependency
    // and may be wrong.
    if (hasMissingDependency && action.verb === 'apply' && action.cause === 'desiredState') continue;
    const key = effectKey({ resource: declarationId, workflow: observation.workflow });
    actions.getOrInsert(key, []).push(action);
  }
  return actions;
}
