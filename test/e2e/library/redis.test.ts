/** Builds the Redis example from the packed library, installs it with its own manifests, and runs Debian's servers. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Builtin, ofType } from '../../../src/kube/object.ts';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { createRestrictedNamespace, waitForCondition } from '../support/cluster.ts';
import {
  applyObject,
  getObject,
  kubectl,
  kubectlTimeoutFlag,
  listObjects,
  readClusterInfo,
  waitFor,
  withPortForward,
} from '../support/kubectl.ts';
import { runClusterScript } from '../support/node.ts';

const namespace = 'redis';
const project = mkdtempSync(join(tmpdir(), 'redis-operator-'));
const [primary, ...replicas] = ['cache-primary-0', 'cache-replica-0', 'cache-replica-1'] as const;
/** Redis compresses only the strings that are longer than 20 bytes. */
const value = 'saved-before-backup';

const manifest = (kind: string, name: string, spec: object) => ({
  apiVersion: 'redis.example.com/v1',
  kind,
  metadata: { namespace, name },
  spec,
});
const redisCli = async (pod: string, ...args: string[]) =>
  (await kubectl(['exec', '-n', namespace, pod, '--', 'redis-cli', ...args])).trim();
const waitForValue = (pod: string, key: string, expected: string) =>
  waitFor(`${key} to reach ${pod}`, 30, async () => (await redisCli(pod, 'get', key)) === expected);

