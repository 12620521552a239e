import type { Observation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { escalatePodFailure, findPodFailure, findRecentlyCrashedPod, listWorkloadPods } from '../pods/pods.ts';

/** A problem that a check has found. Set `isTransient` if it can clear without user action. */
export interface CheckFailure extends Pick<Observation, 'reason' | 'message'> {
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
): Partial<Observation> | undefined {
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
