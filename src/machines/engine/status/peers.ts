import type { StepStatus } from '../machine/facts.ts';
import type { ResolvedDependency } from '../scope.ts';

/** Whether a resource does its work for those who use it, whatever of it is being changed or missing. */
export interface ServiceAvailability {
  readonly available: boolean;
  readonly reason: string;
  readonly message: string;
  readonly involvedObject?: { readonly kind: string; readonly name: string };
  /** Since when it does, or does not, by the objects' own times; unknown where several Pods share the work. */
  readonly since?: number;
  readonly interruptedAt?: number;
}

interface DependencyStatus {
  readonly state?: string;
  readonly conditions?: readonly {
    readonly type: string;
    readonly status: string;
    readonly message?: string;
    readonly observedGeneration?: number;
    readonly lastTransitionTime?: string;
  }[];
  readonly waitingFor?: string;
  readonly cause?: { readonly reason?: string };
}

/** Why another resource is not Ready at its current generation, as a fact. */
export function dependencyNotReady(dependency: ResolvedDependency): StepStatus | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const blocked = (message: string, since?: number): StepStatus => ({
    health: 'blocked',
    healthy: false,
    reason: 'DependencyNotReady',
    message,
    involvedObject,
    ...(since === undefined || Number.isNaN(since) ? {} : { since }),
  });
  if (dependency.object === undefined) return blocked(`${objectName} does not exist`);
  const status = statusOf(dependency);
  if (dependency.object.metadata.deletionTimestamp !== undefined)
    return blocked(`${objectName} is being deleted${status.waitingFor === undefined ? '' : `: ${status.waitingFor}`}`);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const generation = dependency.object.metadata.generation ?? 0;
  if (ready === undefined) return blocked(`${objectName} has not been reconciled yet`);
  if ((ready.observedGeneration ?? 0) < generation) return blocked(`${objectName} is being updated`);
  if (ready.status === 'True') return undefined;
  const since = Date.parse(ready.lastTransitionTime ?? '');
  // Its own status tells more, in words that change: all who use it would write theirs anew each time.
  if (status.state === 'Degraded')
    return blocked(`${objectName} is ${status.cause?.reason === 'RollingOut' ? 'being updated' : 'Degraded'}`, since);
  return blocked(`${objectName} is not Ready: ${ready.message ?? 'no reason given'}`, since);
}

/** Why another resource does not do its work; one that says nothing of it does so while it is Ready. */
export function dependencyUnavailable(
  dependency: ResolvedDependency,
): Omit<ServiceAvailability, 'available'> | undefined {
  const involvedObject = { kind: dependency.kind, name: dependency.name };
  const objectName = `${dependency.kind}/${dependency.name}`;
  const { conditions = [] } = statusOf(dependency);
  const condition =
    conditions.find(({ type }) => type === 'Available') ?? conditions.find(({ type }) => type === 'Ready');
  if (condition?.status === 'True') return undefined;
  const since = Date.parse(condition?.lastTransitionTime ?? '');
  const message = dependency.object === undefined ? `${objectName} does not exist` : `${objectName} is not Available`;
  return { reason: 'DependencyNotAvailable', message, involvedObject, ...(Number.isNaN(since) ? {} : { since }) };
}

function statusOf({ object }: ResolvedDependency): DependencyStatus {
  return (object?.['status'] ?? {}) as DependencyStatus;
}
