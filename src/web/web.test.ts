import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { keystoneStack, createReadyCluster, createTestCluster, type TestCluster } from '../../test/support/cloud.ts';
import { mentions } from '../../test/support/messages.ts';
import {
  startTestWebServer,
  pageMessageText,
  conditionalGetStatus,
  type TestWebServer,
} from '../../test/support/pages.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { kinds } from '../machines/index.ts';
import { loopbackAuthenticator, allowAllAuthorizer, type RequestAuthenticator } from './access/access.ts';
import { apiRoutes } from './api/routes.ts';

let cloud: TestCluster;
let pages: TestWebServer;
let authenticate: RequestAuthenticator;
const requestPath: TestWebServer['request'] = (path, init) => pages.request(path, init);

async function startWebUi(next: TestCluster): Promise<void> {
  cloud = next;
  authenticate = loopbackAuthenticator;
  pages = await startTestWebServer(cloud, (await cloud.start()).view, (request) => authenticate(request));
}

beforeEach(async () => startWebUi(await createTestCluster()));
afterEach(() => pages.close());

/** Switches to a new cluster with a Ready Keystone. */
async function startReadyKeystone(): Promise<void> {
  await pages.close();
  await startWebUi(await createReadyCluster(keystoneStack));
  await cloud.clock.advance(0);
}

const keystone = '/resources/Keystone/default/keystone';

