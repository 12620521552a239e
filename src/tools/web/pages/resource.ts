import type { Request } from 'express';
import { isApiError } from '../../../kube/errors.ts';
import type { Authorizer } from '../access/access.ts';
import { HttpProblemError } from '../api/problem.ts';
import { abortSignalForRequest, listVisibleChildren, requireVisibleResource, type WebContext } from '../context.ts';
import { diagnoseResource, type ResourceDiagnosis } from '../diagnosis.ts';
import { isFailure } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { isControlPlaneKind, summarizeOwnedResources } from '../../diagnosis/owned.ts';
import { describeState } from '../../diagnosis/summary.ts';
import { getResourceWarnings } from '../../diagnosis/warnings.ts';
import {
  isDown,
  renderElapsedSince,
  renderIcon,
  renderOutageBadge,
  renderResourceBadge,
  renderResourceLink,
  renderResourceLinks,
  resourcePagePath,
  withQuery,
} from './components.ts';
import { linkifyResourceNames } from './linkify.ts';
import type { PageQuery, WebPage } from './page.ts';
import { renderEventsTab } from './tabs/events.ts';
import { renderLogsTab } from './tabs/logs.ts';
import { renderMachineTab } from './tabs/machine.ts';
import { renderPreviewTab } from './tabs/preview.ts';
import { renderResourcesTab } from './tabs/resources.ts';
import { renderSummaryTab } from './tabs/summary.ts';
import type { ResourceTabContext } from './tabs/tab.ts';
import { renderTimelineTab } from './tabs/timeline.ts';
import { renderTopologyTab } from './tabs/topology.ts';
import { renderYamlTab } from './tabs/yaml.ts';
import { renderWorkflowProgress } from './workflows.ts';
import type { IconName } from './icon-shapes.ts';

interface ResourceTab {
  /** The last segment of the tab's URL. */
  readonly id: string;
  readonly label: string;
  readonly icon: IconName;
  readonly render: (tab: ResourceTabContext) => Html | Promise<Html>;
  /** True if rendering the tab sends requests to the API server. Such a tab has no live updates. */
  readonly queriesApiServer?: boolean;
}

const topologyTab: ResourceTab = { id: 'topology', label: 'Topology', icon: 'network', render: renderTopologyTab };
const commonTabs: readonly ResourceTab[] = [
  { id: 'machine', label: 'State machine', icon: 'workflow', render: renderMachineTab },
  { id: 'summary', label: 'Summary', icon: 'list', render: renderSummaryTab },
  { id: 'timeline', label: 'Timeline', icon: 'chart-gantt', render: renderTimelineTab },
  { id: 'resources', label: 'Resources', icon: 'boxes', render: renderResourcesTab },
  { id: 'logs', label: 'Logs', icon: 'search', render: renderLogsTab, queriesApiServer: true },
  { id: 'events', label: 'Events', icon: 'bell', render: renderEventsTab, queriesApiServer: true },
  { id: 'yaml', label: 'YAML', icon: 'file-code', render: renderYamlTab },
  { id: 'whatif', label: 'Preview', icon: 'eye', render: renderPreviewTab, queriesApiServer: true },
];

/**
 * Renders the page of one resource: a status header and one tab. Without a tab in the URL, a control plane opens on its
 * topology and any other resource opens on its state machine.
 */
export async function renderResourcePage(
  context: WebContext,
  authorizer: Authorizer,
  query: PageQuery,
  request: Request,
): Promise<WebPage> {
  const params = request.params as { kind: string; namespace: string; name: string; tab?: string };
  const found = requireVisibleResource(context, authorizer, params);
  const { kind, summary } = found;
  const isControlPlane = isControlPlaneKind(kind);
  const tabs = isControlPlane ? [topologyTab, ...commonTabs] : commonTabs;
  const current = params.tab === undefined ? tabs[0] : tabs.find(({ id }) => id === params.tab);
  if (current === undefined)
    throw new HttpProblemError(
      404,
      'Not found',
      `Unknown tab '${params.tab}'. Valid tabs: ${tabs.map(({ id }) => id).join(', ')}.`,
    );
  const hrefOf = (tab: ResourceTab): string => resourcePagePath(summary) + (tab === tabs[0] ? '' : `/${tab.id}`);
  const tab = await loadResourceTab({ ...found, context, authorizer, request, query, href: hrefOf(current) });
  const { evaluation } = tab;
  const body = html`${renderHeader(tab)}
    <nav class="tabs" id="tabs" aria-label="Resource views">
      ${tabs.map((each) => html`<a href="${hrefOf(each)}" ${each === current && html`aria-current="page"`}>${renderIcon(each.icon)}${each.label}</a>`)}
    </nav>
    ${typeof evaluation === 'string' && html`<p class="warning">Steps and guards are not shown, because the state machine cannot be evaluated: ${evaluation}</p>`}
    <div id="tab-${current.id}">${await current.render(tab)}</div>`;
  const { namespace, name } = summary;
  // A control plane page also shows its services, so it must receive the changes of the whole namespace.
  const streamQuery = withQuery('', isControlPlane ? { namespace } : { kind: summary.kind, namespace, name });
  return {
    title: `${summary.kind}/${name}`,
    path: '/resources',
    parents: [{ label: namespace, href: withQuery('/resources', { namespace }) }],
    body,
    ...(current.queriesApiServer === true ? {} : { streamQuery }),
  };
}

