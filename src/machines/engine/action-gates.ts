import type { Action, ManagedResource, Observation } from './managed-resource.ts';

/** A managed resource, or one of its instances, with its observation. */
export interface ObservedResource {
  /** The ID under which the state machine knows the resource. All instances of a declaration share it. */
  readonly declarationId: string;
  readonly managed: ManagedResource<unknown>;
  readonly observation: Observation;
}

/** Withholds some actions of a custom resource while any of its managed resources is in a certain state. */
interface ActionGate {
  readonly isTriggeredBy: (resource: ObservedResource) => boolean;
  /** `kind` is the kind of the object that the action changes. */
  readonly withholds: (kind: string, action: Action) => boolean;
}

const isWorkload = (kind: string): boolean => ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
const isRollout = (kind: string, { verb }: Action): boolean =>
  isWorkload(kind) && (verb === 'create' || verb === 'apply');
const startsPods = (kind: string, action: Action): boolean =>
  isRollout(kind, action) || (kind === 'Job' && action.verb === 'create');
const rewritesConfig = (kind: string, { verb }: Action): boolean => kind === 'Secret' && verb === 'apply';

const actionGates: Readonly<Record<string, ActionGate>> = {
  // A Pod that started with an old password would count as having the new one.
  pendingSecret: {
    isTriggeredBy: ({ managed, observation: { action } }) =>
      managed.type.kind === 'Secret' && action !== undefined && action.verb !== 'relabel',
    withholds: startsPods,
  },
  // Workloads stay unchanged while their desired configuration is unknown.
  unknownConfig: {
    isTriggeredBy: ({ managed, observation }) =>
      managed.type.kind === 'Secret' && managed.verb === 'apply' && observation.health === 'blocked',
    withholds: isRollout,
  },
  // The configuration Secret holds the only remaining copy of the previous value, so it must not be overwritten.
  invalidValue: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'invalidValue',
    withholds: (kind, action) => rewritesConfig(kind, action) || startsPods(kind, action),
  },
  replacedKey: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'replacedKey',
    withholds: (kind, action) => rewritesConfig(kind, action) || isRollout(kind, action),
  },
  // A terminating PVC is deleted as soon as its Pod stops, and the user needs that Pod to rescue the data.
  terminatingVolume: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'terminatingVolume',
    withholds: (kind, { verb }) => isWorkload(kind) && verb !== 'create',
  },
};

/** Returns the actions that no gate withholds, keyed by resource ID. */
export function collectActions(
  resources: readonly ObservedResource[],
  hasMissingDependency: boolean,
): Map<string, readonly Action[]> {
  const gates = Object.values(actionGates).filter((gate) => resources.some(gate.isTriggeredBy));
  const actions = new Map<string, readonly Action[]>();
  for (const { declarationId, managed, observation } of resources) {
    const { action } = observation;
    if (action === undefined || gates.some((gate) => gate.withholds(managed.type.kind, action))) continue;
    // The desired state is not reliable if it was rendered without one of its dependencies.
    if (hasMissingDependency && action.verb === 'apply' && action.cause === 'desiredState') continue;
    actions.set(declarationId, [...(actions.get(declarationId) ?? []), action]);
  }
  return actions;
}
