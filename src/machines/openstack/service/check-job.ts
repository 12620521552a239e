import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { listComponentPods } from '../../resources/pods/pods.ts';
import { pollForOverride } from '../../resources/workloads/change-checks.ts';
import { withoutAction, observeResource } from '../../engine/gate.ts';

/** The exit code with which a check rejects a field of the spec. */
export const rejectionExitCode = 65;

/**
 * Reports `reason` if a check Job has rejected `field` with a termination message that starts with `prefix`. The Job
 * then runs again only on request or after its inputs change, because an automatic retry would fail in the same way.
 */
export function withRejection<Spec>(
  job: ManagedResource<Spec>,
  { field, reason, prefix }: { readonly field: string; readonly reason: string; readonly prefix: string },
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const observation = observeResource(scope, job);
    if (observation.reason !== 'JobFailed') return observation;
    const exit = listComponentPods(scope, job.id)
      .flatMap(({ status }) => status?.containerStatuses ?? [])
      .find(({ name }) => name === job.id)?.state?.terminated;
    // Keep the normal retry unless the termination message names the problem. The operator hides the message of a Pod
    // that started before a Secret changed (ADR 5), and a retry produces a message that it can show.
    if (exit?.exitCode !== rejectionExitCode || exit.message?.startsWith(prefix) !== true) return observation;
    const { requeueAt: _, ...rejected } =
      scope.pendingRequest('retry') === undefined ? withoutAction(observation) : observation;
    const message = `${field} is invalid, so the operator does not update the Pods: ${exit.message.trim()}`;
    return { ...rejected, reason, message, stalled: true, ...pollForOverride(scope) };
  };
  return { ...job, observe };
}
