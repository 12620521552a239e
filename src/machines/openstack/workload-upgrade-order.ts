import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { ManagedResource, Observation } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { isOlderVersion } from './downgrade-guard.ts';
import { versionInImageTag } from './releases.ts';
import { workloadImage } from '../resources/rollout.ts';

/** Workloads of one resource that receive a new image at the same time. */
export interface UpgradeStage {
  /** The IDs of the managed resources in this stage. */
  readonly ids: readonly string[];
  /**
   * Returns true if a workload may get its new image without waiting for the other stages. Use it if another stage
   * needs this workload to become ready. Waiting would then keep a broken image in place.
   */
  readonly skipsWait?: (observation: Observation) => boolean;
}

/**
 * Returns a wrapper that makes workloads change their image in the order of `stages`. Apply it to every workload that a
 * stage names. It leaves other resources unchanged.
 *
 * A workload with a pending image change receives no updates at all until the earlier stages are rolled out.
 *
 * @param rollbackOrder The order of the stages when the new image has a lower version than the current one.
 */
export function orderWorkloadUpgrades<Spec>(
  stages: readonly UpgradeStage[],
  rollbackOrder: 'reverse' | 'same',
): (resource: ManagedResource<Spec>) => ManagedResource<Spec> {
  const resources = new Map<string, ManagedResource<Spec>>();
  return (resource) => {
    const index = stages.findIndex(({ ids }) => ids.includes(resource.id));
    if (index === -1) return resource;
    resources.set(resource.id, resource);
    const observe = (scope: RenderContext<Spec>): Observation => {
      const observation = resource.observe(scope);
      const change = pendingChange(scope, resource, observation);
      if (change === undefined || stages[index]?.skipsWait?.(observation) === true) return observation;
      const predecessors =
        change === 'rollback' && rollbackOrder === 'reverse'
          ? stages.slice(index + 1).toReversed()
          : stages.slice(0, index);
      for (const other of predecessors.flatMap(({ ids }) => ids.flatMap((id) => resources.get(id) ?? []))) {
        const otherObservation = other.observe(scope);
        const isRolledOut =
          liveObject(scope, other) === undefined ||
          (otherObservation.completed && otherObservation.health !== 'blocked');
        // Do not wait for the other workload if one of the two upgrades while the other rolls back. This can happen
        // after an interrupted upgrade.
        const isOpposite = (pendingChange(scope, other, otherObservation) ?? change) !== change;
        if (!isRolledOut && !isOpposite)
          return waitingFor(otherObservation, observation, `${resource.type.kind}/${resource.name(scope)}`);
      }
      return observation;
    };
    return { ...resource, observe };
  };
}

/**
 * Returns whether the workload's pending image change is an upgrade or a rollback, or undefined if no change is
 * pending.
 */
function pendingChange<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  { action }: Observation,
): 'upgrade' | 'rollback' | undefined {
  const live = liveObject(scope, resource);
  if (live === undefined || action?.verb !== 'apply' || action.cause !== 'desiredState') return undefined;
  const [current = '', desired = ''] = [live, action.object].map(workloadImage);
  if (isSameImage(desired, current)) return undefined;
  const [from, to] = [current, desired].map(versionInImageTag);
  return from !== undefined && to !== undefined && isOlderVersion(to, from) ? 'rollback' : 'upgrade';
}

function liveObject<Spec>(scope: RenderContext<Spec>, resource: ManagedResource<Spec>): KubeObject | undefined {
  return scope.lookup.get(resource.type, { namespace: scope.namespace, name: resource.name(scope) });
}

/**
 * Postpones a workload's update until another workload has rolled out. The status reports the state of that other
 * workload (`blocker`) as the cause.
 */
function waitingFor(blocker: Observation, { action: _, ...observation }: Observation, name: string): Observation {
  const { reason, involvedObject, stalled = false, warning = false } = blocker;
  const message = `The operator must upgrade another workload before it updates the image of ${name}: ${blocker.message}`;
  return {
    ...observation,
    health: 'progressing',
    completed: false,
    rollingOut: true,
    reason,
    message,
    involvedObject,
    stalled,
    warning,
  };
}
