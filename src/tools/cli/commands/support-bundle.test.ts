import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { fakeLogReader } from '../../../../test/support/pod-log.ts';
import { createTestCli } from '../../../../test/support/cli.ts';
import { isReady, createTestCluster } from '../../../../test/support/test-cluster.ts';
import { compressJson } from '../../../kube/compressed-json.ts';
import { ApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import { runCli } from '../run.ts';

const token = `gAAAAABo${'aB3-_'.repeat(30)}==`;

it('prints the status and logs, and redacts Secret values in every encoding', async () => {
  const cloud = await createTestCluster();
  await cloud.start();
  await cloud.clock.advance(1000);
  for (const name of ['leader', 'standby']) {
    const metadata = { namespace: 'operator', name, labels: { 'app.kubernetes.io/name': 'openstack-operator' } };
    await cloud.admin.create(Builtin.Pod, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers: [{ name: 'operator', image: 'operator' }] },
    });
  }
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
  await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
  const passwords = cloud.world.api.store.list(Builtin.Secret, 'default').flatMap(({ metadata, data = {} }) => {
    const { password } = data as Record<string, string>;
    return password === undefined
      ? []
      : [{ secretName: metadata.name, value: Buffer.from(password, 'base64').toString() }];
  });
  expect(passwords.length).toBeGreaterThan(2);
  // Simulate a container that logs every password in several encodings.
  const leaks = passwords.flatMap(({ value }) => [
    `with ${value}`,
    `mysql+pymysql://keystone:${value}@mariadb/keystone`,
    Buffer.from(`root:${value}`).toString('base64'),
    Buffer.from(value).toString('hex'),
    JSON.stringify(JSON.stringify({ password: value })),
  ]);
  const kubectlCalls: string[] = [];
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), {
    captureKubectl: (args) => {
      kubectlCalls.push(args.join(' '));
      return Promise.resolve('');
    },
    readLog: fakeLogReader(() =>
      [...leaks, `X-Auth-Token: ${token}`, 'a\u001b[2J\u009b\u202e', 'all is well'].join('\n'),
    ),
  });
  let code: number | undefined;
  void runCli(['support-bundle', '--context', 'prod'], cli).then((exitCode) => (code = exitCode));
  await cloud.clock.advanceUntil(() => code !== undefined, 600_000);

  expect(code).toBe(0);
  expect(output).toMatch(/\$ kubectl openstack status -n default -o wide\n[^$]*✓ Keystone\/keystone +Ready/);
  expect(output).toMatch(/\$ kubectl logs -n default keystone-api-\S+ -c \S+ --tail=200\n(.*\n)+all is well/);
  for (const name of ['leader', 'standby']) expect(output).toContain(`$ kubectl logs -n operator ${name} `);
  expect(output).toMatch(/\$ kubectl get pod -n default keystone-api-\S+ -o yaml\n/);
  expect(output).toMatch(/# keystone\.conf in Secret\/keystone-config\n.*\[database\]/s);
  expect(kubectlCalls.every((call) => call.startsWith('--context prod '))).toBe(true);
  for (const { secretName, value } of passwords) {
    expect(output.includes(value), secretName).toBe(false);
    for (const encoding of ['hex', 'base64'] as const)
      expect(output.includes(Buffer.from(value).toString(encoding)), secretName).toBe(false);
  }
  expect(output).not.toContain('aB3-_');
  expect(output).toContain('\na\ufffd[2J\ufffd\ufffd\n');
  cloud.stop();
});

it('omits the compressed specs and runs, because their text cannot be redacted', async () => {
  const cloud = await createTestCluster();
  const compressed = compressJson([{ generation: 1, spec: { extraConfig: [{ key: 'password', value: 'typed-in' }] } }]);
  const buildResource = (value: string) => ({
    metadata: { name: 'a', annotations: { 'openstack.k8s.io/accepted-revision': `signature ${value}` } },
    status: {
      machine: {
        revision: { spec: value },
        recorder: { revisions: value, earlierRuns: value, earlierIncidents: value },
      },
    },
  });
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text), {
    captureKubectl: (args) => Promise.resolve(args.includes('yaml') ? stringify(buildResource(compressed)) : ''),
  });
  expect(await runCli(['support-bundle'], cli)).toBe(0);
  const [, section = ''] = /\$ kubectl get openstack .*\n([^$]*)/.exec(output) ?? [];
  expect(parse(section)).toEqual(buildResource('(omitted)'));
});

it('prints no bundle without permission to list Secrets, because their values could not be redacted', async () => {
  const cloud = await createTestCluster();
  const client = {
    ...cloud.admin,
    list: () =>
      Promise.reject(new ApiError('Forbidden', 'secrets is forbidden: User "a" cannot list resource "secrets"')),
  };
  let output = '';
  expect(
    await runCli(
      ['support-bundle'],
      createTestCli({ client, clock: cloud.clock }, (text) => void (output += text)),
    ),
  ).toBe(3);
  expect(output).toMatch(/^Error: secrets is forbidden.*\n.*support-bundle --help/);
  expect(output).not.toContain('$ kubectl');
});

it('version prints the plugin version and reports a missing operator Deployment', async () => {
  const cloud = await createTestCluster();
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (output += text));
  expect(await runCli(['version'], cli)).toBe(0);
  expect(output).toMatch(/^kubectl-openstack {2}\d+\.\d+\.\d+\nopenstack-operator .*not found/);
});
