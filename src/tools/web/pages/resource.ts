import type { Request } from 'express';
import { isApiError } from '../../../kube/errors.ts';
import type { Authorizer } from '../access/access.ts';
import { HttpProblemError } from '../api/problem.ts';
import {
  abortSignalForRequest,
  listVisibleChildren,
  listVisibleComponents,
  requireVisibleResource,
  type WebContext,
} from '../context.ts';
import { isDown } from '../../diagnosis/health.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import { diagnoseResource } from '../diagnosis.ts';
import { listVisibleCauses } from '../problems.ts';
import type { TracedCause } from '../../diagnosis/problems.ts';
import { describeChain } from '../../diagnosis/root-cause.ts';
import { html, type Html } from '../../markup/html.ts';
import { isControlPlaneKind } from '../../diagnosis/owned.ts';
import { describeState, type ResourceSummary } from '../../diagnosis/summary.ts';
import {
  getTone,
  renderElapsedSince,
  renderIcon,
  renderOutageBadge,
  renderResourceBadge,
  renderResourceLink,
  renderMessage,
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

const maxListedCauses = 4;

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
  // The root cause of a problem can be in any resource of the namespace.
  const streamQuery = withQuery('', { namespace });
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
  input: Omit<ResourceTabContext, 'evaluation' | 'diagnosis' | 'causes' | 'children'>,
): Promise<ResourceTabContext> {
  const { context, authorizer, request, kind, cr } = input;
  // `evaluate` can send requests to the API server. If one fails, keep the error as a message, so that the page still
  // shows the stored status.
  const evaluation = await context.view.evaluate(kind, cr, abortSignalForRequest(request)).catch((error: unknown) => {
    if (isApiError(error)) return `A request to the Kubernetes API server failed (${error.reason})`;
    throw error;
  });
  const diagnosis = diagnoseResource(context.view, authorizer, input, evaluation);
  const children = await listVisibleChildren(context, authorizer, kind, cr);
  return {
    ...input,
    evaluation,
    diagnosis,
    children,
    causes: listVisibleCauses(context.view, authorizer, input.summary),
  };
}

function renderHeader({ context, authorizer, kind, cr, summary, diagnosis, causes, href }: ResourceTabContext): Html {
  const { namespace, owner, failures, retryAt } = summary;
  const members = listVisibleComponents(context.view, authorizer, kind, cr).map((member) => member.summary);
  // The message already describes the first problem of the resource itself, and the current step of a change.
  const listed = causes.filter(({ problem, resource }, index) =>
    resource !== summary
      ? index === 0 || problem.severity !== 'Planned'
      : problem.severity !== 'Planned' && !diagnosis.message.includes(problem.message),
  );
  const summaryPath = `${resourcePagePath(summary)}/summary`;
  const downSince = readStoredStatus(cr)?.conditions.find(({ type }) => type === 'Available')?.lastTransitionTime;
  return html`<div class="resource-header">
      <h1>${summary.name}</h1>
      <span class="tag">${summary.kind}</span> <span id="health">${renderResourceBadge(summary)}</span>
      ${renderOutageBadge(summary)}
      <ul class="meta">
        <li>
          State <span class="mono" id="state">${describeState(summary)}</span>
          ${renderElapsedSince(summary.since, context.view.now())}
        </li>
        ${isDown(summary) && downSince !== summary.since && html`<li>Unavailable ${renderElapsedSince(downSince, context.view.now())}</li>`}
        ${summary.available === 'True' && html`<li>Available</li>`}
        ${summary.available === 'Unknown' && html`<li>Availability unknown</li>`}
        ${owner && authorizer.canView(owner.kind, namespace) && html`<li>Part of <a href="${resourcePagePath({ ...owner, namespace })}">${owner.name}</a></li>`}
      </ul>
    </div>
    <div class="banner ${isDown(summary) ? 'failed' : getTone(summary)}">
      <div>
        <p class="message ${summary.health}" id="message">
          ${linkifyResourceNames(context, authorizer, cr, diagnosis.message)}
        </p>
        <div class="banner-details">
          ${summary.staleness !== undefined && html`<p id="staleness">${summary.staleness}</p>`}
          ${listed.slice(0, maxListedCauses).map((cause) => renderCauseLine(summary, cause))}
          ${listed.length > maxListedCauses && html`<p><a href="${summaryPath}">${listed.length - maxListedCauses} more</a></p>`}
          ${(failures > 0 || retryAt !== undefined) && html`<p>${failures > 0 && `Failed attempts: ${failures}. `}${retryAt !== undefined && html`Next retry <time datetime="${retryAt}" data-until>${retryAt}</time>.`}</p>`}
          ${summary.observedGeneration !== summary.generation && html`<p>The operator has not reconciled the latest spec change yet.</p>`}
        </div>
      </div>
      ${diagnosis.rootCauses.some(({ advice }) => advice) && href !== summaryPath && html`<a class="button small" href="${summaryPath}#root-causes">${renderIcon('lightbulb')} Suggested action</a>`}
    </div>
    ${renderWorkflowProgress(cr, summary.health, members)}`;
}

/** Renders the links that lead to a root cause, or the message of a problem that the resource has itself. */
function renderCauseLine(summary: ResourceSummary, cause: TracedCause): Html {
  const { severity, reason, message } = cause.problem;
  const { chain = [], object } = describeChain(cause) ?? {};
  const label = severity === 'Planned' ? 'Waiting for' : severity === 'Warning' ? 'Warning' : 'Root cause';
  const links = chain.map((each, index) => html`${index > 0 && ' → '}${renderResourceLink({ ...summary, ...each })}`);
  const details =
    chain.length === 0 || severity === 'Warning'
      ? html`${chain.length > 0 && ': '}${renderMessage(message)}`
      : html`${object && html` → <strong>${object.kind}/${object.name}</strong>`}${severity !== 'Planned' && ` (${reason})`}`;
  return html`<p class="cause-line">${label}: ${links}${details}</p>`;
}
