/**
 * Compares the images that a workload runs with its desired image. These functions render no manifests, so they are
 * cheap enough for workflow guards.
 */

import { isSameImage } from '../../../kube/difference.ts';
import { Builtin, type WithPodTemplate } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { getLiveObject, type RenderContext } from '../../engine/render-context.ts';
import { listWorkloadPods } from '../../resources/pods/pods.ts';
import { workloadImage } from '../../resources/workloads/rollout.ts';
import { isOlderVersion } from './downgrade-guard.ts';
import { imageTag, versionInImageTag } from './releases.ts';
import { observeResource } from '../../engine/gate.ts';

/** Returns the cached Deployment, StatefulSet or DaemonSet of a managed resource. */
export function getLiveWorkload<Spec>(
  scope: RenderContext<Spec>,
  workload: ManagedResource<Spec>,
): WithPodTemplate | undefined {
  return getLiveObject(scope, workload);
}

/**
 * Returns true if the workload has completed a rollout of its desired image. A later Pod restart does not change the
 * result. A missing DaemonSet or StatefulSet counts as rolled out, because it may be disabled. A missing Deployment
 * counts as rolled out only if the spec does not need it.
 */
export function isRolledOut<Spec>(scope: RenderContext<Spec>, workload: ManagedResource<Spec>): boolean {
  const live = getLiveWorkload(scope, workload);
  if (live === undefined)
    return workload.type !== Builtin.Deployment || observeResource(scope, workload).isUnneeded === true;
  const desired = workload.desiredImage?.(scope) ?? '';
  return scope.checkpoint.completed[workload.id] === desired && isSameImage(desired, workloadImage(live));
}

/** Returns true from the moment that the desired image changes until the rollout of that image is complete. */
export function runsOtherImage<Spec>(scope: RenderContext<Spec>, workload: ManagedResource<Spec>): boolean {
  return listOtherImages(scope, workload).length > 0;
}

/** Returns true if the workload may still run an image with a higher version than its desired image. */
export function runsNewerImage<Spec>(scope: RenderContext<Spec>, workload: ManagedResource<Spec>): boolean {
  return listOtherImages(scope, workload).some((image) => {
    const [desired, other] = [workload.desiredImage?.(scope) ?? '', image].map(versionInImageTag);
    return isOlderVersion(desired, other);
  });
}

/**
 * Returns the images other than the desired one that the workload may still run. They come from the checkpoint, which
 * records the image of the last completed rollout, and from the live Pod template and Pods. The live objects matter
 * after an interrupted rollout or a lost status. Their images are compared by tag only, because an admission policy can
 * rewrite the registry or add a digest.
 */
export function listOtherImages<Spec>(scope: RenderContext<Spec>, workload: ManagedResource<Spec>): string[] {
  const live = getLiveWorkload(scope, workload);
  if (live === undefined) return [];
  const desired = workload.desiredImage?.(scope) ?? '';
  const completed = scope.checkpoint.completed[workload.id];
  const { name, image: template } = live.spec?.template?.spec?.containers?.[0] ?? {};
  if (completed === desired && template === desired) return [];
  const podImages = (completed === desired ? [] : listWorkloadPods(scope, workload.id, live)).map(
    ({ status }) => status?.containerStatuses?.find((container) => container.name === name)?.image,
  );
  const otherTags = [template, ...podImages]
    .filter((image) => image !== undefined)
    // A container runtime can report an image ID instead of a name. An ID has no tag to compare.
    .filter((image) => !image.startsWith('sha256:') && imageTag(image) !== imageTag(desired));
  return completed === undefined || completed === desired ? otherTags : [completed, ...otherTags];
}
