import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { applied } from '../applied.ts';
import { besides, optional } from '../optional.ts';
import type { Walled } from '../spec.ts';

/**
 * Closes the ports of a resource's Pods to all who have no business there, where it asks for that. Policies add up: who
 * brings Pods of his own lets them in by one of his own.
 */
export function ingressPolicy<Spec extends Walled>(): Child<Spec> {
  const child = applied<Spec>({
    id: 'network-policy',
    suffix: '',
    type: Builtin.NetworkPolicy,
    want: (scope, self) => ({
      object: {
        ...objectFor(scope, self, self.id),
        spec: { podSelector: own(scope), policyTypes: ['Ingress'], ingress: rulesFor(scope) },
      },
    }),
  });
  return optional(besides(child), ({ cr }) =>
    cr.spec.networkPolicy === undefined ? { reason: 'NotNeeded', message: 'spec.networkPolicy is not set' } : undefined,
  );
}

function own({ kind, name }: Pick<Scope<unknown>, 'kind' | 'name'>) {
  return { matchLabels: { [Label.name]: kind.toLowerCase(), [Label.instance]: name } };
}

function rulesFor<Spec extends Walled>(scope: Scope<Spec>): readonly object[] {
  const { anybody, users, others = {}, nodes, kinds } = scope.reached;
  const ranges = scope.cr.spec.networkPolicy?.nodeCIDRs ?? [];
  return [
    { from: [{ podSelector: own(scope) }] },
    ...rule(users, kinds.length === 0 ? [] : [podsOf(kinds)]),
    ...Object.entries(others).flatMap(([kind, ports]) => rule(ports, [podsOf([kind])])),
    ...rule(
      nodes,
      ranges.map((cidr) => ({ ipBlock: { cidr } })),
    ),
    ...rule(anybody),
  ];
}

function podsOf(kinds: readonly string[]): object {
  const values = kinds.map((kind) => kind.toLowerCase()).toSorted();
  return { podSelector: { matchExpressions: [{ key: Label.name, operator: 'In', values }] } };
}

/** Without `from` it lets in whoever it is; an empty one would do the same. */
function rule(numbers: readonly number[] = [], from?: readonly object[]): readonly object[] {
  if (numbers.length === 0 || from?.length === 0) return [];
  return [{ ...(from === undefined ? {} : { from }), ports: numbers.map((port) => ({ protocol: 'TCP', port })) }];
}
