/** Takes the screenshots for the documentation: `npx node test/web-ui/run.ts [FOLDER]`. Defaults to docs/pictures. */
import { join } from 'node:path';
import type { KubeObject } from '../../src/kube/object.ts';
import { openBrowser, pageOn, Stage, stateOf, until, waitUntilLive } from './stage.ts';

const folder = process.argv[2] ?? 'docs/pictures';
const stage = await Stage.open();
const browser = await openBrowser();
const cloud = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const statusOf = (cr: KubeObject | undefined) => (cr?.['status'] ?? {}) as { waitingFor?: string; progress?: string };

/** With `topSelector`, the picture starts at that element instead of the top of the page. */
async function shoot(
  name: string,
  path: string,
  colorScheme: 'light' | 'dark',
  height: number,
  topSelector?: string,
): Promise<void> {
  const { page, context } = await pageOn(browser, { colorScheme, viewport: { width: 1280, height } });
  await page.goto(stage.url + path);
  await waitUntilLive(page);
  const y = topSelector === undefined ? 0 : ((await page.locator(topSelector).boundingBox())?.y ?? 0);
  await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true, clip: { x: 0, y, width: 1280, height } });
  await context.close();
}

try {
  stage.world.faults.begin('image-missing:cloud-neutron-server');
  await stage.apply('OpenStackControlPlane', 'cloud', cloud);
  await until('all but Neutron is Ready', () => {
    const { waitingFor = '', progress } = statusOf(stage.cr('OpenStackControlPlane', 'cloud'));
    return /Neutron.*BackOff/.test(waitingFor) && progress === '8/9';
  });
  await shoot('control-plane', '/resources/OpenStackControlPlane/openstack/cloud', 'light', 900);
  stage.world.faults.begin('image-missing:cloud-keystone-db-sync');
  const image = 'quay.io/openstack.kolla/keystone:2026.1-next';
  await stage.apply('OpenStackControlPlane', 'cloud', { ...cloud, keystone: { image } });
  await until('Keystone is back', () => stateOf(stage.cr('Keystone', 'cloud-keystone')) === 'DBCreated');
  await until('its image is missed', () =>
    /BackOff/.test(statusOf(stage.cr('Keystone', 'cloud-keystone')).waitingFor ?? ''),
  );
  await shoot('overview', '/', 'light', 560);
  await shoot('resource', '/resources/Keystone/openstack/cloud-keystone', 'light', 800);
  await shoot('diagram', '/resources/Keystone/openstack/cloud-keystone', 'light', 780, '.columns');
  await shoot('machine', '/statemachines/Keystone', 'dark', 900);
} finally {
  await browser.close();
  await stage.close();
}
