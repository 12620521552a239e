import type { KubeObject } from '../../../kube/object.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import { isFailure, type ResourceHealth } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { workflowHealth } from '../../diagram/overlay.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { renderIcon, renderResourceLinks } from './components.ts';

const standstillLabels: Partial<Record<ResourceHealth, string>> = { waiting: ', blocked', paused: ', paused' };

/**
 * Renders a progress bar for each active workflow, in the color that the workflow has in the state diagram. For an
 * upgrade, it also shows whether a rollback is possible. `members` are the custom resources that `cr` owns.
 */
export function renderWorkflowProgress(
  cr: KubeObject,
  resourceHealth: ResourceHealth,
  members: readonly ResourceSummary[] = [],
): Html {
  const failing = members.filter(({ health }) => isFailure(health));
  const status = readStoredStatus(cr);
  const rollback = status?.['rollback'];
  return html`${(status?.workflows ?? []).map(({ name, state, category, step, total, message }) => {
    const health = workflowHealth(category, resourceHealth);
    const text =
      health === 'waiting' && failing.length > 0
        ? html`Cannot finish until ${renderResourceLinks(failing)} ${failing.length === 1 ? 'recovers' : 'recover'}`
        : message;
    return html`<div class="workflow ${health}" data-workflow="${name}">
      <strong>${name}</strong> <span class="mono">${state}</span>
      ${category !== 'fault' && html`<progress max="${total}" value="${step - 0.5}" aria-label="${name} progress"></progress><span class="workflow-step">Step ${step} of ${total}${standstillLabels[health]}</span>`}
      <span class="workflow-message">${text}</span>
      ${name === 'Upgrade' && typeof rollback === 'string' && html`<span class="workflow-rollback">${renderIcon('undo-2')} <strong>Rollback:</strong> ${rollback}</span>`}
    </div>`;
  })}`;
}
