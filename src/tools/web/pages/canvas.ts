import type { Request } from 'express';
import { html, type Html } from '../../markup/html.ts';
import { renderIcon } from './components.ts';
import type { IconName } from './icon-shapes.ts';

/** Returns true if the request has the cookie `screen=narrow`, which the browser script sets on narrow screens. */
export function hasNarrowScreen(request: Request): boolean {
  return /(?:^|; )screen=narrow(?:;|$)/.test(request.get('Cookie') ?? '');
}

/**
 * Wraps a diagram in a scrollable area, to which the browser script adds panning and zooming. `id` must be unique on
 * the page.
 */
export function renderCanvas(id: string, diagram: Html): Html {
  return html`<div class="canvas" id="${id}">${diagram}</div>`;
}

export function renderZoomControls(): Html {
  const button = (action: string, icon: IconName, label: string): Html =>
    html`<button type="button" class="button icon-only" data-zoom="${action}" aria-label="${label}" title="${label}">
      ${renderIcon(icon)}
    </button>`;
  return html`<div class="button-group needs-script" role="group" aria-label="Zoom">
    ${button('out', 'zoom-out', 'Zoom out')} ${button('fit', 'maximize', 'Fit to width')}
    ${button('in', 'zoom-in', 'Zoom in')}
  </div>`;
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
