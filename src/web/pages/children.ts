import type { Child } from '../children.ts';
import { html, type Html } from '../html.ts';
import { words, type Standing } from '../standing.ts';
import { linkTo, pill, table } from './row.ts';

const childWords: Partial<Record<Standing, string>> = { done: 'OK' };
const rank = { person: 0, failed: 0, unknown: 1, paused: 1, active: 2, waiting: 3, done: 4 };

/** What belongs to a resource, and is not right, first. */
export function childrenTable(
  found: readonly Child[],
  namespace: string,
  text: (sentence: string) => Html,
  ours: readonly string[],
): Html {
  if (found.length === 0) return html`<p class="note">Nothing yet.</p>`;
  const children = [...found].sort((a, b) => rank[a.standing] - rank[b.standing] || (a.kind < b.kind ? -1 : 1));
  return table(
    ['Object', 'Status'],
    children.map(({ kind, name, standing, says = '' }) => {
      const isOurs = ours.includes(kind);
      return [
        isOurs ? html`<a href="${linkTo({ kind, namespace, name })}">${kind}/${name}</a>` : `${kind}/${name}`,
        isOurs
          ? html`${pill(standing)} ${standing === 'done' ? '' : text(says)}`
          : html`${pill(standing, childWords[standing] ?? words[standing])} ${says}`,
      ];
    }),
  );
}
