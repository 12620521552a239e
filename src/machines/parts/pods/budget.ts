import { Builtin } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import { applied } from '../applied.ts';
import { besides, optional } from '../optional.ts';

/**
 * Of several Pods of a workload without data, one at a time may be evicted, and one that does not work always; of a single
 * one there is none: it would only keep a node from being drained. The budget is non-blocking: the resource stays
 * Ready while it is absent.
 */
export function budget<Spec>(part: {
  /** The id of the workload. */
  readonly of: string;
  readonly replicas: (spec: Spec) => number;
  /** They hold what the others need: one that does not work is not to go while another is away. */
  readonly areMembers?: true;
}): Child<Spec> {
  const child = applied<Spec>({
    id: `${part.of}-budget`,
    suffix: part.of,
    type: Builtin.PodDisruptionBudget,
    want: (scope, self) => ({
      object: {
        ...objectFor(scope, self, part.of),
        spec: {
          maxUnavailable: 1,
          unhealthyPodEvictionPolicy: part.areMembers === true ? 'IfHealthyBudget' : 'AlwaysAllow',
          selector: { matchLabels: selectorFor(scope, part.of) },
        },
      },
    }),
  });
  return optional(besides(child), (scope) =>
    part.replicas(scope.cr.spec) > 1
      ? undefined
      : { reason: 'NotNeeded', message: 'A PodDisruptionBudget is not needed for fewer than two replicas' },
  );
}
