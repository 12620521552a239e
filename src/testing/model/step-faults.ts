import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { StepProgress } from '../../machines/engine/machine/machine-input.ts';
import type { AsyncRepair } from '../../tools/sandbox/faults/fault.ts';
import type { ModelCluster } from './cluster.ts';
import type { FaultTiming } from './graph.ts';
import { getLiveObject, injectObjectFault, renderContextOfTarget, type FaultTarget } from './fault-target.ts';
import {
  injectResourcePodFault,
  describeManagedResource,
  findFirstWorkload,
  type ActiveFault,
  type StepBlocker,
  isCustomResource,
  isWorkload,
  persistentFault,
  type InjectableFault,
  transientFault,
  stallingFaultFor,
} from './faults.ts';
import { emptyRenderContext } from './observed.ts';
import { resourceFaults } from './resource-faults.ts';
import { buildCustomResource, kindOfManagedResource, findReferencePatch, defaultDependenciesOf } from './specs.ts';
import { isReady } from '../test-cluster.ts';

/** A step, with the managed resources and dependencies that faults can target. */
export interface StepFaultTargets {
  readonly kind: KindDefinition;
  readonly kinds: readonly KindDefinition[];
  readonly step: string;
  readonly resources: readonly ManagedResource<unknown>[];
  /** One fault per custom resource that the step depends on. Each fault makes that dependency unready. */
  readonly outages: readonly DependencyOutage[];
  /**
   * The step's first Job or workload that a Pod fault can stall. A stalled Pod never finishes or never becomes ready.
   */
  readonly stallable: ManagedResource<unknown> | undefined;
  /** True if an earlier step waits for a Job of this step. Blocking this step would also block the earlier one. */
  readonly isPrerequisite: boolean;
}

interface DependencyOutage {
  readonly description: string;
  /** Starts the outage, and resolves when the dependency is no longer Ready. */
  readonly inject: (cluster: ModelCluster) => Promise<AsyncRepair>;
}

export function listStepFaultTargets(kind: KindDefinition, kinds: readonly KindDefinition[]): StepFaultTargets[] {
  const scope = emptyRenderContext(kind, buildCustomResource(kind, 'default', 'probe'));
  // Returns true if the step waits for this managed resource under the default spec. If a resource is already complete
  // in an empty cluster, it is unnecessary or disabled.
  const isRequired = (resource: ManagedResource<unknown>) => {
    if (resource.verb === 'require') return true;
    if (resource.isForeign === true || resource.isBackground === true) return false;
    const { completed, nonBlocking } = resource.observe(scope);
    return !completed && nonBlocking !== true;
  };
  // A rotation workflow orders its own Jobs around the workloads. The workflow tests inject their faults.
  const rotated = (kind.plan.workflows ?? [])
    .filter(({ runType }) => runType === 'Rotation')
    .flatMap(({ states }) => Object.values(states).flatMap(({ runs = [] }) => runs));
  const isRotationJob = ({ id, verb }: ManagedResource<unknown>) => verb === 'run' && rotated.includes(id);
  return kind.stepNames.map((step, index) => {
    const awaitedJobs = kind.stepNames
      .slice(0, index)
      .flatMap((earlier) => kind.plan.steps[earlier]?.resources.filter(isRotationJob) ?? [])
      .map((job) => job.observe(scope).involvedObject.name);
    const { resources: apply = [], dependsOn = [] } = kind.plan.steps[step] ?? {};
    const dependencies = defaultDependenciesOf(kind, kinds).filter(({ id }) =>
      (dependsOn as readonly string[]).includes(id),
    );
    const resources = apply
      .flatMap((resource) => resource.instances?.(scope) ?? [resource])
      .filter((resource) => isRequired(resource) && !isRotationJob(resource));
    // A Job that waits for a stalled workload would never start, so the test could not make it fail.
    const isAwaited = (resource: ManagedResource<unknown>) =>
      isWorkload(resource) && resources.some(({ after }) => after === resource.id);
    return {
      kind,
      kinds,
      step,
      resources,
      outages: dependencies.flatMap((dependency) => outageOf(dependency) ?? []),
      stallable: resources.find((resource) => stallingFaultFor(kind, resource) !== undefined && !isAwaited(resource)),
      isPrerequisite: resources.some(
        (resource) => resource.verb === 'run' && awaitedJobs.includes(resource.name(scope)),
      ),
    };
  });
}

