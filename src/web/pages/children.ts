import type { Child } from '../children.ts';
import { html, type Html } from '../html.ts';
import { words, type Health } from '../health.ts';
import { linkTo, pill, table } from './row.ts';

const childWords: Partial<Record<Health, string>> = { done: 'OK' };
const rank = { actionRequired: 0, failed: 0, unknown: 1, paused: 1, active: 2, waiting: 3, done: 4 };

/** What belongs to a resource, and is not right, first. */
export function childrenTable(
  found: readonly Child[],
  namespace: string,
  text: (message: string) => Html,
  ours: readonly string[],
): Html {
  if (found.length === 0) return html`<p class="note">No objects to show.</p>`;
  const children = [...found].sort((a, b) => rank[a.health] - rank[b.health] || (a.kind < b.kind ? -1 : 1));
  return table(
    ['Object', 'Status'],
    children.map(({ kind, name, health, message = '' }) => {
      const isOurs = ours.includes(kind);
      return [
        isOurs ? html`<a href="${linkTo({ kind, namespace, name })}">${kind}/${name}</a>` : `${kind}/${name}`,
        isOurs
          ? html`${pill(health)} ${health === 'done' ? '' : text(message)}`
          : html`${pill(health, childWords[health] ?? words[health])} ${message}`,
      ];
    }),
  );
}
