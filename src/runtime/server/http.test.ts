import { Agent, get, type IncomingMessage } from 'node:http';
import { Registry, Gauge } from '@prometheus-io/client';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mentions } from '../../../test/support/messages.ts';
import { systemClock } from '../system.ts';
import type { HealthCheck } from './health-checks.ts';
import { startHealthAndMetricsServer, startWebServer, type HttpServer } from './http.ts';

let server: HttpServer;
let health: Record<string, HealthCheck>;
let readiness: Record<string, HealthCheck>;

beforeEach(async () => {
  health = { 'event-loop': () => undefined, watches: () => undefined };
  readiness = { caches: () => undefined };
  const metrics = new Registry();
  new Gauge({ name: 'answer', help: 'x', registers: [metrics] }).set(42);
  server = await startHealthAndMetricsServer({
    clock: systemClock,
    port: 0,
    health,
    readiness,
    metrics,
    mount: (app) => {
      app.get('/hello', (_request, response) => void response.send('hello'));
      app.get('/stream', (_request, response) => void response.writeHead(200).write('first'));
    },
  });
});
afterEach(() => server.close(0));

async function read(path: string): Promise<{ status: number; text: string; headers: Headers }> {
  const response = await fetch(server.url + path);
  return { status: response.status, text: await response.text(), headers: response.headers };
}

describe('the HTTP server', () => {
  it('listens on loopback', () => {
    expect(server.url).toBe(`http://127.0.0.1:${server.port}`);
  });

  it('is healthy when every check passes', async () => {
    expect(await read('/healthz')).toMatchObject({ status: 200, text: '[+]event-loop ok\n[+]watches ok\n' });
  });

  it('reports which check failed and why', async () => {
    health['watches'] = () => 'no watch activity for 300 s: pods';
    const text = '[+]event-loop ok\n[-]watches failed: no watch activity for 300 s: pods\n';
    expect(await read('/healthz')).toMatchObject({ status: 503, text });
    expect((await read('/readyz')).status).toBe(200);
  });

  it('reports readiness independently of liveness', async () => {
    readiness['caches'] = () => 'not listed yet: pods';
    expect(await read('/readyz')).toMatchObject({ status: 503, text: '[-]caches failed: not listed yet: pods\n' });
    expect((await read('/healthz')).status).toBe(200);
  });

  it('serves the metrics', async () => {
    const { text, headers } = await read('/metrics');
    expect(text).toContain('answer 42');
    expect(headers.get('content-type')).toContain('text/plain');
  });

  it('serves mounted routes with security headers', async () => {
    const { text, headers } = await read('/hello');
    expect(text).toBe('hello');
    expect(headers.get('content-security-policy')).toContain("default-src 'none'");
    expect(headers.get('x-powered-by')).toBeNull();
  });

  it('serves the health checks with security headers, and 404 for other paths, without mounted routes', async () => {
    await server.close(0);
    const metrics = new Registry();
    server = await startHealthAndMetricsServer({ clock: systemClock, port: 0, health, readiness, metrics });
    const { status, headers } = await read('/healthz?verbose');
    expect([status, headers.get('x-content-type-options')]).toEqual([200, 'nosniff']);
    expect((await read('/hello')).status).toBe(404);
    expect((await fetch(`${server.url}/healthz`, { method: 'POST' })).status).toBe(404);
  });

  it('reports why it cannot listen', async () => {
    const options = { clock: systemClock, port: server.port, health, readiness, metrics: new Registry() };
    await expect(startHealthAndMetricsServer(options)).rejects.toThrow(
      mentions('EADDRINUSE', '--http-port', '--web-port'),
    );
  });
});

describe('the web server', () => {
  beforeEach(() => server.close(0));

  it('mounts its routes once, on the first request', async () => {
    let mounts = 0;
    server = await startWebServer({
      clock: systemClock,
      port: 0,
      mount: (app) => {
        mounts++;
        app.get('/hello', (_request, response) => void response.send('hello'));
      },
    });
    expect(mounts).toBe(0);
    expect(await Promise.all([read('/hello'), read('/hello')])).toMatchObject([{ text: 'hello' }, { text: 'hello' }]);
    expect(mounts).toBe(1);
  });

  it('responds with 500 and reports the cause until the routes can be mounted', async () => {
    const [cause, errors] = [new Error('missing file'), [] as unknown[]];
    const onError = (error: unknown): void => void errors.push(error);
    const mount = () => (errors.length === 0 ? Promise.reject(cause) : undefined);
    server = await startWebServer({ clock: systemClock, port: 0, mount, onError });
    expect(await read('/')).toMatchObject({ status: 500, text: 'Internal Server Error\n' });
    expect(errors).toMatchObject([{ request: 'GET /', err: { message: 'Error: missing file' } }]);
    expect((await read('/')).status).toBe(404);
  });

  it('reports an error in the middle of a response, and closes the connection', async () => {
    const errors: unknown[] = [];
    await server.close(0);
    server = await startWebServer({
      clock: systemClock,
      port: 0,
      onError: (failure) => void errors.push(failure),
      mount: (app) =>
        app.get('/', (_request, response) => {
          response.write('first');
          throw new Error('no second');
        }),
    });
    await expect(read('/')).rejects.toThrow(TypeError);
    expect(errors).toMatchObject([{ err: { message: 'Error: no second' } }]);
  });
});

describe('the HTTP server, closing', () => {
  const open = (path: string, agent: Agent) =>
    new Promise<IncomingMessage>((resolve, reject) => get(server.url + path, { agent }, resolve).on('error', reject));

  it('closes idle keep-alive connections immediately', async () => {
    const agent = new Agent({ keepAlive: true });
    const response = await open('/hello', agent);
    const { socket } = response;
    const ended = new Promise((resolve) => socket.on('close', resolve));
    await response.resume().toArray();
    await server.close(60_000);
    await ended;
    await expect(read('/hello')).rejects.toThrow();
  });

  it('closes active connections after the grace period', async () => {
    const response = await open('/stream', new Agent());
    const failed = new Promise((resolve) => response.on('error', resolve));
    response.resume();
    await server.close(50);
    expect(await failed).toMatchObject({ code: 'ECONNRESET' });
  });
});