describe('the API', () => {
  it('lists machines with the counts of their states', async () => {
    await startReadyKeystone();
    const { body } = await requestPath('/api/v1/statemachines');
    const items = body['items'] as { kind: string }[];
    expect(items.map(({ kind }) => kind)).toEqual(kinds.map(({ declaration }) => declaration.kind));
    expect(items).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ kind: 'MariaDB', counts: expect.objectContaining({ Ready: 1 }) as object }),
        expect.objectContaining({
          kind: 'Keystone',
          counts: expect.objectContaining({ Ready: 1, DBCreated: 0, 'Deleting.Stopped': 0 }) as object,
        }),
        expect.objectContaining({ kind: 'Nova', counts: expect.objectContaining({ Ready: 0 }) as object }),
      ]),
    );
  });

  it('gives a definition under its hash for ever, and no other', async () => {
    const { body } = await requestPath('/api/v1/statemachines/keystone');
    const { status, headers } = await requestPath(`/api/v1/statemachines/keystone/definitions/${body['hash']}`);
    expect([status, headers.get('cache-control')]).toEqual([200, 'public, max-age=31536000, immutable']);
    expect((await requestPath('/api/v1/statemachines/keystone/definitions/000')).status).toBe(404);
  });

  it('pages through resources, and says 304 where nothing has changed', async () => {
    await startReadyKeystone();
    const first = await requestPath('/api/v1/resources?limit=2');
    expect(first.body['metadata']).toMatchObject({ total: 3, remainingItemCount: 1 });
    const second = await requestPath(
      `/api/v1/resources?limit=2&continue=${(first.body['metadata'] as { continue: string }).continue}`,
    );
    expect(second.body['items']).toMatchObject([{ kind: 'Keystone', health: 'done', state: 'Ready' }]);
    const etag = first.headers.get('etag') ?? '';
    expect(await conditionalGetStatus(`${pages.url}/api/v1/resources?limit=2`, etag)).toBe(304);
    await cloud.apply('Memcached', 'another');
    await cloud.clock.advance(1_000);
    expect(await conditionalGetStatus(`${pages.url}/api/v1/resources?limit=2`, etag)).toBe(200);
  });

  it('says why, in the words of the status, with what was read', async () => {
    await cloud.apply('Keystone', 'keystone');
    await cloud.clock.advance(5_000);
    const { body } = await requestPath(`/api/v1${keystone}/why`);
    expect(body).toMatchObject({
      message: (cloud.cr('Keystone', 'keystone')!['status'] as { waitingFor: string }).waitingFor,
      state: 'SecretsReady',
      blockedBy: [{ kind: 'MariaDB', name: 'mariadb' }],
    });
    const transitions = body['transitions'] as { leads: string; terms: object[] }[];
    expect(transitions.filter(({ leads }) => leads === 'on')).toMatchObject([
      {
        to: 'DBCreated',
        holds: false,
        terms: [
          {
            term: 'done(DBCreated)',
            holds: false,
            read: { path: 'DBCreated.is', value: 'blocked', wanted: 'done', object: 'MariaDB/mariadb' },
          },
        ],
      },
    ]);
    await cloud.apply('MariaDB', 'mariadb', { storage: { size: '1Gi', storageClassName: 'nothing' } });
    await cloud.clock.advance(10_000);
    const blocks = (await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).body['blocks'];
    expect(blocks).toEqual([{ kind: 'Keystone', name: 'keystone' }]);
  });

  it('tells history, children and pictures', async () => {
    await startReadyKeystone();
    const { body } = await requestPath(`/api/v1${keystone}/history`);
    expect((body['items'] as { to: string }[]).map(({ to }) => to)).toEqual([
      'SecretsReady',
      'DBCreated',
      'DBSynced',
      'Deployed',
      'Bootstrapped',
      'Ready',
    ]);
    const children = (await requestPath(`/api/v1${keystone}/children`)).body['items'] as {
      kind: string;
      name: string;
      message: string;
    }[];
    const message: unknown = expect.stringMatching(/\S/);
    expect(children).toContainEqual({ kind: 'Job', name: 'keystone-db-sync', health: 'done', message });
    const svg = await requestPath(`/api/v1${keystone}/graph.svg`);
    expect(svg.headers.get('content-type')).toBe('image/svg+xml; charset=utf-8');
    expect(svg.text).toMatch(/class="state done here"\s+data-state="Ready"/);
    expect((await requestPath(`/api/v1${keystone}/graph.mmd`)).text).toContain('class Ready here');
    expect((await requestPath(`/api/v1${keystone}/graph.png`)).status).toBe(404);
  });

  it('tells what was told of a resource and of what belongs to it, as it was told, and of each no more than a page can show', async () => {
    await startReadyKeystone();
    const { data } = cloud.world.api.get(Builtin.Secret, {
      namespace: 'default',
      name: 'keystone-admin-password',
    }) as KubeObject & { data?: Record<string, string> };
    const password = Buffer.from(data?.['password'] ?? '', 'base64').toString();
    expect(password).not.toBe('');
    const createEvent = (
      { apiVersion, kind, metadata: { name, uid } }: KubeObject,
      seconds: number,
      note: string,
    ): void => {
      cloud.world.api.create(Builtin.Event, {
        apiVersion: 'events.k8s.io/v1',
        kind: 'Event',
        metadata: { namespace: 'default', name: `told-${kind.toLowerCase()}` },
        eventTime: new Date(cloud.clock.now() + seconds * 1000).toISOString().replace('Z', '000Z'),
        reportingController: 'somebody',
        reportingInstance: 'one',
        action: 'Tell',
        reason: 'Spoke',
        type: 'Warning',
        note,
        regarding: { apiVersion, kind, namespace: 'default', name, uid },
      } as unknown as KubeObject);
    };
    const [api] = cloud.world.api.list(Builtin.Deployment, { labelSelector: 'app.kubernetes.io/name=keystone' }).items;
    // Who guesses at a password learns nothing by what is shown of the guess.
    createEvent(cloud.cr('Keystone', 'keystone')!, 2, `is it ${password}`);
    createEvent(api!, 1, 'on and on '.repeat(1000));
    const { body } = await requestPath('/api/v1/resources/Keystone/default/keystone/events');
    const items = body['items'] as Record<string, unknown>[];
    expect(items[0]).toMatchObject({
      type: 'Warning',
      reason: 'Spoke',
      object: 'Keystone/keystone',
      source: 'somebody',
    });
    expect(items[0]?.['message']).toBe(`is it ${password}`);
    expect(items[1]).toMatchObject({
      object: 'Deployment/keystone-api',
      message: 'on and on '.repeat(103).slice(0, 1024),
    });
    const { text } = await requestPath('/resources/Keystone/default/keystone/events');
    expect(text).toContain('on and on');
  });

  it('predicts what an image change would do, and writes nothing', async () => {
    await startReadyKeystone();
    const before = cloud.world.api.store.version;
    const previewRequest = {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec: { image: 'quay.io/openstack.kolla/keystone:new' } }),
    };
    const { status, body } = await requestPath(`/api/v1${keystone}/whatif`, previewRequest);
    expect(status).toBe(200);
    expect(body).toMatchObject({ from: 'Ready', to: 'DBCreated' });
    expect(body['requests']).toContainEqual(
      expect.objectContaining({ verb: 'delete', object: 'Job/keystone-db-sync' }),
    );
    expect(cloud.world.api.store.version).toBe(before);
  });

  it.each([
    { what: 'another database', of: ['Keystone', 'keystone'], spec: { mariadbRef: 'another' }, field: 'mariadbRef' },
    { what: 'a smaller volume', of: ['MariaDB', 'mariadb'], spec: { storage: { size: '1Gi' } }, field: 'storage.size' },
  ])('does not predict what the API server would refuse: $what', async ({ of: [kind, name], spec, field }) => {
    await startReadyKeystone();
    const previewRequest = {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec }),
    };
    const { status, body } = await requestPath(`/api/v1/resources/${kind}/default/${name}/whatif`, previewRequest);
    expect(status).toBe(422);
    expect(body['detail']).toMatch(mentions('Invalid value', field));
    const page = await requestPath(
      `/resources/${kind}/default/${name}/whatif?spec=${encodeURIComponent(JSON.stringify(spec))}`,
    );
    expect(pageMessageText(page.text, 'failed')).toMatch(mentions('Invalid value', field));
  });

  it.each([
    ['facts', { steps: { Deployed: 'failed' } }, 200, 'DBSynced'],
    ['a step that there is not', { steps: { Nothing: 'done' } }, 422, 'Nothing'],
    ['a value that there is not', { steps: { Deployed: 'perhaps' } }, 400, 'steps.Deployed'],
    ['a field that there is not', { fact: {} }, 400, 'fact'],
    ['a spec that may not be', { spec: { replicas: -1 } }, 422, 'spec.replicas'],
  ])('answers a question about %s', async (_, previewRequest, status, expectedText) => {
    await startReadyKeystone();
    const response = await requestPath(`/api/v1${keystone}/whatif`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(previewRequest),
    });
    expect(response.status).toBe(status);
    expect(response.text).toContain(expectedText);
    if (status !== 200) expect(response.headers.get('content-type')).toContain('application/problem+json');
  });

  it.each([
    ['/api/v1/nothing', 404, '/api/v1/openapi.json'],
    ['/api/v1/statemachines/cinder', 404, 'MariaDB, RabbitMQ, Memcached'],
    ['/api/v1/resources?limit=0', 400, 'limit'],
    ['/api/v1/resources?nonsense=1', 400, 'nonsense'],
    ['/api/v1/resources/Keystone/default/absent', 404, 'default/absent'],
  ])('says what is wrong with %s', async (path, status, expectedText) => {
    const response = await requestPath(path);
    expect(response).toMatchObject({
      status,
      body: { status, detail: expect.stringContaining(expectedText) as string },
    });
    expect(response.headers.get('content-type')).toContain('application/problem+json');
  });

  it('describes itself: every route answers as the document says', async () => {
    await startReadyKeystone();
    const { body } = await requestPath('/api/v1/openapi.json');
    const paths = Object.keys(body['paths'] as object);
    expect(paths).toContain('/api/v1/resources/{kind}/{namespace}/{name}/why');
    for (const path of paths.filter(
      (each) => !each.endsWith('/stream') && !each.endsWith('/whatif') && !each.includes('{hash}'),
    )) {
      const concretePath = path
        .replace('{kind}', 'Keystone')
        .replace('{namespace}', 'default')
        .replace('{name}', 'keystone')
        .replace('{format}', 'json');
      const response = await requestPath(concretePath);
      expect(response.status, path).toBe(200);
      const route = apiRoutes.find((each) => `/api/v1${each.path}` === path);
      // What the document does not tell is dropped here, and missed.
      if (route?.responseSchema instanceof z.ZodType)
        expect(route.responseSchema.parse(response.body), path).toEqual(response.body);
    }
  });

  it('does not name to anybody who waits for a resource, if they may not see them', async () => {
    await cloud.apply('MariaDB', 'mariadb', { storage: { size: '1Gi', storageClassName: 'nothing' } });
    await cloud.apply('Keystone', 'keystone');
    await cloud.clock.advance(10_000);
    const blocks = async () => (await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).body['blocks'];
    expect(await blocks()).toEqual([{ kind: 'Keystone', name: 'keystone' }]);
    authenticate = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'Keystone' });
    expect(await blocks()).toEqual([]);
  });

  it('shows nobody what they may not see, and says that it is not there', async () => {
    await startReadyKeystone();
    authenticate = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'MariaDB' });
    expect((await requestPath('/api/v1/resources')).body['metadata']).toMatchObject({ total: 2 });
    expect((await requestPath('/api/v1/statemachines/MariaDB')).body['counts']).toMatchObject({ Ready: 0 });
    expect((await requestPath('/api/v1/resources/MariaDB/default/mariadb')).status).toBe(404);
    expect((await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).status).toBe(404);
    for (const page of ['/', '/resources', '/dependencies'])
      expect((await requestPath(page)).text, page).not.toContain('MariaDB/mariadb"');
  });
});

