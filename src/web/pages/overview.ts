import type { KubeObject } from '../../kube/object.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { Reader } from '../access/access.ts';
import { summaries, type WebContext } from '../context.ts';
import { happeningsOf, type Happening } from '../past/happenings.ts';
import { html, type Html } from '../html.ts';
import { readyIn, summaryOf, type Summary } from '../instances.ts';
import { keyFor, placeOf } from '../keys.ts';
import { lacksAmong } from '../lacks.ts';
import { isMadeBy, kindsIn } from '../made.ts';
import { healthValues, words } from '../health.ts';
import { storiesOf, type Story } from '../stories.ts';
import { outagesOf } from '../past/down-time.ts';
import { spansOf } from '../past/timeline.ts';
import { adviceOn } from '../why.ts';
import type { Page } from './page.ts';
import { clock, linkTo, pill, since } from './row.ts';
import { storyCard } from './story.ts';
import { headlineOf, periodOf, timeline, troubleOf } from './timeline.ts';

/** Lines of what happened: at least, at most. */
const [fewest, most] = [20, 100];
const mostStories = 10;

/** A resource that is made of others, and those. */
interface Cloud {
  readonly cr: KubeObject;
  readonly summary: Summary;
  readonly members: readonly Summary[];
  /** What it cannot do, whatever is Ready: by the resource that says so. */
  readonly lacks: readonly { readonly of: KubeObject; readonly message: string }[];
}

/** Each cloud: whether it serves, what is the matter, and when it did not; then what belongs to none, the kinds, what happened. */
export function overview(context: WebContext, reader: Reader): Page {
  const { view } = context;
  const now = view.now();
  const all = summaries(context, reader);
  const clouds = cloudsOf(context, reader, all);
  const isOfCloud = new Set(clouds.flatMap(({ summary, members }) => [summary, ...members].map(keyFor)));
  const others = all.filter((summary) => !isOfCloud.has(keyFor(summary)));
  const stories = storiesOf(all);
  const within = (members: readonly Summary[]): readonly Story[] => {
    const keys = new Set(members.map(keyFor));
    return stories.filter(({ root }) => keys.has(keyFor(root)));
  };
  const cards = (members: readonly Summary[], about?: Summary): Html =>
    storiesIn(within(members), (story) => storyCard(story, adviceOn(view, reader, story.root), now, about));
  const body = html`<h1>${headline(clouds, all, now)}</h1>
    ${
      all.length === 0
        ? html`<p>No resources found. To create the sample control plane, run this command in the repository:</p>
            <pre>kubectl apply -k samples/</pre>`
        : ''
    }
    ${clouds.map((cloud) => cloudSection(cloud, cards([cloud.summary, ...cloud.members], cloud.summary), now))}
    ${others.length === 0 ? '' : othersSection(others, cards(others), clouds.length > 0)}
    <h2>Resources by kind</h2>
    <div class="cards kinds">
      ${view.kinds.map((kind) =>
        kindCard(
          kind,
          all.filter((summary) => summary.kind === kind.declaration.kind),
        ),
      )}
    </div>
    <h2>Recent activity</h2>
    ${happenings(context, reader)}`;
  return { title: 'Overview', path: '/', follows: '', body };
}

function cloudsOf({ view }: WebContext, reader: Reader, all: readonly Summary[]): Cloud[] {
  const known = new Map(all.map((summary) => [keyFor(summary), summary]));
  return view.kinds
    .filter((kind) => kindsIn(kind).length > 0)
    .flatMap((kind) =>
      view
        .all(kind)
        .filter(({ metadata }) => reader.sees(kind.declaration.kind, metadata.namespace ?? ''))
        .map((cr) => {
          const made = view
            .children(kind, cr)
            .filter((child) => isMadeBy(child, cr) && known.has(keyFor(placeOf(child))));
          return {
            cr,
            summary: known.get(keyFor(placeOf(cr))) ?? summaryOf(kind, cr),
            members: made.flatMap((child) => known.get(keyFor(placeOf(child))) ?? []),
            lacks: lacksAmong(
              [...made, cr].flatMap((of) => {
                const its = view.kinds.find(({ declaration }) => declaration.kind === of.kind);
                return its === undefined ? [] : [{ kind: its, cr: of }];
              }),
            ),
          };
        }),
    );
}

function headline(clouds: readonly Cloud[], all: readonly Summary[], now: number): string {
  if (all.length === 0) return 'No control planes';
  if (clouds.length === 0) {
    const ready = readyIn(all);
    return ready === all.length
      ? `All ${all.length} resources are Ready`
      : `${ready} of ${all.length} resources are Ready`;
  }
  const up = clouds.filter(({ summary }) => summary.available === 'True').length;
  const [only] = clouds;
  if (clouds.length === 1 && only !== undefined)
    return `${only.summary.namespace}/${only.summary.name} is ${servingOf(only, now)}`;
  return up === clouds.length
    ? `All ${up} control planes are available`
    : `${up} of ${clouds.length} control planes are available`;
}

