/** Older API servers estimate a higher cost for CEL rules, and know fewer CEL functions. */
import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { reservePort } from '../programs/reserve-port.ts';
import { toolCacheDir, toolPath } from '../support/tools.ts';
import { testClusterEnv } from './operator.ts';

it('the oldest Kubernetes version that the chart allows accepts the CRDs and the manifests', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'oldest-kubernetes-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [client, peer, server] = await Promise.all(Array.from({ length: 3 }, () => reservePort()));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens'), 'token,admin,1,system:masters\n');
  const start = (program: string, flags: Readonly<Record<string, unknown>>): void => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${String(value)}`);
    const child = spawn(program, args, { cwd: folder, stdio: 'ignore' });
    const exit = once(child, 'exit');
    // These hooks run in reverse order, so the servers have exited before their folder is removed.
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await exit;
    });
  };
  const etcd = `http://127.0.0.1:${client}`;
  start(join(toolCacheDir, 'bin', 'etcd'), {
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': `http://127.0.0.1:${peer}`,
  });
  start(toolPath('kube-apiserver'), {
    'etcd-servers': etcd,
    'bind-address': '127.0.0.1',
    'secure-port': server,
    'cert-dir': folder,
    'token-auth-file': 'tokens',
    'service-account-issuer': 'test',
    'service-account-key-file': 'key',
    'service-account-signing-key-file': 'key',
  });
  const connection = ['--kubeconfig=/dev/null', `--server=https://127.0.0.1:${server}`, '--token=token'];
  const kubectl = (...args: string[]) =>
    promisify(execFile)(testClusterEnv('KUBECTL'), [...connection, '--insecure-skip-tls-verify', ...args]);
  await vi.waitFor(() => kubectl('get', '--raw', '/readyz'), { timeout: 300_000, interval: 1000 });

  const [, oldest] =
    /^kubeVersion: '>=(\d+\.\d+)/m.exec(readFileSync('charts/openstack-operator/Chart.yaml', 'utf8')) ?? [];
  expect((await kubectl('get', '--raw', '/version')).stdout).toContain(`"v${oldest}.`);
  await kubectl('apply', '-f', 'config/namespace.yaml');
  for (const manifests of ['crds', 'config']) await kubectl('apply', '--server-side', '-k', manifests);
});
