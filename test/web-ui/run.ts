/**
 * Takes screenshots of the web UI. `npx node test/web-ui/run.ts` updates docs/pictures. For a design review,
 * `npx node test/web-ui/run.ts FOLDER [PATTERN]` saves every page in both themes at 1440 and 390 pixels. The pictures use
 * the fonts Inter and JetBrains Mono if they are installed (Debian: fonts-inter, fonts-jetbrains-mono).
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { readStoredStatus } from '../../src/machines/engine/status/stored-status.ts';
import { allowAllAuthorizer } from '../../src/tools/web/access/access.ts';
import {
  fakeViewWithMemcacheds,
  openBrowser,
  openMonitoredPage,
  serveWebUi,
  WebUiHarness,
  waitUntil,
} from './harness.ts';

const [reviewFolder, pattern = ''] = process.argv.slice(2);
const cloud = '/resources/OpenStackControlPlane/openstack/cloud';
const keystone = '/resources/Keystone/openstack/cloud-keystone';
const glance = '/resources/Glance/openstack/cloud-glance';

/** The pictures of the documentation, each with its theme. */
const docsPictures: Readonly<Record<string, 'light' | 'dark'>> = {
  overview: 'light',
  topology: 'light',
  diagram: 'light',
  upgrade: 'dark',
  waterfall: 'light',
};
const shortPictures = ['topology'];

const harness = await WebUiHarness.open(3);
const browser = await openBrowser();
const { page } = await openMonitoredPage(browser, {
  deviceScaleFactor: reviewFolder === undefined ? 1.5 : 1,
  reducedMotion: 'reduce',
});
const statusOf = (kind: string, name: string) => {
  const cr = harness.cr(kind, name);
  return cr && readStoredStatus(cr);
};
const waitUntilReady = (name: string): Promise<void> =>
  waitUntil(`${name} is Ready`, () => statusOf('OpenStackControlPlane', name)?.state === 'Ready');

/** Saves the pictures of one page. `prepare` runs after the page has loaded. */
async function capture(name: string, path: string, prepare?: (page: Page) => Promise<unknown>): Promise<void> {
  const docsTheme = docsPictures[name];
  if (reviewFolder === undefined ? docsTheme === undefined : !new RegExp(pattern).test(name)) return;
  for (const width of reviewFolder === undefined ? [1440] : [1440, 390]) {
    await page.setViewportSize({ width, height: shortPictures.includes(name) ? 760 : 900 });
    if (width === 1440 || prepare === undefined) {
      await page.goto(new URL(path, harness.url).href);
      await page.locator('body:is([data-connection], :not([data-stream-query]))').waitFor();
      await prepare?.(page);
    }
    // The browser script requests another layout of a diagram when the width changes.
    await page
      .locator(`#tab-machine .chart, .topology`)
      .and(page.locator(width === 390 ? ':not(.narrow, :has(.narrow))' : '.narrow, :has(.narrow)'))
      .first()
      .waitFor({ state: 'detached' });
    for (const colorScheme of reviewFolder === undefined ? [docsTheme ?? 'light'] : (['light', 'dark'] as const)) {
      await page.emulateMedia({ colorScheme });
      const file =
        reviewFolder === undefined
          ? `docs/pictures/${name}.png`
          : join(reviewFolder, `${name}-${width}-${colorScheme}.png`);
      await page.screenshot({ path: file, fullPage: reviewFolder !== undefined });
    }
  }
}

