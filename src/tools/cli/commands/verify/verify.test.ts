import { expect, it } from 'vitest';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { isReady, createTestCluster } from '../../../../../test/support/test-cluster.ts';
import { mentions } from '../../../../../test/support/messages.ts';
import { Builtin } from '../../../../kube/object.ts';
import { runCli } from '../../run.ts';
import { defaultOperatorConfig } from '../../../../machines/openstack/operator.ts';

const resultLine = (step: string, ok: boolean, message: string): string =>
  JSON.stringify({ step, ok, seconds: 1.5, message });

it('prints each step result, and diagnostics for a failed step', async () => {
  const cloud = await createTestCluster();
  await cloud.start({ settings: { ...defaultOperatorConfig, pullSecret: 'mirror' } });
  const scheduling = {
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    tolerations: [{ key: 'openstack', operator: 'Exists' }],
  };
  for (const kind of ['MariaDB', 'Memcached', 'Keystone'])
    await cloud.apply(kind, kind.toLowerCase(), kind === 'Keystone' ? scheduling : {});
  await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
  let flags: string[] = [];
  const runVerify = async (...lines: string[]): Promise<{ code: number | undefined; output: string }> => {
    let output = '';
    const answerOf = () => `a library warning\n${lines.join('\n')}\n`;
    const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), {
      readLog: fakeLogReader(answerOf),
    });
    let code: number | undefined;
    void runCli(['verify', ...flags], cli).then((exitCode) => (code = exitCode));
    await cloud.clock.advanceUntil(() => code !== undefined, 600_000);
    return { code, output };
  };

  const passed = await runVerify(
    resultLine('token', true, 'the catalog has identity'),
    resultLine('clean', true, '0 things'),
  );
  expect(passed.code).toBe(0);
  expect(passed.output.split('\n')[0]).toMatch(
    mentions('member', 'Keystone/keystone', 'Job/openstack-verify-', 'default'),
  );
  expect(passed.output).toMatch(/\ntoken .* 1\.5 s +the catalog has identity\nclean /);
  expect(passed.output).not.toContain(' logs ');

  const failed = await runVerify(resultLine('token', false, 'the catalog has no image'));
  expect(failed.code).toBe(1);
  expect(failed.output).toMatch(/\ntoken .* 1\.5 s +the catalog has no image\n.*kubectl openstack logs .* keystone\n/);
  // After a failure, `verify` appends the output of the `why` command. Its last line must mention the number of
  // resources, which is 3.
  expect(failed.output.trimEnd().split('\n').at(-1)).toMatch(mentions(3));

  expect((await runVerify()).output).toMatch(/a library warning\n.*kubectl logs/);

  flags = ['--image', 'cirros'];
  expect(await runVerify()).toMatchObject({ code: 3, output: expect.stringContaining('--ssh') });
  flags = ['--ssh', ...flags];
  expect(await runVerify(resultLine('metadata', false, 'no user data'))).toMatchObject({ code: 1 });
  expect(JSON.stringify(cloud.world.api.store.list(Builtin.Job, 'default'))).toContain('\\"image\\":\\"cirros\\"');
  const apiFailure = { step: 'dhcp', ok: false, seconds: 1, message: 'HTTP 503', inconclusive: true };
  expect((await runVerify(JSON.stringify(apiFailure))).output).toMatch(/HTTP 503\n.*that hop may work/);
  flags = [];

  // A Job that crashes between two steps fails the verification, although every reported step passed.
  const annotate = (exitCode: string | null) =>
    cloud.admin.mergePatch(
      Builtin.Namespace,
      { name: 'default' },
      { metadata: { annotations: { 'sim/exit-code': exitCode } } },
    );
  await annotate('137');
  const crashed = await runVerify(resultLine('token', true, 'the catalog has identity'));
  expect(crashed).toMatchObject({ code: 1, output: expect.stringContaining('kubectl logs') });
  await annotate(null);

  cloud.world.faults.inject('quota-exceeded');
  expect((await runVerify()).output).toContain('exceeded quota');
  cloud.world.faults.clear('quota-exceeded');

  // The Job authenticates as the admin user, but its manifest does not contain the password.
  const job = cloud.world.api.store
    .list(Builtin.Job, 'default')
    .find(({ metadata }) => metadata.name.startsWith('openstack-verify-'));
  expect(JSON.stringify(job)).not.toContain(cloud.readSecret('keystone-admin-password', 'password'));
  // The Job has the same pull Secrets and scheduling constraints as the Keystone Pods.
  expect(job).toMatchObject({
    spec: { template: { spec: { ...scheduling, imagePullSecrets: [{ name: 'mirror' }] } } },
  });
  cloud.stop();
});
