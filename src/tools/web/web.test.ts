// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createActor, createMachine, transition, type Snapshot } from 'xstate';
import * as z from 'zod';
import {
  keystoneStack,
  createReadyCluster,
  createTestCluster,
  type TestCluster,
} from '../../../test/support/test-cluster.ts';
import { mentions } from '../../../test/support/messages.ts';
import {
  startTestWebServer,
  pageMessageText,
  conditionalGetStatus,
  type TestWebServer,
} from '../../../test/support/web-server.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { createStepStatus, deletionNotStarted } from '../../machines/engine/machine/machine-input.ts';
import { getCompiledMachine } from '../../machines/engine/machine/next-state.ts';
import { ApiError } from '../../kube/errors.ts';
import { kinds } from '../../machines/index.ts';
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
const runKeystoneFor = (ms: number) => cloud.apply('Keystone', 'keystone').then(() => cloud.clock.advance(ms));

async function startReadyKeystone(): Promise<void> {
  await pages.close();
  await startWebUi(await createReadyCluster(keystoneStack));
  await cloud.clock.advance(0);
}

const keystone = '/resources/Keystone/default/keystone';

describe('the HTTP API', () => {
  it('lists the state machines with resource counts per state', async () => {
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

  it('serves a definition as immutable under its hash and returns 404 for other hashes', async () => {
    const { body } = await requestPath('/api/v1/statemachines/keystone');
    const { status, headers } = await requestPath(`/api/v1/statemachines/keystone/definitions/${body['hash']}`);
    expect([status, headers.get('cache-control')]).toEqual([200, 'public, max-age=31536000, immutable']);
    expect((await requestPath('/api/v1/statemachines/keystone/definitions/000')).status).toBe(404);
  });

  it('serves a configuration and a snapshot that XState can restore and continue from', async () => {
    await startReadyKeystone();
    const kind = kinds.find(({ type }) => type.kind === 'Keystone')!;
    const machine = createMachine((await requestPath('/api/v1/statemachines/keystone/config')).body);
    const snapshot = (await requestPath(`/api/v1${keystone}`)).body['snapshot'] as Snapshot<unknown>;
    const restored = createActor(machine, { snapshot }).start().getSnapshot();
    expect(restored).toMatchObject({ status: 'active', value: { Provisioning: { Ready: 'idle' } } });

    const steps = Object.fromEntries(
      kind.stepNames.map((step) => [step, createStepStatus(step === 'Deployed' ? 'lost' : 'done')]),
    );
    const input = { lifecycle: 'live', steps, deletion: deletionNotStarted };
    const runnable = machine.provide(getCompiledMachine(kind).implementations as never);
    const [next] = transition(runnable, runnable.resolveState(restored), { type: 'OBSERVED', input });
    expect(next.value).toMatchObject({ Provisioning: { DBSynced: 'idle' } });
  });

  it('paginates resources and returns 304 if nothing changed', async () => {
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

  it('explains a blocked resource with its status message and the values that the guards read', async () => {
    await runKeystoneFor(5_000);
    const { body } = await requestPath(`/api/v1${keystone}/why`);
    expect(body).toMatchObject({
      message: (cloud.cr('Keystone', 'keystone')!['status'] as { waitingFor: string }).waitingFor,
      state: 'SecretsReady',
      blockedBy: [{ kind: 'MariaDB', name: 'mariadb' }],
    });
    const transitions = body['transitions'] as { direction: string }[];
    expect(transitions.filter(({ direction }) => direction === 'forward')).toMatchObject([
      {
        to: 'DBCreated',
        satisfied: false,
        guard: { path: 'DBCreated.progress', value: 'blocked', expected: 'done', object: 'MariaDB/mariadb' },
      },
    ]);
    await cloud.apply('MariaDB', 'mariadb', { storage: { size: '1Gi', storageClassName: 'nothing' } });
    await cloud.clock.advance(10_000);
    const blocks = (await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).body['blocks'];
    expect(blocks).toEqual([{ kind: 'Keystone', name: 'keystone' }]);
  });

  it('returns the history, children and diagrams of a resource', async () => {
    await startReadyKeystone();
    const { body } = await requestPath(`/api/v1${keystone}/history`);
    expect((body['items'] as { transitions: { to: string }[] }[])[0]?.transitions.map(({ to }) => to)).toEqual([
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

  it('returns the Events of a resource and its owned objects unredacted, and truncates long messages', async () => {
    await startReadyKeystone();
    const password = cloud.readSecret('keystone-admin-password', 'password');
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
        reportingController: 'other-controller',
        reportingInstance: 'one',
        action: 'Tell',
        reason: 'Spoke',
        type: 'Warning',
        note,
        regarding: { apiVersion, kind, namespace: 'default', name, uid },
      } as unknown as KubeObject);
    };
    const [api] = cloud.world.api.list(Builtin.Deployment, { labelSelector: 'app.kubernetes.io/name=keystone' }).items;
    // Put the password in an Event to check that Event messages are not redacted. Redaction would let a user who can
    // create Events confirm a guessed password.
    createEvent(cloud.cr('Keystone', 'keystone')!, 2, `is it ${password}`);
    createEvent(api!, 1, 'on and on '.repeat(1000));
    const { body } = await requestPath('/api/v1/resources/Keystone/default/keystone/events');
    const items = body['items'] as Record<string, unknown>[];
    expect(items[0]).toMatchObject({
      type: 'Warning',
      reason: 'Spoke',
      object: 'Keystone/keystone',
      source: 'other-controller',
    });
    expect(items[0]?.['message']).toBe(`is it ${password}`);
    expect(items[1]).toMatchObject({
      object: 'Deployment/keystone-api',
      message: 'on and on '.repeat(103).slice(0, 1024),
    });
    const { text } = await requestPath('/resources/Keystone/default/keystone/events');
    expect(text).toContain('on and on');
  });

  it('previews an image change without writing to the cluster', async () => {
    await startReadyKeystone();
    const before = cloud.world.api.store.version;
    const previewRequest = {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec: { image: 'quay.io/openstack.kolla/keystone:new' } }),
    };
    const { status, body } = await requestPath(`/api/v1${keystone}/whatif`, previewRequest);
    expect(status).toBe(200);
    expect(body).toMatchObject({
      result: 'Change',
      jobs: [{ object: 'Job/keystone-image-check' }, { object: 'Job/keystone-db-sync' }],
      workloads: [{ action: 'restart', object: 'Deployment/keystone-api' }],
    });
    expect(cloud.world.api.store.version).toBe(before);
  });

  it('previews the object that a mutating webhook returns', async () => {
    await pages.close();
    cloud = await createReadyCluster(keystoneStack);
    pages = await startTestWebServer(cloud, (await cloud.start()).view, authenticate, (type, ref) =>
      cloud.admin.mergePatch(type, ref, { spec: { replicas: 2 } }, { dryRun: true }),
    );
    await cloud.clock.advance(0);
    const { body } = await requestPath(`/api/v1${keystone}/whatif`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec: { replicas: 3 } }),
    });
    expect(body['changes']).toMatchObject([{ fields: [{ path: 'spec.replicas', after: 2 }] }]);
  });

  it.each([
    {
      description: 'a different database',
      target: ['Keystone', 'keystone'],
      spec: { mariadbRef: 'another' },
      field: 'mariadbRef',
    },
    {
      description: 'a smaller volume',
      target: ['MariaDB', 'mariadb'],
      spec: { storage: { size: '1Gi' } },
      field: 'storage.size',
    },
  ])(
    'rejects a preview that the API server would reject: $description',
    async ({ target: [kind, name], spec, field }) => {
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
    },
  );

  it.each([
    ['an unknown field', { fact: {} }, 400, 'fact'],
    ['an invalid spec', { spec: { replicas: -1 } }, 422, 'spec.replicas'],
  ])('responds to a preview request with %s', async (_, previewRequest, status, expectedText) => {
    await startReadyKeystone();
    const response = await requestPath(`/api/v1${keystone}/whatif`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(previewRequest),
    });
    expect(response.status).toBe(status);
    expect(response.text).toContain(expectedText);
    expect(response.headers.get('content-type')).toContain('application/problem+json');
  });

  it.each([
    ['/api/v1/nothing', 404, '/api/v1/openapi.json'],
    ['/api/v1/statemachines/kettle', 404, 'MariaDB, RabbitMQ, Memcached'],
    ['/api/v1/resources?limit=0', 400, 'limit'],
    ['/api/v1/resources?nonsense=1', 400, 'nonsense'],
    ['/api/v1/resources/Keystone/default/absent', 404, 'default/absent'],
  ])('returns problem details for %s', async (path, status, expectedText) => {
    const response = await requestPath(path);
    expect(response).toMatchObject({
      status,
      body: { status, detail: expect.stringContaining(expectedText) as string },
    });
    expect(response.headers.get('content-type')).toContain('application/problem+json');
  });

  it('returns responses that match the OpenAPI document', async () => {
    await startReadyKeystone();
    const { body } = await requestPath('/api/v1/openapi.json');
    const paths = Object.keys(body['paths'] as object);
    expect(paths).toContain('/api/v1/resources/{kind}/{namespace}/{name}/why');
    for (const path of paths.filter(
      (each) => !each.endsWith('/stream') && !/\/(whatif|plans)\b/.test(each) && !each.includes('{hash}'),
    )) {
      const concretePath = path
        .replace('{kind}', 'Keystone')
        .replace('{namespace}', 'default')
        .replace('{name}', 'keystone')
        .replace('{format}', 'json');
      const response = await requestPath(concretePath);
      expect(response.status, path).toBe(200);
      const route = apiRoutes.find((each) => `/api/v1${each.path}` === path);
      // Check that the response has only documented fields. The schema strips undocumented fields, so parsing must not
      // change the body.
      if (route?.responseSchema instanceof z.ZodType)
        expect(route.responseSchema.parse(response.body), path).toEqual(response.body);
    }
  });

  it('omits blocked resources that the user may not see', async () => {
    await cloud.apply('MariaDB', 'mariadb', { storage: { size: '1Gi', storageClassName: 'nothing' } });
    await runKeystoneFor(10_000);
    const blocks = async () => (await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).body['blocks'];
    expect(await blocks()).toEqual([{ kind: 'Keystone', name: 'keystone' }]);
    authenticate = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'Keystone' });
    expect(await blocks()).toEqual([]);
  });

  it('omits forbidden resources from lists and returns 404 for them', async () => {
    await startReadyKeystone();
    authenticate = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'MariaDB' });
    expect((await requestPath('/api/v1/resources')).body['metadata']).toMatchObject({ total: 2 });
    expect((await requestPath('/api/v1/statemachines/MariaDB')).body['counts']).toMatchObject({ Ready: 0 });
    expect((await requestPath('/api/v1/resources/MariaDB/default/mariadb')).status).toBe(404);
    expect((await requestPath('/api/v1/resources/MariaDB/default/mariadb/why')).status).toBe(404);
    for (const page of ['/', '/resources', '/dependencies', '/activity'])
      expect((await requestPath(page)).text, page).not.toContain('/resources/MariaDB/');
  });
});

