import type { KubeObject } from '../../../kube/object.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import { getOperatorOf } from '../../../machines/engine/operator-definition.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import type { Authorizer } from '../access/access.ts';
import { findVisibleResource } from '../access/visibility.ts';
import { listVisibleResources, listVisibleSummaries, type WebContext } from '../context.ts';
import { summarizeChecks } from '../../diagnosis/checks.ts';
import { healthBySeverity, isDown } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { formatResourceKey } from '../../diagnosis/keys.ts';
import { groupCauses, listRootCauses, type RootCause } from '../../diagnosis/problems.ts';
import { countReadyResources, type ResourceSummary } from '../../diagnosis/summary.ts';
import { buildActivityTimeline, isActiveSince, isOutage } from '../../diagnosis/history/activity.ts';
import { renderActivityTable } from './activity.ts';
import {
  capitalize,
  formatCount,
  getTone,
  renderCard,
  renderCommands,
  renderEmptyState,
  renderHealthBadge,
  renderIcon,
  renderListSection,
  renderOutageBadge,
  renderPageHeader,
  renderResourceBadge,
  renderResourceChip,
  renderResourceTable,
  resourcePagePath,
  toneLabels,
  withQuery,
} from './components.ts';
import { overviewPath, type WebPage } from './page.ts';
import { describeCloud, describeCounts, getCauseTone, renderCauseSection } from './root-causes.ts';
import { renderAvailabilityTimeline } from './timeline.ts';
import { renderWorkflowProgress } from './workflows.ts';

/** The maximum number of items in each section of the overview page. Each section links to the complete list. */
const maxShown = { causes: 10, controlPlanes: 12, changes: 5, activity: 10 };

/** A control plane and the services that it owns. */
interface ControlPlane {
  readonly cr: KubeObject;
  readonly summary: ResourceSummary;
  readonly members: readonly ResourceSummary[];
}

/** Renders the health summary, one card per root cause, one card per control plane and the recent activity. */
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
  const title = `${capitalize(noun)}s`;
  const controlPlanes = listControlPlanes(context, authorizer, all);
  const causes = listRootCauses(all);
  const { problems, warnings } = groupCauses(causes);
  const staleness = all.find((summary) => summary.staleness !== undefined)?.staleness;
  const changes = all.filter(({ health }) => health === 'active');
  const byStatus = withQuery('/resources', { namespace, sort: 'Status' });
  const activity = buildActivityTimeline(listVisibleResources(context, authorizer, namespace));
  const outageCount = activity.filter((entry) => isOutage(entry) && isActiveSince(entry, now - 86_400_000)).length;
  const renderCards = (shown: readonly ControlPlane[]): Html =>
    html`<div class="control-planes">${shown.map((each) => renderControlPlaneCard(each, now))}</div>`;
  const renderChanges = (shown: readonly ResourceSummary[]): Html =>
    html`<div class="card flush">${renderResourceTable(shown)}</div>`;
  const recent =
    activity.length === 0
      ? renderEmptyState('history', 'No activity yet', 'Deployments, changes and outages appear here.')
      : renderActivityTable(activity.slice(0, maxShown.activity), now, 'recent-activity');
  const body = html`${renderPageHeader(headline(title, controlPlanes, all, causes))}
  ${staleness !== undefined && html`<p class="warning" id="staleness">${staleness}</p>`}
  ${renderHealthSummary(all, causes, outageCount, namespace)}
  ${renderCauseSection(view, authorizer, 'Problems by root cause', problems, [maxShown.causes, byStatus])}
  ${renderCauseSection(view, authorizer, 'Warnings', warnings, [maxShown.causes, byStatus])}
  ${renderListSection(title, controlPlanes, renderCards, [maxShown.controlPlanes, byStatus])}
  ${renderListSection('In progress', changes, renderChanges, [maxShown.changes, byStatus])}
  ${renderCard('Recent activity', recent, html`<a class="button small" href="${withQuery('/activity', { namespace })}">View all ${renderIcon('arrow-right')}</a>`)}`;
  return { ...page, body };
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

