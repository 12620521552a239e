import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { Authorizer } from '../access/access.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { buildActivityTimeline, type TimelineEntry } from '../history/activity.ts';
import { html, type Html } from '../html.ts';
import { countReadyResources, summarizeResource, type ResourceSummary } from '../summary.ts';
import { formatResourceKey, getResourceIdentity } from '../keys.ts';
import { collectUniqueWarnings } from '../warnings.ts';
import { isControlledBy, getOwnedCustomKinds } from '../owned.ts';
import { healthValues, healthLabels } from '../health.ts';
import { groupIntoIncidents, type Incident } from '../incidents.ts';
import { getRecordedOutages } from '../history/outages.ts';
import { buildAvailabilitySpans } from '../history/availability.ts';
import { suggestActionForResource } from '../diagnosis.ts';
import type { WebPage } from './page.ts';
import { renderTimestamp, resourcePagePath, renderHealthBadge, renderElapsedSince } from './components.ts';
import { renderIncidentCard } from './incident.ts';
import {
  describeDowntime,
  renderOutagePeriod,
  renderAvailabilityTimeline,
  describeOutageSeverity,
} from './timeline.ts';

/** Lower and upper limits on the number of entries under "Recent activity". */
const [minActivityEntries, maxActivityEntries] = [20, 100];
const maxIncidents = 10;

/** A control plane and the services that it owns. */
interface ControlPlaneOverview {
  readonly cr: KubeObject;
  readonly summary: ResourceSummary;
  readonly members: readonly ResourceSummary[];
  /** Problems that do not affect readiness, each with the resource that reports it. */
  readonly warnings: readonly { readonly resource: KubeObject; readonly message: string }[];
}

/**
 * Renders the overview page. It first shows the availability, incidents and outages of each control plane. It then
 * shows standalone resources, counts by kind and recent activity.
 */
export function renderOverviewPage(context: WebContext, authorizer: Authorizer, namespace?: string): WebPage {
  const { view } = context;
  const now = view.now();
  const all = listVisibleSummaries(context, authorizer, { namespace });
  const controlPlanes = listControlPlanes(context, authorizer, all);
  const controlPlaneKeys = new Set(
    controlPlanes.flatMap(({ summary, members }) => [summary, ...members].map(formatResourceKey)),
  );
  const standalone = all.filter((summary) => !controlPlaneKeys.has(formatResourceKey(summary)));
  const incidents = groupIntoIncidents(all);
  const incidentsOf = (members: readonly ResourceSummary[]): readonly Incident[] => {
    const keys = new Set(members.map(formatResourceKey));
    return incidents.filter(({ root }) => keys.has(formatResourceKey(root)));
  };
  const renderIncidentsOf = (members: readonly ResourceSummary[], owner?: ResourceSummary): Html =>
    renderIncidents(incidentsOf(members), (incident) =>
      renderIncidentCard(incident, suggestActionForResource(view, authorizer, incident.root), now, owner),
    );
  const body = html`<h1>${headline(controlPlanes, all, now)}</h1>
    ${
      all.length === 0
        ? html`<p>No resources found. To create the sample control plane, run this command in the repository:</p>
            <pre>kubectl apply -k samples/</pre>`
        : ''
    }
    ${controlPlanes.map((controlPlane) => renderControlPlaneSection(controlPlane, renderIncidentsOf([controlPlane.summary, ...controlPlane.members], controlPlane.summary), now))}
    ${standalone.length === 0 ? '' : renderStandaloneSection(standalone, renderIncidentsOf(standalone), controlPlanes.length > 0)}
    <h2>Resources by kind</h2>
    <div class="cards kinds">
      ${view.kinds.map((kind) =>
        renderKindCard(
          kind,
          all.filter((summary) => summary.kind === kind.declaration.kind),
        ),
      )}
    </div>
    <h2>Recent activity</h2>
    ${renderRecentActivity(context, authorizer)}`;
  return { title: 'Overview', path: '/', streamQuery: '', body };
}

function listControlPlanes(
  { view }: WebContext,
  authorizer: Authorizer,
  all: readonly ResourceSummary[],
): ControlPlaneOverview[] {
  const known = new Map(all.map((summary) => [formatResourceKey(summary), summary]));
  return view.kinds
    .filter((kind) => getOwnedCustomKinds(kind).length > 0)
    .flatMap((kind) =>
      view
        .all(kind)
        .filter(({ metadata }) => authorizer.canView(kind.declaration.kind, metadata.namespace ?? ''))
        .map((cr) => {
          const owned = view
            .managedResources(kind, cr)
            .filter((child) => isControlledBy(child, cr) && known.has(formatResourceKey(getResourceIdentity(child))));
          return {
            cr,
            summary: known.get(formatResourceKey(getResourceIdentity(cr))) ?? summarizeResource(kind, cr),
            members: owned.flatMap((child) => known.get(formatResourceKey(getResourceIdentity(child))) ?? []),
            warnings: collectUniqueWarnings(
              [...owned, cr].flatMap((object) => {
                const definition = view.kinds.find(({ declaration }) => declaration.kind === object.kind);
                return definition === undefined ? [] : [{ kind: definition, cr: object }];
              }),
            ),
          };
        }),
    );
}

