import { labelCheckedService, summarizeChecks } from '../../diagnosis/checks.ts';
import type { ResourceHealth } from '../../diagnosis/health.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { html, type Html } from '../../markup/html.ts';
import { renderHealthBadge } from './components.ts';

/** Renders the results of a control plane's monitor, with one badge for each service. */
export function renderChecks(cr: KubeObject, health: ResourceHealth): Html | '' {
  const checks = summarizeChecks(cr, health);
  if (checks === undefined) return '';
  return html`<div class="chips" role="group" aria-label="Checks">
    <span class="note">${checks.message}</span>
    ${checks.services.map((service) => renderHealthBadge(service.health, labelCheckedService(service)))}
  </div>`;
}
