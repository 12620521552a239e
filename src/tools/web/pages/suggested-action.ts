import type { SuggestedAction } from '../../diagnosis/advice.ts';
import { html, type Html } from '../../markup/html.ts';
import { renderCommands } from './components.ts';

/** Renders the description and commands of a suggested action. */
export function renderSuggestedAction({ description, commands }: SuggestedAction): Html {
  return html`<p class="advice">
      ${description.split('`').map((part, index) => (index % 2 === 0 ? part : html`<code>${part}</code>`))}
    </p>
    ${renderCommands(commands)}`;
}
