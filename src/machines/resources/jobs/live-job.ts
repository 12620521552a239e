/** Reads a Job and its Pods from the cache, regardless of its inputs. */

import type { V1JobCondition } from '@kubernetes/client-node';
import { isOwned, buildManagedObject } from '../../engine/ownership.ts';
import { parseJobInputs, type JobInputs } from '../../engine/checkpoint.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { getBySuffix, type CachedPod, type CachedJob, type RenderContext } from '../../engine/render-context.ts';
import { hasPodFinished, hasPodSucceeded, isPodOwnedByJob } from '../pods/pods.ts';
import { Builtin, type Wire } from '../../../kube/object.ts';

/** Returns the cached Job named `<custom resource name>-<id>`, regardless of its owner. */
export function getLiveJob<Spec>(scope: RenderContext<Spec>, id: string): CachedJob | undefined {
  return getBySuffix(scope, Builtin.Job, id);
}

export function conditionOf(live: CachedJob, type: string): Wire<V1JobCondition> | undefined {
  const { conditions = [] } = live.status ?? {};
  return conditions.find((entry) => entry.type === type && entry.status === 'True');
}

/** Returns true if the Job has the `Complete` or the `Failed` condition. */
export function isJobFinished(live: CachedJob): boolean {
  return conditionOf(live, 'Complete') !== undefined || conditionOf(live, 'Failed') !== undefined;
}

/**
 * Returns true if the Job's Pod has succeeded and no other Pod is running. This detects success about one second before
 * the Job status does, because the Job controller batches Pod updates.
 */
export function hasJobPodSucceeded(live: CachedJob, pods: readonly CachedPod[]): boolean {
  return pods.every(hasPodFinished) && pods.some((pod) => isPodOwnedByJob(pod, live) && hasPodSucceeded(pod));
}

/** Returns the inputs with which a Job was created. */
export function readJobInputs(
  { operator }: RenderContext<unknown>,
  live: CachedJob | undefined,
): JobInputs | undefined {
  return parseJobInputs(live?.metadata.annotations?.[operator.annotations.key]);
}

/** Returns true if the custom resource owns the Job. */
export function isJobOwned<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  live: CachedJob,
): boolean {
  return isOwned(scope.operator, live, buildManagedObject(scope, resource, resource.id));
}

/**
 * Returns the parts of a Job that affect reconciliation: its metadata and its `Complete`, `Failed` and `Suspended`
 * conditions. Changes to Pod counts and interim conditions do not change the result.
 */
export function jobFingerprint({ metadata, ...job }: CachedJob): unknown {
  const { conditions = [] } = job.status ?? {};
  const relevantConditions = conditions.filter(
    ({ type }) => type === 'Complete' || type === 'Failed' || type === 'Suspended',
  );
  return [{ ...metadata, resourceVersion: '' }, relevantConditions];
}
