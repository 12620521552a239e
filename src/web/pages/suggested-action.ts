import type { SuggestedAction } from '../advice.ts';
import { html, type Html } from '../html.ts';
import { renderCommands } from './components.ts';

/** Renders the description and commands of a suggested action. */
export function renderSuggestedAction({ description, commands }: SuggestedAction): Html {
  return html`<p class="advice">${description}</p>
    ${renderCommands(commands)}`;
}
