import type { RenderContext } from '../engine/render-context.ts';
import type { ManagedResource, FileTemplates } from '../engine/managed-resource.ts';
import { optionalResource, type DisabledReason } from '../resources/optional-resource.ts';
import { formatMemberCount } from '../resources/cluster-members.ts';
import { memberCountToPublish } from '../resources/stateful-set.ts';
import { configSecret } from './config-secret.ts';

/**
 * Declares a Secret with the desired number of cluster members. The members read the mounted file while they run, so
 * scaling does not restart them.
 */
export function memberCountSecret<Spec>(options: {
  readonly id: string;
  /** The StatefulSet that runs the members. */
  readonly statefulSet: Parameters<typeof memberCountToPublish<Spec>>[1];
  readonly isClustered: (spec: Spec) => boolean;
  /** The reason and message to report if clustering is disabled. */
  readonly whenStandalone: DisabledReason;
  /** Other files that the members read while they run. */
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
