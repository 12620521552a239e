import type { KubeObject } from '../../kube/object.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { html, type Html } from '../html.ts';
import { renderIcon } from './components.ts';

/** Renders one progress bar for each workflow that is not idle, and whether a running upgrade can be rolled back. */
export function renderWorkflowProgress(cr: KubeObject): Html {
  const status = readStoredStatus(cr);
  const rollback = status?.['rollback'];
  return html`${(status?.workflows ?? []).map(
    ({ name, state, category, step, total, message }) =>
      html`<div class="workflow ${category === 'fault' ? 'failed' : 'active'}" data-workflow="${name}">
        <strong>${name}</strong> <span class="mono">${state}</span>
        ${category !== 'fault' && html`<progress max="${total}" value="${step - 0.5}" aria-label="${name} progress"></progress><span class="workflow-step">Step ${step} of ${total}</span>`}
        <span class="workflow-message">${message}</span>
        ${name === 'Upgrade' && typeof rollback === 'string' && html`<span class="workflow-rollback">${renderIcon('undo-2')} ${rollback}</span>`}
      </div>`,
  )}`;
}
