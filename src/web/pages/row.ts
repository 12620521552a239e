import { icons } from '../diagram/icons.ts';
import { html, type Html } from '../html.ts';
import type { Summary } from '../instances.ts';
import { lasting } from '../lasting.ts';
import { words, type Health } from '../health.ts';

export function icon(health: Health): Html {
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d="${icons[health]}" /></svg>`;
}

export function pill(health: Health, word: string = words[health]): Html {
  return html`<span class="pill ${health}">${icon(health)} ${word}</span>`;
}

/** A moment by the clock; the page's script says it in the reader's own time. */
export function clock(at: string | undefined): Html | '' {
  return at === undefined
    ? ''
    : html`<time datetime="${at}" data-clock title="${at}">${at.slice(0, 16).replace('T', ' ')} UTC</time>`;
}

/** Since when, and how long that is; the page keeps counting. */
export function since(at: string | undefined, now: number): Html | '' {
  return at === undefined
    ? ''
    : html`since ${clock(at)} (<time datetime="${at}" data-lasts>${lasting(now - Date.parse(at))}</time>)`;
}

export function linkTo({ kind, namespace, name }: { kind: string; namespace: string; name: string }): string {
  return `/resources/${[kind, namespace, name].map(encodeURIComponent).join('/')}`;
}

const heads = ['Resource', 'Namespace', 'Status', 'State', 'Waiting for', 'Since'];

/** A line of a list; the page's script makes the same one from a change that it is told. */
export function rowOf(summary: Summary): Html {
  const key = `${summary.kind}/${summary.namespace}/${summary.name}`;
  const cells = [
    html`<a href="${linkTo(summary)}">${summary.kind}/${summary.name}</a>`,
    summary.namespace,
    pill(summary.health),
    html`<span class="mono">${summary.state}</span>`,
    summary.waitingFor ?? '',
    clock(summary.since),
  ];
  return row(heads, cells, key);
}

export function tableOf(rows: readonly Summary[]): Html {
  return frame(heads, rows.map(rowOf), 'rows');
}

type Cell = Html | string | number;

export function table(heads: readonly string[], rows: readonly (readonly Cell[])[]): Html {
  return frame(
    heads,
    rows.map((cells) => row(heads, cells)),
  );
}

/** Each cell knows its head: where the page is narrow a row becomes a card, and stays a row for who cannot see it. */
function row(heads: readonly string[], cells: readonly Cell[], key?: string): Html {
  return html`<tr role="row" ${key === undefined ? '' : html` data-key="${key}"`}>
    ${cells.map((cell, index) => html`<td role="cell" data-head="${heads[index]}">${cell}</td>`)}
  </tr>`;
}

function frame(heads: readonly string[], rows: readonly Html[], id?: string): Html {
  return html`<table role="table">
    <thead role="rowgroup">
      <tr role="row">
        ${heads.map((head) => html`<th role="columnheader">${head}</th>`)}
      </tr>
    </thead>
    <tbody role="rowgroup" ${id === undefined ? '' : html` id="${id}"`}>
      ${rows}
    </tbody>
  </table>`;
}

/** A diagram as files with a name of their own. It stands above the diagram, which may be higher than the window. */
export function takeAlong(path: string, name: string): Html {
  const file = (ending: string, label: string) =>
    html`<a href="${path}.${ending}" download="${name}.${ending}">${label}</a>`;
  return html`<p>
    Download diagram: ${file('svg', 'SVG')} · ${file('mmd', 'Mermaid')} · ${file('json', 'JSON')}
    <button type="button" data-png="${path}.svg">PNG</button>
  </p>`;
}
