import { stringify } from 'yaml';
import type { WithPodTemplate } from '../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import { listVisibleChildren, requireVisibleResource, type WebContext } from '../context.ts';
import { stepProgressLabel } from '../health.ts';
import { html, type Html } from '../html.ts';
import type { ChangePreview } from '../preview.ts';
import type { ResourcePathParams } from './resource.ts';
import type { WebPage } from './page.ts';
import { resourcePagePath, renderHtmlTable } from './components.ts';

/**
 * Renders the preview page, where a user can try a change without applying it. The page shows the form and, after a
 * submission, the result.
 */
export async function renderPreviewPage(
  context: WebContext,
  authorizer: Authorizer,
  params: ResourcePathParams,
  text: string | undefined,
  previewOrError: ChangePreview | string | undefined,
): Promise<WebPage> {
  const { kind, cr, summary } = requireVisibleResource(context, authorizer, params);
  const resourcePath = resourcePagePath(summary);
  const images = imagesOf((await listVisibleChildren(context, authorizer, kind, cr)).shown);
  const body = html`<p class="crumbs"><a href="${resourcePath}">${summary.kind}/${summary.name}</a></p>
    <h1>Preview a change</h1>
    <p class="note">The preview runs the state machine on a copy of the resource. The cluster is not modified.</p>
    <form method="get" action="${resourcePath}/whatif">
      <label
        >Spec fields to change (YAML)<textarea name="spec" rows="5" spellcheck="false">
${text ?? 'replicas: 3\n'}</textarea>
      </label>
      <p><button>Preview</button></p>
    </form>
    ${previewOrError === undefined ? '' : typeof previewOrError === 'string' ? html`<p class="message failed">${previewOrError}</p>` : renderPreview(previewOrError, kind.stepNames)}
    <h2>Current spec</h2>
    <pre>${stringify(cr['spec'] ?? {}, { lineWidth: 0 })}</pre>
    ${images.length === 0 ? '' : html`<p>Images in use: ${images.map((image, index) => html`${index === 0 ? '' : ', '}<code>${image}</code>`)}.</p>`}
    <details>
      <summary>${summary.kind} spec fields</summary>
      ${renderHtmlTable(
        ['Field', 'Description'],
        Object.entries(kind.declaration.spec.shape).map(([field, { description }]) => [
          html`<span class="mono">${field}</span>`,
          description ?? '',
        ]),
      )}
    </details>`;
  return { title: `Preview: ${summary.kind}/${summary.name}`, path: '/resources', body };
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
  const remainingStates = target < 0 || onward.length === 0 ? [] : stages.slice(target + 1);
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
  return html`<div class="card">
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
