/**
 * Renders the steps of a failed test. The page contains every step. `src/tools/web/client/report.ts` shows the elements whose
 * attribute `data-steps` includes the selected step.
 */
import { formatStepDuration } from '../../tools/diagnosis/duration.ts';
import { summarizeResource } from '../../tools/diagnosis/summary.ts';
import { inspectedCanvasWidth, shortStateName } from '../../tools/diagram/geometry.ts';
import { getDiagram, layoutStateMachine } from '../../tools/diagram/layout.ts';
import {
  buildResourceOverlay,
  currentMoment,
  findEdge,
  labelBlockedEdges,
  type MachineMoment,
} from '../../tools/diagram/overlay.ts';
import { renderSvg } from '../../tools/diagram/svg.ts';
import { selectVisibleNodes } from '../../tools/diagram/visible-nodes.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { html, unescapedHtml, type Html } from '../../tools/markup/html.ts';
import { renderLegend } from '../../tools/web/pages/canvas.ts';
import { capitalize, renderIcon } from '../../tools/web/pages/components.ts';
import type { IconName } from '../../tools/web/pages/icon-shapes.ts';
import type { FieldChange, Redact } from './objects.ts';
import { expandTransition, type Actor, type StepWrite, type TraceStep } from './trace.ts';

/** Limits the size of the file. A longer run keeps its latest steps and the latest actions of the test. */
const maxSteps = 200;
const maxEarlierActions = 20;
const maxFields = 6;

const actors: Readonly<Record<Actor, { readonly label: string; readonly icon: IconName }>> = {
  test: { label: 'Test', icon: 'zap' },
  operator: { label: 'Operator', icon: 'workflow' },
  cluster: { label: 'Kubernetes', icon: 'boxes' },
};

export function renderPlayer(
  kind: KindDefinition,
  allSteps: readonly TraceStep[],
  messages: readonly string[],
  redact: Redact,
): Html {
  const earlierActions = allSteps.slice(0, -maxSteps).filter(({ actor }) => actor === 'test');
  const steps = [...earlierActions.slice(-maxEarlierActions), ...allSteps.slice(-maxSteps)];
  const omitted = allSteps.length - steps.length;
  const start = steps[0]?.at ?? 0;
  const takesTime = steps.some(({ at }) => at - start >= 100);
  const button = (id: string, label: string, ...icons: IconName[]): Html =>
    html`<button type="button" class="button icon-only" id="replay-${id}" aria-label="${label}" title="${label}">
      ${icons.map(renderIcon)}
    </button>`;
  // The failure is an additional step, with the state of the step before it.
  const views = [...steps, ...steps.slice(-1).map((last) => ({ ...last, transitions: [] }))];
  return html`<div class="player">
    <section class="card path" aria-label="Failing path">
      <div class="replay" role="group" aria-label="Replay">
        <div class="button-group">
          ${button('previous', 'Previous step', 'chevron-left')} ${button('play', 'Play the path', 'play', 'pause')}
          ${button('next', 'Next step', 'chevron-right')}
        </div>
        <input type="range" id="replay-slider" min="0" max="${steps.length}" aria-label="Position in the path" />
        <p id="replay-position" class="note" aria-live="polite"></p>
      </div>
      ${omitted > 0 && html`<p class="callout">The report omits ${omitted} early steps.</p>`}
      <ol id="steps">
        ${steps.map((step, index) => renderStep(step, index, takesTime ? formatStepDuration(step.at - start) : ''))}
        <li class="failure">
          <button type="button">
            ${renderIcon('x')}<span><strong>Failure</strong></span>
          </button>
          <div class="step-details" data-steps="${steps.length}">
            ${messages.map((message) => html`<p>${message}</p>`)}
          </div>
        </li>
      </ol>
    </section>
    <div>
      <section class="card chart" aria-label="State machine">
        <div class="canvas" id="diagram" tabindex="0" role="group" aria-label="State diagram">
          ${renderDiagrams(kind, views, redact)}
        </div>
        <div class="chart-footer">
          ${renderLegend({ taken: 'Taken', blocked: 'Waiting', back: 'Step runs again', final: 'Final state' })}
          <span class="note">Press <kbd>←</kbd> and <kbd>→</kbd> to change the step.</span>
        </div>
      </section>
      ${renderObjects(views)}
    </div>
  </div>`;
}

function renderStep(step: TraceStep, index: number, time: string): Html {
  const { actor, action, transitions, writes } = step;
  const title = action === undefined ? describeStep(step) : capitalize(action);
  const count =
    transitions.length > 0 && writes.length > 0 && `${writes.length} ${writes.length > 1 ? 'writes' : 'write'}`;
  return html`<li class="by-${actor}">
    <button type="button">
      ${renderIcon(actors[actor].icon)}<span
        ><b>${actors[actor].label}</b> ${title} ${count && html`<span class="tag">${count}</span>`}</span
      >
      <span class="note">${time}</span>
    </button>
    <div class="step-details" data-steps="${index}">
      ${transitions.map(
        ({ from, to, reason }) =>
          html`<p>
            <strong>${from} → ${to}</strong> ${reason !== undefined && html`<span class="note">${reason}</span>`}
          </p>`,
      )}
      ${writes.map(renderWrite)}
    </div>
  </li>`;
}

