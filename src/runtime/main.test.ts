import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { createTestCluster } from '../../test/support/test-cluster.ts';
import { mentioning } from '../../test/support/messages.ts';
import { startSandboxHttpServer } from '../tools/sandbox/http/server.ts';
import { ignoreApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import { openStackOperator } from '../machines/openstack/operator.ts';
import { readLeaderInfo } from './leader-info.ts';

/** Serves an empty simulated cluster until the test ends, and returns a function that starts an operator process. */
async function serveCluster(signal: AbortSignal) {
  const cloud = await createTestCluster();
  const api = await startSandboxHttpServer({ world: cloud.world, port: 0 });
  const dir = mkdtempSync(join(tmpdir(), 'operator-'));
  onTestFinished(async () => {
    rmSync(dir, { recursive: true });
    await api.close();
    cloud.world.stop();
  });
  const kubeconfig = join(dir, 'kubeconfig');
  const [clusters, users] = [[{ name: 's', cluster: { server: api.url } }], [{ name: 's', user: {} }]];
  const contexts = [{ name: 's', context: { cluster: 's', user: 's' } }];
  writeFileSync(kubeconfig, JSON.stringify({ clusters, users, contexts, 'current-context': 's' }));
  const spawnOperator = (httpPort: string) => {
    const flags = ['--kubeconfig', kubeconfig, '--http-port', httpPort, '--operator-namespace', 'operator'];
    return spawn(process.execPath, ['src/entry/operator.ts', ...flags], { signal, killSignal: 'SIGKILL' });
  };
  return { cloud, port: new URL(api.url).port, spawnOperator };
}

it('the operator exits with an error if its HTTP port is already in use', async ({ signal }) => {
  const { port, spawnOperator } = await serveCluster(signal);
  const operator = spawnOperator(port);
  const [stderr, [code]] = await Promise.all([text(operator.stderr), once(operator, 'exit')]);
  expect([code, stderr]).toEqual([1, mentioning('EADDRINUSE', port)]);
});

it('the operator publishes the end of its first pass on the Lease', async ({ signal }) => {
  const { cloud, spawnOperator } = await serveCluster(signal);
  const operator = spawnOperator('0');
  const exited = once(operator, 'exit');
  const ref = { namespace: 'operator', name: openStackOperator.name };
  const readFirstPass = async () =>
    readLeaderInfo(openStackOperator, await ignoreApiError(cloud.admin.get(Builtin.Lease, ref), 'NotFound'))?.firstPass;
  try {
    await expect
      .poll(readFirstPass, { timeout: 120_000 })
      .toEqual({ finishedAt: expect.any(String) as string, pending: [] });
  } finally {
    operator.kill('SIGKILL');
    await exited;
  }
});
