// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createReadyCluster, type TestCluster } from '../../../test/support/test-cluster.ts';
import { mentions } from '../../../test/support/messages.ts';
import { startTestWebServer, pageMessageText, type TestWebServer } from '../../../test/support/web-server.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { createDryRunPatch, allowAllAuthorizer, type Authorizer } from './access/access.ts';

let cloud: TestCluster;
let pages: TestWebServer;
let authorizer: Authorizer;
let canPatch: boolean;

/** Returns an authorizer that may list all custom resources, but only the given built-in kinds. */
const viewer = (...kinds: string[]): Authorizer => ({
  ...allowAllAuthorizer,
  canList: ({ kind }) => Promise.resolve(kinds.includes(kind)),
});
const keystone = '/resources/Keystone/default/keystone';

beforeEach(async () => {
  cloud = await createReadyCluster(
    [
      ['MariaDB', 'mariadb'],
      ['Memcached', 'memcached'],
      ['Keystone', 'keystone', { database: { secretName: 'mine' } }],
    ],
    { secrets: [buildSecret('mine', 'one')] },
  );
  const { view } = await cloud.start();
  authorizer = allowAllAuthorizer;
  const adminDryRun = createDryRunPatch(cloud.admin);
  canPatch = true;
  pages = await startTestWebServer(
    cloud,
    view,
    () => Promise.resolve(authorizer),
    (...args) =>
      canPatch ? adminDryRun(...args) : Promise.reject(new ApiError('Forbidden', 'reader cannot patch keystones')),
  );
  await cloud.clock.advance(0);
});
afterEach(() => pages.close());

const createSecret = (name: string, password: string): Promise<unknown> =>
  cloud.admin.create(Builtin.Secret, buildSecret(name, password));

const buildSecret = (name: string, password: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace: 'default', name },
  data: { password: Buffer.from(password).toString('base64') },
});

const textOf = async (path: string): Promise<string> =>
  (await pages.request(path)).text.replaceAll(/<[^>]*>/g, ' ').replaceAll(/\s+/g, ' ');

/** Fetches a page and returns the error message that it shows, or an empty string if there is none. */
const errorOn = async (path: string): Promise<string> => pageMessageText((await pages.request(path)).text, 'failed');

describe('a user with permission to list Keystones but not all of their owned objects', () => {
  it('sees the permitted kinds and the names of the hidden kinds', async () => {
    authorizer = viewer('Deployment', 'Service');
    const { body } = await pages.request(`/api/v1${keystone}/children`);
    expect(new Set((body['items'] as { kind: string }[]).map(({ kind }) => kind))).toEqual(
      new Set(['Deployment', 'Service']),
    );
    expect(body['hidden']).toEqual(['Job', 'NetworkPolicy', 'Pod', 'Secret']);
    const page = await textOf(`${keystone}/resources`);
    expect(page).toContain('Job, NetworkPolicy, Pod, Secret');
    // The user may read the Keystone resource. Check that the page names only the Pods, Jobs and Secrets that this
    // resource also names.
    const resourceJson = JSON.stringify(cloud.cr('Keystone', 'keystone'));
    const tabs = await Promise.all(
      ['machine', 'summary', 'timeline', 'resources', 'yaml'].map((tab) => textOf(`${keystone}/${tab}`)),
    );
    expect(page).toContain('keystone-api Deployment');
    expect(page).not.toMatch(/keystone\S* (Pod|Job|Secret) /);
    const mentionedObjects = tabs.join().match(/\b(Pod|Job|Secret)\/[a-z0-9-]+/g) ?? [];
    expect(mentionedObjects.filter((object) => !resourceJson.includes(object))).toEqual([]);
  });

  it('sees each Pod below its workload, and the logs of only these Pods', async () => {
    authorizer = viewer('Deployment', 'Pod');
    expect(await textOf(`${keystone}/resources`)).toMatch(
      / Deployment (?:(?! Pod ).)* keystone-api-\S+ Pod .*? ready \S+ 0 Logs/,
    );
    expect((await pages.request(`${keystone}/resources`)).text).toContain('data-depth="1">keystone-api-');
    expect(await textOf(`${keystone}/logs`)).toMatch(/;b&\S+;log of keystone-api-\S+ second line/);
    expect(await textOf(`${keystone}/logs?q=SECOND`)).toContain('second line Lines shown: 1.');
    for (const query of ['container=mariadb-0/mariadb', 'run=previous'])
      expect(await textOf(`${keystone}/logs?${query}`)).toContain('no such run');
    authorizer = viewer('Deployment');
    expect(await textOf(`${keystone}/logs`)).toContain('permission to list Pods');
  });

  it('sees an explanation instead of Events without permission to list them', async () => {
    authorizer = viewer('Pod');
    expect((await pages.request(`/api/v1${keystone}/events`)).body).toEqual({ items: [], hidden: ['Event'] });
    expect(await textOf(`${keystone}/events`)).toContain('kubectl auth can-i list events -n default');
    authorizer = viewer('Event');
    expect((await pages.request(`/api/v1${keystone}/events`)).body['items']).not.toEqual([]);
  });

  it('can preview a spec change but cannot use it to learn anything about a Secret', async () => {
    await createSecret('same', 'one');
    await createSecret('other', 'two');
    const previewWithSecret = async (secretName: string) =>
      pages.request(`/api/v1${keystone}/whatif`, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify({ spec: { replicas: 2, database: { secretName } } }),
      });
    authorizer = viewer('Pod', 'Event');
    const responses = await Promise.all(['same', 'other', 'absent'].map(previewWithSecret));
    expect(new Set(responses.map(({ text }) => text)).size).toBe(1);
    expect(responses[0]).toMatchObject({ status: 422 });
    expect(responses[0]?.body['detail']).toMatch(mentions('Secret', 'default'));
    expect((await previewWithSecret('mine')).status).toBe(200);
    authorizer = viewer('Secret');
    expect((await previewWithSecret('other')).status).toBe(200);
  });

  it('sees only the permitted parts of a plan, and its true result', async () => {
    const plan = async (path: string, spec: object) => {
      const init = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ spec }) };
      return pages.request(`/api/v1${path}/whatif`, init);
    };
    const debug = { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] };
    expect((await plan(keystone, debug)).body).toMatchObject({ files: [{ file: 'keystone.conf' }], warnings: [] });
    authorizer = viewer('Deployment');
    expect((await plan(keystone, debug)).body).toMatchObject({
      files: [],
      jobs: [],
      workloads: [{ object: 'Deployment/keystone-api' }],
      warnings: [expect.stringContaining('Secret')],
    });
    authorizer = { ...allowAllAuthorizer, canView: (kind) => kind === 'MariaDB' };
    const { body, text } = await plan('/resources/MariaDB/default/mariadb', { podLabels: { team: 'a' } });
    expect(body).toMatchObject({ result: 'Disruptive', downtime: [{ resource: 'Hidden' }] });
    expect(text).not.toContain('keystone');
  });

  it('cannot preview a change without permission to patch the resource', async () => {
    canPatch = false;
    const path = `${keystone}/whatif?spec=${encodeURIComponent('replicas: 2')}`;
    expect(await errorOn(path)).toContain('reader cannot patch keystones');
    expect((await pages.request(path)).text).not.toContain('class="message active"');
  });

  it('cannot use a preview to learn the status of a hidden resource', async () => {
    authorizer = { ...viewer('Secret'), canView: (kind) => kind === 'Keystone' };
    const path = `${keystone}/whatif?spec=${encodeURIComponent('memcachedRef: another')}`;
    expect(await errorOn(path)).toMatch(mentions('Memcached', 'default'));
  });
});

