import { html } from '../html.ts';
import { healthValues } from '../health.ts';
import type { WebPage } from './page.ts';
import { renderHealthBadge } from './components.ts';

const healthDescriptions = {
  active: 'The operator is creating, updating or deleting objects. The status message shows the current step.',
  done: 'All steps are complete and healthy.',
  waiting: 'The resource is waiting for another resource.',
  failed: 'An operation or a component failed. It is retried automatically.',
  actionRequired: 'Manual intervention is required. The resource page shows the suggested action.',
  unknown: 'The operator has not reconciled the current spec. Check that the operator is running.',
  paused: 'Reconciliation is paused, so the operator makes no changes.',
} as const;

export function renderHelpPage(): WebPage {
  const body = html`<h1>Help</h1>
    <h2>Resource status</h2>
    <table>
      <tbody>
        ${healthValues.map(
          (health) =>
            html`<tr>
              <td>${renderHealthBadge(health)}</td>
              <td>${healthDescriptions[health]}</td>
            </tr>`,
        )}
      </tbody>
    </table>
    <h2>Transitions</h2>
    <p>
      Each arrow in a state diagram is a transition, and its label is the guard condition. The state machine takes a
      transition as soon as the guard is true. On a resource page, a thick green arrow marks a past transition, and a
      dashed arrow marks a blocked transition. The Diagnosis panel shows which object blocks it.
    </p>
    <h2>Keyboard shortcuts</h2>
    <table>
      <tbody>
        <tr>
          <td><kbd>/</kbd></td>
          <td>Search resources</td>
        </tr>
        <tr>
          <td><kbd>?</kbd></td>
          <td>Open this help page</td>
        </tr>
        <tr>
          <td><kbd>Esc</kbd></td>
          <td>Leave the current input field</td>
        </tr>
        <tr>
          <td>Arrow keys</td>
          <td>Move between the states of a diagram</td>
        </tr>
      </tbody>
    </table>
    <h2>HTTP API</h2>
    <p>
      The HTTP API provides resource status as JSON, diagrams as SVG and Mermaid, and a stream of changes. See the
      <a href="/api/v1/openapi.json">OpenAPI document</a>.
    </p>`;
  return { title: 'Help', path: '/help', body };
}
