import type { Advice } from '../advice.ts';
import { html, type Html } from '../html.ts';
import { messageOf, type Summary } from '../instances.ts';
import { keyFor } from '../keys.ts';
import type { Story } from '../stories.ts';
import { linkTo, pill, since } from './row.ts';
import { todo } from './todo.ts';

/** One root cause: what is the matter, since when, what waits for it, and what to do. */
export function storyCard({ root, holdsUp }: Story, advice: Advice | undefined, now: number, about?: Summary): Html {
  const others = holdsUp.filter((other) => other !== about);
  return html`<article class="card ${root.health}" id="story-${keyFor(root)}">
    <h3>
      <a href="${linkTo(root)}">${root.kind}/${root.name}</a> ${pill(root.health)}
      <span class="note"
        >${since(root.cause?.since ?? root.since, now)}${root.available === 'True' ? ', still available' : ''}</span
      >
    </h3>
    <p class="message">${messageOf(root)}</p>
    ${others.length === 0 ? '' : html`<p>Also affected: ${listOf(others)}</p>`} ${todo(advice)}
  </article>`;
}

const most = 12;

function listOf(resources: readonly Summary[]): Html {
  const more = resources.length - most;
  return html`${resources.slice(0, most).map((one, index) => html`${index === 0 ? '' : ', '}<a href="${linkTo(one)}">${one.kind}/${one.name}</a>`)}${more > 0 ? ` and ${more} more` : ''}`;
}
