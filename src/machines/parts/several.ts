import { Label } from '../engine/annotations.ts';
import type { Child } from '../engine/child.ts';
import { optional } from './optional.ts';

/**
 * One child for each name in the spec, such as one workload for each back end. Who takes a name out takes away what was
 * there for it, but for its data; the others are not touched.
 */
export function forEach<Spec>(part: {
  readonly id: string;
  readonly names: (spec: Spec) => readonly string[];
  /** The child for a name; `id` is to be its own. */
  readonly child: (id: string, name: string) => Child<Spec>;
}): Child<Spec> {
  const prefix = `${part.id}-`;
  const childFor = (name: string): Child<Spec> => part.child(`${prefix}${name}`, name);
  const any = part.child(part.id, '');
  return {
    ...any,
    members: (scope) => {
      const names = part.names(scope.cr.spec);
      const components = scope.lookup
        .labelled(any.type)
        .map(({ metadata }) => metadata.labels?.[Label.component] ?? '');
      const there = components.filter((one) => one.startsWith(prefix)).map((one) => one.slice(prefix.length));
      const left = [...new Set(there)].filter((name) => !names.includes(name)).sort();
      const notWanted = (name: string) => () => ({
        reason: 'NotNeeded',
        message: `'${name}' is no longer needed, because it was removed from the spec`,
      });
      return [...names.map(childFor), ...left.map((name) => optional(childFor(name), notWanted(name)))];
    },
  };
}

/** One child, or instead of it the members of `several`, where the spec asks for a cluster. */
export function oneOrSeveral<Spec>(
  single: Child<Spec>,
  several: Child<Spec>,
  isCluster: (spec: Spec) => boolean,
): Child<Spec> {
  return {
    ...single,
    members: (scope) => (isCluster(scope.cr.spec) ? (several.members?.(scope) ?? []) : [single]),
  };
}
