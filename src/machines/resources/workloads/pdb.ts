import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { nonBlockingResource, optionalResource } from '../optional-resource.ts';

/**
 * Declares a PodDisruptionBudget that allows one eviction at a time. Unhealthy Pods of a stateless workload can always
 * be evicted. A single replica gets no budget, because it would only obstruct node drains. The budget is non-blocking:
 * the custom resource stays Ready while it is absent.
 */
export function podDisruptionBudget<Spec>(options: {
  readonly workloadId: string;
  readonly replicas: (spec: Spec) => number;
  /**
   * Set if the Pods are members of a quorum. An unhealthy member then cannot be evicted while another member is down.
   */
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
  const message = 'The operator creates no PodDisruptionBudget for a workload with fewer than two replicas';
  return optionalResource(nonBlockingResource(resource), (scope) =>
    options.replicas(scope.cr.spec) > 1 ? undefined : message,
  );
}
