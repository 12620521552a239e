import { html } from '../../markup/html.ts';
import { healthValues } from '../../diagnosis/health.ts';
import type { WebPage } from './page.ts';
import {
  renderCard,
  renderCommands,
  renderFacts,
  renderHealthBadge,
  renderPageHeader,
  renderUnavailableBadge,
  type Fact,
} from './components.ts';

const healthDescriptions = {
  active: 'The operator is creating, updating or deleting objects. The status message shows the current step.',
  done: 'All steps are complete, and the resource has no problem.',
  warned: 'The resource has a problem that does not affect its readiness, such as an expired backup.',
  waiting: 'The resource is waiting for a dependency.',
  failed: 'An operation or a component failed. It is retried automatically.',
  actionRequired: 'Manual intervention is required. The resource page shows the suggested action.',
  unknown:
    'The operator has not reconciled the current spec, or the status may be out of date. Check that the operator is running.',
  paused: 'Reconciliation is paused, so the operator makes no changes.',
} as const;

const shortcuts = {
  '/': 'Search resources',
  '?': 'Open this help page',
  Esc: 'Leave the current field or close a menu',
  '← ↑ → ↓': 'Move between the states of a diagram',
};

export function renderHelpPage(command: string): WebPage {
  const statuses: Fact[] = [
    ...[...healthValues, 'warned' as const].map((tone): Fact => [renderHealthBadge(tone), healthDescriptions[tone]]),
    [renderUnavailableBadge(), 'Users cannot use a capability of the resource. This badge appears next to the status.'],
  ];
  const keys = Object.entries(shortcuts).map(([key, action]): Fact => [html`<kbd>${key}</kbd>`, action]);
  const body = html`${renderPageHeader('Help')}
    <div class="columns">
      <div>
        ${renderCard(
          'Resource status',
          html`${renderFacts(statuses, 'stacked')}
            <p class="note">
              The status summarizes the health of a resource. The state is the current step of its state machine. The
              state is <code>Degraded</code> if the resource was deployed successfully and then it or one of its
              dependencies failed. Times are in the time zone of your browser.
            </p>`,
        )}
        ${renderCard(
          'State diagrams',
          html`<p>
            Each box is a state, and each arrow is a transition. The label of an arrow is its guard: the state machine
            takes the transition as soon as the guard is true. On a resource page, the diagram highlights the current
            state and the transition that is blocked. Select a state or a transition to inspect it. A box with a double
            border is a final state.
          </p>`,
        )}
      </div>
      <div>
        ${renderCard('Keyboard shortcuts', html`${renderFacts(keys)}`)}
        ${renderCard(
          'Command line and HTTP API',
          html`<p>
              The HTTP API provides resource status as JSON, diagrams as SVG and Mermaid, and a stream of changes. See
              the
              <a href="/api/v1/openapi.json">OpenAPI document</a>. This command shows the same status:
            </p>
            ${renderCommands([`${command} status -A`])}`,
        )}
      </div>
    </div>`;
  return { title: 'Help', path: '/help', body };
}
