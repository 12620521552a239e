/** Takes the screenshots for the documentation: `npx node test/web-ui/run.ts [FOLDER]`. Defaults to docs/pictures. */
import { join } from 'node:path';
import type { KubeObject } from '../../src/kube/object.ts';
import { openBrowser, openMonitoredPage, WebUiHarness, getMachineState, waitUntil, waitUntilLive } from './harness.ts';

const folder = process.argv[2] ?? 'docs/pictures';
const harness = await WebUiHarness.open();
const browser = await openBrowser();
const controlPlaneSpec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const statusOf = (cr: KubeObject | undefined) => (cr?.['status'] ?? {}) as { waitingFor?: string; progress?: string };

/**
 * Saves a screenshot of the page at `path`. If `topSelector` is set, the screenshot starts at that element instead of
 * the top of the page.
 */
async function takeScreenshot(
  name: string,
  path: string,
  colorScheme: 'light' | 'dark',
  height: number,
  topSelector?: string,
): Promise<void> {
  const { page, context } = await openMonitoredPage(browser, { colorScheme, viewport: { width: 1280, height } });
  await page.goto(harness.url + path);
  await waitUntilLive(page);
  const y = topSelector === undefined ? 0 : ((await page.locator(topSelector).boundingBox())?.y ?? 0);
  await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true, clip: { x: 0, y, width: 1280, height } });
  await context.close();
}

try {
  harness.world.faults.inject('image-missing:cloud-neutron-server');
  await harness.apply('OpenStackControlPlane', 'cloud', controlPlaneSpec);
  await waitUntil('every service except Neutron is Ready', () => {
    const { waitingFor = '', progress } = statusOf(harness.cr('OpenStackControlPlane', 'cloud'));
    return /Neutron.*BackOff/.test(waitingFor) && progress === '8/9';
  });
  await takeScreenshot('control-plane', '/resources/OpenStackControlPlane/openstack/cloud', 'light', 900);
  harness.world.faults.inject('image-missing:cloud-keystone-db-sync');
  const image = 'quay.io/openstack.kolla/keystone:2026.1-next';
  await harness.apply('OpenStackControlPlane', 'cloud', { ...controlPlaneSpec, keystone: { image } });
  await waitUntil(
    'Keystone returns to DBCreated',
    () => getMachineState(harness.cr('Keystone', 'cloud-keystone')) === 'DBCreated',
  );
  await waitUntil('the Keystone image pull fails', () =>
    /BackOff/.test(statusOf(harness.cr('Keystone', 'cloud-keystone')).waitingFor ?? ''),
  );
  await takeScreenshot('overview', '/', 'light', 560);
  await takeScreenshot('resource', '/resources/Keystone/openstack/cloud-keystone', 'light', 800);
  await takeScreenshot('diagram', '/resources/Keystone/openstack/cloud-keystone', 'light', 780, '.columns');
  await takeScreenshot('machine', '/statemachines/Keystone', 'dark', 900);
} finally {
  await browser.close();
  await harness.close();
}
