import type { Browser, Response } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  extractIntegers,
  findAccessibilityViolations,
  openBrowser,
  openMonitoredPage,
  WebUiHarness,
  getMachineState,
  waitUntil,
  waitUntilLive,
} from './harness.ts';

let browser: Browser;
const keystone = '/resources/Keystone/openstack/keystone';

beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

it('follows a deployment live through each state without a reload, and keeps focus and scroll position', async () => {
  const harness = await WebUiHarness.open();
  const { page, context, pageErrors } = await openMonitoredPage(browser, { viewport: { width: 900, height: 400 } });
  await harness.apply('Keystone');
  await waitUntil('Keystone waits for its database', () => getMachineState(harness.cr('Keystone')) === 'SecretsReady');
  await page.goto(harness.url + keystone);
  await page.evaluate(() => {
    const seen: string[] = [];
    const recordState = (): void => {
      const state = document.querySelector('.diagram .here')?.getAttribute('data-state') ?? '';
      if (seen.at(-1) !== state) seen.push(state);
    };
    new MutationObserver(recordState).observe(document.querySelector('main')!, {
      subtree: true,
      childList: true,
      attributes: true,
    });
    recordState();
    Object.assign(globalThis, { seen, isSame: true });
    window.scrollTo(0, 150);
    document.querySelector<HTMLElement>('a[href$="/whatif"]')!.focus({ preventScroll: true });
  });
  // Blocks the db-sync Job, so that the Keystone stays in the state `DBCreated` until the page shows it.
  harness.world.faults.inject('job-hang:db-sync');
  for (const kind of ['MariaDB', 'Memcached']) await harness.apply(kind);
  await page.locator('.diagram .here[data-state="DBCreated"]').waitFor();
  harness.world.faults.clear('job-hang:db-sync');
  await waitUntil('Keystone is Ready', () => getMachineState(harness.cr('Keystone')) === 'Ready');
  await page.locator('.diagram .here[data-state="Ready"]').waitFor();
  const after = await page.evaluate(() => ({
    seen: (globalThis as unknown as { seen: string[] }).seen,
    isSame: (globalThis as unknown as { isSame?: boolean }).isSame,
    scroll: window.scrollY,
    focus: document.activeElement?.getAttribute('href'),
  }));
  expect(after.isSame).toBe(true);
  // Checks that the live updates did not scroll the page to the top. The exact offset can vary, because the browser
  // compensates for content changes above the viewport.
  expect(after.scroll).toBeGreaterThan(100);
  expect(after.focus).toBe(`${keystone}/whatif`);
  const { items } = await harness.json<{ items: { to: string }[] }>(`${keystone}/history`);
  // The displayed states must be in order. A short-lived state may be skipped between two page updates.
  const order = ['Pending', ...items.map(({ to }) => to)];
  const positions = after.seen.filter((state) => state !== '').map((state) => order.indexOf(state));
  expect([...positions].sort((a, b) => a - b)).toEqual(positions);
  expect(positions.length).toBeGreaterThan(2);
  expect(await page.locator('#message.done').innerText()).toBe(await harness.message(keystone));
  expect(pageErrors).toEqual([]);
  await context.close();
  await harness.close();
});

it('shows the failing guard with its input, value and object, and updates when the guard becomes true', async () => {
  const harness = await WebUiHarness.open();
  const { page, context } = await openMonitoredPage(browser);
  await harness.apply('Keystone');
  await waitUntil('Keystone waits for its database', () => getMachineState(harness.cr('Keystone')) === 'SecretsReady');
  await page.goto(harness.url + keystone);
  const failedClause = page.locator('#details .guards .unsatisfied').first();
  await waitUntil('the page names the missing MariaDB', async () =>
    ((await failedClause.textContent()) ?? '').includes('MariaDB/mariadb'),
  );
  expect(await failedClause.locator('code').allTextContents()).toEqual(['DBCreated.progress', 'blocked', 'done']);
  expect(await failedClause.locator('a').innerText()).toBe('db-create Job succeeded');
  expect(await page.locator('#blocker').innerText()).toBe('MariaDB/mariadb');
  expect(await page.locator('#message').innerText()).toBe(await harness.message(keystone));
  expect(await page.locator('[data-edge="SecretsReady>DBCreated"]').getAttribute('class')).toContain('blocked');
  await harness.apply('MariaDB');
  await harness.apply('Memcached');
  await page.locator('.diagram .here[data-state="Ready"]').waitFor();
  expect(await page.locator('[data-edge="SecretsReady>DBCreated"]').getAttribute('class')).toContain('taken');
  await context.close();
  await harness.close();
});

