import { listVisibleComponents } from '../../context.ts';
import { buildDependencyGraph } from '../../dependencies.ts';
import { html, type Html } from '../../../markup/html.ts';
import { formatResourceKey } from '../../../diagnosis/keys.ts';
import { groupOwnedResourcesByStep } from '../../../diagnosis/owned.ts';
import { hasNarrowScreen, renderChart } from '../canvas.ts';
import { renderEmptyState } from '../components.ts';
import { renderTopologyLegend, renderTopologySvg, type TopologyNode } from '../topology.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the services of a control plane and their dependencies, including services that do not exist yet. */
export function renderTopologyTab({ context, authorizer, kind, cr, summary, request }: ResourceTabContext): Html {
  const { view } = context;
  const { namespace } = summary;
  const definitionOf = (name: string) => view.kinds.find(({ declaration }) => declaration.kind === name);
  const owned = listVisibleComponents(view, authorizer, kind, cr);
  const nodes = groupOwnedResourcesByStep(kind, cr, owned, (name) => authorizer.canView(name, namespace))
    .flatMap(({ members }) => members)
    .map((member): TopologyNode => ({ ...member, namespace }));
  if (nodes.length === 0)
    return html`<div class="card">
      ${renderEmptyState('network', 'No services to show', 'This resource has not created any services yet, or you do not have permission to list them.')}
    </div>`;
  // A service that does not exist yet has no spec to read dependencies from. Use the dependencies that its kind
  // declares instead.
  const plannedEdges = nodes
    .filter((node) => node.summary === undefined)
    .flatMap((node) => {
      const kinds = Object.values(definitionOf(node.kind)?.plan.dependencies ?? {}).map(
        (dependency) => dependency.kind,
      );
      return nodes
        .filter((other) => kinds.includes(other.kind))
        .map((other) => ({ from: formatResourceKey(node), to: formatResourceKey(other), blocking: false }));
    });
  const edges = [...buildDependencyGraph(context, authorizer, namespace).edges, ...plannedEdges];
  const readyCount = nodes.filter((node) => node.summary?.health === 'done').length;
  const hint = 'Point at a service to highlight its dependencies. Select it to open its state machine.';
  return renderChart('diagram', 'Topology', renderTopologySvg(context, nodes, edges, hasNarrowScreen(request)), {
    heading: html`<h2>Services <span class="note">${readyCount} of ${nodes.length} Ready</span></h2>`,
    footer: html`<span class="note">${hint}</span>${renderTopologyLegend()}`,
  });
}
