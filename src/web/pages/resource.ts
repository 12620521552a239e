import { stringify } from 'yaml';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { KubeObject, Condition } from '../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import type { ResourceRef } from '../root-cause.ts';
import { summarizeChild } from '../children.ts';
import { listVisibleChildren, requireVisibleResource, type WebContext } from '../context.ts';
import { renderSvg } from '../diagram/svg.ts';
import { stepProgressLabel } from '../health.ts';
import { html, unescapedHtml, type Html } from '../html.ts';
import type { ResourceSummary } from '../summary.ts';
import { getResourceWarnings } from '../warnings.ts';
import { isControlledBy } from '../owned.ts';
import { getTransitionHistory, buildResourceOverlay } from '../overlay.ts';
import { diagnoseResource, type TransitionDiagnosis, type ResourceDiagnosis } from '../diagnosis.ts';
import { renderChildrenTable } from './children.ts';
import { linkifyResourceNames } from './linkify.ts';
import { renderOwnedResourcesSection } from './services.ts';
import type { WebPage } from './page.ts';
import { renderTransitionHistory, renderOutagesSection } from './history.ts';
import {
  renderTimestamp,
  renderHealthIcon,
  resourcePagePath,
  renderHealthBadge,
  renderElapsedSince,
  renderHtmlTable,
  renderDownloadLinks,
} from './components.ts';
import { renderSuggestedAction } from './suggested-action.ts';

