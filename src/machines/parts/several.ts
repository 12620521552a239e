import { Label } from '../engine/annotations.ts';
import type { ManagedResource } from '../engine/child.ts';
import { optionalResource } from './optional.ts';

/**
 * One child for each name in the spec, such as one workload for each back end. Who takes a name out takes away what was
 * there for it, but for its data; the others are not touched.
 */
export function resourcePerName<Spec>(options: {
  readonly id: string;
  readonly names: (spec: Spec) => readonly string[];
  /** The child for a name; `id` is to be its own. */
  readonly resourceFor: (id: string, name: string) => ManagedResource<Spec>;
}): ManagedResource<Spec> {
  const prefix = `${options.id}-`;
  const resourceForName = (name: string): ManagedResource<Spec> => options.resourceFor(`${prefix}${name}`, name);
  const template = options.resourceFor(options.id, '');
  return {
    ...template,
    instances: (scope) => {
      const names = options.names(scope.cr.spec);
      const components = scope.lookup
        .listLabeled(template.type)
        .map(({ metadata }) => metadata.labels?.[Label.component] ?? '');
      const existing = components
        .filter((component) => component.startsWith(prefix))
        .map((component) => component.slice(prefix.length));
      const removed = [...new Set(existing)].filter((name) => !names.includes(name)).sort();
      const removedReason = (name: string) => () => ({
        reason: 'NotNeeded',
        message: `'${name}' is no longer needed, because it was removed from the spec`,
      });
      return [
        ...names.map(resourceForName),
        ...removed.map((name) => optionalResource(resourceForName(name), removedReason(name))),
      ];
    },
  };
}

/** One child, or instead of it the members of `several`, where the spec asks for a cluster. */
export function singleOrClusteredResource<Spec>(
  single: ManagedResource<Spec>,
  clustered: ManagedResource<Spec>,
  isCluster: (spec: Spec) => boolean,
): ManagedResource<Spec> {
  return {
    ...single,
    instances: (scope) => (isCluster(scope.cr.spec) ? (clustered.instances?.(scope) ?? []) : [single]),
  };
}
