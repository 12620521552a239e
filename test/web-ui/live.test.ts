import type { Browser, Response } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { numbersIn, openBrowser, pageOn, Stage, stateOf, until, waitUntilLive } from './stage.ts';

let browser: Browser;
const keystone = '/resources/Keystone/openstack/keystone';

beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

it('A5, A6: a bring-up is followed live: each state as it comes, with no reload, focus and scroll kept', async () => {
  const stage = await Stage.open();
  const { page, context, troubles } = await pageOn(browser, { viewport: { width: 900, height: 400 } });
  await stage.apply('Keystone');
  await until('Keystone waits for its database', () => stateOf(stage.cr('Keystone')) === 'SecretsReady');
  await page.goto(stage.url + keystone);
  await page.evaluate(() => {
    const seen: string[] = [];
    const look = (): void => {
      const state = document.querySelector('.diagram .here')?.getAttribute('data-state') ?? '';
      if (seen.at(-1) !== state) seen.push(state);
    };
    new MutationObserver(look).observe(document.querySelector('main')!, {
      subtree: true,
      childList: true,
      attributes: true,
    });
    look();
    Object.assign(globalThis, { seen, isSame: true });
    window.scrollTo(0, 150);
    document.querySelector<HTMLElement>('a[href$="/whatif"]')!.focus({ preventScroll: true });
  });
  // Hold the bring-up in one intermediate state until the page shows it.
  stage.world.faults.begin('job-hang:db-sync');
  for (const kind of ['MariaDB', 'Memcached']) await stage.apply(kind);
  await page.locator('.diagram .here[data-state="DBCreated"]').waitFor();
  stage.world.faults.end('job-hang:db-sync');
  await until('it is Ready', () => stateOf(stage.cr('Keystone')) === 'Ready');
  await page.locator('.diagram .here[data-state="Ready"]').waitFor();
  const after = await page.evaluate(() => ({
    seen: (globalThis as unknown as { seen: string[] }).seen,
    isSame: (globalThis as unknown as { isSame?: boolean }).isSame,
    scroll: window.scrollY,
    focus: document.activeElement?.getAttribute('href'),
  }));
  expect(after.isSame).toBe(true);
  // The browser keeps what is seen in its place as lines come and go above it.
  expect(after.scroll).toBeGreaterThan(100);
  expect(after.focus).toBe(`${keystone}/whatif`);
  const { items } = await stage.json<{ items: { to: string }[] }>(`${keystone}/history`);
  // What is seen is in order, and the end is reached; a state may pass in less than a look.
  const order = ['Pending', ...items.map(({ to }) => to)];
  const places = after.seen.filter((state) => state !== '').map((state) => order.indexOf(state));
  expect([...places].sort((a, b) => a - b)).toEqual(places);
  expect(places.length).toBeGreaterThan(2);
  expect(await page.locator('#message.done').innerText()).toBe(await stage.message(keystone));
  expect(troubles).toEqual([]);
  await context.close();
  await stage.close();
});

it('A8: why names the term that is false, the fact, its value and the object; and tells when it holds', async () => {
  const stage = await Stage.open();
  const { page, context } = await pageOn(browser);
  await stage.apply('Keystone');
  await until('it waits', () => stateOf(stage.cr('Keystone')) === 'SecretsReady');
  await page.goto(stage.url + keystone);
  const no = page.locator('.card .terms .no').first();
  await until('the page says so', async () => ((await no.textContent()) ?? '').includes('MariaDB/mariadb'));
  expect(await no.locator('code').allTextContents()).toEqual(['done(DBCreated)', 'DBCreated.is', 'blocked', 'done']);
  const link = page.locator('.card a', { hasText: 'MariaDB/mariadb' });
  expect(await link.getAttribute('href')).toBe('/resources/MariaDB/openstack/mariadb');
  expect(await page.locator('#message').innerText()).toBe(await stage.message(keystone));
  expect(await page.locator('[data-edge="SecretsReady>DBCreated"]').getAttribute('class')).toContain('held');
  await stage.apply('MariaDB');
  await stage.apply('Memcached');
  await page.locator('.diagram .here[data-state="Ready"]').waitFor();
  expect(await page.locator('[data-edge="SecretsReady>DBCreated"]').getAttribute('class')).toContain('taken');
  await context.close();
  await stage.close();
});

