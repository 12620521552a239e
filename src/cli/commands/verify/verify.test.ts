import { expect, it } from 'vitest';
import { cliFor } from '../../../../test/support/cli.ts';
import { isReady, testCloud } from '../../../../test/support/cloud.ts';
import { mentions } from '../../../../test/support/messages.ts';
import { Builtin } from '../../../kube/object.ts';
import { defaultSettings } from '../../../machines/engine/settings.ts';
import { run } from '../../run.ts';

const line = (step: string, ok: boolean, message: string): string =>
  JSON.stringify({ step, ok, seconds: 1.5, message });

it('tells each step as it is done, and what stands behind one that fails', async () => {
  const cloud = await testCloud();
  const operator = await cloud.start({ settings: { ...defaultSettings, pullSecret: 'mirror' } });
  const place = {
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    tolerations: [{ key: 'openstack', operator: 'Exists' }],
  };
  for (const kind of ['MariaDB', 'Memcached', 'Keystone'])
    await cloud.apply(kind, kind.toLowerCase(), kind === 'Keystone' ? place : {});
  await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
  const verified = async (...lines: string[]): Promise<{ code: number | undefined; said: string }> => {
    let said = '';
    const answerOf = () => Promise.resolve(`a library has a word to say\n${lines.join('\n')}\n`);
    const cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => void (said += text), { answerOf });
    let code: number | undefined;
    void run(['verify'], cli).then((ends) => (code = ends));
    await cloud.clock.until(() => code !== undefined, 600_000);
    return { code, said };
  };

  const well = await verified(line('token', true, 'the catalog has identity'), line('clean', true, '0 things'));
  expect(well.code).toBe(0);
  expect(well.said.split('\n')[0]).toMatch(mentions('admin', 'Keystone/keystone', 'Job/openstack-verify-', 'default'));
  expect(well.said).toMatch(/\ntoken .* 1\.5 s +the catalog has identity\nclean /);
  expect(well.said).not.toContain('kubectl logs');

  const ill = await verified(line('token', false, 'the catalog has no image'));
  expect(ill.code).toBe(1);
  expect(ill.said).toMatch(/\ntoken .* 1\.5 s +the catalog has no image\n.*kubectl logs .*=keystone /);
  // The output ends with that of `why`, which counts the resources.
  expect(ill.said.trimEnd().split('\n').at(-1)).toMatch(mentions(3));

  expect((await verified()).said).toMatch(/a library has a word to say\n.*kubectl logs/);

  cloud.world.faults.begin('quota-exceeded');
  expect((await verified()).said).toContain('exceeded quota');
  cloud.world.faults.end('quota-exceeded');

  // It runs as the user admin, and no password is in it.
  const job = cloud.world.api.store
    .list(Builtin.Job, 'default')
    .find(({ metadata }) => metadata.name.startsWith('openstack-verify-'));
  const { data = {} } = cloud.world.api.store
    .list(Builtin.Secret, 'default')
    .find(({ metadata }) => metadata.name === 'keystone-admin-password') as { data?: Record<string, string> };
  expect(JSON.stringify(job)).not.toContain(Buffer.from(data['password'] ?? '', 'base64').toString());
  // It is pulled, and runs, like the Pods of Keystone.
  expect(job).toMatchObject({ spec: { template: { spec: { ...place, imagePullSecrets: [{ name: 'mirror' }] } } } });
  operator.kill();
  cloud.world.stop();
});
