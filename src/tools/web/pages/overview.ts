import type { KubeObject } from '../../../kube/object.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import { getOperatorOf } from '../../../machines/engine/operator-definition.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import type { Authorizer } from '../access/access.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { findVisibleResource } from '../diagnosis.ts';
import { healthLabels, type ResourceHealth } from '../../diagnosis/health.ts';
import { buildAvailabilitySpans } from '../../diagnosis/history/availability.ts';
import { html, type Html } from '../../markup/html.ts';
import { groupIntoIncidents, healthBySeverity, type Incident } from '../../diagnosis/incidents.ts';
import { formatResourceKey, getResourceIdentity } from '../../diagnosis/keys.ts';
import { countReadyResources, getStatusMessage, type ResourceSummary } from '../../diagnosis/summary.ts';
import { collectUniqueWarnings } from '../../diagnosis/warnings.ts';
import { isActiveSince } from '../../diagnosis/history/activity.ts';
import { listActivity, renderActivityTable } from './activity.ts';
import { renderChecks } from './checks.ts';
import {
  isDown,
  renderOutageBadge,
  renderCard,
  renderCommands,
  renderEmptyState,
  renderHealthBadge,
  renderHtmlTable,
  renderIcon,
  renderPageHeader,
  renderResourceBadge,
  renderResourceLink,
  resourcePagePath,
  withQuery,
} from './components.ts';
import { renderIncidentCard, renderResourceChip } from './incident.ts';
import { overviewPath, type WebPage } from './page.ts';
import { describeDowntime, renderAvailabilityTimeline } from './timeline.ts';
import { renderWorkflowProgress } from './workflows.ts';

/** The maximum number of items in each section of the overview page. Each section links to the complete list. */
const maxShown = { incidents: 5, controlPlanes: 12, changes: 5, activity: 10 };

/** A control plane and the services that it owns. */
interface ControlPlane {
  readonly cr: KubeObject;
  readonly summary: ResourceSummary;
  readonly members: readonly ResourceSummary[];
}

/** Renders the health summary, the incidents by root cause, one card per control plane and the recent activity. */
export function renderOverviewPage(
  context: WebContext,
  authorizer: Authorizer,
  namespace: string | undefined,
): WebPage {
  const { view } = context;
  const now = view.now();
  const page = { title: 'Overview', path: overviewPath, streamQuery: withQuery('', { namespace }) };
  const all = listVisibleSummaries(context, authorizer, { namespace });
  if (all.length === 0 && !view.isSynced()) return { ...page, reloadAfterSeconds: 2, body: renderLoading() };
  if (all.length === 0) return { ...page, body: renderNoResources(view.kinds, authorizer, namespace) };
  const { noun = 'resource' } = getOperatorOf(view.kinds).root ?? {};
  const title = `${noun.charAt(0).toUpperCase()}${noun.slice(1)}s`;
  const controlPlanes = listControlPlanes(context, all);
  const incidents = listIncidents(all.filter(({ staleness }) => staleness === undefined));
  const staleness = all.find((summary) => summary.staleness !== undefined)?.staleness;
  const changes = all.filter(({ health }) => isExpected(health));
  const byStatus = withQuery('/resources', { namespace, sort: 'Status' });
  const activity = listActivity(context, authorizer, namespace);
  const outageCount = activity.filter(
    (entry) => entry.type === 'Outage' && isActiveSince(entry, now - 86_400_000),
  ).length;
  const body = html`${renderPageHeader(headline(title, controlPlanes, all, now))}
  ${staleness !== undefined && html`<p class="warning" id="staleness">${staleness}</p>`}
  ${renderHealthSummary(title, controlPlanes, all, incidents, outageCount, namespace)}
  ${renderSection(
    'Incidents by root cause',
    incidents,
    maxShown.incidents,
    byStatus,
    (shown) => html`${shown.map((incident, index) => renderIncidentCard(view, authorizer, incident, index === 0))}`,
  )}
  ${renderSection(
    title,
    controlPlanes,
    maxShown.controlPlanes,
    byStatus,
    (shown) =>
      html`<div class="control-planes">
        ${shown.map((controlPlane) => renderControlPlaneCard(context, authorizer, controlPlane))}
      </div>`,
  )}
  ${renderSection(
    'In progress',
    changes,
    maxShown.changes,
    byStatus,
    (shown) =>
      html`<div class="card flush">
        ${renderHtmlTable(
          ['Resource', 'Namespace', 'Status', 'Message'],
          shown.map((summary) => [
            renderResourceLink(summary),
            summary.namespace,
            renderResourceBadge(summary),
            getStatusMessage(summary),
          ]),
        )}
      </div>`,
  )}
  ${renderCard(
    'Recent activity',
    activity.length === 0
      ? renderEmptyState('history', 'No activity yet', 'Deployments, changes and outages appear here.')
      : renderActivityTable(activity.slice(0, maxShown.activity), now, 'recent-activity'),
    html`<a class="button small" href="${withQuery('/activity', { namespace })}"
      >View all ${renderIcon('arrow-right')}</a
    >`,
  )}`;
  return { ...page, body };
}

