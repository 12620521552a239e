import { gzipSync } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { loadWebAssets } from '../../src/web/assets.ts';
import { getMachineState, openBrowser, openMonitoredPage, waitUntil, waitUntilLive, WebUiHarness } from './harness.ts';

let browser: Browser;
let harness: WebUiHarness;
const keystone = '/resources/Keystone/openstack/cloud-keystone';

beforeAll(async () => {
  browser = await openBrowser();
  harness = await WebUiHarness.open();
  await harness.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  await waitUntil(
    'the control plane is Ready',
    () => getMachineState(harness.cr('OpenStackControlPlane', 'cloud')) === 'Ready',
  );
});
afterAll(async () => {
  await harness.close();
  await browser.close();
});

async function open(path: string, options: Parameters<typeof openMonitoredPage>[1] = {}): Promise<Page> {
  const { page, context, pageErrors } = await openMonitoredPage(browser, options);
  onTestFinished(async () => {
    await context.close();
    expect(pageErrors).toEqual([]);
  });
  await page.goto(harness.url + path);
  await waitUntilLive(page);
  return page;
}

it('serves at most 250 kB of compressed assets', () => {
  const sizes = Object.values(loadWebAssets()).map(({ text }) => gzipSync(text, { level: 1 }).length);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(250_000);
});

it('switches the theme, and renders the next page in that theme on the server', async () => {
  const page = await open('/', { colorScheme: 'light' });
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await page.locator('#theme').click();
  expect(await background()).not.toBe(light);
  expect(await (await page.goto(`${harness.url}/help`))?.text()).toContain('data-theme="dark"');
  await page.locator('#theme').click();
  expect(await background()).toBe(light);
});

it('keeps the selected namespace and the other filters while navigating', async () => {
  const page = await open('/resources?kind=Nova');
  await page.locator('.namespace-filter select').selectOption('openstack');
  await page.waitForURL(/\/resources\?kind=Nova&namespace=openstack$/);
  await page.getByRole('link', { name: 'Activity' }).click();
  await page.waitForURL(/\/activity\?namespace=openstack$/);
});

it('copies a command and the manifest', async () => {
  const page = await open(`${keystone}/summary`, { permissions: ['clipboard-read', 'clipboard-write'] });
  const copy = async (name: string): Promise<string> => {
    await page.getByRole('button', { name }).first().click();
    await page.locator('#announcer', { hasText: 'Copied' }).waitFor({ state: 'attached' });
    return page.evaluate(() => navigator.clipboard.readText());
  };
  expect(await copy('Copy command')).toBe('kubectl openstack why keystone/cloud-keystone -n openstack');
  await page.getByRole('link', { name: 'YAML' }).click();
  await page.waitForURL(/yaml$/);
  expect(await copy('Copy YAML')).toMatch(/^apiVersion: \S+\nkind: Keystone\nmetadata:\n {2}\w/);
});

it('sorts and filters a table, and keeps the result after a live update and in a shared URL', async () => {
  const page = await open(`${keystone}/resources`);
  const names = (from: Page) => from.locator('#objects tbody tr:visible td:first-child').allInnerTexts();
  await page.getByRole('button', { name: 'Name' }).click();
  await page.getByRole('button', { name: 'Name' }).click();
  await page.locator('#objects-filter').fill('job');
  const jobs = ['cloud-keystone-db-sync', 'cloud-keystone-db-create', 'cloud-keystone-bootstrap'];
  expect(await names(page)).toEqual(jobs);
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, keystone: { replicas: 2 } };
  await harness.apply('OpenStackControlPlane', 'cloud', spec);
  await page.locator('#objects td', { hasText: '2 of 2 replicas' }).waitFor({ state: 'attached' });
  expect(await names(page)).toEqual(jobs);
  const { pathname, search } = new URL(page.url());
  expect(await names(await open(pathname + search))).toEqual(jobs);
  await page.locator('#objects-filter').fill('no such object');
  expect(await page.locator('.no-match').isVisible()).toBe(true);
});

it('injects a fault from the playground, shows its root cause and recovers after the fault is cleared', async () => {
  const page = await open('/playground');
  await page.getByRole('button', { name: 'Inject: Crash Keystone' }).click();
  await page.locator('#cause', { hasText: 'Keystone/cloud-keystone' }).waitFor();
  await page.getByRole('link', { name: 'Playground' }).click();
  await page.getByRole('button', { name: 'Clear all faults' }).click();
  await page.locator('main .toolbar .pill.done').waitFor();
});
