import type { Authorizer } from '../access/access.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { buildDependencyGraph, type DependencyGraph } from '../dependencies.ts';
import { healthIconPaths } from '../diagram/icons.ts';
import { layoutDependencyGraph, removeTransitiveEdges, type RoutedDependencyEdge } from '../diagram/layered-layout.ts';
import { html, type Html } from '../html.ts';
import type { ResourceSummary } from '../summary.ts';
import { formatResourceKey, parseResourceKey } from '../keys.ts';
import { healthLabels } from '../health.ts';
import type { WebPage } from './page.ts';
import { resourcePagePath } from './components.ts';

/** The maximum number of resources in the dependency graph. A larger graph is unreadable. */
const maxGraphNodes = 150;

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
  const body = html`<h1>Dependencies</h1>
    <p>The graph cannot show all ${all.length} resources. Select a namespace:</p>
    <ul>
      ${namespaces.slice(0, 300).map(({ name, count, unreadyCount }) => html`<li><a href="/dependencies?namespace=${name}">${name}</a>: ${count}${unreadyCount === 0 ? ', all Ready' : `, ${unreadyCount} not Ready`}</li>`)}
    </ul>`;
  return { title: 'Dependencies', path: '/dependencies', body };
}

/** Renders one dependency graph per namespace and highlights the dependencies that a resource is waiting for. */
export function renderDependenciesPage(
  context: WebContext,
  authorizer: Authorizer,
  namespace: string | undefined,
): WebPage {
  const all = listVisibleSummaries(context, authorizer, namespace === undefined ? {} : { namespace });
  if (all.length > maxGraphNodes && namespace === undefined) return renderNamespacePicker(all);
  const { resources: found, edges } = buildDependencyGraph(context, authorizer, namespace);
  // Put unready resources first, so that the `maxGraphNodes` limit drops Ready resources before them.
  const shownResources = [...found]
    .sort((a, b) => Number(a.health === 'done') - Number(b.health === 'done'))
    .slice(0, maxGraphNodes);
  const body = html`<h1>Dependencies</h1>
    ${shownResources.length === 0 ? html`<p>No resources found.</p>` : html`<p class="note">Each resource depends on the connected resources to its left. A thick dashed line marks a dependency that is blocking a resource.</p>`}
    ${found.length > maxGraphNodes ? html`<p class="note">Showing ${maxGraphNodes} of ${found.length} resources, starting with those that are not Ready. <a href="/resources?namespace=${namespace}">View all</a></p>` : ''}
    ${[...Map.groupBy(shownResources, (resource) => resource.namespace)].map(
      ([name, members]) =>
        html`<section aria-label="${name}">
          <h2>${name}</h2>
          <div class="diagram-container" id="dependencies-${name}">
            ${renderDependencyGraph(
              members,
              edges.filter(({ from }) => parseResourceKey(from).namespace === name),
            )}
          </div>
        </section>`,
    )}`;
  return {
    title: 'Dependencies',
    path: '/dependencies',
    streamQuery: namespace === undefined ? '' : `?namespace=${encodeURIComponent(namespace)}`,
    body,
  };
}

function renderDependencyGraph(members: readonly ResourceSummary[], edges: readonly DependencyEdge[]): Html {
  const known = new Map(members.map((member) => [formatResourceKey(member), member]));
  const visibleEdges = edges.filter(({ from, to, exists }) => known.has(from) && (known.has(to) || !exists));
  const isWaiting = ({ blocking, exists }: DependencyEdge): boolean => blocking || !exists;
  const reducedEdges = removeTransitiveEdges(visibleEdges, isWaiting);
  const names = [...new Set([...known.keys(), ...visibleEdges.map(({ to }) => to)])];
  const { width, height, boxes, edges: placed } = layoutDependencyGraph(names, reducedEdges);
  const waiting = new Set(visibleEdges.filter(isWaiting).map(({ from, to }) => `${from} ${to}`));
  const blockingKeys = new Set(visibleEdges.filter(isWaiting).map(({ to }) => to));
  const isBlocking = ({ from, to }: RoutedDependencyEdge): boolean => waiting.has(`${from} ${to}`);
  const edgesInDrawOrder = [...placed].sort((a, b) => Number(isBlocking(a)) - Number(isBlocking(b)));
  return html`<svg
    class="diagram dependencies"
    viewBox="0 0 ${width} ${height}"
    width="${width}"
    height="${height}"
    role="group"
    aria-label="Dependency graph"
  >
    ${edgesInDrawOrder.map((edge) => html`<path class="edge ${isBlocking(edge) ? 'blocked' : ''}" d="${curvedPath(edge)}" />`)}
    ${[...boxes].map(([key, { x, y, ...size }]) => {
      const { kind, name } = parseResourceKey(key);
      const summary = known.get(key);
      const outgoingEdges = visibleEdges.filter(({ from }) => from === key);
      const label = [
        `${kind}/${name}`,
        summary === undefined ? 'does not exist' : healthLabels[summary.health],
        ...outgoingEdges.map(
          (edge) =>
            `${isWaiting(edge) ? 'waiting for' : 'depends on'} ${parseResourceKey(edge.to).kind}/${parseResourceKey(edge.to).name}`,
        ),
      ].join(', ');
      const body = html`<rect x="${x}" y="${y}" width="${size.width}" height="${size.height}" rx="8" />
        <path
          class="icon"
          transform="translate(${x + 9} ${y + 14}) scale(1.1)"
          d="${healthIconPaths[summary?.health ?? 'unknown']}"
        />
        <text class="name" x="${x + 34}" y="${y + 20}">${kind}</text>
        <text class="note" x="${x + 34}" y="${y + 37}"
          >${summary === undefined ? 'does not exist' : truncateName(name)}</text
        >`;
      const classNames = `state ${summary?.health ?? 'failed'} ${blockingKeys.has(key) ? 'awaited' : ''}`;
      return summary === undefined
        ? html`<g class="${classNames}" role="img" aria-label="${label}">${body}</g>`
        : html`<a class="${classNames}" href="${resourcePagePath(summary)}" aria-label="${label}">${body}</a>`;
    })}
  </svg>`;
}

/** Shortens a name to fit in a box. The end is kept because names usually share a prefix. */
function truncateName(name: string): string {
  return name.length <= 24 ? name : `…${name.slice(-23)}`;
}

function curvedPath({ points }: RoutedDependencyEdge): string {
  return points
    .map(({ x, y }, index) => {
      const before = points[index - 1];
      if (before === undefined) return `M${x} ${y}`;
      const middle = (before.x + x) / 2;
      // An edge is straight within a column and curved between columns.
      return before.y === y ? `L${x} ${y}` : `C${middle} ${before.y} ${middle} ${y} ${x} ${y}`;
    })
    .join('');
}
