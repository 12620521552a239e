/** Runs the quickstart of version 0.3.0 against a real API server with simulated nodes. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { commandsUnderHeadings } from '../e2e/support/docs-shell.ts';
import { startCommand } from '../kubectl/command.ts';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { useBaselineTree } from './baseline.ts';

const page = join(useBaselineTree(), 'docs/tutorials/quickstart.md');
let cluster: BareCluster;

beforeAll(() => {
  cluster = startBareCluster('test-baseline-quickstart', { nodes: 1 });
  cluster.runKubectl('config', 'rename-context', cluster.name, 'kind-test');
});
afterAll(() => cluster?.stop());

/** Runs a command without `npm ci`, and with the options that the page recommends for a script. */
function run(command: string, options: string) {
  const line = `${command.replace('npm ci && ', '')} ${command.includes(' -- ') ? '' : '--'} ${options}`;
  return startCommand(line, cluster).result;
}

it.each(commandsUnderHeadings(page, 'Deploy the cloud'))('%s deploys a cloud that can be removed', async (command) => {
  const namespace = /--namespace (\S+)/.exec(command)?.[1] ?? 'openstack';
  // Simulated nodes run no OpenStack, so the last step cannot pass.
  expect(await run(command, '--yes --once')).toEqual({
    code: 1,
    output: expect.stringContaining('The verification failed'),
  });
  cluster.runKubectl('wait', '-n', namespace, 'oscp/cloud', '--for=condition=Ready', '--timeout=0');
  for (const remove of commandsUnderHeadings(page, 'Remove the cloud'))
    expect(await run(remove, '--yes')).toMatchObject({ code: 0 });
  expect(cluster.runKubectl('get', 'namespaces,crds', '-o', 'name')).not.toMatch(new RegExp(`openstack|${namespace}`));
});