/**
 * Returns the incidents to show, grouped by root cause. A root cause is not an incident if it is only being changed, is
 * paused, or waits for another resource in `all`.
 */
function listIncidents(all: readonly ResourceSummary[]): Incident[] {
  let keys: ReadonlySet<string> | undefined;
  const exists = ({ cause, namespace }: ResourceSummary): boolean =>
    cause !== undefined &&
    (keys ??= new Set(all.map(formatResourceKey))).has(formatResourceKey({ ...cause, namespace }));
  return groupIntoIncidents(all).filter(
    ({ root }) =>
      !isExpected(root.health) && !(root.cause?.needs === 'Dependency' && root.health !== 'unknown' && exists(root)),
  );
}

/** Returns true if this health results from a requested change or a requested pause. */
function isExpected(health: ResourceHealth): boolean {
  return health === 'active' || health === 'paused';
}

function renderLoading(): Html {
  const description =
    'The operator is loading resources from the Kubernetes API server. If this takes more than a minute, check its log.';
  return html`${renderPageHeader('Loading')}
    <div class="card">${renderEmptyState('refresh-cw', 'The operator is starting', description)}</div>`;
}

function renderNoResources(
  kinds: readonly KindDefinition[],
  { name }: Authorizer,
  namespace: string | undefined,
): Html {
  const { application, root } = getOperatorOf(kinds);
  const { plural } = (kinds.find(({ type }) => type.kind === root?.kind) ?? kinds[0]!).type;
  const flag = `-n ${namespace ?? (root ? application.toLowerCase() : 'NAMESPACE')}`;
  const [noun, advice, command] = root
    ? [root.noun, `To create the sample ${root.noun}, run this command in the repository`, root.sampleCommand]
    : [
        'resource',
        `To list the fields, run kubectl explain ${plural}.spec. Then apply a manifest`,
        'kubectl apply -f FILE',
      ];
  const scope = namespace === undefined ? '' : ` in namespace ${namespace}`;
  const create = renderEmptyState(
    'cloud',
    `Deploy your first ${noun}`,
    `No ${application} resources were found${scope}. ${advice}. This page then updates automatically.`,
    renderCommands([`${command} ${flag}`]),
  );
  const check = renderEmptyState(
    'lock',
    'Expected to see resources?',
    `The web UI shows only the resources that ${name} has permission to list. To check that permission, run this command as that user.`,
    renderCommands([`kubectl auth can-i list ${plural} ${flag}`]),
  );
  return html`${renderPageHeader(`No ${noun}s`)}
    <div class="card">${create}</div>
    ${name !== undefined && html`<div class="card">${check}</div>`}`;
}

/** Renders a section with the first `limit` items, or nothing if there are no items. */
function renderSection<T>(
  title: string,
  items: readonly T[],
  limit: number,
  moreHref: string,
  render: (shown: readonly T[]) => Html,
): Html | '' {
  if (items.length === 0) return '';
  return html`<section aria-label="${title}" id="${title.toLowerCase().replaceAll(' ', '-')}">
    <div class="section-header">
      <h2>${title}</h2>
      ${items.length > limit && html`<a href="${moreHref}">${items.length - limit} more</a>`}
    </div>
    ${render(items.slice(0, limit))}
  </section>`;
}

/** Returns the control planes among `all`, or else the lasting resources without an owner. The least healthy is first. */
function listControlPlanes({ view }: WebContext, all: readonly ResourceSummary[]): ControlPlane[] {
  const byOwner = Map.groupBy(all, ({ owner, namespace }) => owner && formatResourceKey({ ...owner, namespace }));
  const { root } = getOperatorOf(view.kinds);
  return view.kinds
    .filter(({ type, plan }) => (root ? type.kind === root.kind : plan.operation === undefined))
    .flatMap((kind) =>
      all
        .filter(
          (summary) => summary.kind === kind.declaration.kind && (root !== undefined || summary.owner === undefined),
        )
        .flatMap((summary) => {
          const cr = view.find(kind, summary);
          return cr === undefined ? [] : [{ cr, summary, members: byOwner.get(formatResourceKey(summary)) ?? [] }];
        }),
    )
    .sort((a, b) => healthBySeverity.indexOf(a.summary.health) - healthBySeverity.indexOf(b.summary.health));
}

function headline(
  title: string,
  controlPlanes: readonly ControlPlane[],
  all: readonly ResourceSummary[],
  now: number,
): string {
  const [first, second] = controlPlanes;
  if (all.every(({ staleness }) => staleness !== undefined)) return 'The current status is unknown';
  if (first === undefined) {
    const ready = countReadyResources(all.filter(({ staleness }) => staleness === undefined));
    return ready === all.length
      ? `All ${all.length} resources are Ready`
      : `${ready} of ${all.length} resources are Ready`;
  }
  if (second === undefined)
    return `${first.summary.namespace}/${first.summary.name} is ${describeAvailability(first, now)}`;
  const available = countAvailable(controlPlanes);
  return available === controlPlanes.length
    ? `All ${title.toLowerCase()} are available`
    : `${available} of ${controlPlanes.length} ${title.toLowerCase()} are available`;
}

