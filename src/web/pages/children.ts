import type { ChildSummary } from '../children.ts';
import { html, type Html } from '../html.ts';
import { healthLabels, type ResourceHealth } from '../health.ts';
import { resourcePagePath, renderHealthBadge, renderHtmlTable } from './components.ts';

const builtinHealthLabels: Partial<Record<ResourceHealth, string>> = { done: 'OK' };
const healthRank = { actionRequired: 0, failed: 0, unknown: 1, paused: 1, active: 2, waiting: 3, done: 4 };

/** Renders the table of objects that a resource owns, with unhealthy objects first. */
export function renderChildrenTable(
  found: readonly ChildSummary[],
  namespace: string,
  renderMessage: (message: string) => Html,
  customKinds: readonly string[],
): Html {
  if (found.length === 0) return html`<p class="note">No objects to show.</p>`;
  const children = [...found].sort((a, b) => healthRank[a.health] - healthRank[b.health] || (a.kind < b.kind ? -1 : 1));
  return renderHtmlTable(
    ['Object', 'Status'],
    children.map(({ kind, name, health, message = '' }) => {
      const isCustomKind = customKinds.includes(kind);
      return [
        isCustomKind
          ? html`<a href="${resourcePagePath({ kind, namespace, name })}">${kind}/${name}</a>`
          : `${kind}/${name}`,
        isCustomKind
          ? html`${renderHealthBadge(health)} ${health === 'done' ? '' : renderMessage(message)}`
          : html`${renderHealthBadge(health, builtinHealthLabels[health] ?? healthLabels[health])} ${message}`,
      ];
    }),
  );
}
