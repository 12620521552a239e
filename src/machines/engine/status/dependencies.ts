import type { StepStatus } from '../machine/machine-input.ts';
import { isOperatingState, provisioningState } from '../machine/state-value.ts';
import type { RenderContext, ResolvedDependency } from '../render-context.ts';
import type { NotReadyCause, StoredResource } from './stored-status.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { isSameSubject, needsAction, readProblems, type Problem, type Subject } from './problem.ts';
import type { Runbook } from './runbook-entry.ts';

/**
 * Returns a blocked status if the dependency is not Ready at its current generation. Otherwise returns undefined.
 *
 * @param isDeploymentPlanned Set to true if it is normal that the dependency is still in its first deployment. If
 * false, a first deployment counts as a fault, for example after the dependency was deleted and recreated.
 */
export function dependencyNotReady(
  { runbook }: { readonly runbook: Runbook },
  dependency: ResolvedDependency,
  isDeploymentPlanned = false,
): StepStatus | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const blocked = (message: string, isPlanned = false, since = NaN): StepStatus => ({
    progress: 'blocked',
    healthy: false,
    reason: 'DependencyNotReady',
    message,
    involvedObject,
    ...(Number.isNaN(since) ? {} : { since }),
    severity: isPlanned ? 'Planned' : 'Disrupted',
  });
  if (dependency.object === undefined) return blocked(`${objectName} does not exist`);
  const { metadata, status = {} } = dependency.object;
  if (metadata.deletionTimestamp !== undefined)
    return blocked(`${objectName} is being deleted${status.waitingFor === undefined ? '' : `: ${status.waitingFor}`}`);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  if (ready === undefined) return blocked(`${objectName} has not been reconciled yet`, true);
  const isCurrent = (ready.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  if (isCurrent && ready.status === 'True') return undefined;
  const isPlanned = hasOnlyPlannedChanges(runbook, status, isDeploymentPlanned);
  if (!isCurrent) return blocked(`${objectName} is being updated`, isPlanned);
  const problem = describeProblem(runbook, status, ready.message);
  return blocked(`${objectName} is ${problem}`, isPlanned, Date.parse(ready.lastTransitionTime ?? ''));
}

type DependencyStatus = NonNullable<StoredResource['status']>;

function hasOnlyPlannedChanges(
  runbook: Runbook,
  { machine, cause }: DependencyStatus,
  isDeploymentPlanned: boolean,
): boolean {
  const state = provisioningState(machine?.value);
  if (isOperatingState(state)) return state !== 'Degraded';
  if (state === 'Paused' && runbook[cause?.reason ?? '']?.isPlanned === true) return true;
  return isDeploymentPlanned && cause?.needs !== 'Retry' && cause?.needs !== 'UserAction';
}

/**
 * If an object of one of these kinds makes a dependency Degraded, `describeProblem` includes the dependency's message.
 * Unlike messages about Pods, these messages rarely change, so copying them causes few status writes.
 */
const quotedCauseKinds = new Set(['Job', 'Secret', 'PersistentVolumeClaim']);

/**
 * Describes why a dependency is not Ready. For a Degraded dependency, it includes `message` only if the user must act
 * or the cause is one of `quotedCauseKinds`. Other messages change often, and each change would rewrite the status of
 * every dependent resource.
 */
function describeProblem(runbook: Runbook, { state, cause }: DependencyStatus, message = 'no reason given'): string {
  // Without a load balancer implementation, this update never ends.
  if (state === 'Progressing') return cause?.reason === 'AddressPending' ? `waiting: ${message}` : 'being updated';
  if (state === 'Upgrading') return 'being upgraded';
  if (state !== 'Degraded') return `not Ready: ${message}`;
  const isRejected = cause?.reason === 'FailedCreate' && cause.needs === 'UserAction';
  const requiresUserAction = isRejected || runbook[cause?.reason ?? '']?.requiresUserAction === true;
  return requiresUserAction || quotedCauseKinds.has(cause?.kind ?? '') ? `Degraded: ${message}` : 'Degraded';
}

/** The reasons of a workload that keeps its Pods instead of applying a change. */
export const heldChangeReasons: readonly string[] = ['ChangeHeld', 'WaitingForNode'];

