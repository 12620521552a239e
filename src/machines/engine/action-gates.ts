import type { Action, ManagedResource, Observation } from './managed-resource.ts';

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
  readonly withholds: (kind: string, action: Action) => boolean;
}

const isWorkload = (kind: string): boolean => ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
const isRollout = (kind: string, { verb }: Action): boolean =>
  isWorkload(kind) && (verb === 'create' || verb === 'apply');
const startsPods = (kind: string, action: Action): boolean =>
  isRollout(kind, action) || (kind === 'Job' && action.verb === 'create');
const rewritesConfig = (kind: string, { verb }: Action): boolean => kind === 'Secret' && verb === 'apply';

const actionGates: Readonly<Record<string, ActionGate>> = {
  // Start no Pods while a Secret has a pending change. A Pod could otherwise start with the old password but be
  // recorded as having the new one.
  pendingSecret: {
    isTriggeredBy: ({ managed, observation: { action } }) =>
      managed.type.kind === 'Secret' && action !== undefined && action.verb !== 'relabel',
    withholds: startsPods,
  },
  // Do not create or update workloads while a configuration Secret cannot be rendered, because their desired
  // configuration is unknown.
  unknownConfig: {
    isTriggeredBy: ({ managed, observation }) =>
      managed.type.kind === 'Secret' && managed.verb === 'apply' && observation.health === 'blocked',
    withholds: isRollout,
  },
  // While a Secret holds an invalid value, do not rewrite the configuration or start Pods. The rendered configuration
  // Secret holds the only remaining copy of the previous value.
  invalidValue: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'invalidValue',
    withholds: (kind, action) => rewritesConfig(kind, action) || startsPods(kind, action),
  },
  replacedKey: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'replacedKey',
    withholds: (kind, action) => rewritesConfig(kind, action) || isRollout(kind, action),
  },
  // Do not change existing workloads while a PVC is terminating. Kubernetes deletes the PVC as soon as its Pod stops,
  // and the user needs that Pod to rescue the data.
  terminatingVolume: {
    isTriggeredBy: ({ observation }) => observation.dataRisk === 'terminatingVolume',
    withholds: (kind, { verb }) => isWorkload(kind) && verb !== 'create',
  },
};

/**
 * Returns the pending actions by managed resource ID. Omits any action that a safety rule in `actionGates` holds back.
 */
export function collectActions(
  resources: readonly ObservedResource[],
  hasMissingDependency: boolean,
): Map<string, readonly Action[]> {
  const gates = Object.values(actionGates).filter((gate) => resources.some(gate.isTriggeredBy));
  const actions = new Map<string, readonly Action[]>();
  for (const { declarationId, managed, observation } of resources) {
    const { action } = observation;
    if (action === undefined || gates.some((gate) => gate.withholds(managed.type.kind, action))) continue;
    // While a dependency is missing, skip updates to the desired state. That state was rendered without the dependency
    // and may be wrong.
    if (hasMissingDependency && action.verb === 'apply' && action.cause === 'desiredState') continue;
    actions.set(declarationId, [...(actions.get(declarationId) ?? []), action]);
  }
  return actions;
}