/** Returns an outage that makes the Pods of a dependency unready, or undefined if the dependency has no workload. */
function outageOf(dependency: { readonly kind: KindDefinition; readonly name: string }): DependencyOutage | undefined {
  const server = findFirstWorkload(dependency.kind);
  if (server === undefined) return undefined;
  const description = `${dependency.kind.declaration.kind}/${dependency.name} is not Ready`;
  return {
    description,
    inject: async (cluster) => {
      const undo = await injectResourcePodFault({ cluster, ...dependency }, server, 'neverReady');
      const isUnready = () => !isReady(cluster.get(dependency.kind.type, dependency.name));
      if (!(await cluster.waitFor(isUnready))) throw new Error(`timed out waiting until ${description}`);
      return undo;
    },
  };
}

/**
 * Returns a fault that keeps the step from completing. Uses the first method that applies:
 *
 * - Stall the step's Pods.
 * - Occupy the name of one of the step's objects.
 * - Make the spec refer to a missing object.
 */
export function blockerForStep({
  kind,
  resources,
  stallable,
  isPrerequisite,
}: StepFaultTargets): StepBlocker | undefined {
  if (isPrerequisite) return undefined;
  if (stallable !== undefined) return { progress: 'working', inject: (target) => stall(target, stallable) };
  const conflicting = resources.find(({ verb }) => verb === 'generate' || verb === 'apply');
  if (conflicting !== undefined)
    return { progress: 'failed', inject: (target) => resourceFaults['name-taken'].inject(target, conflicting) };
  for (const resource of resources) {
    const patches = resource.verb === 'require' ? findReferencePatch(kind, resource, 'nowhere') : undefined;
    if (patches === undefined) continue;
    return {
      progress: 'blocked',
      spec: patches.set,
      inject: (target) => resourceFaults['reference-missing'].inject(target, resource),
    };
  }
  return undefined;
}

/** Returns the faults that a test can inject into an unfinished step, such as a failing Job. */
export function faultsBeforeCompletion(targets: StepFaultTargets): InjectableFault[] {
  const { kind, kinds, step, resources, outages, stallable } = targets;
  const defineFault = faultFactory(step, 'before');
  // The managed resources that exist while the test blocks the step. If the test stalls Pods, the operator has created
  // all of them. Other blocking methods are assumed to leave none.
  const created = stallable === undefined ? [] : resources;
  const hasNoJobs = resources.every(({ verb }) => verb !== 'run');
  return [
    ...resources
      .filter(({ verb }) => verb === 'require')
      .flatMap((resource) => missingReferenceFaults(defineFault, kind, resource)),
    ...created
      .filter(({ verb }) => verb === 'run')
      .map((resource) =>
        defineFault('failed', `${describeManagedResource(resource)} fails`, async (target) =>
          persistentFault(await injectResourcePodFault(target, resource, 'fail')),
        ),
      ),
    ...created
      .filter(({ verb }) => verb === 'apply' || verb === 'generate')
      .map((resource) => foreignOwnerFault(defineFault, resource)),
    ...(stallable !== undefined && hasNoJobs && !isShared(kind, kinds, stallable)
      ? [stuckTerminatingFault(defineFault, stallable)]
      : []),
    ...outages.map((outage) =>
      defineFault('blocked', outage.description, async ({ cluster }) => ({
        ...persistentFault(await outage.inject(cluster)),
        releasesBlocker: stallable === undefined,
      })),
    ),
  ];
}

