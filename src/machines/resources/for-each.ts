import { Label } from '../engine/annotations.ts';
import type { ManagedResource, ResourceObservation } from '../engine/managed-resource.ts';
import { optionalResource } from './optional-resource.ts';
import { cachedPerContext, type RenderContext } from '../engine/render-context.ts';
import { observeResource } from '../engine/gate.ts';

/**
 * Declares one Kubernetes object per name in the spec, such as one workload per storage back end. Removing a name
 * deletes its object, unless the object holds data.
 */
export function resourcePerName<Spec>(options: {
  readonly id: string;
  readonly names: (spec: Spec, scope: RenderContext<Spec>) => readonly string[];
  /** Returns the managed resource for one name. The resource must use the given `id`. */
  readonly resourceFor: (id: string, name: string) => ManagedResource<Spec>;
  /** Why an object is deleted, if the names do not come from the spec. */
  readonly removalMessage?: string;
}): ManagedResource<Spec> {
  const prefix = `${options.id}-`;
  // Each resource keeps its identity, and with it its cached results, when other names come and go.
  const resourceForName = cachedPerContext((_: RenderContext<Spec>, name: string) =>
    options.resourceFor(`${prefix}${name}`, name),
  );
  const template = options.resourceFor(options.id, '');
  return {
    ...template,
    instances: (scope) => {
      const names = options.names(scope.cr.spec, scope);
      const components = scope.lookup
        .listLabeled(template.type)
        .map(({ metadata }) => metadata.labels?.[Label.component] ?? '');
      const existing = components
        .filter((component) => component.startsWith(prefix))
        .map((component) => component.slice(prefix.length));
      const desired = new Set(names);
      const removed = [...new Set(existing.filter((name) => !desired.has(name)))].sort();
      const removedReason = (name: string) => () =>
        options.removalMessage ??
        `The entry '${name}' was removed from the spec of ${scope.kind}/${scope.name}, so its ${template.type.kind} is no longer needed`;
      return [
        ...names.map((name) => resourceForName(scope, name)),
        ...removed.map((name) => optionalResource(resourceForName(scope, name), removedReason(name))),
      ];
    },
  };
}

/** Declares several objects. A resource that waits for the result observes the one that is furthest from done. */
export function withInstances<Spec>(
  template: ManagedResource<Spec>,
  instances: (scope: RenderContext<Spec>) => readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>) =>
    instances(scope)
      .map((instance) => observeResource(scope, instance))
      .reduce((worst, each) => (distanceFromDone(each) > distanceFromDone(worst) ? each : worst));
  return { ...template, instances, observe };
}

function distanceFromDone({ completed, health, action, isUnneeded }: ResourceObservation): number {
  return [isUnneeded !== true, action !== undefined, health !== 'ready', !completed].lastIndexOf(true);
}

/**
 * Applies `wrap` to a managed resource. If the resource stands for several objects (see `ManagedResource.instances`),
 * also applies `wrap` to the resource of each object.
 */
export function wrapWithInstances<Spec>(
  resource: ManagedResource<Spec>,
  wrap: (resource: ManagedResource<Spec>) => ManagedResource<Spec>,
): ManagedResource<Spec> {
  const { instances } = resource;
  const wrapOnce = cachedPerContext((_: RenderContext<Spec>, instance: ManagedResource<Spec>) => wrap(instance));
  return {
    ...wrap(resource),
    ...(instances && { instances: (scope) => instances(scope).map((instance) => wrapOnce(scope, instance)) }),
  };
}

/**
 * Returns a resource that switches between two layouts. It manages `clustered` if the spec enables clustering, and
 * `single` if not.
 */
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
