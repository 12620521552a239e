/** The gates of every kind. They depend on all objects of the custom resource, so the engine evaluates them last. */

import type { Action, ActionGate, ObservedResource, PendingAction } from './managed-resource.ts';
import { severityOf } from './status/severity.ts';

interface SafetyGate {
  readonly name: string;
  /** Returns true for an object that closes the gate. */
  readonly isClosedBy: (resource: ObservedResource) => boolean;
  readonly selects: (pending: PendingAction<unknown>) => boolean;
  /** The state of the object that closes the gate. It continues the sentence "… is waiting, because Kind/name". */
  readonly cause: string;
}

type Pending = PendingAction<unknown>;

const isWorkload = ({ managed }: Pending): boolean =>
  ['Deployment', 'StatefulSet', 'DaemonSet'].includes(managed.type.kind);
const isRollout = (pending: Pending): boolean =>
  isWorkload(pending) && (pending.action.verb === 'create' || pending.action.verb === 'apply');
const startsPods = (pending: Pending): boolean =>
  isRollout(pending) || (pending.managed.type.kind === 'Job' && pending.action.verb === 'create');
const rewritesConfig = ({ managed, action }: Pending): boolean =>
  managed.type.kind === 'Secret' && action.verb === 'apply';
const changesDesiredState = (action: Action): boolean => action.verb === 'apply' && action.cause === 'desiredState';

const holdsChange = ({ observation }: ObservedResource): boolean => observation.delay?.holdsChange === true;
const needsRepair = (resource: ObservedResource): boolean =>
  resource.observation.available === false && !holdsChange(resource) && severityOf(resource.observation) !== 'Planned';

// Keep the configuration, the passwords and the schema that the old Pods need. The accepted revision cannot keep them if
// the change has another cause than the spec, such as a new operator version. Repairs and the renewal of certificates
// continue.
const heldChange: SafetyGate = {
  name: 'held-change',
  isClosedBy: holdsChange,
  selects: (pending) => {
    const { managed, observation, action } = pending;
    if (observation.nonBlocking === true) return false;
    if (action.verb === 'create') return startsPods(pending) && action.isRecreation !== true;
    return changesDesiredState(action) || (action.verb === 'rotate' && managed.observeCertificates === undefined);
  },
  cause: 'cannot take the change',
};

const dataGates: readonly SafetyGate[] = [
  // A Pod could otherwise start with the old password but be recorded as having the new one.
  {
    name: 'pending-secret',
    isClosedBy: ({ managed, observation: { action } }) =>
      managed.type.kind === 'Secret' && action !== undefined && action.verb !== 'relabel',
    // A held change can keep a Secret pending for days. The background Job of a workflow, such as a drain, cannot wait.
    selects: (pending) => startsPods(pending) && !(pending.managed.isBackground && pending.observation.workflow),
    cause: 'has a pending change',
  },
  {
    name: 'unknown-configuration',
    isClosedBy: ({ managed, observation }) =>
      managed.type.kind === 'Secret' &&
      managed.verb === 'apply' &&
      managed.checksSpec !== true &&
      observation.health === 'blocked',
    selects: isRollout,
    cause: 'cannot be rendered',
  },
  // The rendered configuration Secret holds the only remaining copy of the previous value.
  {
    name: 'invalid-value',
    isClosedBy: ({ observation }) => observation.dataRisk === 'invalidValue',
    selects: (pending) => rewritesConfig(pending) || startsPods(pending),
    cause: 'has an invalid value',
  },
  {
    name: 'replaced-key',
    isClosedBy: ({ observation }) => observation.dataRisk === 'replacedKey',
    selects: (pending) => rewritesConfig(pending) || isRollout(pending),
    cause: 'has a replaced key',
  },
  // Kubernetes deletes the PVC as soon as its Pod stops, and the user needs that Pod to rescue the data.
  {
    name: 'terminating-volume',
    isClosedBy: ({ observation }) => observation.dataRisk === 'terminatingVolume',
    selects: (pending) => isWorkload(pending) && pending.action.verb !== 'create',
    cause: 'is being deleted',
  },
];

function declare(name: string, selects: SafetyGate['selects'], cause: string): ActionGate<unknown> {
  const describe = ({ scope, managed }: Pending) => `${managed.type.kind}/${managed.name(scope)}`;
  return {
    name,
    until: (pending) =>
      selects(pending) ? { message: `${describe(pending)} is waiting, because ${cause}` } : undefined,
  };
}

// The desired state was rendered without the dependency, and may be wrong.
const missingDependency = declare(
  'missing-dependency',
  ({ action }) => changesDesiredState(action),
  'a dependency is being recreated',
);

/** Returns the safety gates that the observed objects close. */
export function listSafetyGates(
  resources: readonly ObservedResource[],
  hasMissingDependency: boolean,
): ActionGate<unknown>[] {
  // A held change continues if it may end the outage of another workload.
  const mayRepair = resources.some(holdsChange) && resources.some(needsRepair);
  const closed = [...(mayRepair ? [] : [heldChange]), ...dataGates].flatMap(({ name, isClosedBy, selects, cause }) => {
    const object = resources.find(isClosedBy)?.observation.involvedObject;
    return object === undefined ? [] : declare(name, selects, `${object.kind}/${object.name} ${cause}`);
  });
  return hasMissingDependency ? [...closed, missingDependency] : closed;
}
