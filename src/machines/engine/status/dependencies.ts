import type { StepStatus } from '../machine/machine-input.ts';
import type { ResolvedDependency } from '../render-context.ts';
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

/** Returns a blocked status if the dependency is not Ready at its current generation. Otherwise returns undefined. */
export function dependencyNotReady(dependency: ResolvedDependency): StepStatus | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const blocked = (message: string, since?: number): StepStatus => ({
    progress: 'blocked',
    healthy: false,
    reason: 'DependencyNotReady',
    message,
    involvedObject,
    ...(since === undefined || Number.isNaN(since) ? {} : { since }),
  });
  if (dependency.object === undefined) return blocked(`${objectName} does not exist`);
  const status = dependency.object.status ?? {};
  if (dependency.object.metadata.deletionTimestamp !== undefined)
    return blocked(`${objectName} is being deleted${status.waitingFor === undefined ? '' : `: ${status.waitingFor}`}`);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const generation = dependency.object.metadata.generation ?? 0;
  if (ready === undefined) return blocked(`${objectName} has not been reconciled yet`);
  if ((ready.observedGeneration ?? 0) < generation) return blocked(`${objectName} is being updated`);
  if (ready.status === 'True') return undefined;
  const since = Date.parse(ready.lastTransitionTime ?? '');
  // Use a fixed message for a Degraded dependency. The dependency's own message changes often, and quoting it would
  // rewrite the status of every dependent resource each time.
  if (status.state === 'Degraded')
    return blocked(`${objectName} is ${status.cause?.reason === 'RollingOut' ? 'being updated' : 'Degraded'}`, since);
  return blocked(`${objectName} is not Ready: ${ready.message ?? 'no reason given'}`, since);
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
