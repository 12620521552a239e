import type { Condition } from '../../../../kube/object.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { selectBlockingStep } from '../../diagnosis.ts';
import { healthLabels, stepProgressLabel, type ResourceHealth } from '../../../diagnosis/health.ts';
import { html, type Html } from '../../../markup/html.ts';
import {
  renderCard,
  renderCommands,
  renderEmptyState,
  renderFacts,
  renderHealthBadge,
  renderHtmlTable,
  renderTimestamp,
  type Fact,
} from '../components.ts';
import { linkifyResourceNames } from '../linkify.ts';
import { renderCauseSection } from '../root-causes.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the root causes, the deployment steps, the main status fields and the conditions of a resource. */
export function renderSummaryTab(tab: ResourceTabContext): Html {
  const { context, authorizer, kind, cr, summary, diagnosis, causes } = tab;
  const { plugin } = kind.operator;
  const target = `${summary.kind.toLowerCase()}/${summary.name} -n ${summary.namespace}`;
  const shown = causes.filter(
    ({ problem }, index) => problem.severity !== 'Planned' || (index === 0 && diagnosis.advice),
  );
  return html`${renderCauseSection(context.view, authorizer, 'Root causes', shown)}
    <div class="columns">
      ${renderCard('Steps', renderSteps(tab))}
      <div>
        ${renderCard('Details', renderDetails(tab))}
        ${renderCard('Commands', renderCommands([...(plugin === undefined ? [] : [`${plugin} why ${target}`]), `kubectl describe ${target}`]))}
      </div>
    </div>
    ${diagnosis.gates.length > 0 && renderCard('Closed gates', renderGates(tab))}
    <details class="card" id="conditions">
      <summary>Conditions</summary>
      ${renderConditions(cr)}
    </details>`;
}

/** Renders the table of provisioning steps. The step that blocks the resource shows the resource's health color. */
function renderSteps({ context, authorizer, cr, summary, diagnosis: { steps } }: ResourceTabContext): Html {
  if (steps.length === 0) return renderEmptyState('list', 'No steps', 'The operator cannot evaluate the current spec.');
  const current = selectBlockingStep(cr, steps);
  const rows = steps.map((step, index) => {
    const isDone = step.progress === 'done';
    const otherHealth: ResourceHealth = isDone ? (step.healthy ? 'done' : 'waiting') : 'unknown';
    const health = step === current && summary.health !== 'done' ? summary.health : otherHealth;
    const label =
      health === 'done' ? 'done' : health === 'unknown' ? stepProgressLabel(step.progress) : healthLabels[health];
    return [
      html`<span class="mono">${step.name}</span>`,
      health === 'unknown' ? html`<span class="note">${label}</span>` : renderHealthBadge(health, label),
      step.message === steps[index - 1]?.message ? '' : linkifyResourceNames(context, authorizer, cr, step.message),
    ];
  });
  return renderHtmlTable(['Step', 'Status', 'Message'], rows);
}

function renderGates({ context, authorizer, cr, diagnosis: { gates } }: ResourceTabContext): Html {
  const rows = gates.map(({ gate, action = '', message }) => [
    html`<span class="mono">${gate}</span>`,
    action,
    linkifyResourceNames(context, authorizer, cr, message),
  ]);
  return renderHtmlTable(['Gate', 'Delayed action', 'Message'], rows, { id: 'gate-table' });
}

/** Status fields that only some kinds have, with their labels. */
const optionalStatusFields = {
  release: 'Release',
  rollback: 'Rollback',
  apiEndpoint: 'API endpoint',
  northboundDBEndpoint: 'Northbound database',
  southboundDBEndpoint: 'Southbound database',
};

function renderDetails({ cr, summary }: ResourceTabContext): Html {
  const { kind, generation, observedGeneration } = summary;
  const status: Readonly<Record<string, unknown>> = { ...cr.status };
  const optional = Object.entries(optionalStatusFields).map(([field, label]): Fact => [
    label,
    typeof status[field] === 'string' && status[field],
  ]);
  return html`${renderFacts([
    ['Kind', html`<a href="/statemachines/${kind}">${kind}</a>`],
    ['Created', renderTimestamp(summary.created)],
    ['Generation', `${generation}${observedGeneration === generation ? '' : ` (${observedGeneration} reconciled)`}`],
    ...optional,
  ])}`;
}

function renderConditions(cr: StoredResource): Html {
  const { conditions } = cr.status ?? {};
  if (!Array.isArray(conditions)) return html`<p class="note">No conditions reported yet.</p>`;
  return renderHtmlTable(
    ['Condition', 'Status', 'Reason', 'Message', 'Since'],
    conditions.map(({ type, status, reason, message, lastTransitionTime }: Partial<Condition>) => [
      ...[type, status, reason, message].map((text) => text ?? ''),
      renderTimestamp(lastTransitionTime),
    ]),
    { id: 'condition-table' },
  );
}