/** Returns the control planes among `all`, or else the lasting resources without an owner. The least healthy is first. */
function listControlPlanes(
  { view }: WebContext,
  authorizer: Authorizer,
  all: readonly ResourceSummary[],
): ControlPlane[] {
  const byOwner = Map.groupBy(all, ({ owner, namespace }) => owner && formatResourceKey({ ...owner, namespace }));
  const { root } = getOperatorOf(view.kinds);
  return all
    .filter(({ kind, owner }) => (root ? kind === root.kind : owner === undefined))
    .flatMap((summary) => {
      const { kind, cr } = findVisibleResource(view, authorizer, summary.namespace, summary) ?? {};
      return cr && !kind?.plan.operation ? { cr, summary, members: byOwner.get(formatResourceKey(summary)) ?? [] } : [];
    })
    .sort((a, b) => healthBySeverity.indexOf(a.summary.health) - healthBySeverity.indexOf(b.summary.health));
}

function headline(
  title: string,
  controlPlanes: readonly ControlPlane[],
  all: readonly ResourceSummary[],
  causes: readonly RootCause[],
): string {
  const [first, second] = controlPlanes;
  if (all.every(({ staleness }) => staleness !== undefined)) return 'The current status is unknown';
  if (first !== undefined && second === undefined) return describeCloud(first.summary, causes);
  if (first === undefined) {
    const ready = countReadyResources(all.filter(({ staleness }) => staleness === undefined));
    return `${ready === all.length ? 'All' : `${ready} of`} ${all.length} resources are Ready${describeCounts(causes)}`;
  }
  const { length } = controlPlanes;
  const available = controlPlanes.filter(({ summary }) => summary.available === 'True').length;
  return `${available === length ? 'All' : `${available} of ${length}`} ${title.toLowerCase()} are available${describeCounts(causes)}`;
}

function renderHealthSummary(
  all: readonly ResourceSummary[],
  causes: readonly RootCause[],
  outageCount: number,
  namespace: string | undefined,
): Html {
  const byTone = Map.groupBy(all, getTone);
  const counts = healthBySeverity
    .flatMap((health) => (health === 'done' ? (['warned', health] as const) : health))
    .flatMap((tone) => {
      const members = byTone.get(tone) ?? [];
      return members[0] === undefined ? [] : { tone, health: members[0].health, count: members.length };
    });
  const { problems, warnings } = groupCauses(causes);
  return html`<div class="stats">
    <div class="card stat ${problems[0] && getCauseTone(problems[0])}">
      <span class="note">${renderIcon('triangle-alert')} Problems</span>
      <span
        ><b>${problems.length}</b> open${warnings.length > 0 && `, ${formatCount(warnings.length, 'warning')}`}</span
      >
    </div>
    <a class="card stat" href="${withQuery('/activity', { namespace, type: 'outages', hours: '24' })}">
      <span class="note">${renderIcon('history')} Service outages ${renderIcon('arrow-right')}</span>
      <span><b>${outageCount}</b> in the last 24 h</span>
    </a>
    <div class="card stat wide">
      <span class="note">${renderIcon('boxes')} ${formatCount(all.length, 'resource')}</span>
      <span class="chips"
        >${counts.map(({ tone, health, count }) => html`<a href="${withQuery('/resources', { namespace, health })}">${renderHealthBadge(tone, `${count} ${tone === 'warned' ? 'with warnings' : toneLabels[tone]}`)}</a>`)}</span
      >
    </div>
  </div>`;
}

function renderControlPlaneCard({ cr, summary, members }: ControlPlane, now: number): Html {
  const release = readStoredStatus(cr)?.['release'];
  const checks = summarizeChecks(cr, summary.health);
  const chips = members.map((member) => renderResourceChip(member, member.kind));
  // The cards describe a failed check, and passing checks say nothing about a capability that they do not cover.
  const hasCheckNote =
    checks !== undefined && checks.health !== 'failed' && !(checks.health === 'done' && isDown(summary));
  const isStillAvailable = summary.available === 'True' && summary.health !== 'done';
  const notes = [summary.namespace, typeof release === 'string' && release, isStillAvailable && 'Available'].filter(
    Boolean,
  );
  return html`<article class="card control-plane" id="control-plane-${formatResourceKey(summary)}">
    <div class="card-header">
      <h3><a href="${resourcePagePath(summary)}">${summary.name}</a> <span class="note">${notes.join(' · ')}</span></h3>
      <span class="chips badges">${renderResourceBadge(summary)}${renderOutageBadge(summary)}</span>
    </div>
    ${renderWorkflowProgress(cr, summary.health, members)}
    <div class="chips" role="group" aria-label="Services">${chips}</div>
    ${hasCheckNote && html`<p class="note checks">${checks.message}</p>`}
    ${renderAvailabilityTimeline(cr, now, [], html`<a href="${resourcePagePath(summary)}/timeline">Durations and outages ${renderIcon('arrow-right')}</a>`)}
  </article>`;
}
