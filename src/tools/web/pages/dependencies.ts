import type { Authorizer } from '../access/access.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { buildDependencyGraph, type DependencyGraph } from '../dependencies.ts';
import { html, type Html } from '../../markup/html.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { parseResourceKey } from '../../diagnosis/keys.ts';
import type { WebPage } from './page.ts';
import { renderChart } from './canvas.ts';
import { renderEmptyState, renderHtmlTable, renderPageHeader, withQuery } from './components.ts';
import { renderTopologyLegend, renderTopologySvg } from './topology.ts';

/** The maximum number of resources in the dependency graph. A larger graph is unreadable. */
const maxGraphNodes = 60;
const maxListedNamespaces = 250;

type DependencyEdge = DependencyGraph['edges'][number];

/** Renders the list of namespaces, sorted by how many unready resources each one has. */
function renderNamespacePicker(all: readonly ResourceSummary[]): WebPage {
  const namespaces = [...Map.groupBy(all, ({ namespace }) => namespace)]
    .map(([name, members]) => ({
      name,
      count: members.length,
      unreadyCount: members.filter(({ health }) => health !== 'done').length,
    }))
    .sort((a, b) => b.unreadyCount - a.unreadyCount || (a.name < b.name ? -1 : 1));
  const rows = namespaces
    .slice(0, maxListedNamespaces)
    .map(({ name, count, unreadyCount }) => [
      html`<a href="${withQuery('/dependencies', { namespace: name })}">${name}</a>`,
      count,
      unreadyCount,
    ]);
  const body = html`${renderPageHeader('Dependencies', `The graph cannot show all ${all.length} resources. Select a namespace.`)}
    <div class="card">
      ${renderHtmlTable(['Namespace', 'Resources', 'Not Ready'], rows, { id: 'namespaces', filter: true })}
    </div>`;
  return { title: 'Dependencies', path: '/dependencies', body };
}

/** Renders one dependency graph per namespace and highlights the dependencies that a resource is waiting for. */
export function renderDependenciesPage(
  context: WebContext,
  authorizer: Authorizer,
  namespace: string | undefined,
  isNarrow: boolean,
): WebPage {
  const all = listVisibleSummaries(context, authorizer, { namespace });
  if (all.length > maxGraphNodes && namespace === undefined) return renderNamespacePicker(all);
  const { resources: found, edges } = buildDependencyGraph(context, authorizer, namespace);
  // If the graph has too many resources, drop the Ready ones first. Keep the rest in their original order, so that a
  // resource does not move in the graph when its health changes.
  const kept = new Set(
    found.toSorted((a, b) => Number(a.health === 'done') - Number(b.health === 'done')).slice(0, maxGraphNodes),
  );
  const shownResources = found.filter((resource) => kept.has(resource));
  const body = html`${renderPageHeader('Dependencies', 'Each arrow points from a resource to one of its dependencies. Select a resource to open it.')}
  ${shownResources.length === 0 && html`<div class="card">${renderEmptyState('network', 'No resources found', 'The graph appears when you create a custom resource.')}</div>`}
  ${found.length > maxGraphNodes && html`<p class="callout">Showing ${maxGraphNodes} of ${found.length} resources, starting with those that are not Ready. <a href="${withQuery('/resources', { namespace })}">View all</a></p>`}
  ${[...Map.groupBy(shownResources, (resource) => resource.namespace)].map(([name, members]) => renderNamespace(context, name, members, edges, isNarrow))}`;
  return { title: 'Dependencies', path: '/dependencies', streamQuery: withQuery('', { namespace }), body };
}

function renderNamespace(
  context: WebContext,
  namespace: string,
  members: readonly ResourceSummary[],
  allEdges: readonly DependencyEdge[],
  isNarrow: boolean,
): Html {
  const edges = allEdges
    .filter(({ from }) => parseResourceKey(from).namespace === namespace)
    .map((edge) => ({ ...edge, blocking: edge.blocking || !edge.exists }));
  const missing = new Set(edges.filter(({ exists }) => !exists).map(({ to }) => to));
  const nodes = [
    ...members.map((summary) => ({ ...summary, summary })),
    ...[...missing].slice(0, maxGraphNodes).map(parseResourceKey),
  ];
  const svg = renderTopologySvg(context, nodes, edges, isNarrow);
  return renderChart(`dependencies-${namespace}`, namespace, svg, { footer: renderTopologyLegend() });
}
