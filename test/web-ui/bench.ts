/**
 * `npm run bench:web` measures the web UI in Chromium with many resources. It prints the results and asserts nothing.
 */
import { get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { fakeLogReader } from '../support/pod-log.ts';
import { kinds } from '../../src/machines/index.ts';
import { startWebServer } from '../../src/runtime/server/http.ts';
import { systemClock } from '../../src/runtime/system.ts';
import type { OperatorView } from '../../src/runtime/server/operator-view.ts';
import { loopbackAuthenticator } from '../../src/tools/web/access/access.ts';
import { getDiagram } from '../../src/tools/diagram/layout.ts';
import { renderSvg } from '../../src/tools/diagram/svg.ts';
import { loadWebAssets } from '../../src/tools/web/assets.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { mountWebUiAndApi } from '../../src/tools/web/web.ts';
import { fakeViewWithMemcacheds, openBrowser, openMonitoredPage, unavailableDryRun, waitUntilLive } from './harness.ts';

const print = (line: string): void => console.log(line);
const formatSpread = (values: readonly number[]): string => {
  const sorted = [...values].sort((a, b) => a - b);
  const quantile = (fraction: number): string =>
    (sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * fraction))] ?? 0).toFixed(0);
  return `${quantile(0)} min, ${quantile(0.5)} median, ${quantile(1)} max`;
};
const formatKiB = (bytes: number): string => `${(bytes / 1024).toFixed(1)} KiB`;

async function withServer<T>(
  count: number,
  run: (url: string, notifyChange: (key: string) => void, view: OperatorView) => Promise<T>,
): Promise<T> {
  let notifyChange = (_key: string): void => {};
  const view: OperatorView = {
    ...fakeViewWithMemcacheds(count),
    subscribe: (listener) => {
      notifyChange = listener;
      return () => {};
    },
  };
  let close = (): void => {};
  const http = await startWebServer({
    clock: systemClock,
    port: 0,
    mount: (app) =>
      ({ close } = mountWebUiAndApi(app, {
        view,
        clock: systemClock,
        authenticate: loopbackAuthenticator,
        planner: createPlan,
        logReaderFor: () => fakeLogReader(),
        dryRunFor: () => unavailableDryRun,
        epoch: 'b',
      })),
  });
  try {
    return await run(http.url, (key) => notifyChange(key), view);
  } finally {
    close();
    await http.close(0);
  }
}