/** Returns the faults that make a completed step incomplete again. */
export function faultsAfterCompletion(targets: StepFaultTargets): InjectableFault[] {
  const { kind, kinds, step, resources, outages, stallable } = targets;
  const defineFault = faultFactory(step, 'after');
  // If the step skips all its work for a new custom resource, target the skipped Jobs. Those Jobs may have to run
  // later.
  const { resources: apply = [] } = kind.plan.steps[step] ?? {};
  const stalledFault = (resource: ManagedResource<unknown>) =>
    lostCheckpointFault(
      defineFault,
      resource,
      'working',
      `the Pods of ${describeManagedResource(resource)} are stalled`,
      async (target) => [await stall(target, resource)],
    );
  const skippedJobs = resources.length > 0 ? [] : apply.filter(({ verb }) => verb === 'run');
  return [
    ...skippedJobs.map((resource) => staleJobFault(defineFault, resource)),
    ...resources.flatMap((resource) => {
      switch (resource.verb) {
        case 'require':
          return missingReferenceFaults(defineFault, kind, resource);
        case 'run':
          return [
            stalledFault(resource),
            lostCheckpointFault(
              defineFault,
              resource,
              'failed',
              `${describeManagedResource(resource)} fails`,
              async (target) => [await injectResourcePodFault(target, resource, 'fail')],
            ),
            staleJobFault(defineFault, resource),
          ];
        case 'generate':
          return [
            defineFault('lost', `${describeManagedResource(resource)} is deleted`, async (target) => {
              // Wait for the PVCs of all steps up to and including the next one. A PVC's data can depend on this
              // Secret. Once that PVC exists, the operator refuses to regenerate the Secret.
              for (const claim of claimsUpTo(kind, kind.stepNames.indexOf(step) + 1))
                await waitForCreation(target, claim);
              return isIrreplaceable(target, resource)
                ? persistentFault(await injectObjectFault(target, resource, 'object-lost'))
                : transientFault(await injectObjectFault(target, resource, 'object-deleted'));
            }),
            foreignOwnerFault(defineFault, resource),
          ];
        case 'apply':
          return [
            ...(isWorkload(resource) || isCustomResource(kind, resource) ? [stalledFault(resource)] : []),
            foreignOwnerFault(defineFault, resource),
            // Add the deletion faults only if no other child resource depends on this one. A resource with dependents
            // cannot be deleted until a user deletes the dependents.
            ...(isShared(kind, kinds, resource)
              ? []
              : [
                  stuckTerminatingFault(defineFault, resource),
                  defineFault('todo', `${describeManagedResource(resource)} is deleted`, async (target) =>
                    transientFault(await injectObjectFault(target, resource, 'object-deleted')),
                  ),
                ]),
          ];
        case 'claim':
          // PVCs get no faults. A lost volume requires manual recovery, and the other faults already cover the
          // transitions.
          return [];
      }
    }),
    ...(stallable === undefined
      ? []
      : outages.map((outage) =>
          lostCheckpointFault(defineFault, stallable, 'blocked', outage.description, async (target) => [
            await stall(target, stallable),
            await outage.inject(target.cluster),
          ]),
        )),
  ];
}

/** Returns true if `resource` is a child custom resource that a sibling depends on. */
function isShared(kind: KindDefinition, kinds: readonly KindDefinition[], resource: ManagedResource<unknown>): boolean {
  if (!isCustomResource(kind, resource)) return false;
  const nestedKinds = kind.managedResources.flatMap((other) => kindOfManagedResource(other, kinds) ?? []);
  return nestedKinds.some(({ plan }) =>
    Object.values(plan.dependencies ?? {}).some((dependency) => dependency.kind === resource.type.kind),
  );
}

type FaultFactory = (
  progress: StepProgress,
  description: string,
  inject: (target: FaultTarget) => Promise<ActiveFault>,
) => InjectableFault;

function faultFactory(step: string, timing: FaultTiming): FaultFactory {
  return (value, description, inject) => ({ change: { field: 'step', step, value }, timing, description, inject });
}