describe('the pages', () => {
  it.each([
    '/',
    '/statemachines',
    '/statemachines/Keystone',
    '/resources',
    '/dependencies',
    '/help',
    keystone,
    `${keystone}?seq=1`,
    `${keystone}/whatif`,
  ])('%s says what it has to say without a script', async (path) => {
    await startReadyKeystone();
    const { status, text, headers } = await requestPath(path);
    expect(status).toBe(200);
    expect(headers.get('content-security-policy')).toContain("default-src 'none'");
    expect(text).not.toMatch(/ style="| onclick=|<script>/);
    expect(text).toContain('<h1>');
  });

  it('shows text that wants to be markup as text', async () => {
    const xssPayload = '<img src=x onerror=alert(1)>';
    await cloud.apply('Keystone', 'keystone', {}, { annotations: { note: xssPayload } });
    await cloud.admin.mergePatch(
      cloud.typeOf('Keystone'),
      { namespace: 'default', name: 'keystone' },
      {
        status: {
          waitingFor: xssPayload,
          conditions: [
            {
              type: 'Ready',
              status: 'False',
              reason: 'X',
              message: xssPayload,
              lastTransitionTime: '2026-01-01T00:00:00Z',
            },
          ],
        },
      },
      { subresource: 'status' },
    );
    for (const path of [
      '/',
      '/resources',
      keystone,
      `/resources?q=${encodeURIComponent(xssPayload)}`,
      `${keystone}/whatif?spec=${encodeURIComponent(xssPayload)}`,
    ]) {
      expect((await requestPath(path)).text, path).not.toContain('<img');
    }
  });

  it('says what would happen in the form as well, and what is wrong with a question', async () => {
    await startReadyKeystone();
    const previewPage = async (spec: string) =>
      (await requestPath(`${keystone}/whatif?spec=${encodeURIComponent(spec)}`)).text;
    expect(await previewPage('image: quay.io/openstack.kolla/keystone:new')).toContain('Job/keystone-db-sync');
    expect(await previewPage('replicas: -1')).toContain('spec.replicas');
    expect(await previewPage(': : :')).toContain('failed');
    expect(pageMessageText(await previewPage('just words'), 'failed')).not.toBe('');
    expect(await previewPage('imag: x')).toContain('spec: Unrecognized key');
  });

  it('keeps the question that could not be answered, and names the fields and the image that there are', async () => {
    await startReadyKeystone();
    const { text } = await requestPath(`${keystone}/whatif?spec=${encodeURIComponent('# try\nimag: x')}`);
    expect(text).toContain('# try\nimag: x</textarea>');
    expect(text).toMatch(/<code>[^<]*keystone:2026\.1[^<]*<\/code>/);
    expect(text).toMatch(/<span class="mono">image<\/span><\/td>\s*<td [^>]*>\s*\w/);
  });

  it.each([
    ['image: quay.io/openstack.kolla/keystone:new', 'Ready DBCreated DBSynced Deployed Bootstrapped Ready'],
    ['release: "2025.2"', 'Ready DBSynced Deployed Bootstrapped Ready'],
    ['deletionPolicy: Delete', 'Ready'],
  ])('says of %s which way it would go', async (spec, states) => {
    await startReadyKeystone();
    const { text } = await requestPath(`${keystone}/whatif?spec=${encodeURIComponent(spec)}`);
    expect(pageMessageText(text, 'active').match(/\b(Ready|DBCreated|DBSynced|Deployed|Bootstrapped)\b/g)).toEqual(
      states.split(' '),
    );
  });

  it('says what a resource that would stay where it is still waits for', async () => {
    await cloud.start();
    await cloud.apply('Keystone', 'keystone');
    await cloud.clock.advance(30_000);
    const { text } = await requestPath(
      `${keystone}/whatif?spec=${encodeURIComponent('image: quay.io/openstack.kolla/keystone:new')}`,
    );
    expect(pageMessageText(text, 'active')).toMatch(mentions('SecretsReady', 'MariaDB/mariadb'));
  });

  it('lets the diagram be saved from above it, under the name of the resource; not where it shows the past', async () => {
    await startReadyKeystone();
    const now = (await requestPath(keystone)).text;
    expect(now).toContain(`href="/api/v1${keystone}/graph.mmd" download="Keystone-keystone.mmd"`);
    expect(now.indexOf(' download=')).toBeLessThan(now.indexOf('class="diagram"'));
    expect((await requestPath(`${keystone}?seq=1`)).text).not.toContain(' download=');
  });

  it('the overview tells all of the last hour, and of what is older a few, saying that there is more', async () => {
    await startReadyKeystone();
    for (let round = 0; round < 4; round += 1) {
      for (const paused of ['true', null]) {
        const annotations = { 'openstack.k8s.io/paused': paused };
        const ref = { namespace: 'default', name: 'memcached' };
        await cloud.admin.mergePatch(cloud.typeOf('Memcached'), ref, { metadata: { annotations } });
        await cloud.clock.advance(10_000);
      }
    }
    const countActivityEntries = async () => [...(await requestPath('/')).text.matchAll(/<li /g)].length;
    expect(await countActivityEntries()).toBeGreaterThan(20);
    expect((await requestPath('/')).text).not.toContain('kubectl openstack history -A');
    await cloud.clock.advance(7_200_000);
    expect(await countActivityEntries()).toBe(20);
    expect((await requestPath('/')).text).toMatch(/\d+[^<]*<code>kubectl openstack history -A</);
  });

  it('says what is not there', async () => {
    const { status, text } = await requestPath('/resources/Keystone/default/absent');
    expect([status, text.includes('default/absent')]).toEqual([404, true]);
    expect((await requestPath('/statemachines/cinder')).status).toBe(404);
    expect((await requestPath('/elsewhere')).status).toBe(404);
  });
});
