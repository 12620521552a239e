import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { createTestCluster } from '../../test/support/test-cluster.ts';
import { mentioning } from '../../test/support/messages.ts';
import { startSandboxHttpServer } from '../tools/sandbox/http/server.ts';

it('the operator exits with an error if its HTTP port is already in use', async ({ signal }) => {
  const cloud = await createTestCluster();
  const api = await startSandboxHttpServer({ world: cloud.world, port: 0 });
  const dir = mkdtempSync(join(tmpdir(), 'operator-'));
  try {
    const kubeconfig = join(dir, 'kubeconfig');
    const [clusters, users] = [[{ name: 's', cluster: { server: api.url } }], [{ name: 's', user: {} }]];
    const contexts = [{ name: 's', context: { cluster: 's', user: 's' } }];
    writeFileSync(kubeconfig, JSON.stringify({ clusters, users, contexts, 'current-context': 's' }));
    const flags = ['--http-port', new URL(api.url).port, '--operator-namespace', 'operator'];
    const operator = spawn(process.execPath, ['src/entry/operator.ts', '--kubeconfig', kubeconfig, ...flags], {
      signal,
      killSignal: 'SIGKILL',
    });
    const [stderr, [code]] = await Promise.all([text(operator.stderr), once(operator, 'exit')]);
    expect([code, stderr]).toEqual([1, mentioning('EADDRINUSE', new URL(api.url).port)]);
  } finally {
    rmSync(dir, { recursive: true });
    await api.close();
    cloud.world.stop();
  }
});