async function stall(target: FaultTarget, resource: ManagedResource<unknown>): Promise<AsyncRepair> {
  const undo = await injectResourcePodFault(target, resource, stallingFaultFor(target.kind, resource) ?? 'hang');
  // If the stalled resource is a child custom resource, wait until it is no longer Ready. Its status reflects the Pod
  // fault after a short delay.
  if (isCustomResource(target.kind, resource) && target.cluster.get(target.kind.type, target.name) !== undefined)
    await target.cluster.waitFor(() => !isReady(getLiveObject(target, resource)));
  return undo;
}

function foreignOwnerFault(defineFault: FaultFactory, resource: ManagedResource<unknown>): InjectableFault {
  return defineFault('failed', `${describeManagedResource(resource)} has a foreign owner`, async (target) => {
    await waitForCreation(target, resource);
    return persistentFault(await resourceFaults['owner-foreign'].inject(target, resource));
  });
}

function stuckTerminatingFault(defineFault: FaultFactory, resource: ManagedResource<unknown>): InjectableFault {
  return defineFault('todo', `${describeManagedResource(resource)} is stuck terminating`, async (target) => {
    await waitForCreation(target, resource);
    return persistentFault(await injectObjectFault(target, resource, 'object-terminating'));
  });
}

function missingReferenceFaults(
  defineFault: FaultFactory,
  kind: KindDefinition,
  resource: ManagedResource<unknown>,
): InjectableFault[] {
  // A failed check holds the spec, which does not change the progress of a step.
  if (resource.checksSpec === true) return [];
  const patches = findReferencePatch(kind, resource, 'nowhere');
  if (patches === undefined) return [];
  return [
    defineFault(
      'blocked',
      `spec.${patches.field} names a ${resource.type.kind} that does not exist`,
      async (target) => ({
        ...persistentFault(await resourceFaults['reference-missing'].inject(target, resource)),
        releasesBlocker: true,
      }),
    ),
  ];
}

function staleJobFault(defineFault: FaultFactory, resource: ManagedResource<unknown>): InjectableFault {
  return defineFault(
    'lost',
    `${describeManagedResource(resource)} has stale inputs in the checkpoint`,
    async (target) => {
      const undo = await stall(target, resource);
      await resourceFaults['checkpoint-stale'].inject(target, resource);
      return transientFault(undo);
    },
  );
}

function lostCheckpointFault(
  defineFault: FaultFactory,
  resource: ManagedResource<unknown>,
  progress: StepProgress,
  description: string,
  injectFaults: (target: FaultTarget) => Promise<readonly AsyncRepair[]>,
): InjectableFault {
  return defineFault(progress, `${description}, and its checkpoint entry is lost`, async (target) => {
    const undos = await injectFaults(target);
    await resourceFaults['checkpoint-entry-lost'].inject(target, resource);
    return persistentFault(async () => {
      for (const undo of undos.toReversed()) await undo();
    });
  });
}

/** Returns the PVCs of all steps up to and including the one at `index`. */
function claimsUpTo(kind: KindDefinition, index: number): ManagedResource<unknown>[] {
  const steps = Object.values(kind.plan.steps).slice(0, index + 1);
  return steps.flatMap(({ resources }) => resources.filter(({ verb }) => verb === 'claim'));
}

/**
 * Waits until the operator has created the Kubernetes object for `resource`. A step creates its objects even while its
 * Pods are stalled, so this also works for a blocked step.
 */
async function waitForCreation(target: FaultTarget, resource: ManagedResource<unknown>): Promise<void> {
  if (!(await target.cluster.waitFor(() => getLiveObject(target, resource) !== undefined)))
    throw new Error(`${describeManagedResource(resource)} was never created`);
}

/**
 * Returns true if the operator would refuse to regenerate the object once it is deleted. The check hides the object
 * from the cache and evaluates the managed resource.
 */
function isIrreplaceable(target: FaultTarget, resource: ManagedResource<unknown>): boolean {
  const scope = renderContextOfTarget(target);
  const name = resource.name(scope);
  const { lookup } = scope;
  const get: typeof lookup.get = (type, ref) =>
    type === resource.type && ref.name === name ? undefined : lookup.get(type, ref);
  return resource.observe({ ...scope, lookup: { ...lookup, get } }).action?.verb !== 'generate';
}
