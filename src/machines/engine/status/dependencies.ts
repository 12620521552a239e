import type { StepStatus } from '../machine/machine-input.ts';
import { isOperatingState, provisioningState } from '../machine/state-value.ts';
import type { RenderContext, ResolvedDependency } from '../render-context.ts';
import { runbookByReason } from './runbook.ts';
import type { StoredResource } from './stored-status.ts';
import type { KubeObject } from '../../../kube/object.ts';

/** Whether a custom resource is serving its clients, even if parts of it are being updated or are missing. */
export interface ServiceAvailability {
  readonly available: boolean;
  readonly reason: string;
  readonly message: string;
  readonly involvedObject?: { readonly kind: string; readonly name: string };
  /**
   * The time at which `available` last changed, in milliseconds since the epoch. It comes from the objects' timestamps.
   * Undefined if several Pods serve the requests.
   */
  readonly since?: number;
  readonly interruptedAt?: number;
}

/**
 * Returns a blocked status if the dependency is not Ready at its current generation. Otherwise returns undefined.
 *
 * @param isDeploymentPlanned False if the caller relies on a running dependency. Its first deployment, for example after
 * a deletion, then counts as a fault.
 */
export function dependencyNotReady(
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
    ...(isPlanned ? { isPlanned } : {}),
  });
  if (dependency.object === undefined) return blocked(`${objectName} does not exist`);
  const { metadata, status = {} } = dependency.object;
  if (metadata.deletionTimestamp !== undefined)
    return blocked(`${objectName} is being deleted${status.waitingFor === undefined ? '' : `: ${status.waitingFor}`}`);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  if (ready === undefined) return blocked(`${objectName} has not been reconciled yet`, true);
  const isCurrent = (ready.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  if (isCurrent && ready.status === 'True') return undefined;
  const isPlanned = hasOnlyPlannedChanges(status, isDeploymentPlanned);
  if (!isCurrent) return blocked(`${objectName} is being updated`, isPlanned);
  return blocked(
    `${objectName} is ${describeProblem(status, ready.message)}`,
    isPlanned,
    Date.parse(ready.lastTransitionTime ?? ''),
  );
}

type DependencyStatus = NonNullable<StoredResource['status']>;

function hasOnlyPlannedChanges({ machine, cause }: DependencyStatus, isDeploymentPlanned: boolean): boolean {
  const state = provisioningState(machine?.value);
  if (isOperatingState(state)) return state !== 'Degraded';
  return isDeploymentPlanned && cause?.needs !== 'Retry' && cause?.needs !== 'UserAction';
}

/** The kinds of objects whose problems have a stable message. */
const quotedCauseKinds = new Set(['Job', 'Secret', 'PersistentVolumeClaim']);

/**
 * Describes why a dependency is not Ready. After the first deployment, a message about Pods or a rollout is quoted only
 * if it asks for user action. The others change often, and each change would rewrite the status of every dependent
 * resource.
 */
function describeProblem({ state, cause }: DependencyStatus, message = 'no reason given'): string {
  if (state === 'Progressing') return 'being updated';
  if (state === 'Upgrading') return 'being upgraded';
  if (state !== 'Degraded') return `not Ready: ${message}`;
  const requiresUserAction = runbookByReason[cause?.reason ?? '']?.requiresUserAction === true;
  return requiresUserAction || quotedCauseKinds.has(cause?.kind ?? '') ? `Degraded: ${message}` : 'Degraded';
}

/** Returns the status of the first named dependency that has a fault, or else of the first one that is not Ready. */
export function findUnreadyDependency(
  declared: Readonly<Record<string, { readonly critical?: true }>> | undefined,
  scope: RenderContext<unknown>,
  names: readonly string[],
): StepStatus | undefined {
  const unready = names
    .filter(scope.hasDependency)
    .flatMap((name) => dependencyNotReady(scope.dependency(name), declared?.[name]?.critical !== true) ?? []);
  return unready.find(({ isPlanned }) => isPlanned !== true) ?? unready[0];
}

/**
 * Returns why the dependency is unavailable, or undefined if it is available. If the dependency has no Available
 * condition, its Ready condition is used.
 */
export function dependencyUnavailable(
  dependency: ResolvedDependency,
): Omit<ServiceAvailability, 'available'> | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const { conditions = [] } = dependency.object?.status ?? {};
  const condition =
    conditions.find(({ type }) => type === 'Available') ?? conditions.find(({ type }) => type === 'Ready');
  if (condition?.status === 'True') return undefined;
  const since = Date.parse(condition?.lastTransitionTime ?? '');
  const message = dependency.object === undefined ? `${objectName} does not exist` : `${objectName} is not Available`;
  return { reason: 'DependencyNotAvailable', message, involvedObject, ...(Number.isNaN(since) ? {} : { since }) };
}

/** Returns true unless the custom resource is Ready at its current generation. */
export function isResourceNotReady(object: KubeObject): boolean {
  return dependencyNotReady({ kind: object.kind, name: object.metadata.name, object }) !== undefined;
}
