import { gzipSync } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { loadWebAssets } from '../../src/tools/web/assets.ts';
import {
  findAccessibilityViolations,
  getMachineState,
  openBrowser,
  openMonitoredPage,
  waitUntil,
  waitUntilLive,
  WebUiHarness,
} from './harness.ts';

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

describe('workbench', () => {
  const controlPlane = () => harness.cr('OpenStackControlPlane', 'cloud');
  const read = async (path: string) => (await fetch(harness.url + path)).text();
  const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

  it('shows an error at its line, plans the corrected manifest, and applies it', async () => {
    const page = await open('/workbench', { reducedMotion: 'reduce' });
    await page.getByRole('textbox', { name: 'Manifest' }).press('Control+End');
    await page.keyboard.insertText('  placement:\n    replicas: ');
    // Outside of a text field, these keys are shortcuts.
    await page.keyboard.type('a/?');
    const problem = page.locator('.cm-line:has-text("replicas: a/?") + .problem');
    expect(await problem.innerText()).toContain('spec.placement.replicas');
    expect(await page.locator('#apply').isDisabled()).toBe(true);
    expect(await findAccessibilityViolations(page)).toEqual([]);

    for (const key of ['Backspace', 'Backspace', 'Backspace', '3']) await page.keyboard.press(key);
    await page.locator('#plan summary', { hasText: 'Workloads' }).click();
    expect(await page.locator('#plan details[open]').innerText()).toContain('Deployment/cloud-placement-api');
    expect(await page.locator('.problem').count()).toBe(0);
    expect(controlPlane()).not.toHaveProperty('spec.placement.replicas', 3);
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await findAccessibilityViolations(page)).toEqual([]);

    await click(page, 'Apply');
    await page.locator('.transitions li', { hasText: /Placement\s+→ Progressing/ }).waitFor();
    await page.locator('#machines[data-idle]').waitFor();
    expect(harness.cr('Placement', 'cloud-placement')).toHaveProperty('spec.replicas', 3);
    expect(await page.locator('#apply').isDisabled()).toBe(true);
  });

  it('replays the deployment, follows a fault to its root cause, and keeps an edit meanwhile', async () => {
    await waitUntil('the cloud is idle', async () => (await read('/workbench')).includes('data-idle'));
    const page = await open('/');
    await Promise.all([page.waitForURL(/at=/, { waitUntil: 'commit' }), page.goto(`${harness.url}/workbench`)]);
    await click(page, 'Add Heat');
    // An invalid manifest is not planned, which saves time.
    await page.getByRole('textbox', { name: 'Manifest' }).press('x');
    await page.locator('.changed', { hasText: 'heat' }).waitFor();
    await page.getByRole('switch', { name: 'Crash Keystone' }).click();
    await page.locator('#machines h2', { hasText: 'Keystone/cloud-keystone' }).waitFor();
    await page.locator('.diagram .here[data-state="Degraded"]').waitFor();
    expect(await page.locator('.cm-content').innerText()).toContain('heat');
    await click(page, 'Reset');
    await click(page, 'Skip +5 min');
    await page.locator('main[data-clock-offset="300000"] #health .actionRequired').waitFor();
    await click(page, 'Clear all faults');
    await page.locator('#machines[data-idle]').waitFor();
  });

  it('switches to the site, and injects a fault from the full list', async () => {
    const page = await open('/workbench', { reducedMotion: 'reduce' });
    // The simulation tests check the deployment of the site.
    harness.world.pause();
    await click(page, 'Site with HA and hypervisors');
    await page.locator('.cm-line', { hasText: 'availability: HA' }).waitFor();
    await page.getByText('All faults', { exact: true }).click();
    await page.locator('#fault-form select').selectOption('node-lost');
    await page.getByLabel('Argument').fill('compute-2');
    await click(page, 'Inject');
    await page.getByRole('button', { name: 'Recover compute-2' }).waitFor();
    expect(harness.world.faults.list).toEqual(['node-lost:compute-2']);
  });

  it('loads the editor on no other page', async () => {
    expect(await read('/workbench')).toContain('workbench.js');
    expect(await read('/')).not.toContain('workbench.js');
  });
});
