import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readStoredStatus } from '../../src/machines/engine/status/stored-status.ts';
import {
  findAccessibilityViolations,
  getMachineState,
  openBrowser,
  openMonitoredPage,
  waitUntil,
  waitUntilLive,
  WebUiHarness,
} from './harness.ts';
import { getTransitionHistory } from '../../src/machines/engine/status/run.ts';

let browser: Browser;
let harness: WebUiHarness;

beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

/** Opens a live page. The test fails if the page logs an error, such as a CSP violation. */
async function openPage(path: string, options: Parameters<typeof openMonitoredPage>[1] = {}): Promise<Page> {
  const viewport = { width: 1440, height: 900 };
  const { page, context, pageErrors } = await openMonitoredPage(browser, { viewport, ...options });
  onTestFinished(async () => {
    await context.close();
    expect(pageErrors).toEqual([]);
  });
  await page.goto(harness.url + path);
  if (options.javaScriptEnabled !== false) await waitUntilLive(page);
  return page;
}

const queryOf = (page: Page, name: string): string | null => new URL(page.url()).searchParams.get(name);
const waitForState = (page: Page, state: string) => page.locator(`.here[data-state="${state}"]`).waitFor();
const focusedId = (page: Page) => page.evaluate(() => document.activeElement?.id);

const phone = { viewport: { width: 390, height: 844 } };
const countBoxesOutsideScreen = (page: Page, selector: string) =>
  page
    .locator(selector)
    .evaluateAll(
      (all) =>
        all.map((each) => each.getBoundingClientRect()).filter(({ left, right }) => left < 0 || right > innerWidth)
          .length,
    );

async function bottomOf(page: Page, selector: string): Promise<number> {
  const box = await page.locator(selector).boundingBox();
  return box === null ? Infinity : box.y + box.height;
}

