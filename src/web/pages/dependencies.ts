import type { Reader } from '../access/access.ts';
import { summaries, type WebContext } from '../context.ts';
import { dependenciesOf, type Dependencies } from '../dependencies.ts';
import { icons } from '../diagram/icons.ts';
import { levelsOf, withoutImplied, type PlacedLine } from '../diagram/levels.ts';
import { html, type Html } from '../html.ts';
import type { Summary } from '../instances.ts';
import { keyFor, parseKey } from '../keys.ts';
import { words } from '../health.ts';
import type { Page } from './page.ts';
import { linkTo } from './row.ts';

/** More than anybody can look at in one picture. */
const most = 150;

type Use = Dependencies['uses'][number];

/** Which namespaces there are, those with something that is not Ready first. */
function choice(all: readonly Summary[]): Page {
  const namespaces = [...Map.groupBy(all, ({ namespace }) => namespace)]
    .map(([name, members]) => ({
      name,
      count: members.length,
      open: members.filter(({ health }) => health !== 'done').length,
    }))
    .sort((a, b) => b.open - a.open || (a.name < b.name ? -1 : 1));
  const body = html`<h1>Dependencies</h1>
    <p>The graph cannot show all ${all.length} resources. Select a namespace:</p>
    <ul>
      ${namespaces.slice(0, 300).map(({ name, count, open }) => html`<li><a href="/dependencies?namespace=${name}">${name}</a>: ${count}${open === 0 ? ', all Ready' : `, ${open} not Ready`}</li>`)}
    </ul>`;
  return { title: 'Dependencies', path: '/dependencies', body };
}

/** Who is built on whom, a picture for each namespace; what is waited for right now stands out. */
export function dependencies(context: WebContext, reader: Reader, namespace: string | undefined): Page {
  const all = summaries(context, reader, namespace === undefined ? {} : { namespace });
  if (all.length > most && namespace === undefined) return choice(all);
  const { resources: found, uses } = dependenciesOf(context, reader, namespace);
  // What is not Ready is what people come here for.
  const instances = [...found].sort((a, b) => Number(a.health === 'done') - Number(b.health === 'done')).slice(0, most);
  const body = html`<h1>Dependencies</h1>
    ${instances.length === 0 ? html`<p>No resources found.</p>` : html`<p class="note">Each resource depends on the connected resources to its left. A thick dashed line marks a dependency that is blocking a resource.</p>`}
    ${found.length > most ? html`<p class="note">Showing ${most} of ${found.length} resources, starting with those that are not Ready. <a href="/resources?namespace=${namespace}">View all</a></p>` : ''}
    ${[...Map.groupBy(instances, (instance) => instance.namespace)].map(
      ([name, members]) =>
        html`<section aria-label="${name}">
          <h2>${name}</h2>
          <div class="picture" id="uses-${name}">
            ${picture(
              members,
              uses.filter(({ from }) => parseKey(from).namespace === name),
            )}
          </div>
        </section>`,
    )}`;
  return {
    title: 'Dependencies',
    path: '/dependencies',
    follows: namespace === undefined ? '' : `?namespace=${encodeURIComponent(namespace)}`,
    body,
  };
}

function picture(members: readonly Summary[], uses: readonly Use[]): Html {
  const known = new Map(members.map((member) => [keyFor(member), member]));
  const told = uses.filter(({ from, to, exists }) => known.has(from) && (known.has(to) || !exists));
  const isWaiting = ({ waits, exists }: Use): boolean => waits || !exists;
  const lines = withoutImplied(told, isWaiting);
  const names = [...new Set([...known.keys(), ...told.map(({ to }) => to)])];
  const { width, height, boxes, lines: placed } = levelsOf(names, lines);
  const waiting = new Set(told.filter(isWaiting).map(({ from, to }) => `${from} ${to}`));
  const awaited = new Set(told.filter(isWaiting).map(({ to }) => to));
  const isAwaited = ({ from, to }: PlacedLine): boolean => waiting.has(`${from} ${to}`);
  const drawn = [...placed].sort((a, b) => Number(isAwaited(a)) - Number(isAwaited(b)));
  return html`<svg
    class="diagram uses"
    viewBox="0 0 ${width} ${height}"
    width="${width}"
    height="${height}"
    role="group"
    aria-label="Dependency graph"
  >
    ${drawn.map((line) => html`<path class="edge ${isAwaited(line) ? 'held' : ''}" d="${curve(line)}" />`)}
    ${[...boxes].map(([key, { x, y, ...size }]) => {
      const { kind, name } = parseKey(key);
      const summary = known.get(key);
      const own = told.filter(({ from }) => from === key);
      const label = [
        `${kind}/${name}`,
        summary === undefined ? 'does not exist' : words[summary.health],
        ...own.map(
          (use) => `${isWaiting(use) ? 'waiting for' : 'depends on'} ${parseKey(use.to).kind}/${parseKey(use.to).name}`,
        ),
      ].join(', ');
      const body = html`<rect x="${x}" y="${y}" width="${size.width}" height="${size.height}" rx="8" />
        <path
          class="icon"
          transform="translate(${x + 9} ${y + 14}) scale(1.1)"
          d="${icons[summary?.health ?? 'unknown']}"
        />
        <text class="name" x="${x + 34}" y="${y + 20}">${kind}</text>
        <text class="note" x="${x + 34}" y="${y + 37}">${summary === undefined ? 'does not exist' : cut(name)}</text>`;
      const marks = `state ${summary?.health ?? 'failed'} ${awaited.has(key) ? 'awaited' : ''}`;
      return summary === undefined
        ? html`<g class="${marks}" role="img" aria-label="${label}">${body}</g>`
        : html`<a class="${marks}" href="${linkTo(summary)}" aria-label="${label}">${body}</a>`;
    })}
  </svg>`;
}

/** As much of a name as a box can hold: its end tells more than its beginning. */
function cut(name: string): string {
  return name.length <= 24 ? name : `…${name.slice(-23)}`;
}

function curve({ points }: PlacedLine): string {
  return points
    .map(({ x, y }, index) => {
      const before = points[index - 1];
      if (before === undefined) return `M${x} ${y}`;
      const middle = (before.x + x) / 2;
      // Through a column it goes straight, between two it bends.
      return before.y === y ? `L${x} ${y}` : `C${middle} ${before.y} ${middle} ${y} ${x} ${y}`;
    })
    .join('');
}
