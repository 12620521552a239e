// @module-tag data-safety
import { expect, it } from 'vitest';
import { SandboxProcess, kubectlTimeoutFlag } from './sandbox.ts';

it('drains nodes one at a time and never evicts two members of a cluster', async () => {
  const sandbox = await SandboxProcess.startWithControlPlane('--nodes', '3', '--file', 'samples/controlplane-ha.yaml');
  const kubectl = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
  const drain = (node: string, timeout = kubectlTimeoutFlag): Promise<string> =>
    kubectl('drain', node, '--ignore-daemonsets', '--delete-emptydir-data', timeout);
  try {
    await sandbox.waitForAllReady();
    const [first = '', second = ''] = (await kubectl('get', 'nodes', '-o', 'name')).split('\n');
    const watch = sandbox.spawnKubectl('get', 'statefulsets', '-w');
    await sandbox.waitFor('the watch prints the initial state', () => watch.output().includes(' 3/3 '));
    expect(await drain(first)).toContain('drained');
    expect(await drain(second, '--timeout=1s')).toContain("it would violate the pod's disruption budget");
    expect(await kubectl('uncordon', first)).toContain('uncordoned');
    expect(await drain(second)).toContain('drained');
    expect(await kubectl('uncordon', second)).toContain('uncordoned');
    await sandbox.waitForAllReady();
    watch.stop();
    expect(watch.output()).toContain(' 2/3 ');
    expect(watch.output()).not.toMatch(/ [01]\/3 /);
  } finally {
    expect(await sandbox.stop()).toBe(0);
  }
});
