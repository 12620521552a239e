/** The headline and the cards that the overview, the Summary tab and the workbench show for a list of root causes. */

import { isOperatingState } from '../../../machines/engine/machine/state-value.ts';
import { describeChange } from '../../../machines/engine/status/run.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import type { SuggestedAction } from '../../diagnosis/advice.ts';
import { assessHealth, isDown } from '../../diagnosis/health.ts';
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
  renderHealthBadge,
  renderIcon,
  renderMessage,
  renderResourceChip,
  renderResourceLink,
  renderTimestamp,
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

/** Returns `Node/NAME` for the problem of a node, which belongs to none of the custom resources that report it. */
export function findNodeTitle({ problem: { subject } }: RootCause): string | undefined {
  return subject.kind === 'Node' ? `Node/${subject.name}` : undefined;
}

/** Renders a root cause with its start, the missing capabilities, its message and its suggested action. */
export function renderCauseCard(view: OperatorView, authorizer: Authorizer, cause: RootCause): Html {
  const { problem, resource, reporter, capabilities } = cause;
  const node = findNodeTitle(cause);
  const affected = node === undefined ? cause.affected : [resource, ...cause.affected];
  const [key, tone] = [`${formatResourceKey(resource)}/${encodeURIComponent(problem.id)}`, getCauseTone(cause)];
  const advice = suggestAction(view, authorizer, cause);
  const { cr } = findVisibleResource(view, authorizer, reporter.namespace, reporter) ?? {};
  const change = cr && findSuspectedChange(cr, problem, listVisibleResources({ view }, authorizer, reporter.namespace));
  const more = affected.length - maxAffected;
  const facts = {
    [reporter.staleness === undefined ? 'Reported' : 'Last reported']: html`<blockquote>
      ${renderMessage(problem.message)}
    </blockquote>`,
    Unavailable:
      capabilities.length > 0 &&
      html`<div class="chips">
        ${capabilities.map((name) => html`<span class="pill failed">${renderIcon('unplug')} ${name}</span>`)}
      </div>`,
    Affects:
      affected.length > 0 &&
      html`<div class="chips">
        ${affected.slice(0, maxAffected).map((other) => renderResourceChip(other, other.name))}
        ${more > 0 && html`<span class="note">and ${more} more</span>`}
      </div>`,
    'Last change': change && html`${describeChange(change)} in ${change.resource} at ${renderTimestamp(change.time)}`,
    'Suggested action': advice && renderSuggestedAction(key, advice),
  };
  return html`<article class="card cause ${tone}" id="cause-${key}">
    <div class="cause-header">
      <h3>${node ?? renderResourceLink(resource)}</h3>
      ${renderHealthBadge(tone)} <span class="tag">${problem.reason}</span>
      <span class="note">in ${resource.namespace} ${renderElapsedSince(problem.since || undefined, view.now())}</span>
    </div>
    <dl class="facts stacked">
      ${Object.entries(facts).map(
        ([label, value]) =>
          value &&
          html`<dt>${label}</dt>
            <dd>${value}</dd>`,
      )}
    </dl>
  </article>`;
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
