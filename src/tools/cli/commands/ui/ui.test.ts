import { connect, type AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { sendJson, StubApiServer } from '../../../../../test/support/stub-api-server.ts';
import { getFromUiProxy, openUiSession } from '../../../../../test/support/ui-session.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { systemClock } from '../../../../runtime/system.ts';
import type { CliEnvironment } from '../../environment.ts';
import { runCli } from '../../run.ts';

let operator: StubApiServer;
let interrupt: AbortController;
let output: string;
let now: number;
beforeEach(async () => {
  [operator, interrupt, output, now] = [await StubApiServer.start(), new AbortController(), '', 0];
});
afterEach(() => {
  interrupt.abort();
  return operator.stop();
});

const status = { readyReplicas: 1, containerStatuses: [{ ready: true }] };
const client = {
  get: async () => ({ status }),
  list: async () => ({ items: [{ metadata: { name: 'operator' }, status }] }),
} as unknown as KubeClient;

function start(overrides: Partial<CliEnvironment> = {}, flags = ['--own-token']) {
  const { promise: link, resolve: openBrowser } = Promise.withResolvers<string>();
  const cli = createTestCli({ client, clock: { ...systemClock, now: () => now } }, (text) => void (output += text), {
    getBearerToken: async () => 'own-token',
    connectToPod: async () => connect((operator.server.address() as AddressInfo).port, '127.0.0.1'),
    trapSignals: () => interrupt.signal,
    openBrowser,
    ...overrides,
  });
  const exited = runCli(['ui', '--port', '0', ...flags], cli);
  // If the command fails, its output appears in the error about an invalid URL.
  return { link: Promise.race([link, exited.then(() => output)]), exited };
}

async function signIn(link: string) {
  const { request } = await openUiSession(link);
  return async (headers = {}) => (await request('/page', headers)).status;
}

it('adds the token only to the requests of the browser that opened the link first', async () => {
  const { link, exited } = start();
  const request = await signIn(await link);
  const requestFromSecondBrowser = await signIn(await link);
  expect(await request()).toBe(200);
  expect(await requestFromSecondBrowser()).toBe(401);
  expect(await request({ Origin: 'http://127.0.0.1:1' })).toBe(403);
  expect(operator.received.slice(1)).toMatchObject([
    { url: '/page', headers: { authorization: 'Bearer own-token', cookie: '' } },
  ]);
  expect(output).not.toContain('own-token');
  interrupt.abort();
  expect(await exited).toBe(0);
  await expect(request()).rejects.toThrow('ECONNREFUSED');
});

it('sets its cookie only for a random name below .localhost, which it does not print', async () => {
  const link = new URL(await start().link);
  const { url, request } = await openUiSession(link.href);
  expect(url.hostname).toMatch(/^[0-9a-f]{32}\.localhost$/);
  expect(output).not.toContain(url.hostname);
  expect((await openUiSession(await start().link)).url.hostname).not.toBe(url.hostname);
  for (const used of [link, url]) expect((await getFromUiProxy(used)).headers).not.toHaveProperty('set-cookie');
  expect((await request('/page', { host: link.host })).status).toBe(401);
  expect((await request('/page', { origin: `http://${url.hostname}:1` })).status).toBe(403);
  expect((await request('/page', { origin: url.origin })).status).toBe(200);
  expect(operator.received.at(-1)?.headers).toMatchObject({ host: link.host, origin: link.origin });
});

it('keeps the session while the operator restarts', async () => {
  const request = await signIn(await start().link);
  operator.handler = (_, response) => response.destroy();
  expect(await request()).toBe(502);
  operator.handler = (_, response) => response.end();
  expect(await request()).toBe(200);
});

it('sends only renewed tokens of the ServiceAccount by default, although the kubeconfig has a token', async () => {
  const request = await signIn(await start({ captureKubectl: async () => `eyJ${now}` }, []).link);
  for (now of [1, 400_000]) await request();
  expect(operator.received.map(({ headers }) => headers.authorization)).toEqual([
    'Bearer eyJ0',
    'Bearer eyJ0',
    'Bearer eyJ400000',
  ]);
});

it('prints no link if the operator rejects the token', async () => {
  operator.handler = (_, response) => sendJson(response, 401, {});
  expect(await start().exited).toBe(3);
  expect(output).toMatch(/^Error: .*--service-account.*\n$/);
});

it.each([
  { flags: [], overrides: { captureKubectl: async () => 'forbidden' } },
  { flags: ['--own-token'], overrides: { getBearerToken: async () => undefined } },
])('does not fall back to another identity with the flags $flags', async ({ flags, overrides }) => {
  expect(await start(overrides, flags).exited).toBe(3);
  expect([operator.received, output]).toEqual([[], expect.stringContaining('--own-token')]);
});
