import { expandInstances, type ManagedResource, type ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { hasPodFinished, isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { isPodNodeDown } from './daemon-set.ts';
import { observeResource } from '../../engine/gate.ts';

/**
 * Returns an object that can still use the previous configuration of these workloads, such as an old credential. Pods
 * on unreachable nodes and tolerated faults do not count, because they can last indefinitely.
 */
export function findOutdated<Spec>(
  scope: RenderContext<Spec>,
  workloads: readonly ManagedResource<Spec>[],
): ResourceObservation['involvedObject'] | undefined {
  return findUnfinishedRollout(scope, workloads) ?? findDrainingPod(scope, workloads);
}

export function findUnfinishedRollout<Spec>(scope: RenderContext<Spec>, workloads: readonly ManagedResource<Spec>[]) {
  for (const workload of expandInstances(workloads, scope)) {
    const { health, action, isTolerated, involvedObject } = observeResource(scope, workload);
    if (action !== undefined || (health !== 'ready' && isTolerated !== true)) return involvedObject;
  }
  return undefined;
}

/** Returns a terminating Pod that can still be finishing requests. */
export function findDrainingPod<Spec>(scope: RenderContext<Spec>, workloads: readonly ManagedResource<Spec>[]) {
  const pod = expandInstances(workloads, scope)
    .flatMap(({ id }) => listComponentPods(scope, id))
    .find((each) => isPodTerminating(each) && !hasPodFinished(each) && !isPodNodeDown(scope, each));
  return pod && { kind: 'Pod', name: pod.metadata.name };
}