describe('the web UI', () => {
  it.each([
    '/',
    '/statemachines',
    '/statemachines/Keystone',
    '/resources',
    '/dependencies',
    '/activity',
    '/backups',
    '/help',
    keystone,
    `${keystone}?at=2100-01-01T00:00:00Z`,
    ...['summary', 'timeline', 'resources', 'logs', 'events', 'yaml', 'whatif'].map((tab) => `${keystone}/${tab}`),
  ])('renders %s without inline scripts or styles', async (path) => {
    await startReadyKeystone();
    const { status, text, headers } = await requestPath(path);
    expect(status).toBe(200);
    expect(headers.get('content-security-policy')).toContain("default-src 'none'");
    expect(text).not.toMatch(/ style="| onclick=|<script>/);
    expect(text).toContain('<h1>');
  });

  it('escapes the characters that control a terminal in JSON', async () => {
    await cloud.apply('Keystone', 'keystone');
    const { apiVersion, kind, metadata } = cloud.cr('Keystone', 'keystone')!;
    cloud.world.api.create(Builtin.Event, {
      apiVersion: 'events.k8s.io/v1',
      kind: 'Event',
      metadata: { namespace: 'default', name: 'note' },
      eventTime: '2026-01-01T00:00:00.000000Z',
      reportingController: 'other-controller',
      reportingInstance: 'one',
      action: 'Tell',
      reason: 'Spoke',
      type: 'Warning',
      note: 'a\u009bb\u202ec',
      regarding: { apiVersion, kind, namespace: 'default', name: 'keystone', uid: metadata.uid },
    });
    const { text } = await requestPath('/api/v1/resources/Keystone/default/keystone/events');
    expect(text).toContain(String.raw`"a\u009bb\u202ec"`);
  });

  it('escapes markup in status messages and query parameters', async () => {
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
      `${keystone}/summary`,
      `${keystone}/yaml`,
      `/?namespace=${encodeURIComponent(xssPayload)}`,
      `/activity?q=${encodeURIComponent(xssPayload)}`,
      `/resources?q=${encodeURIComponent(xssPayload)}`,
      `${keystone}/whatif?spec=${encodeURIComponent(xssPayload)}`,
    ]) {
      expect((await requestPath(path)).text, path).not.toContain('<img');
    }
  });

  it('shows the preview result or the input error in the preview form', async () => {
    await startReadyKeystone();
    const previewPage = async (spec: string) =>
      (await requestPath(`${keystone}/whatif?spec=${encodeURIComponent(spec)}`)).text;
    expect(await previewPage('image: quay.io/openstack.kolla/keystone:new')).toContain('Job/keystone-db-sync');
    expect(await previewPage('replicas: -1')).toContain('spec.replicas');
    expect(await previewPage(': : :')).toContain('failed');
    expect(pageMessageText(await previewPage('just words'), 'failed')).not.toBe('');
    expect(await previewPage('imag: x')).toContain('spec.imag');
  });

  it('keeps invalid input in the preview form and lists the spec fields and the current image', async () => {
    await startReadyKeystone();
    const { text } = await requestPath(`${keystone}/whatif?spec=${encodeURIComponent('# try\nimag: x')}`);
    expect(text).toContain('# try\nimag: x</textarea>');
    expect(text).toMatch(/<code>[^<]*keystone:2026\.1[^<]*<\/code>/);
    expect(text).toMatch(/<span class="mono">image<\/span><\/td>\s*<td [^>]*>\s*\w/);
  });

  it.each([
    [
      'image: quay.io/openstack.kolla/keystone:new',
      ['Upgrade.MigratingSchema', 'Upgrade.UpgradingAPI', 'Ready', 'Progressing'],
    ],
    ['release: "2025.2"', ['Upgrade.RollingBackAPI', 'Ready', 'Progressing']],
    ['deletionPolicy: Delete', []],
  ])('draws the predicted states for %s', async (spec, states) => {
    await startReadyKeystone();
    const { text } = await requestPath(`${keystone}/whatif?spec=${encodeURIComponent(spec)}`);
    expect(Array.from(text.matchAll(/class="state active" data-state="([^"]+)"/g), ([, id]) => id)).toEqual(states);
  });

  it('previews what still blocks a resource whose state would not change', async () => {
    await cloud.start();
    await runKeystoneFor(30_000);
    const { text } = await requestPath(
      `${keystone}/whatif?spec=${encodeURIComponent('image: quay.io/openstack.kolla/keystone:new')}`,
    );
    expect(text).toMatch(/<li>Keystone\/keystone \(\w+\): [^<]*MariaDB\/mariadb/);
  });

  it('shows download links named after the resource above the diagram, except for a past state', async () => {
    await startReadyKeystone();
    const now = (await requestPath(keystone)).text;
    expect(now).toContain(`href="/api/v1${keystone}/graph.mmd" download="Keystone-keystone.mmd"`);
    expect(now.indexOf(' download=')).toBeLessThan(now.indexOf('class="diagram"'));
    expect((await requestPath(`${keystone}?at=2100-01-01T00:00:00Z`)).text).not.toContain(' download=');
  });

  it('shows the latest activity on the overview, and filters all activity on its own page', async () => {
    await startReadyKeystone();
    for (let round = 0; round < 8; round += 1) {
      for (const paused of ['true', null]) {
        const annotations = { 'openstack.k8s.io/paused': paused };
        const ref = { namespace: 'default', name: 'memcached' };
        await cloud.admin.mergePatch(cloud.typeOf('Memcached'), ref, { metadata: { annotations } });
        await cloud.clock.advance(10_000);
      }
    }
    const countEntries = async (path: string) => (await requestPath(path)).text.split('data-head="Run"').length - 1;
    expect(await countEntries('/')).toBe(10);
    expect(await countEntries('/activity?hours=1')).toBe(11);
    expect(await countEntries('/activity?q=memcached+paused')).toBe(8);
    expect(await countEntries('/activity?q=keystone+paused')).toBe(0);
    expect(await countEntries('/activity?type=outages')).toBe(0);
    cloud.world.faults.inject('pod-crash:keystone-api');
    await cloud.clock.advance(7_200_000);
    // The outage started two hours ago, but it is still going on.
    expect(await countEntries('/activity?hours=1')).toBe(1);
    expect(await countEntries('/activity?type=outages')).toBe(1);
  });

  it('limits the overview, the lists and the namespace filter to the selected or permitted namespaces', async () => {
    await cloud.apply('Memcached', 'here');
    await cloud.apply('Keystone', 'there', {}, { namespace: 'operator' });
    await cloud.clock.advance(10_000);
    for (const path of ['/', '/resources', '/activity', '/dependencies']) {
      const { text } = await requestPath(`${path}?namespace=operator`);
      expect(text, path).toContain('/resources/Keystone/operator/there');
      expect(text, path).not.toContain('/resources/Memcached/default/here');
      expect(text, path).toContain('href="/activity?namespace=operator"');
      expect(text, path).toContain('<option value="default"');
    }
    authenticate = () =>
      Promise.resolve({ ...allowAllAuthorizer, canView: (_, namespace) => namespace === 'operator' });
    expect((await requestPath('/')).text).not.toContain('<option value="default"');
  });

  it('sorts the resource list by a column in both directions', async () => {
    await startReadyKeystone();
    const kindsIn = async (query: string) =>
      Array.from((await requestPath(`/resources?${query}`)).text.matchAll(/data-key="(\w+)/g), ([, kind]) => kind);
    expect(await kindsIn('sort=Resource')).toEqual(['Keystone', 'MariaDB', 'Memcached']);
    expect(await kindsIn('sort=Resource&order=desc')).toEqual(['Memcached', 'MariaDB', 'Keystone']);
    expect((await requestPath('/resources?sort=Color')).status).toBe(400);
  });

  it('shows the stored status of a resource while requests to the API server fail', async () => {
    await pages.close();
    cloud = await createReadyCluster(keystoneStack);
    const { view } = await cloud.start();
    const evaluate = () => Promise.reject(new ApiError('TooManyRequests', 'rate limit'));
    pages = await startTestWebServer(cloud, { ...view, evaluate }, loopbackAuthenticator);
    const { status, text } = await requestPath(keystone);
    expect(status).toBe(200);
    expect(text).toMatch(mentions('The resource is Ready', 'TooManyRequests'));
  });

  it('distinguishes caches that are still loading from an empty cluster', async () => {
    await cloud.clock.advance(0);
    expect((await requestPath('/')).text).toContain('kubectl apply');
    await pages.close();
    cloud = await createTestCluster();
    const { view } = await cloud.start();
    pages = await startTestWebServer(cloud, { ...view, isSynced: () => false }, loopbackAuthenticator);
    const { text, headers } = await requestPath('/');
    expect([text.includes('kubectl apply'), headers.get('refresh')]).toEqual([false, '2']);
  });

  it('has no workbench unless the sandbox adds it', async () => {
    expect((await requestPath('/')).text).not.toContain('workbench');
    expect((await requestPath('/workbench')).status).toBe(404);
    const init = { method: 'POST', headers: { Origin: pages.url } };
    expect((await requestPath('/workbench/apply', init)).status).toBe(404);
  });

  it('returns 404 for an unknown resource, kind or page', async () => {
    const { status, text } = await requestPath('/resources/Keystone/default/absent');
    expect([status, text.includes('default/absent')]).toEqual([404, true]);
    expect((await requestPath('/statemachines/kettle')).status).toBe(404);
    expect((await requestPath('/elsewhere')).status).toBe(404);
    await runKeystoneFor(1_000);
    expect((await requestPath(`${keystone}/topology`)).text).toContain('Valid tabs: machine,');
  });
});
