/**
 * `node bench/web.ts [--checkout FOLDER]` prints the median time to the first contentful paint of the web UI with
 * 10,000 resources, and the size of its compressed assets. `npm run bench:compare -- --on web` runs it for several commits.
 */
import { resolve } from 'node:path';
import type { Browser } from 'playwright-core';
import { parseScriptArgs } from '../test/support/script-args.ts';

/** The part of `test/web-ui/harness.ts` that every compared commit must provide. */
interface Harness {
  readonly openBrowser: () => Promise<Browser>;
  readonly fakeViewWithMemcacheds: (count: number) => unknown;
  readonly serveWebUi: (
    view: unknown,
    port: number,
    epoch: string,
    authenticate: () => Promise<unknown>,
  ) => Promise<{ http: { url: string; close: (graceMs: number) => Promise<void> }; pages: { close: () => void } }>;
}

const [warmUpLoads, measuredLoads] = [2, 7];
/** A browser expression that resolves to the time from the start of the navigation, in milliseconds. */
const firstContentfulPaint = `new Promise((resolve) =>
  new PerformanceObserver((list) => list.getEntriesByName('first-contentful-paint').forEach(({ startTime }) => resolve(startTime)))
    .observe({ type: 'paint', buffered: true }))`;

const { values } = parseScriptArgs({ options: { checkout: { type: 'string', default: '.' } } });
const harness = (await import(resolve(values.checkout, 'test/web-ui/harness.ts'))) as Harness;
const { http, pages } = await harness.serveWebUi(harness.fakeViewWithMemcacheds(10_000), 0, 'bench', () =>
  Promise.resolve({ canView: () => true, canList: () => Promise.resolve(true) }),
);
const browser = await harness.openBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  // The live update that follows each load would compete for the CPU with the next load.
  await page.addInitScript('window.EventSource = class extends EventTarget { close() {} }');
  for (const path of ['/', '/resources']) {
    const times: number[] = [];
    for (let load = 0; load < warmUpLoads + measuredLoads; load++) {
      await page.goto('about:blank');
      await page.goto(http.url + path);
      times.push(await page.evaluate<number>(firstContentfulPaint));
    }
    const sorted = times.slice(warmUpLoads).sort((a, b) => a - b);
    console.log(`${path}: ${sorted[Math.floor(measuredLoads / 2)]?.toFixed(0)} ms`);
  }
  let bytes = 0;
  for (const path of new Set((await page.content()).match(/\/assets\/[^"]+/g))) {
    const { headers } = await fetch(http.url + path, { headers: { 'Accept-Encoding': 'gzip' } });
    bytes += Number(headers.get('content-length') ?? NaN);
  }
  console.log(`compressed assets: ${(bytes / 1000).toFixed(1)} kB`);
} finally {
  await browser.close();
  pages.close();
  await http.close(0);
}