async function captureOutage(): Promise<void> {
  const fault = 'pod-crash:cloud-keystone-api';
  harness.world.faults.inject(fault);
  await waitUntil(
    'the control plane records the outage',
    () =>
      statusOf('OpenStackControlPlane', 'cloud')?.incident?.isReported === true &&
      statusOf('Keystone', 'cloud-keystone')?.cause?.reason === 'CrashLoopBackOff',
  );
  await capture('overview', '/');
  await capture('topology', cloud);
  await capture('control-plane-summary', `${cloud}/summary`);
  await capture('object-tree', `${cloud}/resources`);
  await capture('degraded', keystone);
  for (const tab of ['summary', 'resources', 'logs', 'events', 'yaml']) await capture(tab, `${keystone}/${tab}`);
  await capture('preview', `${keystone}/whatif?spec=replicas:%202`);
  await capture('list', '/resources?sort=Status');
  for (const name of ['dependencies', 'activity', 'statemachines', 'help']) await capture(name, `/${name}`);
  await capture('machine', '/statemachines/Keystone');
  harness.world.faults.clear(fault);
  await waitUntilReady('cloud');
}

async function captureUpgrade(spec: object): Promise<void> {
  harness.world.faults.inject('job-hang:cloud-glance-db-sync');
  await harness.apply('OpenStackControlPlane', 'cloud', { ...spec, release: '2026.2' });
  await waitUntil('Glance migrates its database', () =>
    /glance-db-sync/.test(statusOf('Glance', 'cloud-glance')?.waitingFor ?? ''),
  );
  await capture('upgrade-overview', '/');
  await capture('upgrade-topology', cloud);
  await capture('upgrade', `${cloud}/machine`);
  harness.world.faults.clear();
  harness.world.faults.inject('job-fail:cloud-glance-db-sync');
  await waitUntil('the migration fails', () => statusOf('Glance', 'cloud-glance')?.cause?.reason === 'JobFailed');
  await capture('diagram', glance);
  await capture('upgrade-blocked', `${cloud}/machine`);
  await capture('replay', `${glance}?at=${statusOf('Glance', 'cloud-glance')?.run?.transitions[2]?.at}`);
}

async function captureMembership(): Promise<void> {
  await harness.apply('MariaDB', 'galera', { galeraEnabled: true, replicas: 3 });
  await waitUntil('the Galera cluster is Ready', () => statusOf('MariaDB', 'galera')?.state === 'Ready');
  harness.world.faults.inject('pod-crash:galera-server');
  await waitUntil(
    'the cluster has lost its quorum',
    () => statusOf('MariaDB', 'galera')?.workflows?.[0]?.state === 'NoQuorum',
  );
  await capture('membership', '/resources/MariaDB/openstack/galera');
}

async function captureErrorStates(): Promise<void> {
  await capture('not-found', '/resources/Keystone/openstack/absent');
  harness.access = () => Promise.resolve({ ...allowAllAuthorizer, canList: () => Promise.resolve(false) });
  await capture('forbidden', `${keystone}/events`);
  const starting = await serveWebUi({ ...fakeViewWithMemcacheds(0), isSynced: () => false }, 0, 'e', harness.access);
  await capture('loading', starting.http.url);
  await page.goto('about:blank');
  starting.pages.close();
  await starting.http.close(0);
  const signIn = await serveWebUi(harness.operator.view, 0, 'e', harness.access, undefined, true);
  await capture('sign-in', `${signIn.http.url}/sign-in`);
  await capture('disconnected', signIn.http.url, async () => {
    signIn.pages.close();
    await signIn.http.close(0);
    await page.locator('#stale:not(:empty)').waitFor();
  });
  signIn.pages.close();
  await signIn.http.close(0);
}

try {
  if (reviewFolder !== undefined) mkdirSync(reviewFolder, { recursive: true });
  await capture('empty', '/');
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  for (const name of ['cloud', 'staging']) {
    await harness.apply('OpenStackControlPlane', name, spec);
    await waitUntilReady(name);
  }
  await capture('healthy', '/');
  await capture('waterfall', `${cloud}/timeline`);
  await captureOutage();
  await captureUpgrade(spec);
  if (reviewFolder !== undefined) await captureMembership();
  await captureErrorStates();
} finally {
  await browser.close();
  await harness.close();
}
