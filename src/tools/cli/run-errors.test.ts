import { beforeEach, describe, expect, it } from 'vitest';
import { kinds } from '../../machines/index.ts';
import { mentions } from '../../../test/support/messages.ts';
import {
  cliUnderTest,
  cliTestCluster,
  capturedStderr,
  expectOutputSnapshot,
  resetCliFixture,
  capturedStdout,
  runCliCommand,
} from '../../../test/support/terminal.ts';
import { ApiError } from '../../kube/errors.ts';
import type { CliEnvironment } from './environment.ts';
import { runCli } from './run.ts';

beforeEach(() => resetCliFixture());

describe('kubectl openstack', () => {
  it.each([
    [['-n', 'misspelt'], 3],
    [['-n', 'operator'], 1],
  ])('explains why %j finds no resources', async (namespaceFlags, code) => {
    await cliTestCluster.apply('Keystone', 'keystone');
    expect(await runCliCommand('status', ...namespaceFlags)).toBe(code);
    expect(capturedStderr).toMatch(mentions(namespaceFlags[1]!, 'default (1)', '-n'));
    expectOutputSnapshot();
    const statusError = capturedStderr;
    expect(await runCliCommand('why', 'keystone', ...namespaceFlags)).toBe(code);
    expect(capturedStderr).toBe(statusError);
  });

  it('lists the valid kinds for an unknown kind', async () => {
    await cliTestCluster.apply('Keystone', 'keystone');
    expect(await runCliCommand('why', 'kettle/x')).toBe(3);
    const validKinds = kinds.map(({ type }) => type.kind.toLowerCase()).join(', ');
    expect(capturedStderr).toContain(`Unknown kind 'kettle'. Valid kinds are: ${validKinds}.`);
  });

  it('distinguishes an empty cluster from missing CRDs', async () => {
    expect(await runCliCommand('status')).toBe(1);
    expect(capturedStderr).toContain('default');
    expectOutputSnapshot();
    await resetCliFixture({ kinds: [] });
    expect(await runCliCommand('status')).toBe(3);
    expect(capturedStderr).toContain('-k crds/');
    expectOutputSnapshot();
  });

  it.each([
    [
      ['wy', 'x/y'],
      ['wy', 'why'],
    ],
    [['trace'], ['resource', 'trace --help']],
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
  ])('explains the usage error in %j', async (args, expectedTerms) => {
    await cliTestCluster.apply('Keystone', 'keystone');
    expect(await runCliCommand(...args)).toBe(3);
    expect(capturedStderr).toMatch(mentions(...expectedTerms));
    expectOutputSnapshot();
    expect(capturedStdout).toBe('');
  });

  it('accepts a unique name without a kind, and lists the matches of an ambiguous name', async () => {
    await cliTestCluster.apply('Keystone', 'logins');
    await runCliCommand('why', 'logins');
    expect(capturedStdout).toContain('Keystone/logins');
    await cliTestCluster.apply('Memcached', 'logins');
    expect(await runCliCommand('why', 'logins')).toBe(3);
    expect(capturedStderr).toMatch(mentions('memcached/logins', 'keystone/logins'));
    expectOutputSnapshot();
  });

  it('reports a missing permission and an unreachable API server', async () => {
    const failingCli = (failure: Error): CliEnvironment => ({
      ...cliUnderTest,
      connect: () =>
        Promise.resolve({ client: { ...cliTestCluster.admin, list: () => Promise.reject(failure) }, namespace: 'x' }),
    });
    expect(await runCli(['status'], failingCli(new ApiError('Forbidden', 'keystones is forbidden')))).toBe(3);
    expect(capturedStderr).toMatch(mentions('keystones is forbidden', 'status --help'));
    expectOutputSnapshot();
    expect(await runCli(['status'], failingCli(new ApiError('Network', 'connect ECONNREFUSED')))).toBe(3);
    expect(capturedStderr).toContain('ECONNREFUSED');
  });
});