function describeStep({ transitions, writes }: TraceStep): string {
  const chains: string[][] = [];
  let previous: string | undefined;
  for (const { from, to } of transitions) {
    if (from === previous) chains.at(-1)?.push(shortStateName(to));
    else chains.push([shortStateName(from), shortStateName(to)]);
    previous = to;
  }
  if (chains.length > 0) return chains.map((chain) => chain.join(' → ')).join(', ');
  const others = new Set(writes.map(({ object }) => object)).size - 1;
  const main =
    writes.find(({ verb }) => verb === 'creates') ?? writes.find(({ verb }) => verb !== 'updates') ?? writes[0];
  const text = main?.verb === 'reports' ? `${main.object}: ${main.summary}` : `${main?.verb} ${main?.object}`;
  return others > 0 ? `${text} (+${others})` : text;
}

function renderWrite({ verb, object, summary, fields }: StepWrite): Html {
  const renderField = ({ path, before, after }: FieldChange): Html =>
    html`<li>
      ${path}: ${before !== undefined && html`<del>${before}</del>`} ${after !== undefined && html`<ins>${after}</ins>`}
    </li>`;
  return html`<p>
      <span class="verb ${verb}">${verb}</span> <code>${object}</code>
      ${fields.length === 0 && html`<span class="note">${summary}</span>`}
    </p>
    ${
      fields.length > 0 &&
      html`<ul class="fields">
        ${fields.slice(0, maxFields).map(renderField)}
        ${fields.length > maxFields && html`<li>and ${fields.length - maxFields} more fields</li>`}
      </ul>`
    }`;
}

/** Renders each distinct diagram once. All diagrams have the states that the path visits. */
function renderDiagrams(kind: KindDefinition, steps: readonly TraceStep[], redact: Redact): Html[] {
  const graph = getDiagram(kind);
  const toMoment = (cr: KubeObject): MachineMoment => {
    const moment = currentMoment(kind, cr, summarizeResource(kind, cr));
    return {
      ...moment,
      frames: moment.frames.flatMap((frame) => expandTransition(graph, frame)),
      workflows: moment.workflows.map((each) => ({ ...each, message: redact(each.message) })),
    };
  };
  const moments = steps.map(({ cr }) => cr && toMoment(cr));
  const visited = [
    ...moments.flatMap((moment) => (moment === undefined ? [] : [moment.state, ...moment.workflowStates])),
    ...steps.flatMap(({ transitions }) => transitions.map(({ to }) => to)),
  ];
  const visible = selectVisibleNodes(graph, visited, '', []);
  const diagrams = steps.map(({ transitions }, index) => {
    const moment = moments[index];
    const pulses = transitions.flatMap((transition, delay) => {
      const edge = findEdge(graph, transition)?.id;
      return edge === undefined ? [] : { edge, key: `${index}-${delay}`, delay };
    });
    const overlay = moment === undefined ? {} : buildResourceOverlay(graph, moment);
    const edges = labelBlockedEdges(visible.edges, overlay);
    return [
      renderSvg(layoutStateMachine(graph, { ...visible, edges }, false, inspectedCanvasWidth), overlay, { pulses }),
    ];
  });
  return [...groupSteps(diagrams)].map(
    ([svg, indexes]) => html`<div data-steps="${indexes}">${unescapedHtml(svg)}</div>`,
  );
}

/** Renders the objects of the custom resource under test. A row is marked in the steps that change its object. */
function renderObjects(steps: readonly TraceStep[]): Html {
  const name = steps.at(-1)?.cr?.metadata.name ?? '';
  const rows = steps.map(({ objects, writes }) =>
    [...new Map([...writes.map(({ object }) => [object, 'Deleted'] as const), ...objects])]
      .filter(([id]) => id.includes(`/${name}-`))
      .map(([id, summary]) => {
        const isChanged = writes.some(({ object }) => object === id);
        return html`<td><code>${id}</code></td>
          <td>${summary} ${isChanged && html`<span class="tag">changed</span>`}</td>`.text;
      }),
  );
  const sorted = [...groupSteps(rows)].sort(([a], [b]) => a.localeCompare(b));
  return html`<section class="card" id="objects" aria-label="Objects">
    <table>
      <thead>
        <tr>
          <th>Object</th>
          <th>State after this step</th>
        </tr>
      </thead>
      <tbody>
        ${sorted.map(
          ([cells, indexes]) =>
            html`<tr data-steps="${indexes}">
              ${unescapedHtml(cells)}
            </tr>`,
        )}
      </tbody>
    </table>
  </section>`;
}

/** Maps each distinct piece of markup to the indexes of the steps that show it, separated by spaces. */
function groupSteps(markupByStep: readonly (readonly string[])[]): Map<string, string> {
  const groups = new Map<string, string>();
  for (const [index, pieces] of markupByStep.entries())
    for (const piece of pieces) groups.set(piece, groups.has(piece) ? `${groups.get(piece)} ${index}` : `${index}`);
  return groups;
}
