import { healthIconPaths } from '../diagram/icons.ts';
import { html, type Html } from '../html.ts';
import type { ResourceSummary } from '../summary.ts';
import { formatDuration } from '../duration.ts';
import { healthLabels, type ResourceHealth } from '../health.ts';

export function renderHealthIcon(health: ResourceHealth): Html {
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d="${healthIconPaths[health]}" /></svg>`;
}

export function renderHealthBadge(health: ResourceHealth, label: string = healthLabels[health]): Html {
  return html`<span class="pill ${health}">${renderHealthIcon(health)} ${label}</span>`;
}

/** Renders an RFC 3339 timestamp in UTC. The browser script converts it to the user's time zone. */
export function renderTimestamp(at: string | undefined): Html | '' {
  return at === undefined
    ? ''
    : html`<time datetime="${at}" data-clock title="${at}">${at.slice(0, 16).replace('T', ' ')} UTC</time>`;
}

/** Renders a start time and the elapsed duration. The browser script keeps the duration up to date. */
export function renderElapsedSince(at: string | undefined, now: number): Html | '' {
  return at === undefined
    ? ''
    : html`since ${renderTimestamp(at)} (<time datetime="${at}" data-elapsed
          >${formatDuration(now - Date.parse(at))}</time
        >)`;
}

export function resourcePagePath({ kind, namespace, name }: { kind: string; namespace: string; name: string }): string {
  return `/resources/${[kind, namespace, name].map(encodeURIComponent).join('/')}`;
}

const resourceColumns = ['Resource', 'Namespace', 'Status', 'State', 'Waiting for', 'Since'];

/**
 * Renders one row of the resource table. The browser script also calls this function to update a row from a stream
 * event.
 */
export function renderResourceRow(summary: ResourceSummary): Html {
  const key = `${summary.kind}/${summary.namespace}/${summary.name}`;
  const cells = [
    html`<a href="${resourcePagePath(summary)}">${summary.kind}/${summary.name}</a>`,
    summary.namespace,
    renderHealthBadge(summary.health),
    html`<span class="mono">${summary.state}</span>`,
    summary.waitingFor ?? '',
    renderTimestamp(summary.since),
  ];
  return renderRow(resourceColumns, cells, key);
}

export function renderResourceTable(rows: readonly ResourceSummary[]): Html {
  return wrapInTable(resourceColumns, rows.map(renderResourceRow), 'rows');
}

type Cell = Html | string | number;

export function renderHtmlTable(headers: readonly string[], rows: readonly (readonly Cell[])[]): Html {
  return wrapInTable(
    headers,
    rows.map((cells) => renderRow(headers, cells)),
  );
}

/**
 * Renders a table row. Narrow screens show the row as a card, so each cell carries its column name. Explicit ARIA roles
 * preserve the table structure for screen readers.
 */
function renderRow(headers: readonly string[], cells: readonly Cell[], key?: string): Html {
  return html`<tr role="row" ${key === undefined ? '' : html` data-key="${key}"`}>
    ${cells.map((cell, index) => html`<td role="cell" data-head="${headers[index]}">${cell}</td>`)}
  </tr>`;
}

function wrapInTable(headers: readonly string[], rows: readonly Html[], id?: string): Html {
  return html`<table role="table">
    <thead role="rowgroup">
      <tr role="row">
        ${headers.map((header) => html`<th role="columnheader">${header}</th>`)}
      </tr>
    </thead>
    <tbody role="rowgroup" ${id === undefined ? '' : html` id="${id}"`}>
      ${rows}
    </tbody>
  </table>`;
}

/**
 * Renders one download link per diagram format. The file name is `name` plus the format's extension. Place the links
 * above the diagram, because a diagram can be taller than the window.
 */
export function renderDownloadLinks(path: string, name: string): Html {
  const downloadLink = (extension: string, label: string) =>
    html`<a href="${path}.${extension}" download="${name}.${extension}">${label}</a>`;
  return html`<p>
    Download diagram: ${downloadLink('svg', 'SVG')} · ${downloadLink('mmd', 'Mermaid')} ·
    ${downloadLink('json', 'JSON')}
    <button type="button" data-png="${path}.svg">PNG</button>
  </p>`;
}