function countAvailable(controlPlanes: readonly ControlPlane[]): number {
  return controlPlanes.filter(({ summary }) => summary.available === 'True').length;
}

function describeAvailability({ cr, summary }: ControlPlane, now: number): string {
  if (summary.staleness !== undefined) return 'in an unknown state';
  if (summary.available === 'True') return 'available';
  return buildAvailabilitySpans(cr, now).some(({ phase }) => phase === 'available')
    ? 'unavailable'
    : 'not available yet';
}

function renderHealthSummary(
  title: string,
  controlPlanes: readonly ControlPlane[],
  all: readonly ResourceSummary[],
  incidents: readonly Incident[],
  outageCount: number,
  namespace: string | undefined,
): Html {
  const byHealth = Map.groupBy(all, ({ health }) => health);
  const counts = healthBySeverity.flatMap((health) => {
    const count = byHealth.get(health)?.length;
    return count === undefined ? [] : [{ health, count }];
  });
  const affected = incidents.reduce((sum, incident) => sum + 1 + incident.affected.length, 0);
  return html`<div class="stats">
    <div class="card stat">
      <span class="note">${renderIcon('cloud')} ${title}</span>
      <span><b>${countAvailable(controlPlanes)}</b> of ${controlPlanes.length} available</span>
    </div>
    <div class="card stat ${incidents.length > 0 ? 'failed' : ''}">
      <span class="note">${renderIcon('triangle-alert')} Incidents</span>
      <span
        ><b>${incidents.length}</b>
        open${affected > 0 && `, in ${affected} ${affected === 1 ? 'resource' : 'resources'}`}</span
      >
    </div>
    <a class="card stat" href="${withQuery('/activity', { namespace, type: 'outages', hours: '24' })}">
      <span class="note">${renderIcon('history')} Service outages ${renderIcon('arrow-right')}</span>
      <span><b>${outageCount}</b> in the last 24 h</span>
    </a>
    <div class="card stat wide">
      <span class="note"
        >${renderIcon('boxes')} ${all.length} ${all.length === 1 ? 'resource' : 'resources'}
        ${renderHealthBar(counts, all.length)}</span
      >
      <span class="chips"
        >${counts.map(({ health, count }) => html`<a href="${withQuery('/resources', { namespace, health })}">${renderHealthBadge(health, `${count} ${healthLabels[health]}`)}</a>`)}</span
      >
    </div>
  </div>`;
}

/** Renders a bar whose segments are proportional to the number of resources with each health. */
function renderHealthBar(counts: readonly { health: ResourceHealth; count: number }[], total: number): Html {
  const offsetOf = (index: number): number => counts.slice(0, index).reduce((sum, { count }) => sum + count, 0);
  return html`<svg class="health-bar" viewBox="0 0 ${total} 1" preserveAspectRatio="none" aria-hidden="true">
    ${counts.map(({ health, count }, index) => html`<rect class="${health}" x="${offsetOf(index)}" width="${count}" height="1" />`)}
  </svg>`;
}

function renderControlPlaneCard({ view }: WebContext, authorizer: Authorizer, controlPlane: ControlPlane): Html {
  const { cr, summary, members } = controlPlane;
  const now = view.now();
  const release = readStoredStatus(cr)?.['release'];
  const warnings = collectUniqueWarnings(
    [...members, summary].flatMap((member) => findVisibleResource(view, authorizer, member.namespace, member) ?? []),
  );
  const key = formatResourceKey(summary);
  return html`<article class="card control-plane" id="control-plane-${key}">
    <div class="control-plane-header">
      <span class="avatar ${isDown(summary) ? 'failed' : summary.health}">${renderIcon('cloud')}</span>
      <div>
        <h3><a href="${resourcePagePath(summary)}">${summary.name}</a></h3>
        <span class="note"
          >${summary.namespace}${typeof release === 'string' && ` · ${release}`}${summary.available === 'True' && summary.health !== 'done' && ' · Available'}</span
        >
      </div>
      <span class="chips badges">${renderResourceBadge(summary)}${renderOutageBadge(summary)}</span>
    </div>
    ${renderChecks(cr, summary.health)} ${renderWorkflowProgress(cr, summary.health, members)}
    <div class="chips">${members.map((member) => renderResourceChip(member, member.kind))}</div>
    ${renderAvailabilityTimeline(cr, now)}
    <div class="control-plane-footer">
      <span class="note">${describeDowntime(cr, now)}</span>
      <a href="${resourcePagePath(summary)}/timeline">Durations and outages ${renderIcon('arrow-right')}</a>
    </div>
    ${
      warnings.length > 0 &&
      html`<details id="warnings-${key}" class="warnings">
        <summary>${warnings.length} ${warnings.length === 1 ? 'warning' : 'warnings'}</summary>
        ${warnings.map(({ resource, message }) => html`<p class="warning">${renderResourceLink(getResourceIdentity(resource))}: ${message}</p>`)}
      </details>`
    }
  </article>`;
}
