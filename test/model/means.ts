import { Builtin } from '../../src/kube/object.ts';
import type { ManagedResource } from '../../src/machines/engine/child.ts';
import { applyPatch, type Checkpoint } from '../../src/machines/engine/ledger.ts';
import type { StepProgress } from '../../src/machines/engine/machine/facts.ts';
import { selectorLabels } from '../../src/machines/engine/ownership.ts';
import { API_GROUP } from '../../src/machines/engine/resource.ts';
import type { PodFault } from './cluster.ts';
import type { StepChange, FaultTiming } from './graph.ts';
import type { FaultTarget, UndoFault } from './harm.ts';
import { emptyRenderContext } from './observed.ts';
import { buildCustomResource, kindOfManagedResource } from './specs.ts';

/** One way to bring a change about, and to take it back. */
export interface InjectableFault {
  readonly change: StepChange;
  readonly timing: FaultTiming;
  /** What is done and to what, for the report. */
  readonly description: string;
  inject(target: FaultTarget): Promise<ActiveFault>;
}

export interface ActiveFault {
  readonly undo: UndoFault;
  /** False where the operator repairs it at once, so that only the arrows are seen. */
  readonly isPersistent: boolean;
  /** True where what held the step back until now would hide it, and ends with it. */
  readonly releasesBlocker?: boolean;
}

/** What holds a step back from the beginning, so that the machine rests in the state before it. */
export interface StepBlocker {
  readonly progress: StepProgress;
  /** What the resource has to say from its creation on. */
  readonly spec?: object;
  inject(target: FaultTarget): Promise<UndoFault>;
}

export function persistentFault(undo: UndoFault): ActiveFault {
  return { undo, isPersistent: true };
}

/** What the operator repairs by itself. */
export const transientFault: ActiveFault = { undo: () => Promise.resolve(), isPersistent: false };

export const workloadKinds: readonly string[] = [Builtin.Deployment.kind, Builtin.StatefulSet.kind];

export function isWorkload(resource: ManagedResource<unknown>): boolean {
  return resource.verb === 'apply' && workloadKinds.includes(resource.type.kind);
}

/** Whether the child is a resource of ours, which has children of its own. */
export function isCustomResource(resource: ManagedResource<unknown>): boolean {
  return resource.type.group === API_GROUP;
}

/** How the Pods of a child neither fail nor get anywhere; undefined where it has none. */
export function stallingFaultFor(resource: ManagedResource<unknown>): PodFault | undefined {
  return resource.verb === 'run'
    ? 'hang'
    : isWorkload(resource) || isCustomResource(resource)
      ? 'neverReady'
      : undefined;
}

/** Makes the Pods of a child of a resource behave badly; of one that is a resource itself, those of its first workload. */
export function injectResourcePodFault(
  { cluster, kind, name }: Pick<FaultTarget, 'cluster' | 'kind' | 'name'>,
  resource: ManagedResource<unknown>,
  fault: PodFault,
): Promise<UndoFault> {
  const nestedKind = kindOfManagedResource(resource, cluster.kinds);
  if (nestedKind === undefined)
    return cluster.injectPodFault(selectorLabels({ kind: kind.declaration.kind, name }, resource.id), fault);
  const workload = nestedKind.managedResources.find(isWorkload);
  if (workload === undefined) throw new Error(`${nestedKind.declaration.kind} has no Pods`);
  const nestedOwner = {
    kind: nestedKind.declaration.kind,
    name: resource.name(emptyRenderContext(kind, buildCustomResource(kind, cluster.namespace, name))),
  };
  return cluster.injectPodFault(selectorLabels(nestedOwner, workload.id), fault);
}

/** `Job 'db-sync'`: a child by its id. */
export function describeManagedResource(resource: ManagedResource<unknown>): string {
  return `${resource.type.kind} '${resource.id}'`;
}

/** As if the child had never been complete. */
export function withoutCheckpointEntry(checkpoint: Checkpoint, resource: ManagedResource<unknown>): Checkpoint {
  return applyPatch(checkpoint, { jobs: { [resource.id]: undefined }, completed: { [resource.id]: undefined } });
}

/** As if its Job had run for something else. */
export function withStaleJobInputs(checkpoint: Checkpoint, resource: ManagedResource<unknown>): Checkpoint {
  const inputs = Object.keys(checkpoint.jobs[resource.id] ?? {}).map((input) => [input, 'something else']);
  return applyPatch(checkpoint, { jobs: { [resource.id]: Object.fromEntries(inputs) as Record<string, string> } });
}
