import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Builtin } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { runInProcess } from './process.ts';

it('writes with its own field manager, so that the history does not name the operator', async () => {
  const managers: (string | null)[] = [];
  const server = createServer(({ url = '' }, response) => {
    managers.push(new URL(url, 'http://localhost').searchParams.get('fieldManager'));
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const directory = await mkdtemp(join(tmpdir(), 'kubeconfig-'));
  const listeners = process.stdout.listeners('error');
  onTestFinished(async () => {
    server.close();
    for (const listener of process.stdout.listeners('error'))
      if (!listeners.includes(listener)) process.stdout.off('error', listener as () => void);
    await rm(directory, { recursive: true });
  });
  const kubeconfig = join(directory, 'config');
  const { port } = server.address() as AddressInfo;
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'a', cluster: { server: `http://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'a', user: {} }],
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    'current-context': 'a',
  };
  await writeFile(kubeconfig, JSON.stringify(config));

  await runInProcess(kinds, 'kubectl-openstack', async (cli) => {
    const { client, namespace } = await cli.connect({ kubeconfig });
    await client.mergePatch(Builtin.Service, { namespace, name: 'a' }, {});
    return 0;
  });
  expect(managers).toEqual(['kubectl-openstack']);
});