describe('the YAML tab', () => {
  it('is available only with permission to list the resource', async () => {
    expect(await textOf(`${keystone}/yaml`)).toMatch(/secretName ?: mine/);
    authorizer = { ...allowAllAuthorizer, canView: (kind) => kind !== 'Keystone' };
    const { status, text } = await pages.request(`${keystone}/yaml`);
    expect([status, text.includes('secretName')]).toEqual([404, false]);
  });

  it('contains no Secret data, even with permission to list Secrets', async () => {
    const encoded = cloud.world.api.store
      .list(Builtin.Secret)
      .flatMap((secret) => Object.values(secret['data'] ?? {}) as string[])
      .filter((value) => value.length > 24);
    expect(encoded.length).toBeGreaterThan(3);
    const page = await textOf(`${keystone}/yaml?machine=true`);
    expect(page).toContain('checkpoint');
    expect(encoded.flatMap((value) => [value, atob(value)]).filter((value) => page.includes(value))).toEqual([]);
  });
});

describe('YAML input of a preview', () => {
  it.each([
    ['a self-referencing alias', 'extraConfig: &a [*a]'],
    [
      'aliases that expand too far',
      `a: &a [${'x,'.repeat(50)}]\nb: &b [${'*a,'.repeat(50)}]\nc: [${'*b,'.repeat(50)}]`,
    ],
    ['an undefined alias', 'nodeSelector: *a'],
  ])('is rejected with an error about aliases if it contains %s', async (_, text) => {
    const path = `${keystone}/whatif?spec=${encodeURIComponent(text)}`;
    expect((await pages.request(path)).status).toBe(200);
    expect(await errorOn(path)).toContain('*name');
  });

  it('is parsed only if it is within the length limit and the user may see the resource', async () => {
    const path = `${keystone}/whatif?spec=${encodeURIComponent(`image: ${'a'.repeat(3000)}`)}`;
    expect(await errorOn(path)).toMatch(mentions(2048));
    authorizer = { ...allowAllAuthorizer, canView: () => false };
    const response = await pages.request(`${keystone}/whatif?spec=${encodeURIComponent('a: [')}`);
    expect([response.status, response.text]).toEqual([404, expect.stringContaining('default/keystone')]);
  });

  it('does not cause parser warnings in the log', async () => {
    const warnings: Error[] = [];
    const recordWarning = (warning: Error): void => void warnings.push(warning);
    process.on('warning', recordWarning);
    await pages.request(`${keystone}/whatif?spec=${encodeURIComponent('? [a, b]\n: !unknown 1')}`);
    await new Promise((done) => process.nextTick(done));
    process.off('warning', recordWarning);
    expect(warnings).toEqual([]);
  });
});
