import { beforeEach, describe, expect, it } from 'vitest';
import { mentions } from '../../test/support/messages.ts';
import { cli, cloud, err, expectWording, openTerminal, out, say } from '../../test/support/terminal.ts';
import { ApiError } from '../kube/errors.ts';
import type { Cli } from './cli.ts';
import { run } from './run.ts';

beforeEach(() => openTerminal());

describe('kubectl openstack', () => {
  it.each([
    [['-n', 'misspelt'], 3],
    [['-n', 'operator'], 1],
  ])('says of %j why there is nothing to see', async (where, code) => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say('status', ...where)).toBe(code);
    expect(err).toMatch(mentions(where[1]!, 'default (1)', '-n'));
    expectWording();
    const ofStatus = err;
    expect(await say('why', 'keystone', ...where)).toBe(code);
    expect(err).toBe(ofStatus);
  });

  it('says that the cluster does not know our kinds, and that there is nothing at all', async () => {
    expect(await say('status')).toBe(1);
    expect(err).toContain('default');
    expectWording();
    await openTerminal({ kinds: [] });
    expect(await say('status')).toBe(3);
    expect(err).toContain('-k crds/');
    expectWording();
  });

  it.each([
    [
      ['wy', 'x/y'],
      ['wy', 'why'],
    ],
    [['trace'], ['resource', 'trace --help']],
    [
      ['why', 'cinder/x'],
      ['cinder', 'mariadb', 'rabbitmq', 'memcached'],
    ],
    [
      ['why', 'keystone/absent'],
      ['Keystone', 'absent', 'keystone'],
    ],
    [
      ['why', 'keystone/keystone', '-o', 'yaml'],
      ['-o', 'text', 'json', 'yaml'],
    ],
    [['status', '--nonsense'], ['--nonsense']],
    [
      ['history', '--since', 'noon'],
      ['--since', 'noon'],
    ],
    [
      ['why', '-w'],
      ['-w', 'why --help'],
    ],
    [
      ['status', '--internal'],
      ['--internal', 'status --help'],
    ],
    [
      ['why', 'absent'],
      ['absent', 'keystone/keystone', '-n NAMESPACE'],
    ],
  ])('says what is wrong with %j', async (args, facts) => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say(...args)).toBe(3);
    expect(err).toMatch(mentions(...facts));
    expectWording();
    expect(out).toBe('');
  });

  it('takes a name alone where one resource has it, and asks where several have', async () => {
    await cloud.apply('Keystone', 'logins');
    await say('why', 'logins');
    expect(out).toContain('Keystone/logins');
    await cloud.apply('Memcached', 'logins');
    expect(await say('why', 'logins')).toBe(3);
    expect(err).toMatch(mentions('memcached/logins', 'keystone/logins'));
    expectWording();
  });

  it('says what right is missing, and that a server is away', async () => {
    const failing = (trouble: Error): Cli => ({
      ...cli,
      connect: () =>
        Promise.resolve({ client: { ...cloud.admin, list: () => Promise.reject(trouble) }, namespace: 'x' }),
    });
    expect(await run(['status'], failing(new ApiError('Forbidden', 'keystones is forbidden')))).toBe(3);
    expect(err).toMatch(mentions('keystones is forbidden', 'status --help'));
    expectWording();
    expect(await run(['status'], failing(new ApiError('Network', 'connect ECONNREFUSED')))).toBe(3);
    expect(err).toContain('ECONNREFUSED');
  });
});
