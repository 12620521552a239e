import type { RenderContext } from '../../engine/render-context.ts';
import type { ManagedResource, FileTemplates } from '../../engine/managed-resource.ts';
import { withOptimisticLock } from '../../resources/optimistic-lock.ts';
import { optionalResource, type DisabledReason } from '../../resources/optional-resource.ts';
import { formatMemberCount } from '../../resources/clustering/cluster-members.ts';
import { planMembership, type QuorumCluster } from '../../resources/clustering/membership.ts';
import { configSecret } from '../config/config-secret.ts';

/**
 * Declares a Secret that holds the desired number of Pods in a server cluster. The Pods reread the mounted file at run
 * time, so scaling does not restart them.
 */
export function memberCountSecret<Spec>(options: {
  readonly id: string;
  /** The StatefulSet that runs the cluster's Pods. */
  readonly statefulSet: QuorumCluster<Spec>;
  /** The reason and message to report if clustering is disabled. */
  readonly whenStandalone: DisabledReason;
  /** Returns additional files for the Secret. The cluster's Pods read them at run time, without a restart. */
  readonly files?: (scope: RenderContext<Spec>) => FileTemplates;
}): ManagedResource<Spec> {
  const { id, statefulSet, whenStandalone, files } = options;
  return optionalResource(
    withOptimisticLock(
      configSecret<Spec>({
        id,
        files: (scope) => ({
          count: [formatMemberCount(planMembership(scope, statefulSet).memberCount())],
          ...files?.(scope),
        }),
      }),
    ),
    (scope) => (statefulSet.isClustered(scope.cr.spec) ? undefined : whenStandalone),
  );
}
