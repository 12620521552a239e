import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fakeLogReader } from '../../../../test/support/pod-log.ts';
import { VirtualClock } from '../../../kube/virtual-clock.ts';
import { kinds } from '../../../machines/index.ts';
import { startWebServer, type HttpServer } from '../../../runtime/server/http.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import { systemClock } from '../../../runtime/system.ts';
import { HttpProblemError } from '../api/problem.ts';
import { createPlan } from '../../plan/plan.ts';
import { mountWebUiAndApi } from '../web.ts';
import { allowAllAuthorizer, getBearerToken } from './access.ts';

let server: HttpServer;
let close: () => void;

let clock: VirtualClock;
let isExpired: boolean;

beforeEach(async () => {
  clock = new VirtualClock();
  isExpired = false;
  const view = {
    kinds,
    all: () => [],
    subscribe: () => () => {},
    now: () => 0,
    isSynced: () => true,
  } as unknown as OperatorView;
  server = await startWebServer({
    clock: systemClock,
    port: 0,
    mount: (app) => {
      ({ close } = mountWebUiAndApi(app, {
        view,
        clock,
        epoch: 'e',
        planner: createPlan,
        logReaderFor: () => fakeLogReader(),
        dryRunFor: () => () => Promise.reject(new Error('unexpected dry run')),
        requiresSignIn: true,
        authenticate: (request) =>
          getBearerToken(request) === 'good' && !isExpired
            ? Promise.resolve(allowAllAuthorizer)
            : Promise.reject(new HttpProblemError(401, 'Unauthorized', 'unknown token')),
      }));
    },
  });
});
afterEach(async () => {
  close();
  await server.close(0);
});

async function post(path: string, body: string, headers: Record<string, string> = {}) {
  const type = { 'Content-Type': 'application/x-www-form-urlencoded' };
  return fetch(server.url + path, {
    method: 'POST',
    body,
    redirect: 'manual',
    headers: { Origin: server.url, ...type, ...headers },
  });
}

/** Signs in and returns the session cookie as `name=value`. */
async function signIn(headers: Record<string, string> = {}): Promise<string> {
  const response = await post('/sign-in', 'token=good', headers);
  return (response.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
}

async function get(path: string, cookie: string) {
  const response = await fetch(server.url + path, { headers: { Cookie: cookie }, redirect: 'manual' });
  return { status: response.status, text: await response.text(), headers: response.headers };
}

/** The `class` attribute of the HTML paragraph that shows an error message. */
const errorClass = 'class="message failed"';

describe('sign-in', () => {
  it('redirects an unauthenticated page request and returns 401 for an API request', async () => {
    const page = await fetch(`${server.url}/`, { redirect: 'manual' });
    expect([page.status, page.headers.get('location')]).toEqual([303, '/sign-in']);
    const api = await fetch(`${server.url}/api/v1/resources`);
    expect([api.status, api.headers.get('content-type')]).toEqual([401, 'application/problem+json; charset=utf-8']);
    expect((await fetch(`${server.url}/sign-in`)).status).toBe(200);
  });

  it('sets an HttpOnly, SameSite cookie and accepts either the cookie or a bearer token', async () => {
    const response = await post('/sign-in', 'token=good');
    expect([response.status, response.headers.get('location')]).toEqual([303, '/']);
    const cookie = response.headers.get('set-cookie') ?? '';
    expect(cookie).toMatch(/HttpOnly/);
    expect(cookie).toMatch(/SameSite=Strict/);
    const [pair = ''] = cookie.split(';');
    expect((await fetch(`${server.url}/`, { headers: { Cookie: pair } })).status).toBe(200);
    expect((await fetch(`${server.url}/api/v1/resources`, { headers: { Authorization: 'Bearer good' } })).status).toBe(
      200,
    );
  });

  it.each([
    ['token=bad', {}, 401, 'unknown token'],
    ['token=', {}, 400, errorClass],
    ['token=a%0d%0aSet-Cookie:x', {}, 400, errorClass],
    ['token=good', { Origin: 'http://elsewhere.example' }, 403, '<!doctype html>'],
  ])('rejects %s with the headers %j', async (body, headers, status, expectedText) => {
    const response = await post('/sign-in', body, headers);
    expect([response.status, response.headers.get('set-cookie')]).toEqual([status, null]);
    expect(await response.text()).toContain(expectedText);
  });

  it('keeps the token out of the cookie, which browsers send to every port of the host', async () => {
    const response = await post('/sign-in', 'token=good');
    const cookie = response.headers.get('set-cookie') ?? '';
    expect(cookie).not.toContain('good');
    expect(cookie).toMatch(new RegExp(`^openstack-operator-session${server.port}=[\\w-]{43}; Max-Age=28800;`));
    expect((await get('/', 'openstack-operator-token=good')).status).toBe(303);
  });

  it.each([
    { description: 'after eight hours', expire: () => clock.advance(8 * 3_600_000) },
    { description: 'when the token expires', expire: () => void (isExpired = true) },
  ])('is required again $description, with an explanation on the page', async ({ expire }) => {
    const cookie = await signIn();
    expect((await get('/', cookie)).status).toBe(200);
    expect((await get('/sign-in', cookie)).text).not.toContain(errorClass);
    await expire();
    expect((await get('/', cookie)).status).toBe(303);
    expect((await get('/sign-in', cookie)).text).toContain(errorClass);
  });

  it('removes the oldest session when a user has more than ten', async () => {
    const cookies: string[] = [];
    for (let attempt = 0; attempt < 11; attempt += 1) cookies.push(await signIn());
    const statuses = await Promise.all(cookies.map(async (cookie) => (await get('/', cookie)).status));
    expect(statuses).toEqual([303, ...Array.from({ length: 10 }, () => 200)]);
  });

  it('invalidates the session on sign-out, even if the client keeps the cookie', async () => {
    const cookie = await signIn();
    const response = await post('/sign-out', '', { Cookie: cookie });
    expect(response.headers.get('set-cookie')).toMatch(
      /^openstack-operator-session\d+=; Path=\/; Expires=Thu, 01 Jan 1970/,
    );
    expect((await get('/', cookie)).status).toBe(303);
    expect((await post('/sign-out', '', { Origin: 'http://elsewhere.example' })).status).toBe(403);
  });
});

it('sets a Secure cookie behind a proxy that terminates TLS', async () => {
  const response = await post('/sign-in', 'token=good', { 'X-Forwarded-Proto': 'https' });
  expect(response.headers.get('set-cookie')).toMatch(/^__Host-.*; Secure/);
});
