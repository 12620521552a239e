import type { TransitionDiagnosis, ResourceDiagnosis } from '../../diagnosis.ts';
import { renderSvg } from '../../diagram/svg.ts';
import { html, unescapedHtml, type Html } from '../../html.ts';
import { getTransitionHistory, buildResourceOverlay } from '../../overlay.ts';
import type { ResourceRef } from '../../root-cause.ts';
import type { ResourceSummary } from '../../summary.ts';
import { renderTimestamp, renderHealthIcon, resourcePagePath, renderDownloadLinks } from '../components.ts';
import { renderTransitionHistory } from '../history.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the state diagram. If the query has `seq`, the diagram shows the state after that history entry. */
export function renderMachineTab({ context, geometry, cr, summary, diagnosis, query, href }: ResourceTabContext): Html {
  const seq = query['seq'] === undefined ? undefined : Number(query['seq']);
  const history = getTransitionHistory(cr);
  const pastTransition = seq === undefined ? undefined : history[seq];
  const shown = seq === undefined || pastTransition === undefined ? summary : summaryAfter(summary, history, seq);
  const overlay = buildResourceOverlay(
    geometry,
    shown,
    pastTransition === undefined ? diagnosis.transitions : [],
    pastTransition === undefined ? history : history.slice(0, (seq ?? 0) + 1),
  );
  const customKinds = context.view.kinds.map(({ declaration }) => declaration.kind);
  return html`<div class="columns">
    <section class="card" aria-label="Diagram">
      ${pastTransition === undefined ? renderDownloadLinks(`/api/v1${resourcePagePath(summary)}/graph`, `${summary.kind}-${summary.name}`) : html`<p class="message active">Past state at ${renderTimestamp(pastTransition.at)}, after the transition ${pastTransition.from} → ${pastTransition.to}: ${pastTransition.reason}. <a href="${href}">Show the current state</a></p>`}
      <div class="diagram-container" id="diagram">${unescapedHtml(renderSvg(geometry, overlay))}</div>
    </section>
    <section aria-label="Diagnosis">
      ${renderDiagnosisPanel(diagnosis, summary, customKinds)}
      <div class="card">
        <h2>Transition history</h2>
        ${renderTransitionHistory(href, history, seq, geometry)}
      </div>
    </section>
  </div>`;
}

/** Returns the resource's summary with the state that it had just after the transition `history[seq]`. */
function summaryAfter(
  summary: ResourceSummary,
  history: ReturnType<typeof getTransitionHistory>,
  seq: number,
): ResourceSummary {
  const stateOf = (region: string | undefined, current: string): string =>
    history.findLast(({ workflow }, index) => index <= seq && workflow === region)?.to ??
    history.find(({ workflow }) => workflow === region)?.from ??
    current;
  const state = stateOf(undefined, summary.state);
  const workflowStates = summary.workflowStates?.map((current) => stateOf(current.split('.')[0], current));
  return { ...summary, state, workflowStates, health: state === 'Ready' ? 'done' : 'active' };
}

function renderDiagnosisPanel(
  diagnosis: ResourceDiagnosis,
  summary: ResourceSummary,
  customKinds: readonly string[],
): Html {
  const forward = diagnosis.transitions.filter(({ direction }) => direction === 'forward');
  const others = diagnosis.transitions.filter(({ direction }) => direction !== 'forward');
  return html`<div class="card">
    <h2>Diagnosis</h2>
    ${forward.length === 0 ? html`<p>${explainNoTransition(summary)}</p>` : forward.map(renderTransition)}
    ${diagnosis.blockedBy.length === 0 ? '' : html`<p>Waiting for ${renderRefs(diagnosis.blockedBy, summary.namespace, customKinds)}</p>`}
    ${diagnosis.blocks.length === 0 ? '' : html`<p>Also affected: ${renderRefs(diagnosis.blocks, summary.namespace, customKinds)}</p>`}
    ${
      others.length === 0
        ? ''
        : html`<details id="transitions">
            <summary>Other transitions from ${diagnosis.state} (${others.length})</summary>
            ${others.map(renderTransition)}
          </details>`
    }
  </div>`;
}

function explainNoTransition({ ready, state, health }: ResourceSummary): string {
  if (ready === 'True') return 'The resource matches its desired state.';
  if (health === 'actionRequired') return 'The resource cannot become Ready until you fix the reported problem.';
  return state === 'Degraded'
    ? 'The resource was set up, but a component or dependency is unhealthy. The resource returns to Ready when that recovers.'
    : 'The resource does not leave this state automatically.';
}

function renderTransition({ to, satisfied, guard }: TransitionDiagnosis): Html {
  if (guard === undefined) return html`<div>→ <strong>${to}</strong> (unconditional)</div>`;
  const { name, path, value, expected, message } = guard;
  return html`<div>
    → <strong>${to}</strong> requires:
    <ul class="guards">
      <li class="${satisfied ? 'yes' : 'no'}">
        ${renderHealthIcon(satisfied ? 'done' : 'failed')} <code>${name}</code>: <code>${path}</code> is
        <code>${value}</code
        >${satisfied ? '' : html`, expected <code>${expected}</code>`}${message === '' || message === name ? '' : html` · ${message}`}
      </li>
    </ul>
  </div>`;
}

function renderRefs(list: readonly ResourceRef[], namespace: string, customKinds: readonly string[]): Html[] {
  return list.map(({ kind, name }, index) => {
    const text = `${kind}/${name}`;
    const shown = customKinds.includes(kind)
      ? html`<a href="${resourcePagePath({ kind, namespace, name })}">${text}</a>`
      : html`<strong>${text}</strong>`;
    return html`${index === 0 ? '' : ', '}${shown}`;
  });
}
