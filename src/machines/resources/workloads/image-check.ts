import { isSameImage } from '../../../kube/difference.ts';
import { Builtin } from '../../../kube/object.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import { withHold } from '../../engine/holds.ts';
import { unneeded, type ManagedResource } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { jobResource } from '../jobs/job.ts';
import { optionalResource } from '../optional-resource.ts';
import { minimalResourceRequests, type PodScheduling } from '../pods/pod-spec.ts';
import { isCheckSkipped, reportHeldChange } from './change-checks.ts';
import { specReplicas, workloadImage } from './rollout.ts';

const pullFailures = new Set(['ErrImagePull', 'ImagePullBackOff', 'InvalidImageName']);
const cordonToleration = { key: 'node.kubernetes.io/unschedulable', operator: 'Exists', effect: 'NoSchedule' } as const;
const nobodyUid = 65_534;

/**
 * Returns the StatefulSet and a Job that starts its new image first, because a StatefulSet stops a Pod before it pulls
 * the image of the replacement. The Job exists only while a change of the image is pending.
 */
export function withImageCheck<Spec extends PodScheduling>(
  statefulSet: ManagedResource<Spec>,
  id = 'image-check',
): ManagedResource<Spec>[] {
  const image = (scope: RenderContext<Spec>): string => statefulSet.desiredImage?.(scope) ?? '';
  const job = jobResource<Spec>({
    id,
    inputs: (scope) => ({ image: image(scope) }),
    container: (scope) => {
      const { resources: _, tolerations = [], ...scheduling } = scope.cr.spec;
      return {
        name: id,
        image: image(scope),
        user: nobodyUid,
        command: ['sleep', '0'],
        mounts: [],
        requests: minimalResourceRequests,
        scheduling: { ...scheduling, tolerations: [...tolerations, cordonToleration] },
      };
    },
  });
  const isNeeded = cachedPerContext((scope: RenderContext<Spec>): boolean => {
    const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: statefulSet.name(scope) });
    if (live === undefined || isSameImage(image(scope), workloadImage(live))) return false;
    // Returning to the image of the last rollout is a revert or a repair of drift.
    if (scope.checkpoint.completed[statefulSet.id] === image(scope)) return false;
    if (!isProvisioned(scope.checkpoint, scope.cr) || isCheckSkipped(scope, 'image')) return false;
    const { health, changeHold } = statefulSet.observe(scope);
    if (health === 'blocked' || changeHold?.stalled === true) return false;
    // A new image may repair an unready Pod, unless it is already known that the image cannot be pulled.
    const isHealthy = (live.status?.readyReplicas ?? 0) >= Math.max(1, specReplicas(live));
    return isHealthy || pullFailures.has(job.observe(scope).reason);
  });
  const held = withHold(statefulSet, ({ scope, action }) => {
    if (action.type !== Builtin.StatefulSet || !isNeeded(scope)) return undefined;
    const { completed, reason, message, involvedObject } = job.observe(scope);
    if (completed) return undefined;
    if (pullFailures.has(reason)) return { ...reportHeldChange(scope, 'image', 'image', message), involvedObject };
    const waiting = `StatefulSet/${statefulSet.name(scope)} is waiting for Job/${job.name(scope)} to pull the new image`;
    return { health: 'progressing', reason: 'Waiting', message: waiting, requeueAt: scope.now + 15_000 };
  });
  const noChange = { ...unneeded, message: 'No new image needs to be checked' };
  return [held, optionalResource(job, (scope) => (isNeeded(scope) ? undefined : noChange))];
}
