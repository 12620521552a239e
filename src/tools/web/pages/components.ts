import { healthIconPaths } from '../../diagram/icons.ts';
import { html, unescapedHtml, type Html } from '../../markup/html.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import { isDown, healthLabels, type ResourceHealth } from '../../diagnosis/health.ts';
import { iconShapes, type IconName } from './icon-shapes.ts';

/** Selects the color and the icon of a status. `warned` is a health that would be green without its warnings. */
export type Tone = ResourceHealth | 'warned';
export const toneLabels: Readonly<Record<Tone, string>> = { ...healthLabels, warned: 'warning' };

export function getTone({ health, problems }: ResourceSummary): Tone {
  const hasOnlyWarnings =
    problems.length > 0 && problems.every(({ severity, cause }) => severity === 'Warning' && !cause);
  return (health === 'done' && problems.length > 0) || (health === 'waiting' && hasOnlyWarnings) ? 'warned' : health;
}

export function renderHealthIcon(tone: Tone): Html {
  if (tone === 'warned') return renderIcon('triangle-alert');
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d="${healthIconPaths[tone]}" /></svg>`;
}

export function renderHealthBadge(tone: Tone, label: string = toneLabels[tone]): Html {
  return html`<span class="pill ${tone}">${renderHealthIcon(tone)} ${capitalize(label)}</span>`;
}

/** Renders the status of a custom resource. Every page uses this badge, so that all pages show the same status. */
export function renderResourceBadge(summary: ResourceSummary): Html {
  return renderHealthBadge(getTone(summary), getStatusLabel(summary));
}

/** Renders a compact link to a resource, with the icon and color of its status. */
export function renderResourceChip(
  summary: ResourceSummary,
  text: string,
  target = html`href="${resourcePagePath(summary)}"`,
): Html {
  const tone = getTone(summary);
  const label = `${summary.kind}/${summary.name}: ${getStatusLabel(summary)}${isDown(summary) ? ', unavailable' : ''}`;
  return html`<a class="resource-chip ${tone}" ${target} title="${label}" aria-label="${text}, ${label}"
    >${renderHealthIcon(tone)}${text}</a
  >`;
}

/**
 * Renders a red `Unavailable` badge if a resource is down, and nothing otherwise. This badge is separate from the
 * health badge, because a resource can be down while its health is only `waiting` for a failed dependency.
 */
export function renderOutageBadge(summary: ResourceSummary): Html | '' {
  return isDown(summary) ? renderUnavailableBadge() : '';
}

export function renderUnavailableBadge(): Html {
  return html`<span class="pill failed">${renderIcon('unplug')} Unavailable</span>`;
}

export function getStatusLabel(summary: ResourceSummary): string {
  const { health, activity, problems } = summary;
  if (getTone(summary) === 'warned')
    return `${health === 'done' ? 'Ready, ' : ''}${formatCount(problems.length, 'warning')}`;
  return health === 'active' && activity !== undefined ? activity : healthLabels[health];
}

/** Returns a phrase such as `1 warning` or `2 warnings`. */
export const formatCount = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Returns the status message of a resource that is not Ready, followed by the messages of its other problems. */
export function listProblemMessages({ waitingFor, problems }: ResourceSummary): string[] {
  const messages = [...new Set([waitingFor ?? [], problems.map(({ message }) => message)].flat())];
  // The message of an owner can repeat that of its component.
  return messages.filter((message) => !messages.some((other) => other !== message && other.includes(message)));
}

/** Renders the problems of a resource for a table cell. */
export function renderProblemMessages(summary: ResourceSummary): Html {
  const messages = listProblemMessages(summary);
  const more = messages.length - 3;
  return html`${messages.slice(0, 3).map((message) => html`<div class="problem-message">${renderMessage(message)}</div>`)}${more > 0 && html`<a href="${resourcePagePath(summary)}/summary">${more} more</a>`}`;
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * Renders a decorative Lucide icon. The SVG is inline, because Chromium creates a separate document for each SVG image
 * or mask, which delays the first paint by about 3 ms per icon.
 */
export function renderIcon(name: IconName): Html {
  return html`<svg class="i i-${name}" viewBox="0 0 24 24" aria-hidden="true">${unescapedHtml(iconShapes[name])}</svg>`;
}

/** Renders an RFC 3339 timestamp in UTC. The browser script converts it to the user's time zone. */
export function renderTimestamp(at: string | undefined): Html | '' {
  return at === undefined
    ? ''
    : html`<time datetime="${at}" data-clock title="${at}">${at.slice(0, 19).replace('T', ' ')} UTC</time>`;
}

/** Renders a status message. The browser script converts the RFC 3339 times in it to the user's time zone. */
export function renderMessage(message: string): Html {
  return html`${message
    .split(/(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)/)
    .map((part, index) =>
      index % 2 === 0 ? part : html`<time datetime="${part}" data-clock title="${part}">${part}</time>`,
    )}`;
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

/** Returns `path` with a query string. Parameters without a value are omitted. */
export function withQuery(path: string, query: Readonly<Record<string, string | undefined>>): string {
  const entries = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return entries.length === 0 ? path : `${path}?${new URLSearchParams(entries).toString()}`;
}

export function renderResourceLink(ref: { kind: string; namespace: string; name: string }): Html {
  return html`<a class="ref" href="${resourcePagePath(ref)}">${ref.kind}/${ref.name}</a>`;
}

/** Renders links to resources as an enumeration, such as `A, B and C`. */
export function renderResourceLinks(refs: readonly ResourceSummary[]): Html {
  const separatorBefore = (index: number): string => (index === 0 ? '' : index === refs.length - 1 ? ' and ' : ', ');
  return html`${refs.map((ref, index) => html`${separatorBefore(index)}${renderResourceLink(ref)}`)}`;
}

export function renderPageHeader(title: string, description?: Html | string): Html {
  return html`<div class="page-header">
    <h1>${title}</h1>
    ${description !== undefined && html`<p class="note">${description}</p>`}
  </div>`;
}

export function renderCard(title: string, body: Html, actions?: Html): Html {
  return html`<section class="card" aria-label="${title}">
    <div class="card-header">
      <h2>${title}</h2>
      ${actions}
    </div>
    ${body}
  </section>`;
}

/** The most items that a section shows, and the URL of the complete list. */
export type SectionLimit = readonly [count: number, moreHref: string];

/** Renders a section with a heading, or nothing if there are no items. */
export function renderListSection<T>(
  title: string,
  items: readonly T[],
  render: (shown: readonly T[]) => Html,
  [count, moreHref]: SectionLimit = [Infinity, ''],
): Html | '' {
  if (items.length === 0) return '';
  return html`<section aria-label="${title}" id="${title.toLowerCase().replaceAll(' ', '-')}">
    <div class="card-header">
      <h2>${title}</h2>
      ${items.length > count && html`<a href="${moreHref}">${items.length - count} more</a>`}
    </div>
    ${render(items.slice(0, count))}
  </section>`;
}

export type Fact = readonly [label: Html | string, value: Html | string | false | undefined];

/** Renders labels with their values, and omits those without a value. A phone shows a `stacked` value below its label. */
export function renderFacts(facts: readonly Fact[], layout?: 'stacked'): Html | false {
  const rows = facts.flatMap(([label, value]) =>
    value
      ? html`<dt>${label}</dt>
          <dd>${value}</dd>`
      : [],
  );
  return rows.length > 0 && html`<dl class="facts ${layout}">${rows}</dl>`;
}

/** Renders a placeholder that explains why there is nothing to show and what to do next. */
export function renderEmptyState(icon: IconName, title: string, description: Html | string, action?: Html): Html {
  return html`<div class="empty">
    <span class="empty-icon">${renderIcon(icon)}</span>
    <strong>${title}</strong>
    <p>${description}</p>
    ${action}
  </div>`;
}

/** Renders shell commands, each with a button that copies it. */
export function renderCommands(commands: readonly string[]): Html {
  return html`${commands.map(
    (command) =>
      html`<div class="command" data-copy-scope>
        <pre>${command}</pre>
        ${renderCopyButton('command')}
      </div>`,
  )}`;
}

/** Renders a copy button. It copies the `<pre>` element inside its nearest ancestor that has `data-copy-scope`. */
export function renderCopyButton(subject: string): Html {
  return html`<button
    type="button"
    class="button icon-only needs-script"
    data-copy
    aria-label="Copy ${subject}"
    title="Copy ${subject}"
  >
    ${renderIcon('copy')}${renderIcon('check')}
  </button>`;
}

export function renderSelect(
  label: string,
  name: string,
  selected: string | undefined,
  options: readonly (readonly [value: string, label: string])[],
): Html {
  return html`<label
    >${label}<select name="${name}">
      ${options.map(([value, text]) => html`<option value="${value}" ${value === (selected ?? '') && html`selected`}>${text}</option>`)}
    </select></label
  >`;
}

export const resourceColumns = ['Resource', 'Namespace', 'Status', 'State', 'Waiting for', 'Since'] as const;

/**
 * Renders one row of the resource table. The browser script also calls this function to update a row from a stream
 * event.
 */
export function renderResourceRow(summary: ResourceSummary): Html {
  const key = `${summary.kind}/${summary.namespace}/${summary.name}`;
  const cells = [
    renderResourceLink(summary),
    summary.namespace,
    html`<span class="chips">${renderResourceBadge(summary)} ${renderOutageBadge(summary)}</span>`,
    html`<span class="mono">${summary.activity ?? summary.state}</span>`,
    renderProblemMessages(summary),
    renderTimestamp(summary.since),
  ];
  return renderRow(resourceColumns, cells, key);
}

/** Renders a table of custom resources. `renderHeader` can turn a column name into a link that sorts on the server. */
export function renderResourceTable(
  rows: readonly ResourceSummary[],
  renderHeader: (column: (typeof resourceColumns)[number]) => Html = renderPlainHeader,
): Html {
  return wrapInTable(resourceColumns.map(renderHeader), rows.map(renderResourceRow), 'rows');
}

type Cell = Html | string | number;

/**
 * Renders a table. If it has an `id`, the user can sort it in the browser, and `filter: true` adds a search field. The
 * browser script stores the sort order and the search text in the URL parameters `<id>.sort` and `<id>.q`.
 */
export function renderHtmlTable(
  headers: readonly string[],
  rows: readonly (readonly Cell[])[],
  { id, filter = false, actions }: { readonly id?: string; readonly filter?: boolean; readonly actions?: Html } = {},
): Html {
  const body = rows.map((cells) => renderRow(headers, cells));
  if (id === undefined) return wrapInTable(headers.map(renderPlainHeader), body);
  const sortHeaders = headers.map(
    (header) =>
      html`<th role="columnheader">
        <button type="button" class="sort" data-sort="${header}">${header}${renderIcon('chevrons-up-down')}</button>
      </th>`,
  );
  return html`<div id="${id}" data-table>
    ${
      filter &&
      html`<div class="card-header">
        <label class="search table-filter needs-script"
          >${renderIcon('search')}<input
            type="search"
            id="${id}-filter"
            placeholder="Filter"
            aria-label="Filter ${id}"
            data-preserve /></label
        >${actions}
      </div>`
    }
    ${wrapInTable(sortHeaders, body)}
    <p class="note no-match" hidden>No rows match the filter.</p>
  </div>`;
}

function renderPlainHeader(header: string): Html {
  return html`<th role="columnheader">${header}</th>`;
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

function wrapInTable(headers: readonly Html[], rows: readonly Html[], id?: string): Html {
  return html`<div class="table">
    <table role="table">
      <thead role="rowgroup">
        <tr role="row">
          ${headers}
        </tr>
      </thead>
      <tbody role="rowgroup" ${id === undefined ? '' : html` id="${id}"`}>
        ${rows}
      </tbody>
    </table>
  </div>`;
}

/** Renders the Export menu of a diagram. Each file is named `name` plus the extension of its format. */
export function renderDownloadLinks(path: string, name: string): Html {
  const downloadLink = (extension: string, label: string) =>
    html`<a href="${path}.${extension}" download="${name}.${extension}">${label}</a>`;
  return html`<details class="menu" id="export">
    <summary class="button small">${renderIcon('download')} Export</summary>
    <div class="menu-items">
      ${downloadLink('svg', 'SVG')} ${downloadLink('mmd', 'Mermaid')} ${downloadLink('json', 'JSON')}
      <button type="button" class="needs-script" data-png="${path}.svg">PNG</button>
    </div>
  </details>`;
}

/** Renders hidden form fields, so that submitting a filter keeps the other query parameters. */
export function renderHiddenFields(fields: Readonly<Record<string, string | undefined>>): Html {
  return html`${Object.entries(fields).map(([name, value]) => value !== undefined && html`<input type="hidden" name="${name}" value="${value}" />`)}`;
}

/** Renders the search field of a filter form. It submits the query parameter `q`. */
export function renderSearchField(value: string, placeholder: string): Html {
  return html`<label
    >Search<input type="search" name="q" id="search" maxlength="200" value="${value}" placeholder="${placeholder}"
  /></label>`;
}

/** Renders a link as a button that shows only an icon. `label` is its tooltip and its accessible name. */
export function renderIconLink(id: string, icon: IconName, label: string, href: string): Html {
  return html`<a class="button icon-only" id="${id}" href="${href}" aria-label="${label}" title="${label}"
    >${renderIcon(icon)}</a
  >`;
}