function servingOf({ cr, summary }: Cloud, now: number): string {
  if (summary.available === 'True') return 'available';
  return spansOf(cr, now).some(({ is }) => is === 'serving') ? 'unavailable' : 'not available yet';
}

function cloudSection(cloud: Cloud, stories: Html, now: number): Html {
  const { cr, summary, members, lacks } = cloud;
  const isServing = summary.available === 'True';
  const state = servingOf(cloud, now);
  const ready = readyIn(members);
  return html`<section class="cloud" id="cloud-${keyFor(summary)}" aria-label="${summary.name}">
    <h2>
      <a href="${linkTo(summary)}">${summary.name}</a> <span class="note">in ${summary.namespace}</span>
      ${pill(isServing ? 'done' : state === 'unavailable' ? 'failed' : 'active', state)}
      <span class="note"
        >${ready} of ${members.length} services
        Ready${summary.ready === 'True' ? '' : html`, ${since(summary.cause?.since ?? summary.since, now)}`}</span
      >
    </h2>
    ${stories}
    ${lacks.map(({ of, message }) => html`<p class="lack"><a href="${linkTo(placeOf(of))}">${of.kind}/${of.metadata.name}</a>: ${message}</p>`)}
    ${timeline(cr, now)}
    <p class="note">
      ${headlineOf(cr, now)} ${outagesOf(cr).length === 0 ? '' : html`<a href="${linkTo(summary)}#outages">Outages</a>`}
    </p>
  </section>`;
}

function othersSection(others: readonly Summary[], stories: Html, isBesides: boolean): Html {
  const ready = readyIn(others);
  return html`<section aria-label="Other resources">
    <h2>
      ${isBesides ? 'Standalone resources' : 'Resources'}
      <span class="note">${ready} of ${others.length} Ready</span>
    </h2>
    ${stories}
  </section>`;
}

function storiesIn(stories: readonly Story[], card: (story: Story) => Html): Html {
  const more = stories.length - mostStories;
  return html`${stories.slice(0, mostStories).map(card)}
  ${more > 0 ? html`<p><a href="/resources">and ${more} more</a></p>` : ''}`;
}

function kindCard({ declaration: { kind, about } }: Kind, mine: readonly Summary[]): Html {
  return html`<div class="card">
    <a href="/statemachines/${kind}" title="${about}">${kind}</a>
    ${
      mine.length === 0
        ? html`<span class="note">none</span>`
        : healthValues.map((health) => {
            const count = mine.filter((summary) => summary.health === health).length;
            return count === 0
              ? ''
              : html`<a href="/resources?kind=${kind}&health=${health}"
                  >${pill(health, `${count} ${words[health]}`)}</a
                > `;
          })
    }
  </div>`;
}

/** All of the last hour, and of longer ago so that a quiet cloud tells something, too. */
function happenings(context: WebContext, reader: Reader): Html {
  const { view } = context;
  const now = view.now();
  const seen = view.kinds.flatMap((kind) =>
    view
      .all(kind)
      .filter(({ metadata }) => reader.sees(kind.declaration.kind, metadata.namespace ?? ''))
      .map((cr) => ({ kind: kind.declaration.kind, cr })),
  );
  const told = happeningsOf(seen);
  const hourAgo = new Date(now - 3_600_000).toISOString();
  const lines = told.slice(0, most).filter(({ at }, index) => index < fewest || at >= hourAgo);
  if (lines.length === 0) return html`<p class="note">No activity yet.</p>`;
  return html`<ul class="history">
      ${lines.map((line) => happeningLine(line, now))}
    </ul>
    ${told.length === lines.length ? '' : html`<p class="note">${told.length - lines.length} older entries are not shown. To see them, run <code>kubectl openstack history -A</code> or open the page of a resource.</p>`}`;
}

function happeningLine(line: Happening, now: number): Html {
  const { at, kind, name, from, to, why, outage } = line;
  const says =
    outage === undefined
      ? html`${from} → <strong>${to}</strong>: ${why}`
      : html`<strong class="no">${troubleOf(outage)}</strong> ${periodOf(outage, now)}: ${why}`;
  // By its id a line is found again when another one comes before it.
  return html`<li id="${at}-${keyFor(line)}-${to}">
    ${clock(at)} · <a href="${linkTo(line)}">${kind}/${name}</a> ${says}
  </li>`;
}
