import { expect, it } from 'vitest';
import { Sandbox, timeoutFlag } from './sandbox.ts';

it('drains nodes one after another, and never takes two members of a cluster', async () => {
  const sandbox = await Sandbox.startWhole('--nodes', '3', '--file', 'samples/controlplane-ha.yaml');
  const k = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
  const drain = (node: string, timeout = timeoutFlag): Promise<string> =>
    k('drain', node, '--ignore-daemonsets', '--delete-emptydir-data', timeout);
  try {
    await sandbox.allReady();
    const [first = '', second = ''] = (await k('get', 'nodes', '-o', 'name')).split('\n');
    const members = sandbox.begin('get', 'statefulsets', '-w');
    await sandbox.until('the watch shows what there is', () => members.printed().includes(' 3/3 '));
    expect(await drain(first)).toContain('drained');
    expect(await drain(second, '--timeout=1s')).toContain("it would violate the pod's disruption budget");
    expect(await k('uncordon', first)).toContain('uncordoned');
    expect(await drain(second)).toContain('drained');
    expect(await k('uncordon', second)).toContain('uncordoned');
    await sandbox.allReady();
    members.end();
    expect(members.printed()).toContain(' 2/3 ');
    expect(members.printed()).not.toMatch(/ [01]\/3 /);
  } finally {
    expect(await sandbox.stop()).toBe(0);
  }
});
