import type { SuggestedAction } from '../advice.ts';
import { html, type Html } from '../html.ts';

/** What to do: one message, and the commands for it. */
export function renderSuggestedAction(advice: SuggestedAction | undefined): Html | '' {
  if (advice === undefined) return '';
  const { description, commands } = advice;
  return html`<p><strong>Suggested action:</strong> ${description}</p>
    ${commands.length === 0 ? '' : html`<pre class="commands">${commands.join('\n')}</pre>`}`;
}
