import type { ResourceSummary } from '../instances.ts';
import { formatDuration } from '../lasting.ts';
import { renderResourceRow } from '../pages/row.ts';
import { morphElement, getSelectedBlocks } from './morph.ts';

/** What makes a page live. Everything can be read without it. */

const liveIndicator = document.querySelector('#live');
const staleBanner = document.querySelector('#stale');

subscribeToChanges();
startTimeUpdates();
setUpThemeToggle();
setUpKeyboardShortcuts();
setUpPngDownload();

/** Changes come by the stream: a row of a list at once, all else by reading the page anew, once for many changes. */
function subscribeToChanges(): void {
  const { follows } = document.body.dataset;
  if (follows === undefined) return;
  let source: EventSource | undefined;
  let lastEventAt = Date.now();
  const connect = (): void => {
    source = new EventSource(`/api/v1/stream${follows}`);
    source.addEventListener('open', () => {
      lastEventAt = Date.now();
      document.body.classList.remove('stale');
      if (liveIndicator !== null) liveIndicator.textContent = '● Live';
    });
    source.addEventListener('resource', ({ data }: MessageEvent<string>) => {
      lastEventAt = Date.now();
      const { key, summary } = JSON.parse(data) as { key: string; summary?: ResourceSummary };
      // A row that is there is right at once; what else its change means for the page can wait a little.
      if (summary !== undefined && updateRow(key, summary)) scheduleRefresh(2_000);
      else scheduleRefresh(0);
    });
    source.addEventListener('reset', () => {
      lastEventAt = Date.now();
      scheduleRefresh(0);
    });
    source.addEventListener('error', () => {
      document.body.classList.add('stale');
      if (liveIndicator !== null) liveIndicator.textContent = '○ Disconnected';
      // A server that answers with an error ends it for good; one that is away is asked again by the browser.
      if (source?.readyState === EventSource.CLOSED) setTimeout(connect, 2000);
    });
  };
  connect();
  setInterval(() => {
    const seconds = Math.round((Date.now() - lastEventAt) / 1000);
    if (staleBanner !== null && document.body.classList.contains('stale'))
      staleBanner.textContent = `The connection to the operator was lost. This page was last updated ${seconds} s ago. Reconnecting…`;
  }, 1000);
  // What was held back for a selection is told when that is gone.
  let wasSelecting = false;
  document.addEventListener('selectionchange', () => {
    const isSelecting = getSelectedBlocks().length > 0;
    if (wasSelecting && !isSelecting) scheduleRefresh(0);
    wasSelecting = isSelecting;
  });
  // A hidden page gives its connection back: a browser has six for a server.
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) {
      source?.close();
      source = undefined;
    } else if (source === undefined) connect();
  });
}

/** False: it is not on this page. */
function updateRow(key: string, summary: ResourceSummary): boolean {
  const row = document.querySelector(`tr[data-key="${CSS.escape(key)}"]`);
  if (row === null) return false;
  morphElement(row, renderResourceRow(summary).text);
  updateTimeElements();
  return true;
}

/** When the page is to be read anew. */
let refreshDueAt = Number.POSITIVE_INFINITY;
let timer: ReturnType<typeof setTimeout> | undefined;
let isRefreshing = false;
let earliestRefreshAt = 0;

/** Reads the page anew after so long at the latest, and at most four times a second. */
function scheduleRefresh(withinMs: number): void {
  refreshDueAt = Math.min(refreshDueAt, Math.max(Date.now() + withinMs, earliestRefreshAt));
  if (isRefreshing) return;
  clearTimeout(timer);
  timer = setTimeout(
    () => {
      refreshDueAt = Number.POSITIVE_INFINITY;
      isRefreshing = true;
      refreshPage()
        .catch((error: unknown) => console.error('Failed to refresh the page', error))
        .finally(() => {
          isRefreshing = false;
          earliestRefreshAt = Date.now() + 250;
          if (refreshDueAt < Number.POSITIVE_INFINITY) scheduleRefresh(Math.max(0, refreshDueAt - Date.now()));
        });
    },
    Math.max(0, refreshDueAt - Date.now()),
  );
}

async function refreshPage(): Promise<void> {
  const response = await fetch(location.href, { headers: { Accept: 'text/html' } });
  const text = await response.text();
  const next = new DOMParser().parseFromString(text, 'text/html').querySelector('main');
  const main = document.querySelector('main');
  if (next === null || main === null) return;
  const before = document.querySelector('#message')?.textContent;
  morphElement(main, next);
  updateTimeElements();
  const after = document.querySelector('#message')?.textContent;
  if (liveIndicator !== null && after !== undefined && after !== before)
    liveIndicator.textContent = `● ${after ?? ''}`.slice(0, 120);
}