describe('the statechart of a service', () => {
  const keystone = '/resources/Keystone/openstack/keystone';
  const history = () => getTransitionHistory(harness.cr('Keystone')!);
  const setPaused = (isPaused: boolean) =>
    harness.apply('Keystone', 'keystone', {}, { annotations: { 'openstack.k8s.io/paused': String(isPaused) } });

  beforeAll(async () => {
    harness = await WebUiHarness.open();
    await harness.deployKeystone();
  });
  afterAll(() => harness.close());

  it('marks the failing step and its guard, and animates the transition after the recovery', async () => {
    harness.world.faults.inject('job-fail:placement-db-sync');
    await harness.apply('Placement');
    const page = await openPage('/resources/Placement/openstack/placement');
    await page.locator('.state.failed[data-state="DBSynced"]').waitFor();
    expect(await page.locator('.here[data-state="DBCreated"]').getAttribute('class')).toBe('state done here');
    expect(await page.locator('.label.blocked').getAttribute('aria-label')).toMatch(/^until db-sync Job succeeded/);
    expect(await page.locator('#details').innerText()).toContain('Goal: The database schema');
    expect(await page.locator('#blocker').innerText()).toMatch(/\/placement-db-sync/);
    expect(await page.locator('#details .unsatisfied code').first().innerText()).toBe('DBSynced.progress');
    expect(await bottomOf(page, '#diagram')).toBeLessThan(900);
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.evaluate(() =>
      document.addEventListener('animationstart', ({ target }) => {
        if (target instanceof SVGElement) document.body.dataset['animated'] = target.getAttribute('d') ?? '';
      }),
    );
    harness.world.faults.clear('job-fail:placement-db-sync');
    await page.locator('.edge.taken[data-edge="DBCreated>DBSynced"]').waitFor({ state: 'attached' });
    await page.locator('body[data-animated]').waitFor();
    await waitForState(page, 'Ready');
  });

  it.each([
    ['no-preference', 'inline'],
    ['reduce', 'none'],
  ] as const)('with the motion preference %s, displays the animation as %s', async (reducedMotion, display) => {
    const page = await openPage(`${keystone}?at=${history()[0]?.at}`, { reducedMotion });
    expect(await page.locator('.pulse').evaluate((pulse) => getComputedStyle(pulse).display)).toBe(display);
  });

  it('describes the selected state or transition, and keeps the selection in the URL', async () => {
    const page = await openPage(keystone);
    await page.locator('[data-state="DBSynced"]').click();
    await page.locator('#details.selected').waitFor();
    expect(queryOf(page, 'select')).toBe('DBSynced');
    expect(await page.locator('#details .objects').innerText()).toContain('Job/keystone-db-sync');
    expect(await page.locator('#details .objects').innerText()).not.toContain('Deployment/');
    expect(await page.locator('#details .facts').innerText()).toMatch(/Step duration\s+[\d.]+ s/);
    await page.locator('[data-label="DBSynced>Deployed"]').click();
    await page.locator('#details h2', { hasText: 'DBSynced → Deployed' }).waitFor();
    await page.reload();
    expect(await page.locator('#details .satisfied').innerText()).toContain('Pods ready');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.goBack();
    await page.locator('[data-state="DBSynced"][aria-current]').waitFor();
  });

  it('is operable with the keyboard', async () => {
    const page = await openPage(keystone);
    await page.locator('#export summary').focus();
    await page.keyboard.press('Tab');
    expect(await focusedId(page)).toBe('diagram-Ready');
    await page.locator('[data-state="Pending"]').focus();
    await page.keyboard.press('ArrowRight');
    expect(await focusedId(page)).toBe('diagram-Pending>SecretsReady');
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('Enter');
    await page.locator('#details.selected h2', { hasText: 'SecretsReady' }).waitFor();
    expect(await focusedId(page)).toBe('diagram-SecretsReady');
    await page.keyboard.press('Escape');
    await page.locator('#details:not(.selected)').waitFor();
    expect(queryOf(page, 'select')).toBeNull();
  });

  it('steps through a workflow on the page of the kind', async () => {
    const page = await openPage('/statemachines/Keystone');
    await page.locator('.choice strong', { hasText: 'Upgrade' }).click();
    await page.locator('.choice', { hasText: 'older release requested' }).click();
    await waitForState(page, 'Upgrade.RollingBackAPI');
    expect(await page.locator('#details .effects').innerText()).toContain('Deployment api');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.locator('.label.possible').click();
    await waitForState(page, 'Upgrade.RolledBack');
    await page.locator('#walk-back').click();
    await waitForState(page, 'Upgrade.RollingBackAPI');
    expect((await fetch(`${harness.url}/statemachines/Keystone?walk=Pending+Ready`)).status).toBe(400);
  });

  it('collapses an idle region until the user expands it', async () => {
    const page = await openPage(keystone);
    expect(await page.locator('[data-frame]').count()).toBe(1);
    await page.locator('#lane-Upgrade').click();
    await waitForState(page, 'Upgrade.Idle');
    await page.locator('#lane-Upgrade').click();
    await page.locator('[data-frame="Upgrade"]').waitFor({ state: 'detached' });
  });

  it('replays each recorded transition with the slider, at a URL that works without JavaScript', async () => {
    const page = await openPage(keystone);
    const urls = new Map<string, string>();
    for (const [index, { to }] of history().entries()) {
      await page.locator('#replay-slider').fill(String(index));
      await page.locator('#replay-position', { hasText: `${index + 1} of` }).waitFor();
      await waitForState(page, to);
      urls.set(to, page.url().slice(harness.url.length));
    }
    await page.locator('#replay-live').click();
    await page.locator('.replay:not(.past)').waitFor();
    const shared = await openPage(urls.get('Bootstrapped') ?? '', { javaScriptEnabled: false });
    expect(await shared.locator('.here').getAttribute('data-state')).toBe('Bootstrapped');
    await shared.locator('#replay-previous').click();
    await waitForState(shared, 'Deployed');
  });

  it('plays the history from the start and stops at the live state', async () => {
    const page = await openPage(keystone);
    await page.locator('#replay-play').click();
    await page.locator('.replay.past').waitFor();
    await page.locator('#replay-play[aria-pressed="false"]').waitFor();
    expect(queryOf(page, 'at')).toBeNull();
  });

  it('keeps the zoom, pan position, focus and slider during a live update', async () => {
    const page = await openPage(keystone);
    const slider = page.locator('#replay-slider');
    await slider.fill('2');
    await waitForState(page, 'DBSynced');
    const measure = () =>
      page.locator('#diagram').evaluate((canvas) => ({ width: canvas.scrollWidth, left: canvas.scrollLeft }));
    const initial = await measure();
    await page.locator('[data-zoom="in"]').click({ clickCount: 2 });
    const zoomed = await measure();
    expect(zoomed.width / initial.width).toBeCloseTo(1.25 ** 2, 1);
    await page.locator('[data-state="DBCreated"]').hover();
    await page.mouse.down();
    await page.mouse.move(500, 450, { steps: 4 });
    await page.mouse.up();
    await page.locator('[data-state="DBCreated"]').focus();
    const panned = await measure();
    expect(panned.left).toBeGreaterThan(zoomed.left);
    expect(queryOf(page, 'select')).toBeNull();

    const frameCount = history().length;
    await setPaused(true);
    await page.locator(`#replay-slider[max="${frameCount + 1}"]`).waitFor();
    expect(await measure()).toEqual(panned);
    expect(await focusedId(page)).toBe('diagram-DBCreated');
    expect(await slider.inputValue()).toBe('2');
    expect(await page.locator('.here').getAttribute('data-state')).toBe('DBSynced');

    // At the live position, a focused slider follows new transitions.
    await slider.press('End');
    await waitForState(page, 'Paused');
    await setPaused(false);
    await waitForState(page, 'Ready');
    expect(await slider.inputValue()).toBe(await slider.getAttribute('max'));
  });

  it('shows all provisioning states on a phone without scrolling sideways', async () => {
    const page = await openPage(keystone, phone);
    await page.locator('.diagram.narrow').waitFor();
    expect(await countBoxesOutsideScreen(page, '[data-state]')).toBe(0);
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.locator('.diagram:not(.narrow)').waitFor();
  });
});