/** A held change leaves a dependency as it was, so it must not block the repairs of the resources that use it. */
export function isServingWithHeldChange(dependency: ResolvedDependency): boolean {
  const { cause, machine } = dependency.object?.status ?? {};
  const isHeld = machine?.revision?.isOutdated
    ? machine.revision.isReady === true
    : heldChangeReasons.includes(cause?.reason ?? '');
  return isHeld && dependencyUnavailable(dependency) === undefined;
}

/**
 * Checks the dependencies in `names`, and returns the status of the first one that has a fault. If none has a fault,
 * returns the status of the first one that is not Ready. Returns undefined if all are Ready.
 */
export function findUnreadyDependency(
  declared: Readonly<Record<string, { readonly critical?: true }>> | undefined,
  scope: RenderContext<unknown>,
  names: readonly string[],
): StepStatus | undefined {
  const unready = names
    .filter(scope.hasDependency)
    .filter((name) => !isServingWithHeldChange(scope.dependency(name)) && !isSettled(scope.dependency(name).object))
    .flatMap(
      (name) => dependencyNotReady(scope.operator, scope.dependency(name), declared?.[name]?.critical !== true) ?? [],
    );
  return unready.find(({ severity }) => severity !== 'Planned') ?? unready[0];
}

/**
 * Returns why the dependency is unavailable, or undefined if it is available. If the dependency has no Available
 * condition, its Ready condition is used. A dependency that has only lost another capability, such as its nodes, still
 * serves its clients.
 */
export function dependencyUnavailable(
  dependency: ResolvedDependency,
): { reason: string; message: string; involvedObject: Subject; since?: number } | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const { conditions = [] } = dependency.object?.status ?? {};
  const condition =
    conditions.find(({ type }) => type === 'Available') ?? conditions.find(({ type }) => type === 'Ready');
  if (condition?.status === 'True') return undefined;
  const missing = dependency.object
    ? readProblems(dependency.object).flatMap(({ capability }) => capability ?? [])
    : [];
  if (missing.length > 0 && !missing.includes(dependency.kind)) return undefined;
  const since = Date.parse(condition?.lastTransitionTime ?? '');
  const message = dependency.object === undefined ? `${objectName} does not exist` : `${objectName} is not Available`;
  return { reason: 'DependencyNotAvailable', message, involvedObject, ...(Number.isNaN(since) ? {} : { since }) };
}

/** These reasons mean that a resource waits for a dependency, a dependent, a nested resource or a restore. */
const dependencyReasons = new Set(['DependencyNotReady', 'StillReferenced', 'NotReady', 'RestoreInProgress']);

/** Returns the other custom resource whose state a step or an observation of `self` only repeats. */
export function findAwaitedResource(
  self: Subject,
  { reason, involvedObject }: Pick<StepStatus, 'reason' | 'involvedObject'>,
): Subject | undefined {
  return dependencyReasons.has(reason) && !isSameSubject(self, involvedObject) ? involvedObject : undefined;
}

/** Returns the value of `status.cause.needs` for a problem. */
export function getNeed({ reason, severity }: Pick<Problem, 'reason' | 'severity'>): NotReadyCause['needs'] {
  if (dependencyReasons.has(reason) && !(reason === 'StillReferenced' && severity === 'Stalled')) return 'Dependency';
  if (needsAction({ severity })) return 'UserAction';
  return severity === 'Failing' ? 'Retry' : 'Wait';
}

/** Returns true if a custom resource has applied its spec, and is Ready or has only tolerated faults. */
export function isSettled(resource: StoredResource | undefined): boolean {
  const { observedGeneration, conditions = [], cause } = resource?.status ?? {};
  return (
    resource?.metadata.deletionTimestamp === undefined &&
    observedGeneration === resource?.metadata.generation &&
    (cause?.isTolerated === true || conditions.some(({ type, status }) => type === 'Ready' && status === 'True'))
  );
}

/** Returns true unless the custom resource is Ready at its current generation. */
export function isResourceNotReady(object: KubeObject): boolean {
  return dependencyNotReady({ runbook: {} }, { kind: object.kind, name: object.metadata.name, object }) !== undefined;
}
