import { Builtin } from '../../kube/object.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { DeletionStep, StepProgress } from '../../machines/engine/machine/machine-input.ts';
import { objectFaults } from '../../tools/sandbox/faults/object-faults.ts';
import type { PodFault } from './cluster.ts';
import type { FaultTiming } from './graph.ts';
import { getLiveObject, injectObjectFault, type FaultTarget } from './fault-target.ts';
import {
  injectResourcePodFault,
  describeManagedResource,
  isCustomResource,
  persistentFault,
  workloadKinds,
  type ActiveFault,
  type StepBlocker,
  type InjectableFault,
} from './faults.ts';
import { resourceFaults } from './resource-faults.ts';
import { hasDeletionPolicy } from './specs.ts';

const isStoppable = (kind: KindDefinition, resource: ManagedResource<unknown>): boolean =>
  [...workloadKinds, Builtin.Job.kind].includes(resource.type.kind) || isCustomResource(kind, resource);

/**
 * Returns a blocker, which is a fault that keeps the deletion step from completing. Returns undefined if the step
 * cannot be blocked.
 */
export function deletionStepBlocker(kind: KindDefinition, step: DeletionStep): StepBlocker | undefined {
  if (step !== 'Unreferenced' && !hasDeletionPolicy(kind)) return undefined;
  switch (step) {
    case 'Unreferenced':
      return { progress: 'blocked', inject: resourceFaults['referrer-added'].inject };
    case 'Stopped':
      return finalizerBlocker(kind.managedResources.filter((resource) => isStoppable(kind, resource)));
    case 'CleanedUp': {
      const resource = findCleanUpJob(kind);
      return resource && { progress: 'working', inject: (target) => injectResourcePodFault(target, resource, 'hang') };
    }
    case 'Removed':
      return finalizerBlocker(kind.managedResources.filter(({ verb, retain }) => retain && verb !== 'require'));
  }
}

/** Explains, for the report, why a deletion step of this kind cannot be blocked or reverted. */
export function explainMissingDeletionFault(kind: KindDefinition, step: DeletionStep, timing: FaultTiming): string {
  if (step !== 'Unreferenced' && !hasDeletionPolicy(kind))
    return 'the kind has no deletionPolicy, so everything is retained';
  switch (step) {
    case 'Unreferenced':
      return 'no resource refers to it';
    case 'Stopped':
      return 'the kind has no workload to stop';
    case 'CleanedUp':
      return 'the kind has no clean-up Job';
    case 'Removed':
      return timing === 'before'
        ? 'the kind has no data to remove'
        : 'the custom resource is deleted together with its data';
  }
}

/**
 * Returns the faults that make a deletion step fail or become incomplete again. The `Removed` step has none, because
 * the custom resource disappears when that step completes.
 */
export function deletionFaults(kind: KindDefinition): InjectableFault[] {
  const cleanUp = findCleanUpJob(kind);
  return [
    deletionFault('Unreferenced', 'blocked', 'after', 'another resource refers to it', async (target) =>
      persistentFault(await resourceFaults['referrer-added'].inject(target)),
    ),
    deletionFault('Stopped', 'working', 'after', 'a workload is restored from a backup', async (target) => {
      const resource = kind.managedResources.find(
        (candidate) => isStoppable(kind, candidate) && target.backups.has(candidate.id),
      );
      const backup = target.backups.get(resource?.id ?? '');
      if (resource === undefined || backup === undefined) throw new Error('there is no workload backup to restore');
      return persistentFault(
        await objectFaults['object-restored'].inject(target.cluster.client, { type: resource.type, object: backup }),
      );
    }),
    ...(cleanUp === undefined ? [] : cleanUpFaults(cleanUp)),
  ];
}

function cleanUpFaults(resource: ManagedResource<unknown>): InjectableFault[] {
  const rerunWith = (fault: PodFault) => async (target: FaultTarget) => {
    const undo = await injectResourcePodFault(target, resource, fault);
    await resourceFaults['checkpoint-entry-lost'].inject(target, resource);
    return persistentFault(undo);
  };
  const failJob = async (target: FaultTarget) =>
    persistentFault(await injectResourcePodFault(target, resource, 'fail'));
  const job = describeManagedResource(resource);
  return [
    deletionFault('CleanedUp', 'failed', 'before', `${job} fails`, failJob),
    deletionFault('CleanedUp', 'working', 'after', `${job} reruns and hangs`, rerunWith('hang')),
    deletionFault('CleanedUp', 'failed', 'after', `${job} reruns and fails`, rerunWith('fail')),
  ];
}

function deletionFault(
  step: DeletionStep,
  progress: StepProgress,
  timing: FaultTiming,
  description: string,
  inject: (target: FaultTarget) => Promise<ActiveFault>,
): InjectableFault {
  return { change: { field: 'deletion', step, value: progress }, timing, description, inject };
}

function findCleanUpJob(kind: KindDefinition): ManagedResource<unknown> | undefined {
  return kind.plan.cleanUp?.find((resource) => resource.verb === 'run');
}

/**
 * Returns a fault that blocks deletion. It adds a finalizer to the first existing object in `resources`, and has no
 * effect if none exists.
 */
function finalizerBlocker(resources: readonly ManagedResource<unknown>[]): StepBlocker | undefined {
  if (resources.length === 0) return undefined;
  return {
    progress: 'working',
    inject: async (target) => {
      const resource = resources.find((candidate) => getLiveObject(target, candidate) !== undefined);
      return resource === undefined
        ? () => Promise.resolve()
        : await injectObjectFault(target, resource, 'finalizer-added');
    },
  };
}