it('A9: the next try is counted down, and its number is the one of the status', async () => {
  const stage = await Stage.open();
  const { page, context } = await pageOn(browser);
  stage.world.faults.begin('job-fail:db-sync');
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await stage.apply(kind);
  type Machine = { attempts?: Record<string, { failures: number }>; retryAt?: string };
  const { view } = stage.operator;
  const machine = (): Machine => {
    const cached = view.kinds.flatMap((kind) => view.all(kind)).find(({ kind }) => kind === 'Keystone');
    return (cached?.['status'] as { machine?: Machine } | undefined)?.machine ?? {};
  };
  await until('a retry is scheduled', () => machine().retryAt !== undefined);
  stage.freeze();
  await page.goto(stage.url + keystone);
  for (const seconds of [9, 4]) {
    await page.clock.setFixedTime(Date.parse(machine().retryAt ?? '') - seconds * 1000);
    await page.locator('time[data-until]', { hasText: new RegExp(`^\\D*${seconds}\\D*$`) }).waitFor();
  }
  const withoutTimes = await page
    .locator('p:has(> time[data-until])')
    .evaluate(({ childNodes }) => [...childNodes].map((node) => (node instanceof Text ? node.data : ' ')).join(''));
  expect(numbersIn(withoutTimes)).toEqual([machine().attempts?.['db-sync']?.failures]);
  await context.close();
  await stage.close();
});

it('A10: a server that goes away is said to be, and nothing is lost when it comes back', async () => {
  const stage = await Stage.open();
  await stage.bringUp();
  const { page, context } = await pageOn(browser);
  await page.goto(`${stage.url}/resources`);
  await waitUntilLive(page);
  const port = await stage.closeHttp();
  await page.locator('#stale:not(:empty)').waitFor();
  await stage.apply('Memcached', 'meanwhile');
  await until('it is Ready', () => stateOf(stage.cr('Memcached', 'meanwhile')) === 'Ready');
  await stage.openHttp(port, true);
  await page.locator('tr', { hasText: 'Memcached/meanwhile' }).waitFor();
  await page.locator('#stale').waitFor({ state: 'hidden' });
  await stage.apply('Memcached', 'later');
  await page.locator('tr', { hasText: 'Memcached/later' }).waitFor();
  await context.close();
  await stage.close();
});

it('A21: an update takes nothing away that the reader opened, selected, scrolled or typed', async () => {
  const stage = await Stage.open();
  await stage.bringUp();
  const { page, context } = await pageOn(browser, { viewport: { width: 500, height: 700 } });
  /** Something that every page tells of, and the page has told it. */
  const change = async (mark: string): Promise<void> => {
    const isTold = async (response: Response) =>
      (await response.text().catch(() => '')).includes(`reconcile-at: ${mark}`);
    const told = page.waitForResponse(isTold);
    await stage.apply('Keystone', 'keystone', {}, { annotations: { 'openstack.k8s.io/reconcile-at': mark } });
    await told;
    // The answer is taken over before anything else is done.
    await page.evaluate(() => new Promise((resolve) => setTimeout(resolve)));
  };
  const selection = () => page.evaluate(() => getSelection()?.toString());
  await page.goto(stage.url + keystone);
  await waitUntilLive(page);
  await page.locator('#yaml summary').click();
  await page.locator('#ways summary').click();
  await page.evaluate(() => {
    document.querySelector('#picture')!.scrollLeft = 40;
    document.querySelector('#yaml-text')!.scrollLeft = 30;
    getSelection()!.selectAllChildren(document.querySelector('.history li')!);
  });
  const chosen = await selection();
  expect(chosen).toContain('Ready');
  await change('one');
  await page.locator('#yaml-text', { hasText: 'reconcile-at: one' }).waitFor();
  const kept = await page.evaluate(() => ({
    opened: [...document.querySelectorAll('details[open]')].map(({ id }) => id),
    picture: document.querySelector('#picture')!.scrollLeft,
    yaml: document.querySelector('#yaml-text')!.scrollLeft,
  }));
  expect(kept).toEqual({ opened: ['ways', 'yaml'], picture: 40, yaml: 30 });
  expect(await selection()).toBe(chosen);
  // Text that changes itself waits until it is let go.
  await page.evaluate(() => getSelection()!.selectAllChildren(document.querySelector('#yaml-text')!));
  const yaml = await selection();
  await change('two');
  expect(await selection()).toBe(yaml);
  await page.evaluate(() => getSelection()!.removeAllRanges());
  await page.locator('#yaml-text', { hasText: 'reconcile-at: two' }).waitFor();

  await page.goto(`${stage.url}/resources`);
  await waitUntilLive(page);
  await page.locator('input[name=state]').fill('DBSy');
  await page.locator('select[name=kind]').selectOption('Nova');
  await stage.apply('Memcached', 'another');
  await page.locator('tr', { hasText: 'Memcached/another' }).waitFor();
  expect(await page.locator('input[name=state]').inputValue()).toBe('DBSy');
  expect(await page.locator('select[name=kind]').inputValue()).toBe('Nova');
  await context.close();
  await stage.close();
});
