import { Builtin } from '../../kube/object.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { StepProgress } from '../../machines/engine/machine/machine-input.ts';
import { selectorLabels } from '../../machines/engine/ownership.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { AsyncRepair } from '../../tools/sandbox/faults/fault.ts';
import type { PodFault } from './cluster.ts';
import type { StepChange, FaultTiming } from './graph.ts';
import type { FaultTarget } from './fault-target.ts';
import { emptyRenderContext } from './observed.ts';
import { buildCustomResource, kindOfManagedResource } from './specs.ts';

/** A use of the fault catalog, with the change in the progress of a step that the model test expects. */
export interface InjectableFault {
  readonly change: StepChange;
  readonly timing: FaultTiming;
  /** Describes the fault and the affected object, for the report. */
  readonly description: string;
  inject(target: FaultTarget): Promise<ActiveFault>;
}

/** A fault that has been injected. */
export interface ActiveFault {
  readonly undo: AsyncRepair;
  /**
   * True if the fault lasts until `undo` is called. False if the operator repairs the fault immediately. The test then
   * checks only the resulting transitions.
   */
  readonly isPersistent: boolean;
  /**
   * True if the test must unblock the step when it injects this fault. The test holds each step back with another
   * fault, which would hide the effect of this one.
   */
  readonly releasesBlocker?: boolean;
}

/**
 * A fault that keeps a step from completing. The test injects it before the step starts, so the state machine waits in
 * the preceding state.
 */
export interface StepBlocker {
  readonly progress: StepProgress;
  /** Spec fields that the custom resource must be created with. */
  readonly spec?: object;
  inject(target: FaultTarget): Promise<AsyncRepair>;
}

/** Returns an active fault that lasts until `undo` is called. */
export function persistentFault(undo: AsyncRepair): ActiveFault {
  return { undo, isPersistent: true };
}

/** Returns an active fault that the operator repairs automatically. */
export function transientFault(undo: AsyncRepair): ActiveFault {
  return { undo, isPersistent: false };
}

export const workloadKinds: readonly string[] = [Builtin.Deployment.kind, Builtin.StatefulSet.kind];

export function isWorkload(resource: ManagedResource<unknown>): boolean {
  return resource.verb === 'apply' && workloadKinds.includes(resource.type.kind);
}

/** Returns the first workload of a kind. It skips workloads that the default spec disables. */
export function findFirstWorkload(kind: KindDefinition): ManagedResource<unknown> | undefined {
  const scope = emptyRenderContext(kind, buildCustomResource(kind, 'default', 'probe'));
  return kind.managedResources.find((resource) => isWorkload(resource) && !resource.observe(scope).completed);
}

/** Returns true if the managed resource is itself a custom resource of this operator. */
export function isCustomResource(kind: KindDefinition, resource: ManagedResource<unknown>): boolean {
  return resource.type.group === kind.operator.group && resource.isForeign !== true;
}

/** Returns true if the test can make the kind unhealthy or start a rollout in it. */
export function hasPods(kind: KindDefinition): boolean {
  return kind.managedResources.some((resource) => isWorkload(resource) || isCustomResource(kind, resource));
}

/**
 * Returns the Pod fault that stalls a managed resource but does not fail it. For example, the fault makes a Job hang.
 * Returns undefined if the resource has no Pods.
 */
export function stallingFaultFor(kind: KindDefinition, resource: ManagedResource<unknown>): PodFault | undefined {
  return resource.verb === 'run'
    ? 'hang'
    : isWorkload(resource) || isCustomResource(kind, resource)
      ? 'neverReady'
      : undefined;
}

/**
 * Injects a fault into the Pods of a managed resource (an object that the operator creates). If that object is itself a
 * custom resource, the fault targets the Pods of its first workload.
 */
export function injectResourcePodFault(
  { cluster, kind, name }: Pick<FaultTarget, 'cluster' | 'kind' | 'name'>,
  resource: ManagedResource<unknown>,
  fault: PodFault,
): Promise<AsyncRepair> {
  const nestedKind = kindOfManagedResource(resource, cluster.kinds);
  if (nestedKind === undefined)
    return cluster.injectPodFault(selectorLabels({ kind: kind.declaration.kind, name }, resource.id), fault);
  const workload = findFirstWorkload(nestedKind);
  if (workload === undefined) throw new Error(`${nestedKind.declaration.kind} has no Pods`);
  const nestedOwner = {
    kind: nestedKind.declaration.kind,
    name: resource.name(emptyRenderContext(kind, buildCustomResource(kind, cluster.namespace, name))),
  };
  return cluster.injectPodFault(selectorLabels(nestedOwner, workload.id), fault);
}

/** Formats a managed resource by kind and ID, for example `Job 'db-sync'`. */
export function describeManagedResource(resource: ManagedResource<unknown>): string {
  return `${resource.type.kind} '${resource.id}'`;
}
