import type { ManagedResource, ResourceObservation, Report } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import {
  escalatePodFailure,
  findPodFailure,
  findRecentlyCrashedPod,
  findUnreadyPod,
  listWorkloadPods,
  podReadinessTimes,
} from '../pods/pods.ts';
import { failureResult, type Failure } from '../pods/result.ts';
import { omitUndefined } from '../../../kube/object.ts';
import { withReport } from '../refinement.ts';

/** A problem that a check has found. Set `isTransient` if it can clear without user action. */
export interface CheckFailure extends Pick<ResourceObservation, 'reason' | 'message' | 'available'> {
  readonly isTransient?: true;
}

/**
 * Translates the result of a failing check Pod into a status. `id` is the ID of the workload. Returns undefined if
 * no Pod is failing, or if `describe` does not know the result's code.
 */
export function diagnoseCheck<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  describe: (failure: Failure) => CheckFailure | undefined,
  container = id,
): Report | undefined {
  const pods = listWorkloadPods(scope, id);
  const failure = findPodFailure(pods) ?? findRecentlyCrashedPod(scope, pods);
  const pod = pods.find(({ metadata }) => metadata.name === failure?.involvedObject.name);
  const result = failureResult.ofContainer(pod, container);
  const described = result && describe(result);
  if (failure === undefined || described === undefined) return undefined;
  const { isTransient, available, ...problem } = described;
  const { involvedObject, since } = failure;
  const { severity, ...escalation } =
    isTransient === true
      ? escalatePodFailure({ ...problem, involvedObject, since }, scope.now)
      : { severity: 'Failing' as const, stalled: true };
  return { ...problem, involvedObject, ...escalation, impact: omitUndefined({ severity, available }) };
}

/** A new check Pod has this long to pass for the first time. */
const checkGraceMs = 120_000;

/**
 * Wraps the auxiliary workload of a check whose Pod is ready while the service works. The service is unavailable if
 * that Pod keeps running without being ready. A Pod that crashes or is missing proves nothing about the service.
 */
export function asServiceCheck<Spec>(workload: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(workload, (scope, { reason }) => {
    if (reason !== 'Degraded' && reason !== 'NodeRestarted') return undefined;
    const pods = listWorkloadPods(scope, workload.id);
    const uid = findUnreadyPod(pods)?.uid;
    const pod = pods.find(({ metadata }) => uid !== undefined && metadata.uid === uid);
    const downAt = ((pod && podReadinessTimes(pod).since) ?? Infinity) + checkGraceMs;
    return downAt <= scope.now ? { impact: { available: false } } : { requeueAt: downAt };
  });
}
