/** The headline and the cards that the overview, the Summary tab and the workbench show for a list of root causes. */

import { isOperatingState } from '../../../machines/engine/machine/state-value.ts';
import { describeChange } from '../../../machines/engine/status/run.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import type { SuggestedAction } from '../../diagnosis/advice.ts';
import { assessHealth, isDown } from '../../diagnosis/health.ts';
import { nameOf } from '../../diagnosis/history/activity.ts';
import { findSuspectedChange } from '../../diagnosis/history/suspect.ts';
import { formatResourceKey } from '../../diagnosis/keys.ts';
import { assessAvailability, groupCauses, type RootCause } from '../../diagnosis/problems.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { html, type Html } from '../../markup/html.ts';
import type { Authorizer } from '../access/access.ts';
import { findVisibleResource } from '../access/visibility.ts';
import { listVisibleResources } from '../context.ts';
import { suggestAction } from '../problems.ts';
import {
  formatCount,
  renderCommands,
  renderElapsedSince,
  renderFacts,
  renderHealthBadge,
  renderIcon,
  renderListSection,
  renderMessage,
  renderResourceChip,
  renderResourceLink,
  renderTimestamp,
  type Fact,
  type SectionLimit,
  type Tone,
} from './components.ts';

const maxAffected = 12;

/** Returns a phrase such as `, with 2 problems and 1 warning`, or an empty string if there are none. */
export function describeCounts(causes: readonly RootCause[]): string {
  const { problems, warnings } = groupCauses(causes);
  const counts = Object.entries({ problem: problems.length, warning: warnings.length }).flatMap(([noun, count]) =>
    count === 0 ? [] : formatCount(count, noun),
  );
  return counts.length === 0 ? '' : `, with ${counts.join(' and ')}`;
}

/** Returns the headline of one cloud, such as `openstack/cloud is available, with 1 warning`. */
export function describeCloud(cloud: ResourceSummary, causes: readonly RootCause[]): string {
  const availability = assessAvailability([cloud]);
  const isNew = availability === 'unavailable' && !isDown(cloud) && !isOperatingState(cloud.state);
  const state = isNew ? 'not available yet' : availability === 'unknown' ? 'in an unknown state' : availability;
  return `${cloud.namespace}/${cloud.name} is ${state}${describeCounts(causes)}`;
}

export function getCauseTone({ problem, reporter }: RootCause): Tone {
  if (reporter.staleness !== undefined) return 'unknown';
  return problem.severity === 'Warning' ? 'warned' : assessHealth({ problems: [problem], paused: false });
}

/** Returns the key of a cause in the IDs of a page. */
const keyOf = ({ resource, problem }: RootCause): string =>
  `${formatResourceKey(resource)}/${encodeURIComponent(problem.id)}`;

/** Renders a root cause with its start, its message and the missing capabilities, followed by `details`. */
export function renderCauseCard(cause: RootCause, now: number, details: readonly Fact[]): Html {
  const { problem, resource, reporter, capabilities } = cause;
  const tone = getCauseTone(cause);
  const lost = capabilities.map((name) => html`<span class="pill failed">${renderIcon('unplug')} ${name}</span> `);
  const facts: Fact[] = [
    [
      reporter.staleness ? 'Last reported' : 'Reported',
      html`<blockquote title="${problem.message}">${renderMessage(problem.message)}</blockquote>`,
    ],
    ['Unavailable', lost.length > 0 && html`<div class="chips">${lost}</div>`],
  ];
  return html`<article class="card cause ${tone}" id="cause-${keyOf(cause)}">
    <div class="toolbar">
      <h3>${problem.subject.kind === 'Node' ? nameOf(problem.subject) : renderResourceLink(resource)}</h3>
      ${renderHealthBadge(tone)} <span class="tag">${problem.reason}</span>
      <span class="note">in ${resource.namespace} ${renderElapsedSince(problem.since || undefined, now)}</span>
    </div>
    ${renderFacts([...facts, ...details], 'stacked')}
  </article>`;
}

/** Renders a card for each cause, with what it affects, the suspected change and the suggested action. */
export function renderCauseSection(
  view: OperatorView,
  authorizer: Authorizer,
  title: string,
  causes: readonly RootCause[],
  limit?: SectionLimit,
): Html | '' {
  const renderCause = (cause: RootCause): Html => {
    const { problem, resource, reporter } = cause;
    // The problem of a node belongs to none of the custom resources that report it.
    const affected = problem.subject.kind === 'Node' ? [resource, ...cause.affected] : cause.affected;
    const chips = affected.slice(0, maxAffected).map((other) => renderResourceChip(other, other.name));
    const more =
      affected.length > maxAffected && html`<span class="note">and ${affected.length - maxAffected} more</span>`;
    const advice = suggestAction(view, authorizer, cause);
    const { cr } = findVisibleResource(view, authorizer, reporter.namespace, reporter) ?? {};
    const change =
      cr && findSuspectedChange(cr, problem, listVisibleResources({ view }, authorizer, reporter.namespace));
    return renderCauseCard(cause, view.now(), [
      ['Affects', chips.length > 0 && html`<div class="chips">${chips} ${more}</div>`],
      [
        'Last change',
        change && html`${describeChange(change)} in ${change.resource} at ${renderTimestamp(change.time)}`,
      ],
      ['Suggested action', advice && renderSuggestedAction(keyOf(cause), advice)],
    ]);
  };
  return renderListSection(title, causes, (shown) => html`${shown.map(renderCause)}`, limit);
}

function renderSuggestedAction(key: string, { description, commands }: SuggestedAction): Html {
  const others = commands.slice(1);
  return html`<p class="advice">
      ${description.split('`').map((part, index) => (index % 2 === 0 ? part : html`<code>${part}</code>`))}
    </p>
    ${renderCommands(commands.slice(0, 1))}
    ${
      others.length > 0 &&
      html`<details id="commands-${key}">
        <summary>${formatCount(others.length, 'more command')}</summary>
        ${renderCommands(others)}
      </details>`
    }`;
}
