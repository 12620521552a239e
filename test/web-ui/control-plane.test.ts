import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { axe, numbersIn, openBrowser, pageOn, Stage, stateOf, until } from './stage.ts';

let browser: Browser;
let stage: Stage;
const fault = 'image-missing:cloud-neutron-server';
const path = '/resources/OpenStackControlPlane/openstack/cloud';
const status = (): { waitingFor?: string; progress?: string } =>
  (stage.cr('OpenStackControlPlane', 'cloud')?.['status'] ?? {}) as { waitingFor?: string; progress?: string };

beforeAll(async () => {
  browser = await openBrowser();
  stage = await Stage.open();
  stage.world.faults.begin(fault);
  await stage.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  const isHeld = (): boolean => /Neutron.*BackOff/.test(status().waitingFor ?? '') && status().progress === '8/9';
  await until('all but Neutron is Ready', isHeld);
});
afterAll(async () => {
  await stage.close();
  await browser.close();
});

it.each(['light', 'dark'] as const)(
  'all services are seen without scrolling, in %s, and break no rule',
  async (colorScheme) => {
    const { page, context, troubles } = await pageOn(browser, { colorScheme });
    await page.goto(stage.url + path);
    const box = await page.locator('#services').boundingBox();
    expect((box?.y ?? 0) + (box?.height ?? 10_000)).toBeLessThan(900);
    expect(await page.locator('#services .card').count()).toBe(9);
    expect(await page.locator('#services .card.failed').innerText()).toMatch(/^Neutron\/cloud-neutron/);
    expect(await axe(page)).toEqual([]);
    expect(troubles).toEqual([]);
    await context.close();
  },
);

it.each([
  ['320 pixels', { viewport: { width: 320, height: 640 } }],
  ['200 %', { viewport: { width: 640, height: 450 }, deviceScaleFactor: 2 }],
])('at %s it has not to be pushed sideways', async (_, options) => {
  const { page, context } = await pageOn(browser, options);
  await page.goto(stage.url + path);
  const { wide, shown } = await page.evaluate(() => ({
    wide: document.documentElement.scrollWidth,
    shown: innerWidth,
  }));
  expect(wide).toBeLessThanOrEqual(shown);
  await context.close();
});

it('the root cause is one click away, and when it is mended the page follows to Ready', async () => {
  const { page, context, troubles } = await pageOn(browser);
  await page.goto(stage.url + path);
  await page.locator('#cause a').click();
  await page.waitForURL(/Neutron\/openstack\/cloud-neutron$/);
  // The reason alternates between ErrImagePull and ImagePullBackOff.
  await page.locator('#message', { hasText: /Deployment\/cloud-neutron-server\b.*BackOff/ }).waitFor();
  await page.goto(stage.url + path);
  stage.world.faults.end(fault);
  await until('it is Ready', () => stateOf(stage.cr('OpenStackControlPlane', 'cloud')) === 'Ready');
  await page.locator('.diagram .here[data-state="Ready"]').waitFor();
  await page.locator('#services .card.done').nth(8).waitFor();
  expect(numbersIn(await page.locator('#services h2').innerText())).toEqual([9, 9]);
  expect(await page.locator('#message.done').innerText()).toBe(await stage.message(path));
  expect(await page.locator('#cause').count()).toBe(0);
  expect(troubles).toEqual([]);
  await context.close();
});
