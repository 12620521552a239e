import { describe, expect, it } from 'vitest';
import { ShellScriptRunner } from '../../../../test/support/shell.ts';
import { httpProbes } from '../../resources/pods/pod-spec.ts';
import { tcpConnectedProbes } from './service-container.ts';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { renderUwsgiConfig } from '../service/uwsgi.ts';
import { renderTemplate } from '../../../../test/support/secret-template.ts';

describe('container probes', () => {
  it('probe a daemon frequently only during startup', () => {
    const { startup, readiness } = tcpConnectedProbes(5672);
    expect([startup?.periodSeconds, readiness?.periodSeconds]).toEqual([2, 15]);
    expect((readiness?.periodSeconds ?? 0) * (readiness?.failureThreshold ?? 3)).toBe(30);
  });

  // /proc/net/tcp shows ports in hexadecimal (5672 is 1628). State 01 is ESTABLISHED.
  it.each([
    { ports: [5672], socket: '0100000A:9C40 0200000A:1628 01', status: 0 },
    { ports: [80, 5672], socket: '0100000A:9C40 0200000A:0050 01', status: 0 },
    { ports: [], socket: '0100000A:9C40 0200000A:0050 01', status: 0 },
    { ports: [5672], socket: '0100000A:1628 0200000A:9C40 01', status: 1 },
    { ports: [5672], socket: '0100000A:9C40 0200000A:1628 06', status: 1 },
  ])('for the ports $ports exit with $status if the only socket is $socket', ({ ports, socket, status }) => {
    const shell = new ShellScriptRunner({});
    shell.write('tcp', `0: ${socket}`);
    expect(shell.runCommand(tcpConnectedProbes(...ports).startup?.exec?.command, { '/proc/net/': '' }).status).toBe(
      status,
    );
    shell.dispose();
  });

  it('keep a busy API in its Service for at least 30 s', () => {
    const { readiness } = httpProbes(5000, '/v3');
    expect((readiness?.periodSeconds ?? 0) * (readiness?.failureThreshold ?? 3)).toBeGreaterThanOrEqual(30);
  });

  it('wait at least three minutes before restarting a busy API', () => {
    const { liveness } = httpProbes(9696, '/healthcheck');
    expect((liveness?.periodSeconds ?? 0) * (liveness?.failureThreshold ?? 3)).toBeGreaterThanOrEqual(180);
  });
});

describe('uwsgi', () => {
  it('waits 15 s for the request body of a slow client, also without TLS', () => {
    const text = renderTemplate(
      renderUwsgiConfig(createRenderContext(), { module: 'a.wsgi:application', port: 1 }),
      () => '',
    );
    expect(text).toMatch(/^socket-timeout = 15$/m);
  });
});
