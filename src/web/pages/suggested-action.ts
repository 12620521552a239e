import type { SuggestedAction } from '../advice.ts';
import { html, type Html } from '../html.ts';

/** Renders the description and commands of a suggested action. */
export function renderSuggestedAction(advice: SuggestedAction | undefined): Html | '' {
  if (advice === undefined) return '';
  const { description, commands } = advice;
  return html`<p><strong>Suggested action:</strong> ${description}</p>
    ${commands.length === 0 ? '' : html`<pre class="commands">${commands.join('\n')}</pre>`}`;
}
