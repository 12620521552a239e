import * as z from 'zod';
import type { Authorizer } from './access/access.ts';
import { findVisibleResource } from './access/visibility.ts';
import { type WebContext, listVisibleOfKind, summarizeVisible } from './context.ts';
import { ResourceSummary, isBlockedBy } from '../diagnosis/summary.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { isControlledBy, getOwnedCustomKinds, listDependencyRefs } from '../diagnosis/owned.ts';
import type { ResourceRef } from '../diagnosis/root-cause.ts';

/** The dependency graph of custom resources. Each edge stands for a reference in a spec or for ownership. */
export const DependencyGraph = z.object({
  resources: z.array(
    ResourceSummary.extend({
      depth: z.int().describe('Depth in the dependency graph. 0 means that the kind has no dependencies.'),
    }),
  ),
  edges: z.array(
    z.object({
      from: z.string().describe('Dependent resource, as Kind/namespace/name'),
      to: z.string().describe('Dependency, as Kind/namespace/name'),
      blocking: z.boolean().describe('Whether the dependent resource is currently waiting for the dependency'),
      exists: z.boolean().describe('Whether the dependency exists'),
      owned: z.boolean().describe('Whether the dependent resource created and owns the dependency'),
    }),
  ),
});
export type DependencyGraph = z.infer<typeof DependencyGraph>;

/** Builds the dependency graph of the resources that the user may list, optionally limited to one namespace. */
export function buildDependencyGraph(
  { view }: WebContext,
  authorizer: Authorizer,
  namespace?: string,
): DependencyGraph {
  const depths = new Map<string, number>();
  const depthOf = (kind: string): number => {
    const cached = depths.get(kind);
    if (cached !== undefined) return cached;
    depths.set(kind, 0);
    const definition = view.kinds.find(({ declaration }) => declaration.kind === kind);
    const dependencyKinds = [
      ...Object.values(definition?.plan.dependencies ?? {}).map((dependency) => dependency.kind),
      ...(definition === undefined ? [] : getOwnedCustomKinds(definition)),
    ];
    const depth = Math.max(0, ...dependencyKinds.map((other) => depthOf(other) + 1));
    depths.set(kind, depth);
    return depth;
  };
  const nodes: DependencyGraph['resources'] = [];
  const edges: DependencyGraph['edges'] = [];
  for (const kind of view.kinds) {
    const ownedKinds = getOwnedCustomKinds(kind);
    for (const cr of listVisibleOfKind(view, authorizer, kind, namespace)) {
      const summary = summarizeVisible(view, authorizer, kind, cr);
      nodes.push({ ...summary, depth: depthOf(kind.declaration.kind) });
      const addEdge = (ref: ResourceRef, exists: boolean, owned: boolean): void => {
        if (!authorizer.canView(ref.kind, summary.namespace)) return;
        const to = formatResourceKey({ ...ref, namespace: summary.namespace });
        edges.push({ from: formatResourceKey(summary), to, blocking: isBlockedBy(summary, ref), exists, owned });
      };

      for (const child of ownedKinds.length === 0 ? [] : view.managedResources(kind, cr))
        if (isControlledBy(child, cr) && ownedKinds.includes(child.kind))
          addEdge({ kind: child.kind, name: child.metadata.name }, true, true);

      for (const ref of listDependencyRefs({ kind, cr }))
        addEdge(ref, findVisibleResource(view, authorizer, summary.namespace, ref) !== undefined, false);
    }
  }
  return { resources: nodes, edges };
}
