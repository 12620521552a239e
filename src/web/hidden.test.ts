import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isReady, testCloud, type TestCloud } from '../../test/support/cloud.ts';
import { mentions } from '../../test/support/messages.ts';
import { openPages, sentenceIn, type Pages } from '../../test/support/pages.ts';
import { ApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import { dryRunBy, everything, type Reader } from './access/access.ts';

let cloud: TestCloud;
let pages: Pages;
let reader: Reader;
let mayPatch: boolean;

/** Somebody who may list our resources, and of all else these kinds. */
const viewer = (...kinds: string[]): Reader => ({
  ...everything,
  lists: ({ kind }) => Promise.resolve(kinds.includes(kind)),
});
const keystone = '/resources/Keystone/default/keystone';

beforeEach(async () => {
  cloud = await testCloud();
  const { view } = await cloud.start();
  reader = everything;
  const may = dryRunBy(cloud.admin);
  mayPatch = true;
  pages = await openPages(
    cloud,
    view,
    () => Promise.resolve(reader),
    (...asked) =>
      mayPatch ? may(...asked) : Promise.reject(new ApiError('Forbidden', 'reader cannot patch keystones')),
  );
  await secret('mine', 'one');
  for (const kind of ['MariaDB', 'Memcached']) await cloud.apply(kind, kind.toLowerCase());
  await cloud.apply('Keystone', 'keystone', { database: { secretName: 'mine' } });
  await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
});
afterEach(() => pages.close());

const secret = (name: string, password: string): Promise<unknown> =>
  cloud.admin.create(Builtin.Secret, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: 'default', name },
    data: { password: Buffer.from(password).toString('base64') },
  });

const textOf = async (path: string): Promise<string> =>
  (await pages.ask(path)).text.replaceAll(/<[^>]*>/g, ' ').replaceAll(/\s+/g, ' ');

/** Returns the error that a page reports, or an empty string. */
const errorOn = async (path: string): Promise<string> => sentenceIn((await pages.ask(path)).text, 'failed');

describe('who may list Keystones, and not what belongs to them', () => {
  it('is told of the kinds that they may list, and which are left out', async () => {
    reader = viewer('Deployment', 'Service');
    const { body } = await pages.ask(`/api/v1${keystone}/children`);
    expect(new Set((body['items'] as { kind: string }[]).map(({ kind }) => kind))).toEqual(
      new Set(['Deployment', 'Service']),
    );
    expect(body['hidden']).toEqual(['Job', 'Pod', 'Secret']);
    const page = await textOf(keystone);
    expect(page).toContain('Job, Pod, Secret');
    // The status is theirs to read, and names what it speaks of.
    const told = JSON.stringify(cloud.cr('Keystone', 'keystone'));
    const named = page.match(/\b(Pod|Job|Secret)\/[a-z0-9-]+/g) ?? [];
    expect(named.filter((object) => !told.includes(object))).toEqual([]);
  });

  it('reads no Event, and the page says why', async () => {
    reader = viewer('Pod');
    expect((await pages.ask(`/api/v1${keystone}/events`)).body).toEqual({ items: [], hidden: ['Event'] });
    expect(await errorOn(`${keystone}/events`)).toMatch(mentions('Events', 'default'));
    reader = viewer('Event');
    expect((await pages.ask(`/api/v1${keystone}/events`)).body['items']).not.toEqual([]);
  });

  it('is told what another spec would do, but by no question anything about a Secret', async () => {
    await secret('same', 'one');
    await secret('other', 'two');
    const ask = async (secretName: string) =>
      pages.ask(`/api/v1${keystone}/whatif`, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify({ spec: { replicas: 2, database: { secretName } } }),
      });
    reader = viewer('Pod', 'Event');
    const answers = await Promise.all(['same', 'other', 'absent'].map(ask));
    expect(new Set(answers.map(({ text }) => text)).size).toBe(1);
    expect(answers[0]).toMatchObject({ status: 422 });
    expect(answers[0]?.body['detail']).toMatch(mentions('Secret', 'default'));
    expect((await ask('mine')).status).toBe(200);
    reader = viewer('Secret');
    expect((await ask('other')).status).toBe(200);
  });

  it('is told of no spec that they may not write what it would do', async () => {
    mayPatch = false;
    const path = `${keystone}/whatif?spec=${encodeURIComponent('replicas: 2')}`;
    expect(await errorOn(path)).toContain('reader cannot patch keystones');
    expect((await pages.ask(path)).text).not.toContain('class="message active"');
  });

  it('learns by no question how a resource does that they may not see', async () => {
    reader = { ...viewer('Secret'), sees: (kind) => kind === 'Keystone' };
    const asked = `${keystone}/whatif?spec=${encodeURIComponent('memcachedRef: another')}`;
    expect(await errorOn(asked)).toMatch(mentions('Memcached', 'default'));
  });
});

describe('a question in YAML', () => {
  it.each([
    ['a value that stands for itself', 'extraConfig: &a [*a]'],
    ['many aliases', `nodeSelector: &a { a: b }\ntolerations: [${'*a, '.repeat(20)}]`],
    ['an alias of nothing', 'nodeSelector: *a'],
  ])('is answered by a word about aliases where it has %s', async (_, text) => {
    const path = `${keystone}/whatif?spec=${encodeURIComponent(text)}`;
    expect((await pages.ask(path)).status).toBe(200);
    expect(await errorOn(path)).toContain('*name');
  });

  it('is read only for who may see the resource, and where it is no longer than a few fields take', async () => {
    const path = `${keystone}/whatif?spec=${encodeURIComponent(`image: ${'a'.repeat(3000)}`)}`;
    expect(await errorOn(path)).toMatch(mentions(2048));
    reader = { ...everything, sees: () => false };
    const unread = await pages.ask(`${keystone}/whatif?spec=${encodeURIComponent('a: [')}`);
    expect([unread.status, unread.text]).toEqual([404, expect.stringContaining('default/keystone')]);
  });

  it('writes no warning of the parser to the log', async () => {
    const warnings: Error[] = [];
    const note = (warning: Error): void => void warnings.push(warning);
    process.on('warning', note);
    await pages.ask(`${keystone}/whatif?spec=${encodeURIComponent('? [a, b]\n: !unknown 1')}`);
    await new Promise((done) => process.nextTick(done));
    process.off('warning', note);
    expect(warnings).toEqual([]);
  });
});
