import type { SuggestedAction } from '../advice.ts';
import { html, type Html } from '../html.ts';
import { renderCommands, renderIcon } from './components.ts';

/** Renders the description and commands of a suggested action. */
export function renderSuggestedAction(advice: SuggestedAction | undefined): Html | '' {
  if (advice === undefined) return '';
  const { description, commands } = advice;
  return html`<div class="advice">
    <p>${renderIcon('lightbulb')} <strong>Suggested action:</strong> ${description}</p>
    ${renderCommands(commands)}
  </div>`;
}
