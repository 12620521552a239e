import type { WithPodTemplate } from '../../../../kube/object.ts';
import { getResourceDiagram, layoutStateMachine } from '../../../diagram/layout.ts';
import { buildPathOverlay } from '../../../diagram/overlay.ts';
import { renderSvg } from '../../../diagram/svg.ts';
import { selectVisibleNodes } from '../../../diagram/visible-nodes.ts';
import type { OperatorDefinition } from '../../../../machines/engine/operator-definition.ts';
import { parseValue } from '../../../manifests/documents.ts';
import { ManifestSyntaxError } from '../../../manifests/errors.ts';
import { formatYaml } from '../../../manifests/format.ts';
import { html, unescapedHtml, type Html } from '../../../markup/html.ts';
import { PlanError, type Plan } from '../../../plan/schema.ts';
import { listPlanSections, summarizePlan, type PlanSection } from '../../../plan/sections.ts';
import { previewChange } from '../../preview.ts';
import { hasNarrowScreen, renderChart } from '../canvas.ts';
import { renderCard, renderFacts, renderHtmlTable } from '../components.ts';
import type { ResourceTabContext } from './tab.ts';
import { highlightYaml } from './yaml.ts';

/** Renders a form in which a user can try a spec change without applying it, and the result of a submission. */
export async function renderPreviewTab(tab: ResourceTabContext): Promise<Html> {
  const { kind, cr, summary, children, href } = tab;
  const text = tab.query['spec'];
  const result = text === undefined ? undefined : await previewFromYaml(tab, text);
  const example = 'podLabels' in kind.declaration.spec.shape ? 'podLabels:\n  team: platform\n' : '';
  const images = imagesOf(children.shown);
  const form = html`<p class="note">The preview runs the operator on a copy of the cluster, and changes nothing.</p>
    <form method="get" action="${href}">
      <label
        >Spec fields to change (YAML, null removes a field)<textarea name="spec" rows="5" spellcheck="false">
${text ?? example}</textarea>
      </label>
      <p><button class="button primary">Preview</button></p>
    </form>`;
  const fields = Object.entries(kind.declaration.spec.shape).map(([field, { description }]) => [
    html`<span class="mono">${field}</span>`,
    description ?? '',
  ]);
  const currentSpec = renderCard(
    'Current spec',
    html`<pre class="yaml" tabindex="0">${highlightYaml(formatYaml(cr['spec'] ?? {}))}</pre>
      ${images.length > 0 && html`<p class="note">Images in use: ${images.map((image, index) => html`${index === 0 ? '' : ', '}<code>${image}</code>`)}.</p>`}`,
  );
  const input = html`${renderCard('Preview a change', form)}
  ${typeof result === 'string' && html`<p class="message failed">${result}</p>`}`;
  return html`${
      typeof result === 'object'
        ? [renderPlan(tab, result, input), currentSpec]
        : html`<div class="columns">
            <div>${input}</div>
            ${currentSpec}
          </div>`
    }
    <details class="card" id="spec-fields">
      <summary>${summary.kind} spec fields</summary>
      ${renderHtmlTable(['Field', 'Description'], fields)}
    </details>`;
}

/** The form sends its text in the URL, whose length servers and proxies limit. */
export const maxYamlLength = 2048;

/** Previews a spec change given as YAML. Returns an error message if the input is invalid. */
async function previewFromYaml(tab: ResourceTabContext, text: string): Promise<Plan | string> {
  if (text.length > maxYamlLength)
    return `The input must be at most ${maxYamlLength} characters. Enter only the fields to change, or send larger input as JSON to POST /api/v1/…/whatif.`;
  try {
    const spec = parseValue(text, 'spec');
    if (typeof spec !== 'object' || spec === null || Array.isArray(spec))
      return 'The input must be a YAML map of spec fields, such as `replicas: 3`.';
    return await previewChange(tab, tab.kind, tab.cr, { spec: spec as Record<string, unknown> });
  } catch (error) {
    if (error instanceof ManifestSyntaxError) return `Line ${error.line}: ${error.detail}.`;
    if (error instanceof PlanError) return error.message;
    throw error;
  }
}

/**
 * Returns the container images of a resource's workloads. The preview page shows these images, because the spec may not
 * name the running image.
 */
function imagesOf(children: readonly WithPodTemplate[]): string[] {
  const containers = children.flatMap(({ spec }) => spec?.template?.spec?.containers ?? []);
  return [...new Set(containers.flatMap(({ image }) => image ?? []))].sort();
}

const messageClasses = { NoChange: 'done', Change: 'active', Disruptive: 'waiting', Held: 'waiting', Breaks: 'failed' };

/** Renders the verdict of a plan and its most important facts. */
export function renderPlanSummary(plan: Plan, operator: OperatorDefinition): Html {
  const { headline, facts } = summarizePlan(plan, operator);
  return html`<p class="message ${messageClasses[plan.result]}">${headline}</p>
    ${renderFacts(facts)}`;
}

function renderPlan(tab: ResourceTabContext, plan: Plan, input: Html): Html {
  const sections = listPlanSections(plan);
  const cards = sections.map((section) => renderCard(section.title, renderPlanSection(section)));
  // The diagram follows the lists of risks, and precedes the details.
  const position = Math.max(
    0,
    sections.findIndex(({ format, title }) => format !== 'list' && !['Approval', 'Capabilities'].includes(title)),
  );
  return html`<div id="preview">
    <div class="columns">${input} ${renderCard('Plan', renderPlanSummary(plan, tab.kind.operator))}</div>
    ${cards.slice(0, position)} ${renderPredictedPath(tab, plan)} ${cards.slice(position)}
  </div>`;
}

const diffClasses: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed', '#': 'key' };

export function renderPlanSection(section: PlanSection): Html {
  if (section.format === 'table') return renderHtmlTable(section.columns, section.rows);
  if (section.format === 'list')
    return html`<ul>
      ${section.rows.map((row) => html`<li>${row}</li>`)}
    </ul>`;
  const lines = section.rows.map((row) => html`<span class="${diffClasses[row.charAt(0)] ?? ''}">${`${row}\n`}</span>`);
  return html`<pre class="yaml" tabindex="0">${lines}</pre>`;
}

function renderPredictedPath({ kind, evaluation, summary, request }: ResourceTabContext, plan: Plan): Html | false {
  const paths = plan.paths
    .filter(({ resource }) => resource === `${summary.kind}/${summary.name}`)
    .map(({ workflow, states }) => states.map((state) => (workflow ? `${workflow}.${state}` : state)));
  if (paths.length === 0) return false;
  const geometry = getResourceDiagram(
    kind,
    typeof evaluation === 'string' ? [] : evaluation.skippedStates,
    paths.flat(),
  );
  const layout = layoutStateMachine(
    geometry,
    selectVisibleNodes(geometry, paths.flat(), '', []),
    hasNarrowScreen(request),
  );
  const svg = renderSvg(layout, buildPathOverlay(paths, plan.holds.length > 0));
  return renderChart('diagram', 'Predicted path', unescapedHtml(svg));
}
