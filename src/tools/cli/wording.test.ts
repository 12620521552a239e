// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest';
import { fakeLogReader } from '../../../test/support/pod-log.ts';
import { conditionOf, namespace, withClientOverrides } from '../../../test/support/test-cluster.ts';
import { stableText } from '../../../test/support/messages.ts';
import {
  startCliFixtureWithKeystone,
  cliTestCluster,
  capturedStderr,
  startLeadingOperator,
  resetCliFixture,
  capturedStdout,
  overrideCliDependencies,
  runCliCommand,
} from '../../../test/support/terminal.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';

// These snapshots pin the wording of the control plane commands. run*.test.ts covers the other commands. After you
// change a message, run `vitest -u` and review the diff.

beforeEach(() => resetCliFixture());
afterEach(() => cliTestCluster.world.stop());

/** Runs a command, declines its questions, and compares its exit code and output with the snapshot file. */
async function expectTranscript(command: string, situation?: string): Promise<void> {
  let questions = '';
  overrideCliDependencies({
    prompt: (question) => {
      questions += `${question}\n`;
      return Promise.resolve(false);
    },
  });
  const code = await runCliCommand(...command.split(' '));
  const text = `${capturedStdout}${questions}${capturedStderr}exit code ${code}`
    .replaceAll(/openstack-verify-\w+/g, 'openstack-verify-<suffix>')
    .replaceAll(/\d+ B\b/g, '<size>');
  expect(stableText(text)).toMatchSnapshot(situation === undefined ? command : `${command}, ${situation}`);
}

it('without an operator', async () => {
  await expectTranscript('ui');
  await expectTranscript('teardown keystone/keystone');
  await cliTestCluster.apply('MariaDB', 'mariadb', {}, { finalizers: ['openstack.k8s.io/cleanup'] });
  await expectTranscript('backup');
  await expectTranscript('dump');
  await expectTranscript('clouds-yaml');
  await expectTranscript('adopt mariadb');
  await expectTranscript('teardown -n operator');
  await expectTranscript('teardown --yes --timeout 2m');

  const { admin } = cliTestCluster;
  const client = withClientOverrides(admin, {
    list: (type, options) =>
      options?.namespace === undefined ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.list(type, options),
  });
  overrideCliDependencies({ connect: () => Promise.resolve({ client, namespace }) });
  await expectTranscript('teardown -n operator', 'without cluster-wide permissions');
});

it.each([
  { secret: 'without an owner', isControlled: false },
  { secret: 'of another controller', isControlled: true },
])('with a conflicting Secret $secret', async ({ isControlled }) => {
  const { apiVersion, kind, metadata } = await cliTestCluster.apply('Memcached', 'memcached');
  const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid!, controller: true }];
  await cliTestCluster.admin.create(Builtin.Secret, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace, name: 'mariadb-root-password', ...(isControlled ? { ownerReferences } : {}) },
  });
  await startLeadingOperator();
  await cliTestCluster.apply('MariaDB', 'mariadb');
  await cliTestCluster.clock.advanceUntil(
    () => conditionOf(cliTestCluster.cr('MariaDB', 'mariadb'), 'Stalled')?.reason === 'NameConflict',
  );
  await expectTranscript('adopt mariadb');
  if (!isControlled) await expectTranscript('adopt mariadb --yes');
});

it('from a running cloud to its removal', async () => {
  await startCliFixtureWithKeystone();
  const { admin } = cliTestCluster;

  await runCliCommand('clouds-yaml');
  expect(capturedStderr).toMatchSnapshot('clouds-yaml');
  const client = withClientOverrides(admin, {
    get: (type, ...rest) =>
      type.kind === 'Secret' ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.get(type, ...rest),
  });
  overrideCliDependencies({ connect: () => Promise.resolve({ client, namespace }) });
  await expectTranscript('clouds-yaml', 'without permission to get Secrets');
  overrideCliDependencies({ connect: () => Promise.resolve({ client: admin, namespace }) });
  await expectTranscript('dump', 'interrupted');

  const step = (ok: boolean): string => JSON.stringify({ step: 'token', ok, seconds: 1.5, message: 'details' });
  for (const [situation, log] of Object.entries({ passed: step(true), failed: step(false), 'no steps': 'a crash' })) {
    overrideCliDependencies({ readLog: fakeLogReader(() => log) });
    await expectTranscript('verify', situation);
  }

  await expectTranscript('retained', 'none');
  await expectTranscript('retained --delete keystone/keystone', 'the resource exists');
  await expectTranscript('teardown');

  const memcached = [cliTestCluster.typeOf('Memcached'), { namespace, name: 'memcached' }] as const;
  await admin.mergePatch(...memcached, { metadata: { finalizers: ['example.com/backup'] } });
  await runCliCommand('teardown', '--yes', '--timeout', '5m');
  expect(capturedStdout.split('\n').findLast((line) => line.includes('example.com/backup'))).toMatchSnapshot(
    'teardown, foreign finalizer',
  );
  await admin.mergePatch(...memcached, { metadata: { finalizers: [] } });
  await runCliCommand('teardown', '--yes');
  await cliTestCluster.clock.advance(60_000);
  await expectTranscript('teardown', 'all resources deleted');

  await expectTranscript('retained');
  await expectTranscript('retained --delete');
  await expectTranscript('retained --delete mariadb/mariadb -A');
  await expectTranscript('retained --delete mariadb/mariadb');
  await cliTestCluster.apply('Keystone', 'second', { adminPasswordSecretName: 'keystone-admin-password' });
  await expectTranscript('retained --delete keystone/keystone', 'in use');
  await expectTranscript('clouds-yaml', 'Keystone is unavailable');
});
