import type { RenderContext } from '../../engine/scope.ts';
import type { ManagedResource, FileTemplates } from '../../engine/child.ts';
import { optionalResource, type DisabledReason } from '../optional.ts';
import { formatMemberCount } from '../pods/members.ts';
import { memberCountToPublish } from '../pods/stateful-set.ts';
import { configSecret } from './config.ts';

/** How many are to be members of a cluster, which each reads by itself: another number restarts nobody. */
export function memberCountSecret<Spec>(options: {
  readonly id: string;
  /** The StatefulSet whose Pods they are. */
  readonly statefulSet: Parameters<typeof memberCountToPublish<Spec>>[1];
  readonly isClustered: (spec: Spec) => boolean;
  /** Why there is none, where there is no cluster. */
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