function headline(
  controlPlanes: readonly ControlPlaneOverview[],
  all: readonly ResourceSummary[],
  now: number,
): string {
  if (all.length === 0) return 'No control planes';
  if (controlPlanes.length === 0) {
    const ready = countReadyResources(all);
    return ready === all.length
      ? `All ${all.length} resources are Ready`
      : `${ready} of ${all.length} resources are Ready`;
  }
  const availableCount = controlPlanes.filter(({ summary }) => summary.available === 'True').length;
  const [only] = controlPlanes;
  if (controlPlanes.length === 1 && only !== undefined)
    return `${only.summary.namespace}/${only.summary.name} is ${availabilityLabels[getAvailabilityHealth(only, now)]}`;
  return availableCount === controlPlanes.length
    ? `All ${availableCount} control planes are available`
    : `${availableCount} of ${controlPlanes.length} control planes are available`;
}

const availabilityLabels = { done: 'available', failed: 'unavailable', active: 'not available yet' };

function getAvailabilityHealth({ cr, summary }: ControlPlaneOverview, now: number): keyof typeof availabilityLabels {
  if (summary.available === 'True') return 'done';
  return buildAvailabilitySpans(cr, now).some(({ phase }) => phase === 'available') ? 'failed' : 'active';
}

function renderControlPlaneSection(controlPlane: ControlPlaneOverview, incidentCards: Html, now: number): Html {
  const { cr, summary, members, warnings } = controlPlane;
  const health = getAvailabilityHealth(controlPlane, now);
  const ready = countReadyResources(members);
  return html`<section
    class="control-plane"
    id="control-plane-${formatResourceKey(summary)}"
    aria-label="${summary.name}"
  >
    <h2>
      <a href="${resourcePagePath(summary)}">${summary.name}</a> <span class="note">in ${summary.namespace}</span>
      ${renderHealthBadge(health, availabilityLabels[health])}
      <span class="note"
        >${ready} of ${members.length} services
        Ready${summary.ready === 'True' ? '' : html`, ${renderElapsedSince(summary.cause?.since ?? summary.since, now)}`}</span
      >
    </h2>
    ${incidentCards}
    ${warnings.map(({ resource, message }) => html`<p class="warning"><a href="${resourcePagePath(getResourceIdentity(resource))}">${resource.kind}/${resource.metadata.name}</a>: ${message}</p>`)}
    ${renderAvailabilityTimeline(cr, now)}
    <p class="note">
      ${describeDowntime(cr, now)}
      ${getRecordedOutages(cr).length === 0 ? '' : html`<a href="${resourcePagePath(summary)}#outages">Outages</a>`}
    </p>
  </section>`;
}

function renderStandaloneSection(
  standalone: readonly ResourceSummary[],
  incidentCards: Html,
  hasControlPlanes: boolean,
): Html {
  const ready = countReadyResources(standalone);
  return html`<section aria-label="Other resources">
    <h2>
      ${hasControlPlanes ? 'Standalone resources' : 'Resources'}
      <span class="note">${ready} of ${standalone.length} Ready</span>
    </h2>
    ${incidentCards}
  </section>`;
}

function renderIncidents(incidents: readonly Incident[], renderCard: (incident: Incident) => Html): Html {
  const more = incidents.length - maxIncidents;
  return html`${incidents.slice(0, maxIncidents).map(renderCard)}
  ${more > 0 ? html`<p><a href="/resources">and ${more} more</a></p>` : ''}`;
}

function renderKindCard(
  { declaration: { kind, description } }: KindDefinition,
  resources: readonly ResourceSummary[],
): Html {
  return html`<div class="card">
    <a href="/statemachines/${kind}" title="${description}">${kind}</a>
    ${
      resources.length === 0
        ? html`<span class="note">none</span>`
        : healthValues.map((health) => {
            const count = resources.filter((summary) => summary.health === health).length;
            return count === 0
              ? ''
              : html`<a href="/resources?kind=${kind}&health=${health}"
                  >${renderHealthBadge(health, `${count} ${healthLabels[health]}`)}</a
                > `;
          })
    }
  </div>`;
}

/**
 * Renders the state transitions and outages of the last hour. Older entries pad the list to `minActivityEntries`, so
 * that an idle control plane still shows some activity.
 */
function renderRecentActivity(context: WebContext, authorizer: Authorizer): Html {
  const { view } = context;
  const now = view.now();
  const visibleResources = view.kinds.flatMap((kind) =>
    view
      .all(kind)
      .filter(({ metadata }) => authorizer.canView(kind.declaration.kind, metadata.namespace ?? ''))
      .map((cr) => ({ kind: kind.declaration.kind, cr })),
  );
  const entries = buildActivityTimeline(visibleResources);
  const hourAgo = new Date(now - 3_600_000).toISOString();
  const shownEntries = entries
    .slice(0, maxActivityEntries)
    .filter(({ at }, index) => index < minActivityEntries || at >= hourAgo);
  if (shownEntries.length === 0) return html`<p class="note">No activity yet.</p>`;
  return html`<ul class="history">
      ${shownEntries.map((entry) => renderActivityEntry(entry, now))}
    </ul>
    ${entries.length === shownEntries.length ? '' : html`<p class="note">${entries.length - shownEntries.length} older entries are not shown. To see them, run <code>kubectl openstack history -A</code> or open the page of a resource.</p>`}`;
}

function renderActivityEntry(entry: TimelineEntry, now: number): Html {
  const { at, kind, name, from, to, reason, outage } = entry;
  const description =
    outage === undefined
      ? html`${from} → <strong>${to}</strong>: ${reason}`
      : html`<strong class="no">${describeOutageSeverity(outage)}</strong> ${renderOutagePeriod(outage, now)}: ${reason}`;
  // Give the entry a stable ID, so that live updates can match it even when its position changes.
  return html`<li id="${at}-${formatResourceKey(entry)}-${to}">
    ${renderTimestamp(at)} · <a href="${resourcePagePath(entry)}">${kind}/${name}</a> ${description}
  </li>`;
}
