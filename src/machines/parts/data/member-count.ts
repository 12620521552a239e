import type { Scope } from '../../engine/scope.ts';
import type { Child, Files } from '../../engine/child.ts';
import { optional, type NotWanted } from '../optional.ts';
import { countText } from '../pods/members.ts';
import { membersIn } from '../pods/stateful-set.ts';
import { configFiles } from './config.ts';

/** How many are to be members of a cluster, which each reads by itself: another number restarts nobody. */
export function memberCount<Spec>(part: {
  readonly id: string;
  /** The StatefulSet whose Pods they are. */
  readonly of: Parameters<typeof membersIn<Spec>>[1];
  readonly isCluster: (spec: Spec) => boolean;
  /** Why there is none, where there is no cluster. */
  readonly alone: NotWanted;
  /** Other files that the members read while they run. */
  readonly files?: (scope: Scope<Spec>) => Files;
}): Child<Spec> {
  const { id, of, isCluster, alone, files } = part;
  return optional(
    configFiles<Spec>({ id, files: (scope) => ({ count: [countText(membersIn(scope, of))], ...files?.(scope) }) }),
    (scope) => (isCluster(scope.cr.spec) ? undefined : alone),
  );
}
