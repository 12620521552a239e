// @module-tag slow
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { startComputeCluster, type ComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { mentions } from '../../../../../test/support/messages.ts';
import { Builtin } from '../../../../kube/object.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { countInstances } from '../../../sandbox/nodes/instances.ts';
import { runCli } from '../../run.ts';

let cloud: ComputeCluster;
beforeAll(async () => {
  cloud = await startComputeCluster();
  cloud.loseNode('n4');
});
afterAll(() => cloud.stop());

/** Returns the tasks of the last Job. */
function listTasks(): unknown {
  const env = cloud.get(Builtin.Job, 'c-nova-instance-recovery')?.spec?.template.spec?.containers[0]?.env;
  return JSON.parse(env?.find(({ name }) => name === 'TASKS')?.value ?? '[]');
}

const setInstances = (name: string, count: number) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { annotations: { 'sim/instances': `${count}` } } });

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
  expect(cloud.cr('Nova', 'c-nova')?.metadata.annotations?.[Annotation.evacuate]).toBeUndefined();
});

it('evacuates the node after confirmation, and prints each line of the log once', async () => {
  await setInstances('n4', 2);
  expect((await evacuate(['n4', '--powered-off', '--shared-only'])).code).toBe(2);
  expect(countInstances(await cloud.admin.get(Builtin.Node, { name: 'n4' }))).toBe(2);
  const { code, output } = await evacuate(['n4'], true);
  expect(code).toBe(0);
  expect(output).toMatch(/local disks is lost.*as down\.\nInstance a is ACTIVE on n1\n$/s);
  expect(countInstances(await cloud.admin.get(Builtin.Node, { name: 'n4' }))).toBe(0);
  expect(listTasks()).toMatchObject([{ host: 'n4', scope: 'all', isConfirmed: true }]);
});

it('restarts paused instances with --restart-paused', async () => {
  await evacuate(['n4', '--powered-off', '--restart-paused']);
  expect(listTasks()).toMatchObject([{ scope: 'paused' }]);
});

it('evacuates a host whose Node has been deleted', async () => {
  expect((await evacuate(['gone', '--powered-off'])).code).toBe(0);
  expect(listTasks()).toMatchObject([{ host: 'gone' }]);
});

it('serves two commands that start together', async () => {
  cloud.loseNode('n3');
  await Promise.all([setInstances('n3', 1), setInstances('n4', 1)]);
  const codes: number[] = [];
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, () => {}, {
    readLog: fakeLogReader(() => ''),
  });
  for (const node of ['n3', 'n4'])
    void runCli(['evacuate', node, '--powered-off'], cli).then((code) => codes.push(code));
  await cloud.waitFor(() => codes.length === 2);
  const nodes = await Promise.all(['n3', 'n4'].map((name) => cloud.admin.get(Builtin.Node, { name })));
  expect([codes, nodes.map(countInstances)]).toEqual([
    [0, 0],
    [0, 0],
  ]);
});

it('fails if the Job fails', async () => {
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('instance-recovery'), { exitCode: 1 });
  expect((await evacuate(['n4', '--powered-off'])).code).toBe(2);
});