export interface ResourcePathParams {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/**
 * Renders the page of one resource, with its diagnosis, state diagram, history and owned objects. `seq` is an optional
 * index into the history. If it is set, the diagram shows the state after that transition.
 */
export async function renderResourcePage(
  context: WebContext,
  authorizer: Authorizer,
  params: ResourcePathParams,
  seq: number | undefined,
  signal: AbortSignal,
): Promise<WebPage> {
  const { kind, geometry, cr, summary } = requireVisibleResource(context, authorizer, params);
  const evaluation = await context.view.evaluate(kind, cr, signal);
  const diagnosis = diagnoseResource(context.view, authorizer, kind, cr, evaluation);
  const history = getTransitionHistory(cr);
  const pastTransition = seq === undefined ? undefined : history[seq];
  const shown = seq === undefined || pastTransition === undefined ? summary : summaryAfter(summary, history, seq);
  const overlay = buildResourceOverlay(
    geometry,
    shown,
    pastTransition === undefined ? diagnosis.transitions : [],
    pastTransition === undefined ? history : history.slice(0, (seq ?? 0) + 1),
  );
  const resourcePath = resourcePagePath(summary);
  const now = context.view.now();
  const customKinds = context.view.kinds.map(({ declaration }) => declaration.kind);
  const isCustomKind = (name: string): boolean => customKinds.includes(name);
  const { shown: children, hidden } = await listVisibleChildren(context, authorizer, kind, cr);
  const body = html`<p class="crumbs">
      <a href="/resources?kind=${summary.kind}">${summary.kind}</a> in namespace
      <a href="/resources?namespace=${summary.namespace}">${summary.namespace}</a>
    </p>
    <h1>
      ${summary.kind}/${summary.name} ${renderHealthBadge(summary.health)} <span class="note">state</span>
      <span class="mono">${summary.state}</span>
    </h1>
    <p class="message ${summary.health}" id="message">
      ${linkifyResourceNames(context, authorizer, cr, diagnosis.message)}
    </p>
    ${getResourceWarnings(kind, cr).map((message) => html`<p class="warning">${linkifyResourceNames(context, authorizer, cr, message)}</p>`)}
    ${renderRootCause(diagnosis, summary.namespace)}
    ${pastTransition === undefined ? renderSuggestedAction(diagnosis.advice) : ''}
    <p class="note">
      ${describeAvailability(summary)} In this state ${renderElapsedSince(summary.since, now)}.
      ${summary.failures > 0 ? html`Failed attempts: ${summary.failures}. ` : ''}${summary.retryAt === undefined ? '' : html`Next retry <time datetime="${summary.retryAt}" data-until>${summary.retryAt}</time>. `}${summary.observedGeneration === summary.generation ? '' : 'The operator has not reconciled the latest spec change yet. '}<a
        href="${resourcePath}/whatif"
        >Preview a change</a
      >
      · <a href="${resourcePath}/events">Events</a>
    </p>
    ${pastTransition === undefined ? renderOwnedResourcesSection(context, authorizer, kind, cr) : ''}
    ${
      pastTransition === undefined
        ? renderOutagesSection(
            context,
            authorizer,
            cr,
            children.filter((child) => isControlledBy(child, cr) && isCustomKind(child.kind)),
          )
        : ''
    }
    <div class="columns">
      <section aria-label="Diagram">
        ${pastTransition === undefined ? renderDownloadLinks(`/api/v1${resourcePath}/graph`, `${summary.kind}-${summary.name}`) : html`<p class="message active">Past state at ${renderTimestamp(pastTransition.at)}, after the transition ${pastTransition.from} → ${pastTransition.to}: ${pastTransition.reason}. <a href="${resourcePath}">Show the current state</a></p>`}
        <div class="diagram-container" id="diagram">${unescapedHtml(renderSvg(geometry, overlay))}</div>
        <h2>Transition history</h2>
        ${renderTransitionHistory(resourcePath, history, seq, geometry)}
      </section>
      <section aria-label="Diagnosis">
        ${renderDiagnosisPanel(diagnosis, summary, customKinds)}
        <h2>Owned resources</h2>
        ${renderChildrenTable(
          children.map((child) => summarizeChild(child, context.view.kinds)),
          summary.namespace,
          (message) => linkifyResourceNames(context, authorizer, cr, message),
          customKinds,
        )}
        ${renderHiddenKindsNote(hidden, summary.namespace)}
      </section>
    </div>
    <h2>Steps</h2>
    ${renderHtmlTable(
      ['Step', 'Status', 'Message'],
      diagnosis.steps.map((step, index) => [
        step.name,
        `${stepProgressLabel(step.progress)}${step.progress === 'done' && !step.healthy ? ', but unhealthy' : ''}`,
        step.message === diagnosis.steps[index - 1]?.message ? 'Same as above' : step.message,
      ]),
    )}
    <details id="conditions">
      <summary>Conditions</summary>
      ${renderConditions(cr)}
    </details>
    <details id="yaml">
      <summary>YAML</summary>
      <pre id="yaml-text" tabindex="0">${stringify(withoutManagedFields(cr), { lineWidth: 0 })}</pre>
    </details>`;
  const streamQuery = `?kind=${summary.kind}&namespace=${encodeURIComponent(summary.namespace)}&name=${encodeURIComponent(summary.name)}`;
  return {
    title: `${summary.kind}/${summary.name}`,
    path: '/resources',
    body,
    ...(pastTransition === undefined ? { streamQuery } : {}),
  };
}

/** Renders a note that lists the hidden kinds. The page hides a kind if the user lacks permission to list it. */
function renderHiddenKindsNote(kinds: readonly string[], namespace: string): Html | '' {
  if (kinds.length === 0) return '';
  return html`<p class="note">
    These kinds are hidden because you do not have permission to list them in namespace ${namespace}:
    ${kinds.join(', ')}.
  </p>`;
}

/** Renders the chain of blocking resources as links, ending with the root cause. */
function renderRootCause({ cause }: ResourceDiagnosis, namespace: string): Html | '' {
  if (cause === undefined) return '';
  const { chain, health, object } = cause;
  const links = chain.map(({ kind, name }, index) => {
    const link = html`<a href="${resourcePagePath({ kind, namespace, name })}">${kind}/${name}</a>`;
    return index === chain.length - 1 ? html`<strong>${link}</strong>` : html`${link} → `;
  });
  return html`<p id="cause">
    Root cause: ${links}
    ${renderHealthBadge(health)}${object === undefined ? '' : html` → <strong>${object.kind}/${object.name}</strong>`}
  </p>`;
}

/** Describes whether the resource is serving requests. A resource can be available without being Ready. */
function describeAvailability({ available, ready, state }: ResourceSummary): string {
  if (state.startsWith('Deleting') || available === 'Unknown') return '';
  if (available === 'True') return ready === 'True' ? 'Available.' : 'Available, but not Ready.';
  return state === 'Degraded' ? 'Unavailable.' : 'Not available.';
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

function renderConditions(cr: StoredResource): Html {
  const { conditions } = cr.status ?? {};
  if (!Array.isArray(conditions)) return html`<p class="note">No conditions reported yet.</p>`;
  return renderHtmlTable(
    ['Condition', 'Status', 'Reason', 'Message', 'Since'],
    conditions.map(({ type, status, reason, message, lastTransitionTime }: Partial<Condition>) => [
      ...[type, status, reason, message].map((text) => text ?? ''),
      renderTimestamp(lastTransitionTime),
    ]),
  );
}

/** Removes `managedFields`, as `kubectl get -o yaml` does. */
function withoutManagedFields(cr: KubeObject): object {
  const { managedFields: _, ...metadata } = cr.metadata;
  return { ...cr, metadata };
}
