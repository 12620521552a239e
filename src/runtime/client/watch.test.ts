import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  StubApiServer,
  stubDeployment,
  captureApiError,
  sendJson,
  stubObjectRef,
} from '../../../test/support/stub-api-server.ts';
import type { WatchEvent } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { HttpKubeClient } from './client.ts';

let api: StubApiServer;
beforeEach(async () => {
  api = await StubApiServer.start();
});
afterEach(() => api.stop());

describe('HttpKubeClient, watch', () => {
  const event = (type: string, version: string, extra = {}) =>
    `${JSON.stringify({ type, object: { ...stubDeployment, metadata: { ...stubObjectRef, resourceVersion: version }, ...extra } })}\n`;

  async function collect(client: HttpKubeClient, signal?: AbortSignal): Promise<string[]> {
    const received: string[] = [];
    for await (const { type, ...rest } of client.watch(Builtin.Deployment, {
      resourceVersion: '5',
      ...(signal && { signal }),
    })) {
      const { resourceVersion, object } = rest as { resourceVersion?: string; object?: KubeObject };
      received.push(`${type} ${resourceVersion ?? object?.metadata.resourceVersion}`);
    }
    return received;
  }

  it('requests bookmarks, and ends when the server closes the stream', async () => {
    api.handler = (_request, response) =>
      response.end(event('ADDED', '6') + event('BOOKMARK', '9') + event('DELETED', '10'));
    expect(await collect(api.clientFor())).toEqual(['ADDED 6', 'BOOKMARK 9', 'DELETED 10']);
    expect(api.received[0]?.url).toBe(
      '/apis/apps/v1/deployments?watch=true&allowWatchBookmarks=true&resourceVersion=5',
    );
    expect(api.requests).toMatchObject([{ method: 'GET', code: 200 }]);
  });

  it('reassembles lines and characters that arrive byte by byte', async () => {
    const bytes = Buffer.from(event('MODIFIED', '6', { note: 'käsé 🧀' }) + event('ADDED', '7').trimEnd());
    api.handler = (_request, response) => {
      response.writeHead(200);
      let sent = 0;
      const sendOne = (): void => {
        if (sent === bytes.length) response.end();
        else response.write(bytes.subarray(sent, ++sent), () => setImmediate(sendOne));
      };
      sendOne();
    };
    const received: WatchEvent[] = [];
    for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' })) received.push(each);
    expect(received).toMatchObject([
      { object: { note: 'käsé 🧀' } },
      { object: { metadata: { resourceVersion: '7' } } },
    ]);
  });

  it.each([
    { code: 410, status: 'Expired', reason: 'Expired' },
    { code: 429, status: 'TooManyRequests', reason: 'TooManyRequests' },
    { code: 500, status: 'InternalError', reason: 'ServerError' },
  ])('throws $reason for $code inside the stream, after the events before it', async ({ code, status, reason }) => {
    const object = { kind: 'Status', code, reason: status, message: 'sorry' };
    api.handler = (_request, response) =>
      response.end(`${event('ADDED', '6')}${JSON.stringify({ type: 'ERROR', object })}\n`);
    const received: string[] = [];
    const reading = (async () => {
      for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' }))
        received.push(each.type);
    })();
    expect(await captureApiError(reading)).toMatchObject({
      name: 'ApiError',
      reason,
      message: 'watch deployments.apps: sorry',
    });
    expect(received).toEqual(['ADDED']);
  });

  it('throws Expired for a 410 before the stream', async () => {
    api.handler = (_request, response) => sendJson(response, 410, { kind: 'Status', message: 'too old' });
    expect(await captureApiError(collect(api.clientFor()))).toMatchObject({ reason: 'Expired' });
  });

  it('throws Network when the stream is interrupted, without quoting an event', async () => {
    api.handler = (_request, response) =>
      response.end(`${event('ADDED', '6')}{"type":"ADDED","object":{"data":"hunter2`);
    const error = await captureApiError(collect(api.clientFor()));
    expect(error).toMatchObject({ reason: 'Network' });
    expect(`${error.message} ${error.stack} ${String(error.cause)}`).not.toContain('hunter2');

    api.handler = (request, response) => response.write(event('ADDED', '6'), () => request.socket.destroy());
    expect(await captureApiError(collect(api.clientFor()))).toMatchObject({ reason: 'Network' });
  });

  it('ends without an error and closes the connection when its signal aborts', async () => {
    const abort = new AbortController();
    const socketClosed = new Promise((resolve) => {
      api.handler = (request, response) => {
        request.socket.on('close', resolve);
        response.write(event('ADDED', '6'));
      };
    });
    const received: string[] = [];
    const { signal } = abort;
    for await (const { type } of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5', signal })) {
      received.push(type);
      // Abort while the watch waits for the next event.
      setImmediate(() => abort.abort());
    }
    expect(received).toEqual(['ADDED']);
    await socketClosed;
    expect(await collect(api.clientFor(), signal)).toEqual([]);
  });

  it('closes the connection when the consumer stops iterating', async () => {
    const socketClosed = new Promise((resolve) => {
      api.handler = (request, response) => {
        request.socket.on('close', resolve);
        response.write(event('ADDED', '6'));
      };
    });
    for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' })) {
      expect(each.type).toBe('ADDED');
      break;
    }
    await socketClosed;
  });

  it('applies the request timeout to establishing the watch, but not to idle periods', async () => {
    const clock = new VirtualClock();
    const client = api.clientFor({ clock, timeoutMs: 800 });
    let finish = (): void => {};
    api.handler = (_request, response) => {
      response.write(event('ADDED', '6'));
      finish = () => void response.end(event('MODIFIED', '7'));
    };
    const types: string[] = [];
    for await (const { type } of client.watch(Builtin.Deployment, { resourceVersion: '5' })) {
      types.push(type);
      await clock.advance(1_200);
      if (type === 'ADDED') finish();
    }
    expect(types).toEqual(['ADDED', 'MODIFIED']);
    api.handler = () => void clock.advance(800);
    expect(await captureApiError(collect(client))).toMatchObject({ reason: 'Timeout' });
  });

  it('reuses the connection of the preceding list', async () => {
    const client = api.clientFor();
    api.handler = (_request, response) => sendJson(response, 200, { metadata: {}, items: [] });
    await client.list(Builtin.Deployment, { isFollowedByWatch: true });
    api.handler = (_request, response) => response.end(event('ADDED', '6'));
    expect(await collect(client)).toEqual(['ADDED 6']);
    expect(api.connections).toBe(1);
  });

  it('does not use the connection pool for requests', async () => {
    const client = api.clientFor({ connections: 1 });
    const abort = new AbortController();
    api.handler = (request, response) =>
      request.url?.includes('watch=true') === true
        ? response.writeHead(200).flushHeaders()
        : sendJson(response, 200, stubDeployment);
    const watches = [1, 2, 3].map(() => collect(client, abort.signal));
    expect(await client.get(Builtin.Deployment, stubObjectRef)).toEqual(stubDeployment);
    abort.abort();
    await Promise.all(watches);
  });
});