/** Runs the command line of the example on this host. */
function runCommand(...args: string[]): Promise<{ code: unknown; output: string }> {
  const flags = ['--kubeconfig', readClusterInfo().kubeconfig];
  return new Promise((resolve) =>
    execFile(process.execPath, ['main.ts', ...args, ...flags], { cwd: project }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  );
}

beforeAll(async () => {
  const archive = execFileSync(process.execPath, ['scripts/build-library.ts', project], { encoding: 'utf8' }).trim();
  for (const file of ['main.ts', 'redis.ts', 'backup.ts']) cpSync(`examples/redis/${file}`, join(project, file));
  writeFileSync(join(project, 'package.json'), JSON.stringify({ private: true, type: 'module' }));
  execFileSync('npm', ['install', '--no-audit', '--no-fund', archive], { cwd: project, stdio: 'inherit' });
  runClusterScript('images/redis.sh', project);
  const { output } = await runCommand('manifests', '--image', 'docker.io/library/redis-operator:dev');
  await kubectl(['apply', '--server-side', '-f', '-'], output);
  await kubectl(['rollout', 'status', '-n', 'redis-operator', 'deployment/redis-operator', kubectlTimeoutFlag(90)]);
  await createRestrictedNamespace(namespace);
  await applyObject(manifest('Redis', 'cache', { version: '7.0' }));
  await waitForCondition(namespace, 'redises/cache', 'Ready');
});
afterAll(() => rmSync(project, { recursive: true }));

it('the library installs no Node.js binary', () => {
  expect(existsSync(join(project, 'node_modules/openstack-operator'))).toBe(true);
  expect(existsSync(join(project, 'node_modules/.bin/node'))).toBe(false);
});

it('the replicas copy the writes of the primary, and reject their own', async () => {
  expect(await redisCli(primary, 'set', 'first', value)).toBe('OK');
  for (const pod of replicas) {
    await waitForValue(pod, 'first', value);
    expect(await redisCli(pod, 'set', 'other', '1')).toContain('READONLY');
  }
  const anonymous = ['exec', '-n', namespace, primary, '--', 'env', '-u', 'REDISCLI_AUTH', 'redis-cli', 'get', 'first'];
  expect(await kubectl(anonymous)).toContain('NOAUTH');
});

it('a backup stores a snapshot with the data on its volume', async () => {
  await applyObject(manifest('RedisBackup', 'nightly', { redis: 'cache' }));
  const state = await waitFor('the backup to end', 120, async () => {
    const backup: StoredResource | undefined = await getObject(namespace, 'redisbackups', 'nightly');
    return ['Succeeded', 'Failed'].find((each) => each === backup?.status?.state);
  });
  expect(state).toBe('Succeeded');
  const claim = ofType(Builtin.PersistentVolumeClaim, await getObject(namespace, 'pvc', 'nightly-data'));
  const folder = await kubectl(['get', 'pv', claim?.spec?.volumeName ?? '', '-o', 'jsonpath={.spec.local.path}']);
  const bytes = readFileSync(join(folder, 'dump.rdb'), 'latin1');
  // The RDB format of Redis 7.0 has the version 10. A string entry is the type 0, and two strings with their lengths.
  expect(bytes.slice(0, 9)).toBe('REDIS0010');
  expect(bytes).toContain(`\x00\x05first${String.fromCharCode(value.length)}${value}`);
});

it('an upgrade replaces the primary after all replicas are ready, and keeps the data', async () => {
  const file = join(project, 'upgrade.json');
  writeFileSync(file, JSON.stringify(manifest('Redis', 'cache', { version: '8.0' })));
  expect(await runCommand('plan', '-f', file)).toEqual({ code: 2, output: expect.stringContaining('cache-primary') });

  await kubectl(['apply', '-f', file]);
  // One list is a consistent view of all Pods. The first one in which the old primary has stopped decides the order.
  const isNew = (pod: ReturnType<typeof toPod>) => pod?.spec?.containers[0]?.image?.endsWith(':8.0') === true;
  const toPod = (pods: Awaited<ReturnType<typeof listObjects>>, name: string) =>
    ofType(
      Builtin.Pod,
      pods.find(({ metadata }) => metadata.name === name),
    );
  const atStop = await waitFor('the old primary to stop', 300, async () => {
    const pods = await listObjects(namespace, 'pods');
    const pod = toPod(pods, primary);
    return (pod === undefined || pod.metadata.deletionTimestamp !== undefined || isNew(pod)) && pods;
  });
  // A replica stays ready for three failed probes after it has lost its primary.
  expect(
    replicas.map((name) => toPod(atStop, name)).map((pod) => [isNew(pod), pod?.status?.containerStatuses?.[0]?.ready]),
  ).toEqual([
    [true, true],
    [true, true],
  ]);

  await waitFor('the upgrade to finish', 180, async () => {
    const cr: StoredResource | undefined = await getObject(namespace, 'redises', 'cache');
    const pod = toPod(await listObjects(namespace, 'pods'), primary);
    return cr?.status?.state === 'Ready' && isNew(pod) && pod?.status?.containerStatuses?.[0]?.ready;
  });
  expect(await redisCli(primary, 'set', 'second', 'after-upgrade')).toBe('OK');
  for (const pod of [primary, ...replicas]) {
    expect(await redisCli(pod, 'info', 'server')).toContain('redis_version:8.0.');
    await waitForValue(pod, 'second', 'after-upgrade');
    expect(await redisCli(pod, 'get', 'first')).toBe(value);
  }
});

it('the command line and the web UI show the installed operator', async () => {
  await waitForCondition(namespace, 'redises/cache', 'Ready');
  expect(await runCommand('history', '-n', namespace)).toEqual({
    code: 0,
    output: expect.stringMatching(/Redis\/cache +\d+ Upgrade/),
  });
  await kubectl(['create', 'serviceaccount', '-n', namespace, 'viewer']);
  await kubectl([
    'create',
    'rolebinding',
    '-n',
    namespace,
    'viewer',
    '--clusterrole=view',
    `--serviceaccount=${namespace}:viewer`,
  ]);
  const token = (await kubectl(['create', 'token', '-n', namespace, 'viewer'])).trim();
  const response = await withPortForward('redis-operator', 'deployment/redis-operator', 8081, async (url) => {
    const page = await fetch(`${url}/resources/Redis/${namespace}/cache`, {
      headers: { Authorization: `Bearer ${token}` },
    });
    return { status: page.status, text: await page.text() };
  });
  expect(response).toEqual({ status: 200, text: expect.stringContaining('Replicated') });
});
