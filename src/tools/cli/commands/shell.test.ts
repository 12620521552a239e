import { beforeEach, expect, it } from 'vitest';
import { createTestCli } from '../../../../test/support/cli.ts';
import { createReadyCluster, keystoneStack, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { ApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import type { CliEnvironment } from '../environment.ts';
import { runCli } from '../run.ts';

let cloud: TestCluster;
beforeEach(async () => {
  cloud = await createReadyCluster(keystoneStack);
  await cloud.admin.mergePatch(
    Builtin.Namespace,
    { name: 'default' },
    { metadata: { annotations: { 'sim/hang': 'true' } } },
  );
});

const listLeftovers = () =>
  [Builtin.Job, Builtin.Pod]
    .flatMap((type) => cloud.world.api.store.list(type))
    .filter(({ metadata }) => metadata.name.startsWith('openstack-shell-'));

function start(overrides: Partial<CliEnvironment>, client = cloud.admin) {
  const result = { code: -1, output: '' };
  const cli = createTestCli({ client, clock: cloud.clock }, (text) => void (result.output += text), overrides);
  void runCli(['shell', '--', 'openstack', '--version', '-n'], cli).then((code) => (result.code = code));
  return result;
}

it('passes on the arguments and the exit code, and deletes the Pod', async () => {
  const result = start({
    exec: async (_, command) => (command.join(' ').endsWith(' openstack --version -n') ? 42 : 0),
  });
  await cloud.clock.advance(30_000);
  expect(result.code).toBe(42);
  expect(listLeftovers()).toEqual([]);
});

it('reports why the Pod cannot start, and deletes the Job when it is interrupted', async () => {
  cloud.world.faults.inject('quota-exceeded');
  const interrupt = new AbortController();
  const result = start({ trapSignals: () => interrupt.signal });
  await cloud.clock.advance(30_000);
  expect(listLeftovers()).toHaveLength(1);
  interrupt.abort(130);
  await cloud.clock.advance(1000);
  expect(result).toEqual({ code: 130, output: expect.stringContaining('exceeded quota') });
  expect(listLeftovers()).toEqual([]);
});

it('keeps the Pod during a long session, and lets Kubernetes delete it once the plugin is gone', async () => {
  const client = { ...cloud.admin };
  start({ exec: () => new Promise(() => {}) }, client);
  await cloud.clock.advance(600_000);
  expect(listLeftovers()).toHaveLength(2);
  client.mergePatch = () => new Promise(() => {});
  await cloud.clock.advance(130_000);
  expect(listLeftovers()).toEqual([]);
});

it('does not start the command without permission to extend the deadline', async () => {
  const mergePatch = () => Promise.reject(new ApiError('Forbidden', 'cannot patch jobs'));
  const result = start({ exec: async () => 0 }, { ...cloud.admin, mergePatch });
  await cloud.clock.advance(30_000);
  expect(result).toEqual({ code: 3, output: expect.stringContaining('cannot patch jobs') });
});
