import type { Request } from 'express';
import { html, type Html } from '../html.ts';
import { renderIcon } from './components.ts';
import type { IconName } from './icon-shapes.ts';

/** Returns true if the browser script has reported a screen that needs the narrow layout of the diagrams. */
export function hasNarrowScreen(request: Request): boolean {
  return /(?:^|; )screen=narrow(?:;|$)/.test(request.get('Cookie') ?? '');
}

/** Wraps a diagram in a scrollable area. The browser script adds panning and zooming. `id` must be unique on the page. */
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

/** Renders a legend. Each key is the CSS class of a swatch in `styles/charts.css`, and each value is its label. */
export function renderLegend(entries: Readonly<Record<string, string>>): Html {
  return html`<ul class="legend" aria-label="Legend">
    ${Object.entries(entries).map(([swatch, label]) => html`<li><i class="swatch swatch-${swatch}"></i>${label}</li>`)}
  </ul>`;
}
