import { expect, it } from 'vitest';
import { cliFor } from '../../../test/support/cli.ts';
import { isReady, testCloud } from '../../../test/support/cloud.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { run } from '../run.ts';

const token = `gAAAAABo${'aB3-_'.repeat(30)}==`;

it('a bundle has what one would ask next, and nothing that a Secret holds, in whatever writing', async () => {
  const cloud = await testCloud();
  const operator = await cloud.start();
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
  await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
  const passwords = cloud.world.api.store.list(Builtin.Secret, 'default').flatMap(({ metadata, data = {} }) => {
    const { password } = data as Record<string, string>;
    return password === undefined ? [] : [{ of: metadata.name, is: Buffer.from(password, 'base64').toString() }];
  });
  expect(passwords.length).toBeGreaterThan(2);
  // A program that says all it knows.
  const leaks = passwords.flatMap(({ is }) => [
    `with ${is}`,
    `mysql+pymysql://keystone:${is}@mariadb/keystone`,
    Buffer.from(`root:${is}`).toString('base64'),
    Buffer.from(is).toString('hex'),
    JSON.stringify(JSON.stringify({ password: is })),
  ]);
  const asked: string[] = [];
  let said = '';
  const cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => void (said += text), {
    answerOf: (args) => {
      asked.push(args.join(' '));
      return Promise.resolve(
        args.includes('logs') ? [...leaks, `X-Auth-Token: ${token}`, 'all is well'].join('\n') : '',
      );
    },
  });
  let code: number | undefined;
  void run(['support-bundle', '--context', 'prod'], cli).then((ends) => (code = ends));
  await cloud.clock.until(() => code !== undefined, 600_000);

  expect(code).toBe(0);
  expect(said).toMatch(/\$ kubectl openstack status -n default -o wide\n[^$]*✓ Keystone\/keystone +Ready/);
  expect(said).toMatch(/\$ kubectl logs -n default keystone-api-\S+ --all-containers --tail=200\n(.*\n)+all is well/);
  expect(asked.every((one) => one.startsWith('--context prod '))).toBe(true);
  for (const { of, is } of passwords) {
    expect(said.includes(is), of).toBe(false);
    for (const writing of ['hex', 'base64'] as const)
      expect(said.includes(Buffer.from(is).toString(writing)), of).toBe(false);
  }
  expect(said).not.toContain('aB3-_');
  operator.kill();
  cloud.world.stop();
});

it('there is none where nobody may read the Secrets: what they hold could not be struck out', async () => {
  const cloud = await testCloud();
  const client = {
    ...cloud.admin,
    list: () =>
      Promise.reject(new ApiError('Forbidden', 'secrets is forbidden: User "a" cannot list resource "secrets"')),
  };
  let said = '';
  expect(
    await run(
      ['support-bundle'],
      cliFor({ client, clock: cloud.clock }, (text) => void (said += text)),
    ),
  ).toBe(3);
  expect(said).toMatch(/^Error: secrets is forbidden.*\n.*support-bundle --help/);
  expect(said).not.toContain('$ kubectl');
});

it('says which version it is, and the image of the operator', async () => {
  const cloud = await testCloud();
  let said = '';
  const cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => void (said += text));
  expect(await run(['version'], cli)).toBe(0);
  expect(said).toMatch(/^kubectl-openstack {2}\d+\.\d+\.\d+\nopenstack-operator .*not found/);
});
