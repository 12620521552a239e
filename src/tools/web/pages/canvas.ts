import type { Request } from 'express';
import { html, type Html } from '../../markup/html.ts';
import { renderIcon } from './components.ts';
import type { IconName } from './icon-shapes.ts';

/** Returns true if the request has the cookie `screen=narrow`, which the browser script sets on narrow screens. */
export function hasNarrowScreen(request: Request): boolean {
  return /(?:^|; )screen=narrow(?:;|$)/.test(request.get('Cookie') ?? '');
}

interface ChartParts {
  /** Replaces the label as the first item of the toolbar. */
  readonly heading?: Html;
  readonly actions?: Html | false;
  readonly notice?: Html | false;
  readonly footer?: Html;
}

/** Renders a card with a diagram, to which the browser script adds panning and zooming. `id` must be unique on the page. */
export function renderChart(
  id: string,
  label: string,
  diagram: Html,
  { heading, actions, notice, footer }: ChartParts = {},
): Html {
  const button = (action: string, icon: IconName, text: string): Html =>
    html`<button type="button" class="button icon-only" data-zoom="${action}" aria-label="${text}" title="${text}">
      ${renderIcon(icon)}
    </button>`;
  return html`<section class="card chart" aria-label="${label}" data-in-place>
    <div class="chart-toolbar">
      ${heading ?? html`<h2>${label}</h2>`}
      <div class="button-group needs-script" role="group" aria-label="Zoom">
        ${button('out', 'zoom-out', 'Zoom out')} ${button('fit', 'maximize', 'Fit to width')}
        ${button('in', 'zoom-in', 'Zoom in')}
      </div>
      ${actions}
    </div>
    ${notice}
    <div class="canvas" id="${id}">${diagram}</div>
    ${footer && html`<div class="chart-footer">${footer}</div>`}
  </section>`;
}

/**
 * Renders a legend. `entries` maps each swatch name to its label, such as `{ taken: 'Taken' }`. The name selects the
 * CSS class `swatch-<name>` in `styles/charts.css`.
 */
export function renderLegend(entries: Readonly<Record<string, string>>): Html {
  return html`<ul class="legend" aria-label="Legend">
    ${Object.entries(entries).map(([swatch, label]) => html`<li><i class="swatch swatch-${swatch}"></i>${label}</li>`)}
  </ul>`;
}
