import type { RenderContext } from '../engine/render-context.ts';
import type { ManagedResource, FileTemplates } from '../engine/managed-resource.ts';
import { optionalResource, type DisabledReason } from '../resources/optional-resource.ts';
import { formatMemberCount } from '../resources/cluster-members.ts';
import { memberCountToPublish } from '../resources/stateful-set.ts';
import { configSecret } from './config-secret.ts';

/**
 * Declares a Secret that holds the desired number of Pods in a server cluster. The Pods reread the mounted file at run
 * time, so scaling does not restart them.
 */
export function memberCountSecret<Spec>(options: {
  readonly id: string;
  /** The StatefulSet that runs the cluster's Pods. */
  readonly statefulSet: Parameters<typeof memberCountToPublish<Spec>>[1];
  readonly isClustered: (spec: Spec) => boolean;
  /** The reason and message to report if clustering is disabled. */
  readonly whenStandalone: DisabledReason;
  /** Returns additional files for the Secret. The cluster's Pods read them at run time, without a restart. */
  readonly files?: (scope: RenderContext<Spec>) => FileTemplates;
}): ManagedResource<Spec> {
  const { id, statefulSet, isClustered, whenStandalone, files } = options;
  return optionalResource(
    configSecret<Spec>({
      id,
      files: (scope) => ({ count: [formatMemberCount(memberCountToPublish(scope, statefulSet))], ...files?.(scope) }),
    }),
    (scope) => (isClustered(scope.cr.spec) ? undefined : whenStandalone),
  );
}
