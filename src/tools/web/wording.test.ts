// @module-tag slow
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { kinds } from '../../machines/index.ts';
import { isReady, createTestCluster } from '../../../test/support/test-cluster.ts';
import { stableText, visibleText } from '../../../test/support/messages.ts';
import { startTestWebServer, type TestWebServer } from '../../../test/support/web-server.ts';
import { allowAllAuthorizer, type Authorizer } from './access/access.ts';

// These snapshots record the wording of the web UI and its API. After you change a message, run `vitest -u` and review
// the difference.

let pages: TestWebServer;
let authorizer: Authorizer;

beforeAll(async () => {
  const cloud = await createTestCluster();
  const { view } = await cloud.start();
  pages = await startTestWebServer(cloud, view, () => Promise.resolve(authorizer));
  await cloud.apply('Keystone', 'blocked', { mariadbRef: 'absent' });
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
  await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
});
beforeEach(() => void (authorizer = allowAllAuthorizer));
afterAll(() => pages.close());

const keystone = '/resources/Keystone/default/keystone';
const previewPath = (spec: string, path = keystone): string => `${path}/whatif?spec=${encodeURIComponent(spec)}`;

/** Returns the text of each paragraph of a page. */
async function paragraphsOf(path: string): Promise<string[]> {
  const { text } = await pages.request(path);
  return Array.from(text.matchAll(/<p[ >].*?<\/p>/gs), ([paragraph]) => stableText(visibleText(paragraph)));
}

it.each(['/api/v1/nothing', '/api/v1/resources/Keystone/default/absent', `/api/v1${keystone}/graph.png`])(
  'error response for %s',
  async (path) => {
    expect((await pages.request(path)).body).toMatchSnapshot();
  },
);

it('lists the valid kinds in the error response for an unknown kind', async () => {
  expect((await pages.request('/api/v1/statemachines/kettle')).body).toMatchObject({
    status: 404,
    detail: `Unknown kind 'kettle'. Valid kinds: ${kinds.map(({ type }) => type.kind).join(', ')}.`,
  });
});

it.each([
  ['a new image', previewPath('image: quay.io/openstack.kolla/keystone:new')],
  ['a change without effect', previewPath('replicas: 1')],
  ['a blocked resource', previewPath('replicas: 2', '/resources/Keystone/default/blocked')],
  ['an immutable field', previewPath('mariadbRef: another')],
  ['text that is not a map', previewPath('just words')],
  ['a YAML alias', previewPath('nodeSelector: *a')],
  ['too much text', previewPath(`image: ${'a'.repeat(3000)}`)],
])('preview of %s', async (_, path) => {
  const { text } = await pages.request(path);
  expect(visibleText(/<p class="message \w+">.*?<\/p>/s.exec(text)![0])).toMatchSnapshot();
});

it.each([
  ['the resource page', `${keystone}/resources`],
  ['the Events page', `${keystone}/events`],
  ['a preview that reads another resource', previewPath('memcachedRef: another')],
])('%s for a user who can list only Keystones', async (_, path) => {
  authorizer = { ...allowAllAuthorizer, canView: (kind) => kind === 'Keystone', canList: () => Promise.resolve(false) };
  expect(await paragraphsOf(path)).toMatchSnapshot();
});
