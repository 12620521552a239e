import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  findAccessibilityViolations,
  findOverflowingPages,
  extractIntegers,
  openBrowser,
  openMonitoredPage,
  WebUiHarness,
  getMachineState,
  waitUntil,
} from './harness.ts';

let browser: Browser;
let harness: WebUiHarness;
const fault = 'image-missing:cloud-neutron-server';
const path = '/resources/OpenStackControlPlane/openstack/cloud';
const status = (): { waitingFor?: string; progress?: string } =>
  (harness.cr('OpenStackControlPlane', 'cloud')?.['status'] ?? {}) as { waitingFor?: string; progress?: string };

beforeAll(async () => {
  browser = await openBrowser();
  harness = await WebUiHarness.open();
  harness.world.faults.inject(fault);
  await harness.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  const isBlockedByNeutron = (): boolean =>
    /Neutron.*BackOff/.test(status().waitingFor ?? '') && status().progress === '8/9';
  await waitUntil('every service except Neutron is Ready', isBlockedByNeutron);
});
afterAll(async () => {
  await harness.close();
  await browser.close();
});

it.each(['light', 'dark'] as const)(
  'shows all services without scrolling in %s mode and has no accessibility violations',
  async (colorScheme) => {
    const { page, context, pageErrors } = await openMonitoredPage(browser, { colorScheme });
    await page.goto(harness.url + path);
    const box = await page.locator('.topology').boundingBox();
    expect((box?.y ?? 0) + (box?.height ?? 10_000)).toBeLessThan(900);
    expect(await page.locator('[data-service]').count()).toBe(9);
    expect(await page.locator('[data-service].failed').getAttribute('data-service')).toBe('Neutron');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    for (const each of ['/', '/workbench', `${path}/summary`, `${path}/timeline`]) {
      await page.goto(harness.url + each);
      expect(await findAccessibilityViolations(page), each).toEqual([]);
    }
    expect(pageErrors).toEqual([]);
    await context.close();
  },
);

it.each([
  ['320 pixels', { viewport: { width: 320, height: 640 } }],
  ['200 %', { viewport: { width: 640, height: 450 }, deviceScaleFactor: 2 }],
])('needs no horizontal scrolling at %s', async (_, options) => {
  const urls = ['/', '/workbench', path, `${path}/summary`, `${path}/resources`].map((each) => harness.url + each);
  expect(await findOverflowingPages(browser, options, urls)).toEqual([]);
});

it('links to the root cause and updates to Ready after the fault is fixed', async () => {
  const { page, context, pageErrors } = await openMonitoredPage(browser);
  await page.goto(harness.url + path);
  await page.locator('.cause-line a').click();
  await page.waitForURL(/Neutron\/openstack\/cloud-neutron$/);
  // Waits until the page reports ImagePullBackOff for the Neutron server. The reason alternates between
  // ImagePullBackOff and ErrImagePull.
  await page.locator('#message', { hasText: /Deployment\/cloud-neutron-server\b.*BackOff/ }).waitFor();
  await page.goto(harness.url + path);
  harness.world.faults.clear(fault);
  await waitUntil(
    'the control plane is Ready',
    () => getMachineState(harness.cr('OpenStackControlPlane', 'cloud')) === 'Ready',
  );
  await page.locator('#health .done').waitFor();
  await page.locator('[data-service].done').nth(8).waitFor();
  expect(extractIntegers(await page.locator('.chart h2').innerText())).toEqual([9, 9]);
  expect(await page.locator('#message.done').innerText()).toBe(await harness.message(path));
  expect(await page.locator('.cause-line').count()).toBe(0);
  expect(pageErrors).toEqual([]);
  await context.close();
});
