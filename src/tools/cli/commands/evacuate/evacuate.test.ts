// @module-tag slow
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { startComputeCluster, type ComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { mentions } from '../../../../../test/support/messages.ts';
import { Builtin } from '../../../../kube/object.ts';
import { runCli } from '../../run.ts';

let cloud: ComputeCluster;
beforeAll(async () => {
  cloud = await startComputeCluster();
  cloud.loseNode('n4');
});
afterAll(() => cloud.stop());

const listJobs = () =>
  cloud.world.api.store.list(Builtin.Job).filter(({ metadata }) => metadata.name.startsWith('openstack-evacuate-'));

async function evacuate(args: readonly string[], isConfirmed = false) {
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), {
    prompt: () => Promise.resolve(isConfirmed),
    readLog: fakeLogReader(() => 'Instance a is ACTIVE on n1'),
  });
  let code: number | undefined;
  void runCli(['evacuate', ...args], cli).then((exitCode) => (code = exitCode));
  await cloud.waitFor(() => code !== undefined);
  return { code, output };
}

it.each([
  { name: 'a Ready node', args: ['n1', '--powered-off'], code: 3, terms: ['kubectl drain n1'] },
  { name: 'a node that is not a compute node', args: ['control'], code: 3, terms: ['not a compute node'] },
  { name: 'a node without confirmation', args: ['n4'], code: 1, terms: ['local disks is lost', '--powered-off'] },
])('does not evacuate $name', async ({ args, code, terms }) => {
  const result = await evacuate(args);
  expect(result.code).toBe(code);
  expect(result.output).toMatch(mentions(...terms));
  expect(listJobs()).toEqual([]);
});

it('runs a Job for the node after confirmation, and prints each line of its log once', async () => {
  const { code, output } = await evacuate(['n4'], true);
  expect(code).toBe(0);
  expect(output).toMatch(/local disks is lost.*as down\.\nInstance a is ACTIVE on n1\n$/s);
  expect(JSON.stringify(listJobs())).toContain('{"name":"HOST","value":"n4"}');
});

it('restarts paused instances only with --restart-paused', async () => {
  const variable = '{"name":"RESTART_PAUSED","value":"true"}';
  expect(JSON.stringify(listJobs())).not.toContain(variable);
  await evacuate(['n4', '--powered-off', '--restart-paused']);
  expect(JSON.stringify(listJobs())).toContain(variable);
});

it('evacuates a host whose Node has been deleted', async () => {
  expect((await evacuate(['gone', '--powered-off'])).code).toBe(0);
  expect(JSON.stringify(listJobs())).toContain('{"name":"HOST","value":"gone"}');
});

it('fails if the Job fail', async () => {
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('openstack-evacuate-'), { exitCode: 1 });
  expect((await evacuate(['n4', '--powered-off'])).code).toBe(2);
});