const browser = await openBrowser();
try {
  for (const count of [0, 1_000, 10_000]) {
    await withServer(count, async (url) => {
      const { page, context } = await openMonitoredPage(browser);
      for (const path of ['/', '/resources']) {
        const times: number[] = [];
        for (let attempt = 0; attempt < 7; attempt++) {
          await page.goto(url + path);
          times.push(
            await page.evaluate(
              () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? performance.now(),
            ),
          );
        }
        const nodes = await page.evaluate(() => document.querySelectorAll('*').length);
        print(`${count} resources, ${path}: painted after ms ${formatSpread(times.slice(1))}; ${nodes} elements`);
      }
      const listUrl = `${url}/api/v1/resources?limit=10000`;
      const plainBytes = await measureBodyBytes(listUrl, 'identity');
      const gzipBytes = await measureBodyBytes(listUrl, 'gzip');
      print(`${count} resources, the whole list as JSON: ${formatKiB(plainBytes)}, compressed ${formatKiB(gzipBytes)}`);
      await context.close();
    });
  }

  await withServer(1_000, async (url, notifyChange, view) => {
    const { page, context } = await openMonitoredPage(browser);
    await page.goto(`${url}/resources`);
    await waitUntilLive(page);
    await page.evaluate(() => {
      const seen: number[] = [];
      const frames: number[] = [];
      Object.assign(globalThis, { seen, frames });
      new MutationObserver((records) => {
        for (const { target } of records) {
          const text = target.textContent ?? '';
          const [, sent] = /sent (\d+)/.exec(text) ?? [];
          if (sent !== undefined) seen.push(Date.now() - Number(sent));
        }
      }).observe(document.querySelector('#rows')!, { subtree: true, characterData: true, childList: true });
      let before = performance.now();
      const frame = (now: number): void => {
        frames.push(now - before);
        before = now;
        requestAnimationFrame(frame);
      };
      requestAnimationFrame(frame);
    });
    const crs = kinds.flatMap((kind) => view.all(kind)).filter(({ metadata }) => metadata.namespace === 'ns-0');
    let sent = 0;
    const deadline = Date.now() + 6_000;
    while (Date.now() < deadline) {
      for (let index = 0; index < 5; index++) {
        const cr = crs[sent++ % crs.length]!;
        Object.assign(cr['status'] as object, { waitingFor: `sent ${Date.now()} as number ${sent}` });
        notifyChange(`Memcached/${cr.metadata.namespace}/${cr.metadata.name}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    const { seen, frames } = await page.evaluate(() => {
      const { seen, frames } = globalThis as unknown as { seen: number[]; frames: number[] };
      return { seen, frames };
    });
    const sorted = [...seen].sort((a, b) => a - b);
    const frame = [...frames].sort((a, b) => a - b)[Math.floor(frames.length / 2)] ?? 0;
    const rowTexts = await page.locator('#rows tr').allInnerTexts();
    const updatedRows = rowTexts.filter((text) => /number/.test(text)).length;
    print(
      `stream: ${sent} changes in 6 s, ${seen.length} seen in the DOM, ${updatedRows} of the ${crs.length} resources show an update at the end; ms from change to DOM: p50 ${sorted[Math.floor(sorted.length / 2)]}, p99 ${sorted[Math.floor(sorted.length * 0.99)]}; a frame is ${frame.toFixed(0)} ms`,
    );
    await context.close();
  });
} finally {
  await browser.close();
}

await withServer(1_000, async (url, notifyChange) => {
  const unreadStream = await openResponse(`${url}/api/v1/stream`);
  globalThis.gc?.();
  const usedMemoryBytes = (): number => process.memoryUsage().heapUsed + process.memoryUsage().external;
  const before = usedMemoryBytes();
  for (let count = 0; count < 200_000; count++) {
    notifyChange(`Memcached/ns-${count % 20}/cache-${String(count % 1_000).padStart(5, '0')}`);
    if (count % 1_000 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  globalThis.gc?.();
  const growthBytes = usedMemoryBytes() - before;
  print(
    `a client that reads nothing while 200,000 changes occur (1,000 resources): the process uses ${formatKiB(growthBytes)} more`,
  );
  unreadStream.destroy();
});

const [geometry] = kinds.map(getDiagram);
if (geometry !== undefined) {
  const cpuStart = process.cpuUsage();
  for (let count = 0; count < 1_000; count++) renderSvg(geometry);
  const { user, system } = process.cpuUsage(cpuStart);
  print(`renderSvg: ${((user + system) / 1_000 / 1_000).toFixed(2)} ms of CPU`);
}
const assets = Object.values(loadWebAssets()).map(({ name, text }) => ({
  name,
  bytes: gzipSync(text, { level: 1 }).byteLength,
}));
print(
  `compressed assets: ${assets.map(({ name, bytes }) => `${name} ${formatKiB(bytes)}`).join(', ')}; total ${formatKiB(assets.reduce((sum, { bytes }) => sum + bytes, 0))}`,
);

/** Sends a GET request and returns the unread response. Throws unless the status is 200. */
async function openResponse(url: string, headers: OutgoingHttpHeaders = {}): Promise<IncomingMessage> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, { headers }, resolve).on('error', reject),
  );
  if (response.statusCode !== 200) throw new Error(`GET ${url} returned status ${response.statusCode}`);
  return response;
}

/** Returns the size of a response body in bytes, without decoding it. */
async function measureBodyBytes(url: string, encoding: 'identity' | 'gzip'): Promise<number> {
  return (await buffer(await openResponse(url, { 'Accept-Encoding': encoding }))).byteLength;
}
