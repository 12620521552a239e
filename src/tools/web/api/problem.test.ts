import { inspect } from 'node:util';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createTestCluster } from '../../../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../../../test/support/web-server.ts';
import type { RequestFailure } from '../../../runtime/server/request-failure.ts';
import { loopbackAuthenticator, type RequestAuthenticator } from '../access/access.ts';

let server: TestWebServer;
let authenticate: RequestAuthenticator;
let earlierFailures: number;
const listFailures = (): readonly RequestFailure[] => server.failures.slice(earlierFailures);

beforeAll(async () => {
  const cloud = await createTestCluster();
  server = await startTestWebServer(cloud, (await cloud.start()).view, (request) => authenticate(request));
  await cloud.apply('Memcached', 'cache');
  await cloud.clock.advance(1_000);
});
beforeEach(() => {
  authenticate = loopbackAuthenticator;
  earlierFailures = server.failures.length;
});
afterAll(() => server.close());

it.each([
  ['/api/v1/resources', 'application/problem+json'],
  ['/resources', 'text/html'],
])('logs an unexpected error of %s once, and does not send it to the client', async (path, type) => {
  authenticate = () => Promise.reject(new TypeError('a bug'));
  const { status, headers, text } = await server.request(path);
  expect([status, headers.get('content-type')?.split(';')[0], text.includes('a bug')]).toEqual([500, type, false]);
  expect(listFailures()).toMatchObject([
    { request: `GET ${path}`, err: { stack: expect.stringMatching(/^TypeError: a bug\n.*problem\.test/) } },
  ]);
});

it.each<[string, () => unknown]>([
  ['the token', () => Promise.reject(new Error('invalid header Bearer hunter2'))],
  ['a property of the error', () => Promise.reject(Object.assign(new Error('failed'), { body: 'swordfish' }))],
  ['the input of a parser', () => JSON.parse('swordfish')],
])('logs neither the query nor %s', async (_, fail) => {
  authenticate = async (request) => {
    await fail();
    return loopbackAuthenticator(request);
  };
  await server.request('/resources?spec=swordfish', { headers: { Authorization: 'Bearer hunter2' } });
  expect(listFailures()).toHaveLength(1);
  expect(inspect(listFailures(), { depth: null })).not.toMatch(/hunter2|swordfish/);
});

it('logs nothing if the client disconnects', async () => {
  const client = new AbortController();
  const canceled = Promise.withResolvers<void>();
  authenticate = async (request) => {
    request.socket.once('close', () => canceled.resolve());
    client.abort();
    await canceled.promise;
    throw client.signal.reason;
  };
  await expect(server.request('/resources', { signal: client.signal })).rejects.toMatchObject({ name: 'AbortError' });
  await canceled.promise;
  authenticate = loopbackAuthenticator;
  expect((await server.request('/api/v1/nothing')).status).toBe(404);
  expect(listFailures()).toEqual([]);
});

const nest = (levels: number): string => `${'['.repeat(levels)}${']'.repeat(levels)}`;
const cache = '/resources/Memcached/default/cache';
const manifest = '"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"deep"}';

it.each([
  ['/api/v1/plans/default', `{"objects":[{${manifest},"data":${nest(20_000)}}]}`],
  [`/api/v1${cache}/whatif`, `{"spec":{"replicas":${nest(20_000)}}}`],
])('rejects excessive nesting in a request to %s', async (path, body) => {
  const headers = { 'Content-Type': 'application/json' };
  expect(await server.request(path, { method: 'POST', headers, body })).toMatchObject({
    status: 400,
    body: { detail: expect.stringContaining('nesting') },
  });
  expect(listFailures()).toEqual([]);
});

it.each([500, 7_000])('shows an input error for %i levels of nesting in the preview form', async (levels) => {
  const { status, text } = await server.request(`${cache}/whatif?spec=replicas:+${nest(levels)}`);
  expect([status, text.includes('message failed')]).toEqual([200, true]);
});
