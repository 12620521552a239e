import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { sendJson, StubApiServer } from '../../../test/support/stub-api-server.ts';
import { createLogReader } from './pod-log.ts';

let api: StubApiServer;
beforeEach(async () => void (api = await StubApiServer.start()));
afterEach(() => api.stop());

function read(signal?: AbortSignal) {
  const { access } = api.clientFor({}, () => ({ Authorization: 'Bearer t' }));
  return createLogReader(access)({ namespace: 'n', pod: 'p', container: 'c' }, { tailLines: 5 }, signal);
}

const nextResponse = () => new Promise<ServerResponse>((resolve) => (api.handler = (_, response) => resolve(response)));

it('yields the lines of a log, including an unterminated last line', async () => {
  api.handler = (_, response) => response.end('one\ntwo');
  expect(await Array.fromAsync(read())).toEqual(['one', 'two']);
  expect(api.received).toMatchObject([
    { url: expect.stringMatching(/n\/pods\/p\/log\?container=c.*tailLines=5/), headers: { authorization: 'Bearer t' } },
  ]);
});

it('names the missing permission', async () => {
  api.handler = (_, response) => sendJson(response, 403, {});
  await expect(Array.fromAsync(read())).rejects.toMatchObject({
    reason: 'Forbidden',
    message: expect.stringContaining('pods/log'),
  });
});

it('does not report a broken connection as the end of the log', async () => {
  const lines = read()[Symbol.asyncIterator]();
  const first = lines.next();
  const response = await nextResponse();
  response.write('one\n');
  await first;
  response.destroy();
  await expect(lines.next()).rejects.toMatchObject({ reason: 'Network' });
});

it.each(['before', 'after'])('closes the connection if the signal aborts %s the first line', async (when) => {
  const controller = new AbortController();
  const lines = read(controller.signal)[Symbol.asyncIterator]();
  const first = lines.next();
  const response = await nextResponse();
  if (when === 'after') {
    response.write('one\n');
    await first;
  }
  controller.abort();
  await once(response, 'close');
  expect(await lines.next()).toMatchObject({ done: true });
});