function startTimeUpdates(): void {
  updateTimeElements();
  setInterval(updateTimeElements, 1000);
}

function updateTimeElements(): void {
  const today = new Date().toDateString();
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-clock]')) {
    const date = new Date(time.dateTime);
    const day = date.toDateString() === today ? {} : ({ day: 'numeric', month: 'short' } as const);
    setText(time, date.toLocaleString('en-GB', { ...day, hour: '2-digit', minute: '2-digit' }));
  }
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-lasts]'))
    setText(time, formatDuration(Date.now() - Date.parse(time.dateTime)));
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-until]')) {
    const remainingMs = Date.parse(time.dateTime) - Date.now();
    setText(time, remainingMs > 0 ? `in ${formatDuration(remainingMs)}` : 'now');
  }
}

function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

function setUpThemeToggle(): void {
  const button = document.querySelector<HTMLButtonElement>('#theme');
  if (button === null) return;
  const root = document.documentElement;
  const isDark = (): boolean =>
    root.dataset['theme'] === undefined
      ? matchMedia('(prefers-color-scheme: dark)').matches
      : root.dataset['theme'] === 'dark';
  const updateButton = (): void => {
    button.textContent = isDark() ? 'Light' : 'Dark';
    button.hidden = false;
  };
  const savedTheme = localStorage.getItem('theme');
  if (savedTheme !== null) root.dataset['theme'] = savedTheme;
  updateButton();
  button.addEventListener('click', () => {
    root.dataset['theme'] = isDark() ? 'light' : 'dark';
    localStorage.setItem('theme', root.dataset['theme']);
    updateButton();
  });
}

function setUpKeyboardShortcuts(): void {
  document.addEventListener('keydown', (event) => {
    const focused = document.activeElement;
    const isField =
      focused instanceof HTMLInputElement ||
      focused instanceof HTMLTextAreaElement ||
      focused instanceof HTMLSelectElement;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'Escape' && focused instanceof HTMLElement) focused.blur();
    if (isField) return;
    if (event.key === '/') {
      event.preventDefault();
      const search = document.querySelector<HTMLInputElement>('#search');
      if (search === null) location.href = '/resources';
      else search.focus();
    } else if (event.key === '?') location.href = '/help';
    else if (event.key.startsWith('Arrow') && focused?.closest('.diagram') !== null) moveDiagramFocus(event);
  });
}

/** To the nearest state in the direction of the key. */
function moveDiagramFocus(event: KeyboardEvent): void {
  const current = document.activeElement?.closest('[data-state]');
  const states = [...document.querySelectorAll<SVGElement>('.diagram [data-state]')];
  if (current === null || current === undefined) {
    states[0]?.focus();
    return;
  }
  event.preventDefault();
  const centerOf = (element: Element): [number, number] => {
    const { left, top, width, height } = element.getBoundingClientRect();
    return [left + width / 2, top + height / 2];
  };
  const [x, y] = centerOf(current);
  const isHorizontal = event.key === 'ArrowLeft' || event.key === 'ArrowRight';
  const sign = event.key === 'ArrowRight' || event.key === 'ArrowDown' ? 1 : -1;
  const distances = states.flatMap((state) => {
    const [otherX, otherY] = centerOf(state);
    const [along, across] = isHorizontal ? [otherX - x, otherY - y] : [otherY - y, otherX - x];
    return along * sign > 4 ? [{ state, distance: Math.abs(along) + 2 * Math.abs(across) }] : [];
  });
  distances.sort((a, b) => a.distance - b.distance)[0]?.state.focus();
}

/** A picture as PNG, twice as large as it is shown. A `data:` URL, for the CSP lets no other in. */
function setUpPngDownload(): void {
  document.documentElement.classList.add('scripted');
  document.addEventListener('click', ({ target }) => {
    const path = target instanceof HTMLElement ? target.dataset['png'] : undefined;
    if (path !== undefined) void downloadAsPng(path);
  });
}

async function downloadAsPng(path: string): Promise<void> {
  const text = await (await fetch(path)).text();
  const image = new Image();
  image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(text)}`;
  await image.decode();
  const canvas = document.createElement('canvas');
  canvas.width = image.width * 2;
  canvas.height = image.height * 2;
  canvas.getContext('2d')?.drawImage(image, 0, 0, canvas.width, canvas.height);
  const link = document.createElement('a');
  link.href = canvas.toDataURL('image/png');
  link.download = `${document.title.split(' ')[0]?.replace('/', '-') ?? 'diagram'}.png`;
  link.click();
}
