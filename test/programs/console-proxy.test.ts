import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { consoleProxyContainer, type VncConsoleSpec } from '../../src/machines/openstack/kinds/nova/consoles.ts';
import { kollaVenvPath } from '../../src/machines/openstack/pods/service-container.ts';
import { createRenderContext } from '../support/render-context.ts';
import { oldestAndNewestRelease, pythonPathForRelease } from './package-options.ts';
import { reservePort } from './reserve-port.ts';
import { hostCommand } from '../support/programs.ts';

const token = '0b7e3a52-6f1c-4d0e-9a44-5c2f8e1d7b90';

/** Sends the token to a proxy in debug mode, and returns its log. */
async function readProxyLog(release: string, hasEnv: boolean): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'console-'));
  const [config, port] = [join(folder, 'nova.conf'), await reservePort()];
  writeFileSync(
    config,
    `[DEFAULT]\ndebug = true\ndefault_log_levels = nova=DEBUG\nweb = ${folder}\n[vnc]\nnovncproxy_host = 127.0.0.1\nnovncproxy_port = ${port}\n`,
  );
  const scope = createRenderContext<VncConsoleSpec>({ kind: 'Nova', name: 'a', spec: { virtType: 'fake' } });
  const bin = dirname(pythonPathForRelease(release));
  const defaults = { command: [`${kollaVenvPath}/bin/nova-novncproxy`, '--config-file', config], mounts: [] };
  const { command, env } = consoleProxyContainer(scope, defaults);
  const [program = '', ...args] = hostCommand(command, (word) => word.replace(`${kollaVenvPath}/bin`, bin));
  const proxy = spawn(program, args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...(hasEnv && (env as object)) },
  });
  const exited = once(proxy, 'close');
  onTestFinished(async () => {
    proxy.kill();
    await exited;
    rmSync(folder, { recursive: true });
  });
  let log = '';
  for (const stream of [proxy.stdout, proxy.stderr]) stream.on('data', (chunk: Buffer) => (log += chunk.toString()));

  const waitFor = async (check: () => unknown): Promise<void> => {
    await vi.waitFor(() => proxy.exitCode ?? check(), { timeout: 300_000 });
    expect(proxy.exitCode, log).toBeNull();
  };
  await waitFor(() => fetch(`http://127.0.0.1:${port}/vnc_lite.html?path=%3Ftoken%3D${token}`));
  // The proxy has no database, so it closes the WebSocket when it tries to validate the token.
  await once(new WebSocket(`ws://127.0.0.1:${port}/?token=${token}`, 'binary'), 'close');
  proxy.kill();
  await exited;
  return log;
}

it.each(oldestAndNewestRelease)('the noVNC proxy of %s logs no console token', async (release) => {
  expect(await readProxyLog(release, true)).not.toContain(token);
  expect(await readProxyLog(release, false)).toContain(token);
});
