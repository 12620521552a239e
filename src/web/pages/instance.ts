import { stringify } from 'yaml';
import type { KubeObject } from '../../kube/object.ts';
import type { Reader } from '../access/access.ts';
import type { Ref } from '../cause.ts';
import { childOf } from '../children.ts';
import { childrenOf, instanceIn, type WebContext } from '../context.ts';
import { renderSvg } from '../diagram/svg.ts';
import { progressLabel } from '../health.ts';
import { html, raw, type Html } from '../html.ts';
import type { Summary } from '../instances.ts';
import { lacksOf } from '../lacks.ts';
import { isMadeBy } from '../made.ts';
import { historyOf, liveOverlay } from '../overlay.ts';
import { whyOf, type Way, type Why } from '../why.ts';
import { childrenTable } from './children.ts';
import { linked } from './linked.ts';
import { madeSection } from './made.ts';
import type { Page } from './page.ts';
import { passed, served } from './past.ts';
import { clock, icon, linkTo, pill, since, table, takeAlong } from './row.ts';
import { todo } from './todo.ts';

export interface Asked {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** One resource: why it waits, where it is on its machine, what it went through, what belongs to it. `seq` looks back. */
export async function instance(
  context: WebContext,
  reader: Reader,
  asked: Asked,
  seq: number | undefined,
  signal: AbortSignal,
): Promise<Page> {
  const { kind, geometry, cr, summary } = instanceIn(context, reader, asked);
  const look = await context.view.look(kind, cr, signal);
  const why = whyOf(context.view, reader, kind, cr, look);
  const history = historyOf(cr);
  const past = seq === undefined ? undefined : history[seq];
  const shown: Summary =
    past === undefined ? summary : { ...summary, state: past.to, health: past.to === 'Ready' ? 'done' : 'active' };
  const overlay = liveOverlay(
    geometry,
    shown,
    past === undefined ? why.transitions : [],
    past === undefined ? history : history.slice(0, (seq ?? 0) + 1),
  );
  const here = linkTo(summary);
  const now = context.view.now();
  const ours = context.view.kinds.map(({ declaration }) => declaration.kind);
  const isOurs = (name: string): boolean => ours.includes(name);
  const { shown: children, hidden } = await childrenOf(context, reader, kind, cr);
  const body = html`<p class="crumbs">
      <a href="/resources?kind=${summary.kind}">${summary.kind}</a> in namespace
      <a href="/resources?namespace=${summary.namespace}">${summary.namespace}</a>
    </p>
    <h1>
      ${summary.kind}/${summary.name} ${pill(summary.health)} <span class="note">state</span>
      <span class="mono">${summary.state}</span>
    </h1>
    <p class="message ${summary.health}" id="message">${linked(context, reader, cr, why.message)}</p>
    ${lacksOf(kind, cr).map((message) => html`<p class="lack">${linked(context, reader, cr, message)}</p>`)}
    ${rootCause(why, summary.namespace)} ${past === undefined ? todo(why.advice) : ''}
    <p class="note">
      ${servingOf(summary)} In this state ${since(summary.since, now)}.
      ${summary.failures > 0 ? html`Failed attempts: ${summary.failures}. ` : ''}${summary.retryAt === undefined ? '' : html`Next retry <time datetime="${summary.retryAt}" data-until>${summary.retryAt}</time>. `}${summary.observedGeneration === summary.generation ? '' : 'The operator has not reconciled the latest spec change yet. '}<a
        href="${here}/whatif"
        >Preview a change</a
      >
      · <a href="${here}/events">Events</a>
    </p>
    ${past === undefined ? madeSection(context, reader, kind, cr) : ''}
    ${
      past === undefined
        ? served(
            context,
            reader,
            cr,
            children.filter((child) => isMadeBy(child, cr) && isOurs(child.kind)),
          )
        : ''
    }
    <div class="columns">
      <section aria-label="Diagram">
        ${past === undefined ? takeAlong(`/api/v1${here}/graph`, `${summary.kind}-${summary.name}`) : html`<p class="message active">Past state at ${clock(past.at)}, after the transition ${past.from} → ${past.to}: ${past.why}. <a href="${here}">Show the current state</a></p>`}
        <div class="picture" id="picture">${raw(renderSvg(geometry, overlay))}</div>
        <h2>Transition history</h2>
        ${passed(here, history, seq, geometry)}
      </section>
      <section aria-label="Diagnosis">
        ${whyPanel(why, summary, ours)}
        <h2>Owned resources</h2>
        ${childrenTable(
          children.map((child) => childOf(child, context.view.kinds)),
          summary.namespace,
          (message) => linked(context, reader, cr, message),
          ours,
        )}
        ${leftOut(hidden, summary.namespace)}
      </section>
    </div>
    <h2>Steps</h2>
    ${table(
      ['Step', 'Status', 'Message'],
      why.steps.map((step, index) => [
        step.name,
        `${progressLabel(step.is)}${step.is === 'done' && !step.healthy ? ', but unhealthy' : ''}`,
        step.message === why.steps[index - 1]?.message ? 'Same as above' : step.message,
      ]),
    )}
    <details id="conditions">
      <summary>Conditions</summary>
      ${conditions(cr)}
    </details>
    <details id="yaml">
      <summary>YAML</summary>
      <pre id="yaml-text" tabindex="0">${stringify(bare(cr), { lineWidth: 0 })}</pre>
    </details>`;
  const follows = `?kind=${summary.kind}&namespace=${encodeURIComponent(summary.namespace)}&name=${encodeURIComponent(summary.name)}`;
  return {
    title: `${summary.kind}/${summary.name}`,
    path: '/resources',
    body,
    ...(past === undefined ? { follows } : {}),
  };
}

/** What is not told, and why. */
function leftOut(kinds: readonly string[], namespace: string): Html | '' {
  if (kinds.length === 0) return '';
  return html`<p class="note">
    These kinds are hidden because you do not have permission to list them in namespace ${namespace}:
    ${kinds.join(', ')}.
  </p>`;
}

/** One click away from where it began. */
function rootCause({ cause }: Why, namespace: string): Html | '' {
  if (cause === undefined) return '';
  const { through, health, object } = cause;
  const links = through.map(({ kind, name }, index) => {
    const link = html`<a href="${linkTo({ kind, namespace, name })}">${kind}/${name}</a>`;
    return index === through.length - 1 ? html`<strong>${link}</strong>` : html`${link} → `;
  });
  return html`<p id="cause">
    Root cause: ${links}
    ${pill(health)}${object === undefined ? '' : html` → <strong>${object.kind}/${object.name}</strong>`}
  </p>`;
}

/** Whether it does its work, which is another question than whether it is as it should be. */
function servingOf({ available, ready, state }: Summary): string {
  if (state.startsWith('Deleting') || available === 'Unknown') return '';
  if (available === 'True') return ready === 'True' ? 'Available.' : 'Available, but not Ready.';
  return state === 'Degraded' ? 'Unavailable.' : 'Not available.';
}

function whyPanel(why: Why, summary: Summary, ours: readonly string[]): Html {
  const on = why.transitions.filter(({ leads }) => leads === 'on');
  const others = why.transitions.filter(({ leads }) => leads !== 'on');
  return html`<div class="card">
    <h2>Diagnosis</h2>
    ${on.length === 0 ? html`<p>${stays(summary)}</p>` : on.map(wayOf)}
    ${why.blockedBy.length === 0 ? '' : html`<p>Waiting for ${refs(why.blockedBy, summary.namespace, ours)}</p>`}
    ${why.blocks.length === 0 ? '' : html`<p>Also affected: ${refs(why.blocks, summary.namespace, ours)}</p>`}
    ${
      others.length === 0
        ? ''
        : html`<details id="ways">
            <summary>Other transitions from ${why.state} (${others.length})</summary>
            ${others.map(wayOf)}
          </details>`
    }
  </div>`;
}

function stays({ ready, state, health }: Summary): string {
  if (ready === 'True') return 'The resource matches its desired state.';
  if (health === 'actionRequired') return 'The resource cannot become Ready until you fix the reported problem.';
  return state === 'Degraded'
    ? 'The resource was set up, but a component or dependency is unhealthy. The resource returns to Ready when that recovers.'
    : 'The resource does not leave this state automatically.';
}

function wayOf({ to, terms }: Way): Html {
  return html`<div>
    → <strong>${to}</strong>${terms.length === 0 ? ' (unconditional)' : ' requires:'}
    <ul class="terms">
      ${terms.map(
        ({ term, holds, read, because }) =>
          html`<li class="${holds ? 'yes' : 'no'}">
            ${icon(holds ? 'done' : 'failed')} <code>${term}</code>: <code>${read.path}</code> is
            <code>${read.value}</code
            >${holds ? '' : html`, expected <code>${read.wanted}</code>`}${because === '' ? '' : html` · ${because}`}
          </li>`,
      )}
    </ul>
  </div>`;
}

function refs(list: readonly Ref[], namespace: string, ours: readonly string[]): Html[] {
  return list.map(({ kind, name }, index) => {
    const text = `${kind}/${name}`;
    const shown = ours.includes(kind)
      ? html`<a href="${linkTo({ kind, namespace, name })}">${text}</a>`
      : html`<strong>${text}</strong>`;
    return html`${index === 0 ? '' : ', '}${shown}`;
  });
}

function conditions(cr: KubeObject): Html {
  const { conditions } = (cr['status'] ?? {}) as { conditions?: Record<string, string>[] };
  if (!Array.isArray(conditions)) return html`<p class="note">No conditions reported yet.</p>`;
  return table(
    ['Condition', 'Status', 'Reason', 'Message', 'Since'],
    conditions.map((each) => [
      each['type'] ?? '',
      each['status'] ?? '',
      each['reason'] ?? '',
      each['message'] ?? '',
      clock(each['lastTransitionTime']),
    ]),
  );
}

/** As `kubectl get -o yaml` shows it. */
function bare(cr: KubeObject): object {
  const { managedFields: _, ...metadata } = cr.metadata;
  return { ...cr, metadata };
}