it('counts down to the next retry and shows the failure count from the status', async () => {
  const harness = await WebUiHarness.open();
  const { page, context } = await openMonitoredPage(browser);
  harness.world.faults.inject('job-fail:db-sync');
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await harness.apply(kind);
  type Machine = { attempts?: Record<string, { failures: number }>; retryAt?: string };
  const { view } = harness.operator;
  const machine = (): Machine => {
    const cached = view.kinds.flatMap((kind) => view.all(kind)).find(({ kind }) => kind === 'Keystone');
    return (cached?.['status'] as { machine?: Machine } | undefined)?.machine ?? {};
  };
  await waitUntil('a retry is scheduled', () => machine().retryAt !== undefined);
  harness.freeze();
  await page.goto(harness.url + keystone);
  for (const seconds of [9, 4]) {
    await page.clock.setFixedTime(Date.parse(machine().retryAt ?? '') - seconds * 1000);
    await page.locator('p > time[data-until]', { hasText: new RegExp(`^\\D*${seconds}\\D*$`) }).waitFor();
  }
  expect(await page.locator('#message time').innerText()).toMatch(/^\d\d:\d\d:\d\d$/);
  const withoutTimes = await page
    .locator('p:has(> time[data-until])')
    .evaluate(({ childNodes }) => [...childNodes].map((node) => (node instanceof Text ? node.data : ' ')).join(''));
  expect(extractIntegers(withoutTimes)).toEqual([machine().attempts?.['db-sync']?.failures]);
  await context.close();
  await harness.close();
});

it('reports a lost server connection and catches up after reconnecting', async () => {
  const harness = await WebUiHarness.open();
  await harness.deployKeystone();
  const { page, context } = await openMonitoredPage(browser);
  await page.goto(`${harness.url}/resources`);
  await waitUntilLive(page);
  const port = await harness.closeHttp();
  await page.locator('#stale:not(:empty)').waitFor();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await harness.apply('Memcached', 'meanwhile');
  await waitUntil('Memcached is Ready', () => getMachineState(harness.cr('Memcached', 'meanwhile')) === 'Ready');
  await harness.openHttp(port, true);
  await page.locator('tr', { hasText: 'Memcached/meanwhile' }).waitFor();
  await page.locator('#stale').waitFor({ state: 'hidden' });
  await harness.apply('Memcached', 'later');
  await page.locator('tr', { hasText: 'Memcached/later' }).waitFor();
  await context.close();
  await harness.close();
});

it('preserves expanded sections, text selection, scroll positions and form input during an update', async () => {
  const harness = await WebUiHarness.open();
  await harness.deployKeystone();
  const { page, context } = await openMonitoredPage(browser, { viewport: { width: 500, height: 700 } });
  /** Changes an annotation and waits until the page has fetched the update. */
  const annotateAndWait = async (marker: string): Promise<void> => {
    const containsMarker = async (response: Response) =>
      (await response.text().catch(() => '')).includes(`reconcile-at</span>: ${marker}`);
    const updated = page.waitForResponse(containsMarker);
    await harness.apply('Keystone', 'keystone', {}, { annotations: { 'openstack.k8s.io/reconcile-at': marker } });
    await updated;
    // Let the page apply the response before the test continues.
    await page.evaluate(() => new Promise((resolve) => setTimeout(resolve)));
  };
  const selection = () => page.evaluate(() => getSelection()?.toString());
  await page.goto(`${harness.url}${keystone}/summary`);
  await waitUntilLive(page);
  await page.locator('#conditions summary').click();
  await page.evaluate(() => getSelection()!.selectAllChildren(document.querySelector('.command pre')!));
  await harness.apply('Keystone', 'keystone', { replicas: 2 });
  await page.locator('dt:text-is("Generation") + dd:text-is("2")').waitFor();
  expect(await page.locator('#conditions').getAttribute('open')).toBe('');
  expect(await selection()).toContain('kubectl');

  await page.goto(`${harness.url}${keystone}/yaml`);
  await waitUntilLive(page);
  await page.evaluate(() => void (document.querySelector('#yaml-text')!.scrollLeft = 30));
  await annotateAndWait('one');
  await page.locator('#yaml-text', { hasText: 'reconcile-at: one' }).waitFor();
  expect(await page.evaluate(() => document.querySelector('#yaml-text')!.scrollLeft)).toBe(30);
  // The page postpones updates to selected text until the selection is cleared.
  await page.evaluate(() => getSelection()!.selectAllChildren(document.querySelector('#yaml-text')!));
  const yaml = await selection();
  await annotateAndWait('two');
  expect(await selection()).toBe(yaml);
  await page.evaluate(() => getSelection()!.removeAllRanges());
  await page.locator('#yaml-text', { hasText: 'reconcile-at: two' }).waitFor();

  await page.goto(`${harness.url}/resources`);
  await waitUntilLive(page);
  await page.locator('input[name=state]').fill('DBSy');
  await harness.apply('Memcached', 'another');
  await page.locator('tr', { hasText: 'Memcached/another' }).waitFor();
  expect(await page.locator('input[name=state]').inputValue()).toBe('DBSy');
  await context.close();
  await harness.close();
});