describe('a control plane', () => {
  const cloud = '/resources/OpenStackControlPlane/openstack/cloud';
  const spec = { release: '2025.1', ovnNetwork: {}, nova: { virtType: 'fake' } };
  const fault = 'image-missing:cloud-keystone-api';

  beforeAll(async () => {
    harness = await WebUiHarness.open();
    harness.world.faults.inject(fault);
    await harness.apply('OpenStackControlPlane', 'cloud', spec);
  });
  afterAll(() => harness.close());

  it.each(['light', 'dark'] as const)(
    'opens on its topology and links to the root cause in %s mode',
    async (colorScheme) => {
      const page = await openPage(cloud, { colorScheme });
      await page.locator('.root-cause[data-service="Keystone"]').waitFor();
      expect(await page.locator('.root-cause').count()).toBe(1);
      expect(await page.locator('[data-service]').count()).toBe(9);
      expect(await page.locator('[data-service="Nova"]').getAttribute('class')).toContain('absent');
      expect(await bottomOf(page, '#tab-topology .chart')).toBeLessThan(900);
      expect(await findAccessibilityViolations(page)).toEqual([]);
      await page.locator('.root-cause').click();
      await page.locator('.state.failed[data-state="Deployed"]').waitFor();
    },
  );

  it('shows all services on a phone without scrolling sideways', async () => {
    const page = await openPage(cloud, phone);
    await page.locator('.topology.narrow').waitFor();
    expect(await page.locator('[data-service]').count()).toBe(9);
    expect(await countBoxesOutsideScreen(page, '[data-service]')).toBe(0);
    expect(await findAccessibilityViolations(page)).toEqual([]);
  });

  it('shows the critical path of the bring-up', async () => {
    const createdAt = Date.parse(harness.cr('OpenStackControlPlane', 'cloud')?.metadata.creationTimestamp ?? '');
    await waitUntil('the blocked step has taken longer than all earlier steps', () => {
      const keystone = harness.cr('Keystone', 'cloud-keystone');
      if (keystone === undefined || getMachineState(keystone) !== 'DBSynced') return false;
      const blockedAt = Date.parse(readStoredStatus(keystone)?.machine.since ?? '');
      return Date.now() - blockedAt > blockedAt - createdAt;
    });
    harness.world.faults.clear(fault);
    await waitUntil(
      'the control plane is Ready',
      () => getMachineState(harness.cr('OpenStackControlPlane', 'cloud')) === 'Ready',
    );
    const page = await openPage(`${cloud}/timeline`);
    const criticalBars = (kind: string) => page.locator(`#waterfall details[id$="-${kind}"] summary .critical`).count();
    expect(await criticalBars('Keystone')).toBeGreaterThan(0);
    const infrastructure = await Promise.all(['MariaDB', 'RabbitMQ', 'Memcached', 'OVNNetwork'].map(criticalBars));
    expect(infrastructure).toContain(0);
    expect(await page.locator('#waterfall-headline a').innerText()).toBe('Keystone Deployed');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.locator('#waterfall-headline a').click();
    await page.locator('#details.selected').waitFor();
  });

  it('marks the phase of a failing service as failing instead of done', async () => {
    const page = await openPage(`${cloud}/machine`);
    harness.world.faults.inject('pod-crash:cloud-keystone-api');
    await page.locator('.state.failed[data-state="IdentityReady"]').waitFor();
    await page.locator('.here.failed[data-state="Degraded"]').waitFor();
    expect(await page.locator('[data-state="InfrastructureReady"]').getAttribute('class')).toBe('state done');
    expect(await page.locator('#details .guards').innerText()).toMatch(/^false\s+all healthy/);
    harness.world.faults.clear('pod-crash:cloud-keystone-api');
    await waitForState(page, 'Ready');
  });

  it('expands the Upgrade region and shows the current step without scrolling', async () => {
    const page = await openPage(`${cloud}/machine`);
    harness.world.faults.inject('job-hang:cloud-glance-db-sync');
    await harness.apply('OpenStackControlPlane', 'cloud', { ...spec, release: '2026.1' });
    await waitForState(page, 'Upgrade.UpgradingGlance');
    expect(await page.locator('[data-state="Upgrade.UpgradingKeystone"]').getAttribute('class')).toContain('done');
    expect(await page.locator('[data-frame="Upgrade"] .note').textContent()).toMatch(/^Step \d+ of \d+/);
    expect(await bottomOf(page, '[data-state="Upgrade.UpgradingGlance"]')).toBeLessThan(900);
    expect(await findAccessibilityViolations(page)).toEqual([]);
  });

  it('draws one box for each step of the upgrade, and a final state', async () => {
    const page = await openPage(`${cloud}/machine`);
    expect(await page.locator('[data-state^="Upgrade."]:not(.final, [data-state$=Idle])').count()).toBe(6);
    expect(await page.locator('[data-state="Upgrade.PointOfNoReturn"] .note').textContent()).toBe('step 6');
    await page.locator('#lane-Upgrade').click();
    await page.locator('.final[data-state="Upgrade.RolledBack"]').waitFor();
    expect(await page.locator('[data-state$="Cinder"]').count()).toBe(0);
  });

  it('labels a service with its running release while a Job of the new release runs', async () => {
    const page = await openPage('/resources/Glance/openstack/cloud-glance');
    await page.locator('#details .objects li', { hasText: /Pod\/cloud-glance-db-sync\S+\s+Running/ }).waitFor();
    await page.goto(harness.url + cloud);
    expect(await page.locator('[data-service="Keystone"] .release').allTextContents()).toContainEqual(
      expect.stringContaining('2026.1'),
    );
    expect(await page.locator('[data-service="Glance"] .release').allTextContents()).toEqual(['2025.1']);
  });

  it('shows a blocked upgrade in the same color in the progress bar and in the diagram', async () => {
    const page = await openPage(`${cloud}/machine`);
    harness.world.faults.clear();
    harness.world.faults.inject('job-fail:cloud-glance-db-sync');
    await page.locator('main:has(.workflow.waiting) .region.waiting[data-frame="Upgrade"]').waitFor();
    expect(await page.locator('.workflow-step').innerText()).toBe('Step 2 of 6, blocked');
    expect(await page.locator('[data-frame="Upgrade"] .note').textContent()).toMatch(/^Blocked at step 2 of 6/);
    await page.locator('#details .attempts', { hasText: 'Job/cloud-glance-db-sync' }).waitFor();
    expect(await page.locator('#details h3').allInnerTexts()).toEqual([
      'Guard',
      'Attempts',
      'Objects',
      'Effects',
      'Holds',
    ]);
    expect(await bottomOf(page, '#details .holds')).toBeLessThan(900);
    expect(await findAccessibilityViolations(page)).toEqual([]);
  });
});
