import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/child.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import { serverSideAppliedResource } from '../applied.ts';
import { nonBlockingResource, optionalResource } from '../optional.ts';

/**
 * Of several Pods of a workload without data, one at a time may be evicted, and one that does not work always; of a single
 * one there is none: it would only keep a node from being drained. The budget is non-blocking: the resource stays
 * Ready while it is absent.
 */
export function podDisruptionBudget<Spec>(options: {
  /** The id of the workload. */
  readonly workloadId: string;
  readonly replicas: (spec: Spec) => number;
  /** They hold what the others need: one that does not work is not to go while another is away. */
  readonly isQuorumCluster?: true;
}): ManagedResource<Spec> {
  const resource = serverSideAppliedResource<Spec>({
    id: `${options.workloadId}-budget`,
    suffix: options.workloadId,
    type: Builtin.PodDisruptionBudget,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, options.workloadId),
        spec: {
          maxUnavailable: 1,
          unhealthyPodEvictionPolicy: options.isQuorumCluster === true ? 'IfHealthyBudget' : 'AlwaysAllow',
          selector: { matchLabels: selectorLabels(scope, options.workloadId) },
        },
      },
    }),
  });
  return optionalResource(nonBlockingResource(resource), (scope) =>
    options.replicas(scope.cr.spec) > 1
      ? undefined
      : { reason: 'NotNeeded', message: 'A PodDisruptionBudget is not needed for fewer than two replicas' },
  );
}
