// @module-tag slow
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { createReadyCluster, type TestCluster } from '../../../../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../../../../test/support/web-server.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin } from '../../../../kube/object.ts';
import { openStackOperator } from '../../../../machines/openstack/operator.ts';
import { Plan } from '../../../plan/schema.ts';
import { systemClock } from '../../../../runtime/system.ts';
import { HttpProblemError } from '../../../web/api/problem.ts';
import { runCli } from '../../run.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

const [right, wrong] = ['hunter2', 'hunter3'];
const secret = (name: string, password: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace: 'default' },
  data: { password: btoa(password) },
});
const keystone = (spec: object = {}) => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'Keystone',
  metadata: { name: 'keystone' },
  spec: { database: { secretName: 'mine' }, ...spec },
});

let cloud: TestCluster;
let server: TestWebServer;
let listable: string[];
let busyResponses: number;
beforeEach(async () => {
  cloud = await createReadyCluster(
    [
      ['MariaDB', 'mariadb'],
      ['Memcached', 'memcached'],
      ['Keystone', 'keystone', keystone().spec],
    ],
    { secrets: [secret('mine', right), secret('older', 'unrelated')] },
  );
  [listable, busyResponses] = [['Plan'], 0];
  server = await startTestWebServer(cloud, (await cloud.start()).view, async () => {
    if (busyResponses-- > 0) throw new HttpProblemError(503, 'Service unavailable', 'Busy');
    return { canView: () => false, canList: async ({ kind }) => listable.includes(kind) };
  });
  await cloud.clock.advance(0);
});
afterEach(() => server.close());

/** Sends the objects without the plugin, which would remove the Secret values. */
function post(objects: readonly object[], options: object = {}) {
  const body = JSON.stringify({ objects, ...options });
  const headers = { 'Content-Type': 'application/json' };
  return server.request('/api/v1/plans/default', { method: 'POST', headers, body });
}

/** Runs the plugin with a client that can only find the operator. */
async function run(items: readonly object[], ...flags: string[]) {
  const file = join(folder, 'manifests.json');
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  const status = { containerStatuses: [{ ready: true }] };
  const client = {
    get: async () => ({ spec: { holderIdentity: 'leader_1' } }),
    list: async () => ({ items: ['leader', 'standby'].map((name) => ({ metadata: { name }, status })) }),
  } as unknown as KubeClient;
  const result = { output: '', pods: [] as string[], sent: '' };
  const clock = { ...systemClock, after: (_: number, callback: () => void) => systemClock.after(0, callback) };
  const cli = createTestCli({ client, clock }, (text) => void (result.output += text), {
    getBearerToken: async () => 'token',
    connectToPod: async ({ pod }) => {
      result.pods.push(pod);
      const socket = connect(Number(new URL(server.url).port), '127.0.0.1');
      const write = socket.write.bind(socket);
      return Object.assign(socket, {
        write: (...args: Parameters<typeof write>) => {
          result.sent += String(args[0]);
          return write(...args);
        },
      });
    },
  });
  const code = await runCli(['plan', '-f', file, '-o', 'json', ...flags], cli);
  return { code, ...result };
}

it('waits for the standby replica, and sends it no Secret value and no other namespace', async () => {
  busyResponses = 1;
  const { version } = cloud.world.api.store;
  const foreign = { ...secret('foreign', wrong), metadata: { name: 'foreign', namespace: 'monitoring' } };
  const items = [keystone({ database: { secretName: 'new' } }), secret('new', wrong), foreign];
  const { output, pods, sent } = await run(items, '--remote', '--own-token');
  expect(Plan.parse(JSON.parse(output))).toMatchObject({
    holds: [],
    workloads: [{ object: 'Deployment/keystone-api', action: 'restart' }],
    warnings: [expect.stringContaining('Secret/foreign'), expect.stringContaining('Secret/new')],
  });
  expect(pods).toEqual(['standby', 'standby']);
  expect(sent).toContain('"Secret"');
  expect(sent).not.toMatch(new RegExp(`${btoa(wrong)}|foreign`));
  expect(cloud.world.api.store.version).toBe(version);
});

it.each([
  [['--remote'], '--own-token'],
  [['--own-token'], '--remote'],
])('sends no token with only the flags %j', async (flags, advice) => {
  expect(await run([keystone()], ...flags)).toMatchObject({
    code: 3,
    pods: [],
    output: expect.stringContaining(advice),
  });
});

const option = (key: string, value: string) => ({ file: 'keystone.conf', section: 'DEFAULT', key, value });

it.each<[string, (guess: string) => object[]]>([
  ['the Secret', (guess) => [secret('mine', guess)]],
  ['a new Secret', (guess) => [secret('new', guess), keystone({ database: { secretName: 'new' } })]],
  ['an option', (guess) => [keystone({ extraConfig: [option('instance_name', guess)] })]],
  // The simulated kubelet cannot pull this tag, and repeats the image in its message.
  ['the message of a Pod', (guess) => [keystone({ image: `quay.io/openstack.kolla/${guess}:missing` })]],
  ['an invalid field', (guess) => [keystone({ replicas: guess })]],
])('returns the same response for a right and a wrong guess in %s', async (_, build) => {
  const [hit, miss] = [await post(build(right)), await post(build(wrong))];
  expect(hit.text).toMatch(/"result"|spec\.replicas/);
  expect(hit.text.replaceAll(right, 'GUESS')).toBe(miss.text.replaceAll(wrong, 'GUESS'));
});

it('does not quote a password from a log after the removal of its reference', async () => {
  const isApi = ({ metadata }: { metadata: { name: string } }) => metadata.name.startsWith('keystone-api');
  cloud.world.overridePodBehavior(isApi, { crash: true, log: `cannot connect with ${right}` });
  await cloud.clock.advance(600_000);
  const { status, text } = await post([keystone({ database: { secretName: 'older' }, nodeSelector: { a: 'absent' } })]);
  expect([status, text.includes(right)]).toEqual([200, false]);
  const { body } = await post([keystone()]);
  expect(body['holds']).toMatchObject([{ message: expect.stringContaining('omits the log') }]);
});

it('warns about an omitted resource that a GitOps tool could prune', async () => {
  const metadata = { labels: { 'kustomize.toolkit.fluxcd.io/name': 'cloud' } };
  for (const kind of ['Memcached', 'Keystone'])
    await cloud.admin.mergePatch(cloud.typeOf(kind), { namespace: 'default', name: kind.toLowerCase() }, { metadata });
  expect((await post([keystone()])).body['warnings']).toEqual([expect.stringContaining('omit Memcached/memcached')]);
});

it('does not let a request delete the digest key', async () => {
  const { digestKeySecret } = openStackOperator;
  const { body } = await post([secret(digestKeySecret, '')], { delete: true });
  expect(body).toMatchObject({ result: 'NoChange', warnings: [expect.stringContaining(digestKeySecret)] });
});

it('shows the old fields of a ConfigMap only with permission to list ConfigMaps', async () => {
  const configMap = (token: string) => ({ ...secret('other', ''), kind: 'ConfigMap', data: { token } });
  await cloud.admin.create(Builtin.ConfigMap, configMap('old-token'));
  expect((await post([configMap('a')])).body).toMatchObject({ changes: [] });
  listable.push('ConfigMap');
  expect((await post([configMap('a')])).text).toContain('old-token');
});

it('rejects a large request, and checks the permission before it reads the request', async () => {
  const large = [keystone({ image: 'a'.repeat(600_000) })];
  expect((await post(large)).status).toBe(413);
  listable = ['Secret'];
  expect((await post(large)).status).toBe(403);
});
