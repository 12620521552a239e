import { parse as parseYaml, stringify } from 'yaml';
import type { WithPodTemplate } from '../../../kube/object.ts';
import { abortSignalForRequest } from '../../context.ts';
import { stepProgressLabel } from '../../../diagnosis/health.ts';
import { html, type Html } from '../../../markup/html.ts';
import { InvalidPreviewError, previewChange, type ChangePreview } from '../../preview.ts';
import { renderCard, renderHtmlTable } from '../components.ts';
import type { ResourceTabContext } from './tab.ts';
import { highlightYaml } from './yaml.ts';

/** Renders a form in which a user can try a spec change without applying it, and the result of a submission. */
export async function renderPreviewTab(tab: ResourceTabContext): Promise<Html> {
  const { kind, cr, summary, children, href } = tab;
  const text = tab.query['spec'];
  const result = text === undefined ? undefined : await previewFromYaml(tab, text);
  const images = imagesOf(children.shown);
  const form = html`<p class="note">
      The preview runs the state machine on a copy of the resource. The cluster is not modified.
    </p>
    <form method="get" action="${href}">
      <label
        >Spec fields to change (YAML)<textarea name="spec" rows="5" spellcheck="false">
${text ?? 'replicas: 3\n'}</textarea>
      </label>
      <p><button class="button primary">Preview</button></p>
    </form>`;
  const fields = Object.entries(kind.declaration.spec.shape).map(([field, { description }]) => [
    html`<span class="mono">${field}</span>`,
    description ?? '',
  ]);
  return html`<div class="columns">
      <div>
        ${renderCard('Preview a change', form)}
        ${typeof result === 'string' ? html`<p class="message failed">${result}</p>` : result && renderPreview(result, kind.stepNames)}
      </div>
      ${renderCard(
        'Current spec',
        html`<pre class="yaml" tabindex="0">${highlightYaml(stringify(cr['spec'] ?? {}, { lineWidth: 0 }))}</pre>
          ${images.length > 0 && html`<p class="note">Images in use: ${images.map((image, index) => html`${index === 0 ? '' : ', '}<code>${image}</code>`)}.</p>`}`,
      )}
    </div>
    <details class="card" id="spec-fields">
      <summary>${summary.kind} spec fields</summary>
      ${renderHtmlTable(['Field', 'Description'], fields)}
    </details>`;
}

/** Previews a spec change given as YAML. Returns an error message if the input is invalid. */
async function previewFromYaml(
  { context, authorizer, kind, cr, request }: ResourceTabContext,
  text: string,
): Promise<ChangePreview | string> {
  try {
    const spec = parseSpecYaml(text);
    if (typeof spec !== 'object' || spec === null || Array.isArray(spec))
      return 'The input must be a YAML map of spec fields, such as `replicas: 3`.';
    return await previewChange(
      { view: context.view, authorizer, dryRun: context.dryRunFor(request) },
      kind,
      cr,
      { spec: spec as Record<string, unknown> },
      abortSignalForRequest(request),
    );
  } catch (error) {
    if (error instanceof InvalidPreviewError) return error.message;
    throw error;
  }
}

/**
 * The maximum length of YAML input from a user. The limit is low because parsing time grows quadratically with the
 * length.
 */
const maxYamlLength = 2048;

/** Parses user input as YAML. Aliases are rejected because they can be circular or expand exponentially. */
function parseSpecYaml(text: string): unknown {
  if (text.length > maxYamlLength)
    throw new InvalidPreviewError(
      `The input must be at most ${maxYamlLength} characters. Enter only the fields to change, or send larger input as JSON to POST /api/v1/…/whatif.`,
    );
  try {
    return parseYaml(text, { maxAliasCount: 0, logLevel: 'error' });
  } catch (error) {
    if (error instanceof ReferenceError)
      throw new InvalidPreviewError('YAML aliases (*name) are not supported. Specify each value in full.');
    throw new InvalidPreviewError(error instanceof Error ? error.message : String(error));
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

/**
 * Renders the headline of a change preview. The headline names the state that the resource would enter, and the states
 * that would follow.
 */
function renderPreviewHeadline({ from, to, steps, transitions }: ChangePreview, order: readonly string[]): Html {
  const onward = transitions.filter(({ direction, workflow }) => direction === 'forward' && workflow === undefined);
  if (from === to) {
    const message = onward.find(({ satisfied }) => !satisfied)?.guard?.message ?? '';
    return html`The resource would stay in state
      <strong>${to}</strong>${message === '' ? '.' : `. The next step is not complete: ${message}`}`;
  }
  const stages = ['Pending', ...order, 'Ready'];
  const [start, target] = [stages.indexOf(from), stages.indexOf(to)];
  const direction = start < 0 || target < 0 ? '' : target < start ? 'back ' : 'forward ';
  const blockedStep = steps.find(({ progress }) => progress === 'blocked');
  const firstChanged = to === 'Progressing' ? stages.indexOf(steps.find(({ healthy }) => !healthy)?.name ?? '') : -1;
  const next = target < 0 || onward.length === 0 ? firstChanged : target + 1;
  const remainingStates = next < 0 ? [] : stages.slice(next);
  const continuation =
    blockedStep !== undefined
      ? ` and then be blocked: ${blockedStep.message}`
      : remainingStates.length > 0
        ? `. It would then continue through ${remainingStates.join(' → ')} as each step completes.`
        : '.';
  return html`The resource would move from state <strong>${from}</strong> ${direction}to
    <strong>${to}</strong>${continuation}`;
}

function renderPreview(preview: ChangePreview, order: readonly string[]): Html {
  const { steps, requests } = preview;
  return html`<div class="card" id="preview">
    <p class="message active">${renderPreviewHeadline(preview, order)}</p>
    ${
      steps.length === 0
        ? html`<p>No step would change.</p>`
        : html`${renderHtmlTable(
            ['Step', 'Current status', 'Predicted status', 'Message'],
            steps.map((step) => [
              step.name,
              stepProgressLabel(step.before),
              `${stepProgressLabel(step.progress)}${step.progress === 'done' && !step.healthy ? ', update pending' : ''}`,
              step.message,
            ]),
          )}`
    }
    ${
      requests.length === 0
        ? html`<p>The operator would not modify any objects.</p>`
        : html`<p>The operator would start with these actions:</p>
            <ul>
              ${requests.map(({ verb, object, why }) => html`<li>${verb} <strong>${object}</strong>${why === undefined ? '' : `: ${why}`}</li>`)}
            </ul>`
    }
  </div>`;
}
