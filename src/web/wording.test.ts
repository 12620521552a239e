import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { isReady, testCloud } from '../../test/support/cloud.ts';
import { stableText, visibleText } from '../../test/support/messages.ts';
import { openPages, type Pages } from '../../test/support/pages.ts';
import { everything, type Reader } from './access/access.ts';

// Holds the wording of the web UI and its API. After you change a message, run `vitest -u` and review the difference.

let pages: Pages;
let reader: Reader;

beforeAll(async () => {
  const cloud = await testCloud();
  const { view } = await cloud.start();
  pages = await openPages(cloud, view, () => Promise.resolve(reader));
  await cloud.apply('Keystone', 'blocked', { mariadbRef: 'absent' });
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
  await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
});
beforeEach(() => void (reader = everything));
afterAll(() => pages.close());

const keystone = '/resources/Keystone/default/keystone';
const whatIf = (spec: string, path = keystone): string => `${path}/whatif?spec=${encodeURIComponent(spec)}`;

/** Returns the text of each paragraph of a page. */
async function paragraphsOf(path: string): Promise<string[]> {
  const { text } = await pages.ask(path);
  return Array.from(text.matchAll(/<p[ >].*?<\/p>/gs), ([paragraph]) => stableText(visibleText(paragraph)));
}

it.each([
  '/api/v1/nothing',
  '/api/v1/statemachines/cinder',
  '/api/v1/resources/Keystone/default/absent',
  `/api/v1${keystone}/graph.png`,
])('error response for %s', async (path) => {
  expect((await pages.ask(path)).body).toMatchSnapshot();
});

it.each([
  ['a new image', whatIf('image: quay.io/openstack.kolla/keystone:new')],
  ['a change without effect', whatIf('deletionPolicy: Delete')],
  ['a blocked resource', whatIf('replicas: 2', '/resources/Keystone/default/blocked')],
  ['an immutable field', whatIf('mariadbRef: another')],
  ['text that is not a map', whatIf('just words')],
  ['a YAML alias', whatIf('nodeSelector: *a')],
  ['too much text', whatIf(`image: ${'a'.repeat(3000)}`)],
])('preview of %s', async (_, path) => {
  const { text } = await pages.ask(path);
  expect(visibleText(/<p class="message .*?<\/p>/s.exec(text)![0])).toMatchSnapshot();
});

it.each([
  ['the resource page', keystone],
  ['the Events page', `${keystone}/events`],
  ['a preview that reads another resource', whatIf('memcachedRef: another')],
])('%s for a user who can list only Keystones', async (_, path) => {
  reader = { ...everything, sees: (kind) => kind === 'Keystone', lists: () => Promise.resolve(false) };
  expect(await paragraphsOf(path)).toMatchSnapshot();
});
