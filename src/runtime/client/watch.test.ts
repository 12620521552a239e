import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Answering, deployment, failure, json, ref } from '../../../test/support/answering.ts';
import type { WatchEvent } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { HttpKubeClient } from './client.ts';

let api: Answering;
beforeEach(async () => {
  api = await Answering.start();
});
afterEach(() => api.stop());

describe('HttpKubeClient, watch', () => {
  const event = (type: string, version: string, extra = {}) =>
    `${JSON.stringify({ type, object: { ...deployment, metadata: { ...ref, resourceVersion: version }, ...extra } })}\n`;

  async function collect(client: HttpKubeClient, signal?: AbortSignal): Promise<string[]> {
    const got: string[] = [];
    for await (const { type, ...rest } of client.watch(Builtin.Deployment, {
      resourceVersion: '5',
      ...(signal && { signal }),
    })) {
      const { resourceVersion, object } = rest as { resourceVersion?: string; object?: KubeObject };
      got.push(`${type} ${resourceVersion ?? object?.metadata.resourceVersion}`);
    }
    return got;
  }

  it('asks for bookmarks, and ends when the server closes', async () => {
    api.answer = (_request, response) =>
      response.end(event('ADDED', '6') + event('BOOKMARK', '9') + event('DELETED', '10'));
    expect(await collect(api.clientFor())).toEqual(['ADDED 6', 'BOOKMARK 9', 'DELETED 10']);
    expect(api.seen[0]?.url).toBe('/apis/apps/v1/deployments?watch=true&allowWatchBookmarks=true&resourceVersion=5');
    expect(api.requests).toMatchObject([{ verb: 'watch', code: 200 }]);
  });

  it('puts together lines and characters that arrive byte by byte', async () => {
    const bytes = Buffer.from(event('MODIFIED', '6', { note: 'käsé 🧀' }) + event('ADDED', '7').trimEnd());
    api.answer = (_request, response) => {
      response.writeHead(200);
      let sent = 0;
      const sendOne = (): void => {
        if (sent === bytes.length) response.end();
        else response.write(bytes.subarray(sent, ++sent), () => setImmediate(sendOne));
      };
      sendOne();
    };
    const got: WatchEvent[] = [];
    for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' })) got.push(each);
    expect(got).toMatchObject([{ object: { note: 'käsé 🧀' } }, { object: { metadata: { resourceVersion: '7' } } }]);
  });

  it.each([
    { code: 410, status: 'Expired', reason: 'Expired' },
    { code: 429, status: 'TooManyRequests', reason: 'TooManyRequests' },
    { code: 500, status: 'InternalError', reason: 'ServerError' },
  ])('throws $reason for $code inside the stream, after the events before it', async ({ code, status, reason }) => {
    const object = { kind: 'Status', code, reason: status, message: 'sorry' };
    api.answer = (_request, response) =>
      response.end(`${event('ADDED', '6')}${JSON.stringify({ type: 'ERROR', object })}\n`);
    const got: string[] = [];
    const reading = (async () => {
      for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' })) got.push(each.type);
    })();
    expect(await failure(reading)).toMatchObject({
      name: 'ApiError',
      reason,
      message: 'watch deployments.apps: sorry',
    });
    expect(got).toEqual(['ADDED']);
  });

  it('throws Expired for a 410 before the stream', async () => {
    api.answer = (_request, response) => json(response, 410, { kind: 'Status', message: 'too old' });
    expect(await failure(collect(api.clientFor()))).toMatchObject({ reason: 'Expired' });
  });

  it('throws Network when the stream breaks off, and quotes no event', async () => {
    api.answer = (_request, response) =>
      response.end(`${event('ADDED', '6')}{"type":"ADDED","object":{"data":"hunter2`);
    const error = await failure(collect(api.clientFor()));
    expect(error).toMatchObject({ reason: 'Network' });
    expect(`${error.message} ${error.stack} ${String(error.cause)}`).not.toContain('hunter2');

    api.answer = (request, response) => response.write(event('ADDED', '6'), () => request.socket.destroy());
    expect(await failure(collect(api.clientFor()))).toMatchObject({ reason: 'Network' });
  });

  it('ends without an error when its signal aborts, and hangs up', async () => {
    const abort = new AbortController();
    const hungUp = new Promise((resolve) => {
      api.answer = (request, response) => {
        request.socket.on('close', resolve);
        response.write(event('ADDED', '6'));
      };
    });
    const got: string[] = [];
    const { signal } = abort;
    for await (const { type } of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5', signal })) {
      got.push(type);
      // While it waits for the next one.
      setImmediate(() => abort.abort());
    }
    expect(got).toEqual(['ADDED']);
    await hungUp;
    expect(await collect(api.clientFor(), signal)).toEqual([]);
  });

  it('hangs up when its reader stops reading', async () => {
    const hungUp = new Promise((resolve) => {
      api.answer = (request, response) => {
        request.socket.on('close', resolve);
        response.write(event('ADDED', '6'));
      };
    });
    for await (const each of api.clientFor().watch(Builtin.Deployment, { resourceVersion: '5' })) {
      expect(each.type).toBe('ADDED');
      break;
    }
    await hungUp;
  });

  it('may be silent for longer than a request may take, but must begin in that time', async () => {
    const clock = new VirtualClock();
    const client = api.clientFor({ clock, timeoutMs: 800 });
    let finish = (): void => {};
    api.answer = (_request, response) => {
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
    api.answer = () => void clock.advance(800);
    expect(await failure(collect(client))).toMatchObject({ reason: 'Timeout' });
  });

  it('leaves all connections for requests free, however many watches there are', async () => {
    const client = api.clientFor({ connections: 1 });
    const abort = new AbortController();
    api.answer = (request, response) =>
      request.url?.includes('watch=true') === true
        ? response.writeHead(200).flushHeaders()
        : json(response, 200, deployment);
    const watches = [1, 2, 3].map(() => collect(client, abort.signal));
    expect(await client.get(Builtin.Deployment, ref)).toEqual(deployment);
    abort.abort();
    await Promise.all(watches);
  });
});
