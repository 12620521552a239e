import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import {
  escalatePodFailure,
  findPodFailure,
  findRecentlyCrashedPod,
  findUnreadyPod,
  listWorkloadPods,
  podReadinessTimes,
} from '../pods/pods.ts';

/** A problem that a check has found. Set `isTransient` if it can clear without user action. */
export interface CheckFailure extends Pick<ResourceObservation, 'reason' | 'message' | 'available'> {
  readonly isTransient?: true;
}

/**
 * Translates the exit code of a failing check Pod into a status. `id` is the ID of the workload and the name of its
 * container. Returns undefined if no Pod is failing, or if `describe` does not know the exit code.
 */
export function diagnoseExitCode<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  describe: (exitCode: number) => CheckFailure | undefined,
): Partial<ResourceObservation> | undefined {
  const pods = listWorkloadPods(scope, id);
  const failure = findPodFailure(pods) ?? findRecentlyCrashedPod(scope, pods);
  const pod = pods.find(({ metadata }) => metadata.name === failure?.involvedObject.name);
  const { state, lastState } = pod?.status?.containerStatuses?.find(({ name }) => name === id) ?? {};
  const described = describe((state?.terminated ?? lastState?.terminated)?.exitCode ?? 0);
  if (failure === undefined || described === undefined) return undefined;
  const { isTransient, ...problem } = described;
  const { involvedObject, since } = failure;
  const severity =
    isTransient === true
      ? escalatePodFailure({ ...problem, involvedObject, since }, scope.now)
      : { warning: true, stalled: true };
  return { ...problem, involvedObject, ...severity };
}

/** A new check Pod has this long to pass for the first time. */
const checkGraceMs = 120_000;

/**
 * Wraps the auxiliary workload of a check whose Pod is ready while the service works. The service is unavailable if
 * that Pod keeps running without being ready. A Pod that crashes or is missing proves nothing about the service.
 */
export function asServiceCheck<Spec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  return {
    ...workload,
    observe: (scope) => {
      const observation = workload.observe(scope);
      if (observation.reason !== 'Degraded') return observation;
      const pods = listWorkloadPods(scope, workload.id);
      const uid = findUnreadyPod(pods)?.uid;
      const pod = pods.find(({ metadata }) => uid !== undefined && metadata.uid === uid);
      const downAt = ((pod && podReadinessTimes(pod).since) ?? Infinity) + checkGraceMs;
      if (downAt <= scope.now) return { ...observation, available: false };
      return downAt < (observation.requeueAt ?? Infinity) ? { ...observation, requeueAt: downAt } : observation;
    },
  };
}