/** Evaluates a resource and lists its objects, which completes the input of a tab. */
export async function loadResourceTab(
  input: Omit<ResourceTabContext, 'evaluation' | 'diagnosis' | 'children'>,
): Promise<ResourceTabContext> {
  const { context, authorizer, request, kind, cr } = input;
  // `evaluate` can send requests to the API server. If one fails, keep the error as a message, so that the page still
  // shows the stored status.
  const evaluation = await context.view.evaluate(kind, cr, abortSignalForRequest(request)).catch((error: unknown) => {
    if (isApiError(error)) return `A request to the Kubernetes API server failed (${error.reason})`;
    throw error;
  });
  const diagnosis = diagnoseResource(context.view, authorizer, kind, cr, evaluation);
  const children = await listVisibleChildren(context, authorizer, kind, cr);
  return { ...input, evaluation, diagnosis, children };
}

function renderHeader({ context, authorizer, kind, cr, summary, diagnosis, children, href }: ResourceTabContext): Html {
  const { namespace, owner, failures, retryAt } = summary;
  const warnings = getResourceWarnings(kind, cr);
  const members = summarizeOwnedResources(context.view, cr, children.shown).map((member) => member.summary);
  const otherFailures = members.filter(
    (member) =>
      isFailure(member.health) &&
      diagnosis.cause?.chain.some((ref) => ref.kind === member.kind && ref.name === member.name) === false,
  );
  const summaryPath = `${resourcePagePath(summary)}/summary`;
  return html`<div class="resource-header">
      <h1>${summary.name}</h1>
      <span class="tag">${summary.kind}</span> <span id="health">${renderResourceBadge(summary)}</span>
      ${renderOutageBadge(summary)}
      <ul class="meta">
        <li>
          State <span class="mono" id="state">${describeState(summary)}</span>
          ${renderElapsedSince(summary.since, context.view.now())}
        </li>
        ${summary.available === 'True' && html`<li>Available</li>`}
        ${owner && authorizer.canView(owner.kind, namespace) && html`<li>Part of <a href="${resourcePagePath({ ...owner, namespace })}">${owner.name}</a></li>`}
        ${warnings.length > 0 && html`<li><a class="degraded" href="${summaryPath}">${warnings.length} ${warnings.length === 1 ? 'warning' : 'warnings'}</a></li>`}
      </ul>
    </div>
    <div class="banner ${isDown(summary) ? 'failed' : summary.health}">
      <div>
        <p class="message ${summary.health}" id="message">
          ${linkifyResourceNames(context, authorizer, cr, diagnosis.message)}
        </p>
        <div class="banner-details">
          ${summary.staleness !== undefined && html`<p id="staleness">${summary.staleness}</p>`}
          ${renderRootCause(diagnosis, namespace)}
          ${otherFailures.length > 0 && html`<p id="other-failures">Also failing: ${renderResourceLinks(otherFailures)}</p>`}
          ${(failures > 0 || retryAt !== undefined) && html`<p>${failures > 0 && `Failed attempts: ${failures}. `}${retryAt !== undefined && html`Next retry <time datetime="${retryAt}" data-until>${retryAt}</time>.`}</p>`}
          ${summary.observedGeneration !== summary.generation && html`<p>The operator has not reconciled the latest spec change yet.</p>`}
        </div>
      </div>
      ${diagnosis.advice && href !== summaryPath && html`<a class="button small" href="${summaryPath}">${renderIcon('lightbulb')} Suggested action</a>`}
    </div>
    ${renderWorkflowProgress(cr, summary.health, members)}`;
}

/** Renders the chain of blocking resources as links, ending with the root cause. */
function renderRootCause({ cause }: ResourceDiagnosis, namespace: string): Html | '' {
  if (cause === undefined) return '';
  const { chain, object, health, reason } = cause;
  const links = chain.map(
    (ref, index) => html`${index === 0 ? '' : ' → '}${renderResourceLink({ ...ref, namespace })}`,
  );
  return html`<p id="cause">
    ${health === 'active' ? 'Waiting for' : 'Root cause'}:
    ${links}${object && html` → <strong>${object.kind}/${object.name}</strong>`}${isFailure(health) && reason !== undefined && ` (${reason})`}
  </p>`;
}
