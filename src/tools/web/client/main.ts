import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import { renderResourceRow } from '../pages/components.ts';
import { setUpDiagrams, storeScreenSize } from './diagram.ts';
import { morphElement, getSelectedBlocks } from './morph.ts';
import { setUpShell } from './shell.ts';
import { applyTableSettings, setUpTables } from './tables.ts';

/** This file is the browser script that adds live updates to the web UI. All pages are readable without it. */

const liveIndicator = document.querySelector('#live');
const staleBanner = document.querySelector('#stale');
const announcer = document.querySelector('#announcer');

subscribeToChanges();
startTimeUpdates();
setUpShell();
setUpTables();
setUpDiagrams(refreshNow);
document.addEventListener('page:refresh', refreshNow);
setUpKeyboardShortcuts();
setUpPngDownload();

/**
 * Subscribes to the server's stream of resource changes. A changed table row is updated immediately. Other content is
 * updated by fetching the page again, and one fetch can cover several changes.
 */
function subscribeToChanges(): void {
  const { streamQuery } = document.body.dataset;
  if (streamQuery === undefined) return;
  let source: EventSource | undefined;
  let lastEventAt = Date.now();
  const connect = (): void => {
    source = new EventSource(`/api/v1/stream${streamQuery}`);
    source.addEventListener('open', () => {
      lastEventAt = Date.now();
      document.body.dataset['connection'] = 'live';
      staleBanner?.replaceChildren();
      if (liveIndicator !== null) liveIndicator.textContent = 'Live';
    });
    source.addEventListener('resource', ({ data }: MessageEvent<string>) => {
      lastEventAt = Date.now();
      const { key, summary } = JSON.parse(data) as { key: string; summary?: ResourceSummary };
      // If the resource's table row can be updated in place, refresh the rest of the page within 2 seconds. If not,
      // refresh the page now.
      if (summary !== undefined && updateRow(key, summary)) scheduleRefresh(2_000);
      else scheduleRefresh(0);
    });
    source.addEventListener('reset', () => {
      lastEventAt = Date.now();
      scheduleRefresh(0);
    });
    source.addEventListener('error', () => {
      // If the stream was live, the page was up to date until now. If a reconnect failed, the session may have expired,
      // so refresh the page. The refresh then redirects to the sign-in page.
      if (document.body.dataset['connection'] === 'live') lastEventAt = Date.now();
      else if (source?.readyState === EventSource.CLOSED) scheduleRefresh(0);
      document.body.dataset['connection'] = 'lost';
      if (liveIndicator !== null) liveIndicator.textContent = 'Disconnected';
      // Reconnect manually after an HTTP error. EventSource reconnects by itself only after a network failure.
      if (source?.readyState === EventSource.CLOSED) setTimeout(connect, 2000);
    });
  };
  if (liveIndicator !== null) liveIndicator.textContent = 'Connecting';
  connect();
  setInterval(() => {
    // Show the banner only after 2.5 seconds without a connection. Short interruptions are normal, because the server
    // closes the event stream whenever it must check the user's permissions again.
    if (staleBanner !== null && document.body.dataset['connection'] === 'lost' && Date.now() - lastEventAt > 2500)
      staleBanner.textContent = `The connection to the operator was lost. This page was last updated ${formatDuration(Date.now() - lastEventAt)} ago. Reconnecting…`;
  }, 1000);
  // The server computes downtimes and availability bars, which grow without an event while a problem lasts.
  setInterval(() => {
    if (source?.readyState === EventSource.OPEN && document.querySelector(':is(.cause, .runs) [data-elapsed]'))
      scheduleRefresh(0);
  }, 10_000);
  // Refresh the page when the user clears a text selection. Live updates skip selected text, so that text may be
  // outdated.
  let wasSelecting = false;
  document.addEventListener('selectionchange', () => {
    const isSelecting = getSelectedBlocks().length > 0;
    if (wasSelecting && !isSelecting) scheduleRefresh(0);
    wasSelecting = isSelecting;
  });
  // Close the stream while the tab is hidden, because browsers allow only six connections per server.
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) {
      source?.close();
      source = undefined;
    } else if (source === undefined) connect();
  });
}

/** Updates the table row of a resource. Returns false if the page has no such row. */
function updateRow(key: string, summary: ResourceSummary): boolean {
  const row = document.querySelector(`tr[data-key="${CSS.escape(key)}"]`);
  if (row === null) return false;
  morphElement(row, renderResourceRow(summary).text);
  updateTimeElements();
  return true;
}

/** Time of the next page refresh, in epoch milliseconds. */
let refreshDueAt = Number.POSITIVE_INFINITY;
let timer: ReturnType<typeof setTimeout> | undefined;
let isRefreshing = false;
let earliestRefreshAt = 0;

/** Schedules a page refresh within `withinMs`. Refreshes are limited to four per second. */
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

/** Refreshes the page without the rate limit. Use it when the user has changed the URL. */
function refreshNow(): void {
  earliestRefreshAt = 0;
  scheduleRefresh(0);
}

async function refreshPage(): Promise<void> {
  storeScreenSize();
  const response = await fetch(location.href, { headers: { Accept: 'text/html' } });
  // The server redirects to the sign-in page when the session has expired.
  if (response.redirected) return location.assign(response.url);
  const text = await response.text();
  const next = new DOMParser().parseFromString(text, 'text/html').querySelector('main');
  const main = document.querySelector('main');
  if (next === null || main === null) return;
  const before = document.querySelector('#message')?.textContent;
  applyTableSettings(next);
  morphElement(main, next);
  updateTimeElements();
  document.dispatchEvent(new Event('page:updated'));
  const after = document.querySelector('#message')?.textContent;
  if (announcer !== null && after !== undefined && after !== before) announcer.textContent = after.trim().slice(0, 120);
}

function startTimeUpdates(): void {
  updateTimeElements();
  setInterval(updateTimeElements, 1000);
}

/** Formats a local time. `toLocaleString` is not used, because its first call loads locale data for up to 40 ms. */
function formatClock(date: Date): string {
  const time = date.toTimeString();
  if (date.toDateString() === new Date().toDateString()) return time.slice(0, 8);
  const year = date.getFullYear() === new Date().getFullYear() ? '' : ` ${date.getFullYear()}`;
  return `${date.getDate()} ${date.toDateString().slice(4, 7)}${year}, ${time.slice(0, 5)}`;
}

function updateTimeElements(): void {
  // The clock of the sandbox is ahead of real time after a user has skipped ahead.
  const now = Date.now() + Number(document.querySelector('main')?.dataset['clockOffset'] ?? 0);
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-clock]'))
    setText(time, formatClock(new Date(time.dateTime)));
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-elapsed]'))
    setText(time, formatDuration(now - Date.parse(time.dateTime)));
  for (const time of document.querySelectorAll<HTMLTimeElement>('time[data-until]')) {
    const remainingMs = Date.parse(time.dateTime) - now;
    setText(time, remainingMs > 0 ? `in ${formatDuration(remainingMs)}` : 'now');
  }
}

function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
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
      const search =
        document.querySelector<HTMLInputElement>('#search') ??
        document.querySelector<HTMLInputElement>('#global-search');
      if (search?.checkVisibility() === true) search.focus();
      else location.href = '/resources';
    } else if (event.key === '?') location.href = '/help';
  });
}

/**
 * Enables the buttons that download a diagram as a PNG at twice its size. The SVG is loaded from a `data:` URL because
 * the CSP blocks `blob:` images.
 */
function setUpPngDownload(): void {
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
