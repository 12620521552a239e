import { specReplicas } from '../workloads/rollout.ts';
import { refOf, type ResourceType, Builtin, ofType, type KubeObject } from '../../../kube/object.ts';
import type { ResourceObservation, PendingDiagnosis } from '../../engine/managed-resource.ts';
import type { RenderContext, CachedPod } from '../../engine/render-context.ts';
import { isPodReady } from './pods.ts';
import type { OperatorDefinition } from '../../engine/operator-definition.ts';

/**
 * The status to report when admission control rejects a Pod. It is marked as stalled, because an administrator must
 * raise the quota or fix the admission policy.
 */
export const podAdmissionDenied = { reason: 'FailedCreate', stalled: true } as const;

const podCreationRetryMs = 60_000;

/**
 * Makes Kubernetes retry a rejected Pod creation once a minute, by patching an annotation on the workload. Any write
 * triggers an immediate retry. Without one, the workload controllers back off for up to about 15 minutes.
 */
export function retryPodCreation(
  operator: OperatorDefinition,
  type: ResourceType,
  live: KubeObject,
  now: number,
): Pick<ResourceObservation, 'action' | 'requeueAt'> {
  const { annotations = {}, creationTimestamp = '' } = live.metadata;
  const last = Date.parse(annotations[operator.annotations.askedAgain] ?? creationTimestamp);
  // A timestamp in the future must not postpone the retry. The patch overwrites it.
  if (last <= now && now - last < podCreationRetryMs) return { requeueAt: last + podCreationRetryMs };
  const patch = { metadata: { annotations: { [operator.annotations.askedAgain]: new Date(now).toISOString() } } };
  const why = 'changing an annotation on the workload, so that Kubernetes tries again to create the missing Pod';
  return { action: { verb: 'patch', type, ref: refOf(live), patch, why } };
}

/**
 * Diagnoses a workload or Job whose Pods are healthy but too few. The result makes the operator search the Kubernetes
 * Events for a rejected Pod creation. Once a rejection is found, the result includes its message.
 */
export function diagnoseMissingPods<Spec>(
  { operator, lookup, namespace, now }: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  pods: readonly CachedPod[],
):
  | (Pick<ResourceObservation, 'action' | 'requeueAt'> & {
      readonly pendingDiagnosis: PendingDiagnosis;
      readonly denialMessage?: string;
    })
  | undefined {
  const { uid = '' } = live.metadata;
  const desired = ofType(Builtin.DaemonSet, live)?.status?.desiredNumberScheduled ?? specReplicas(live);
  const activePods = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  // Skip the diagnosis if enough Pods exist or one is unready. A controller may wait for an unready Pod before it
  // creates the next one.
  if (activePods.length >= desired || !activePods.every(isPodReady)) return undefined;
  const denialMessage = lookup.diagnosis(uid);
  const createdAt = Date.parse(live.metadata.creationTimestamp ?? '');
  return {
    pendingDiagnosis: { uid, namespace, ...(Number.isNaN(createdAt) ? {} : { createdAt }) },
    ...(denialMessage === undefined ? {} : { denialMessage, ...retryPodCreation(operator, type, live, now) }),
  };
}
