import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { createOperator, type Operator } from '../../src/runtime/operator.ts';
import { startWebServer, type HttpServer } from '../../src/runtime/server/http.ts';
import { systemClock, systemRandom } from '../../src/runtime/system.ts';
import { createClusterAuthenticator } from '../../src/tools/web/access/cluster-access.ts';
import { dryRunAsRequestUser, readLogsAsRequestUser } from '../../src/tools/web/access/in-cluster.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { mountWebUiAndApi } from '../../src/tools/web/web.ts';
import { spawnKubectlPluginWithInput } from '../support/plugin.ts';
import { silentLogger } from '../support/test-cluster.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';
import { defaultOperatorConfig, MANAGED_BY } from '../../src/machines/openstack/operator.ts';

let client: HttpKubeClient;
let operator: Operator;
let server: HttpServer;
let close: () => void;
const tokens: Record<string, string> = {};

/**
 * Serves the web UI and API as the operator's ServiceAccount. The clients are ServiceAccounts with different
 * permissions.
 */
beforeAll(async () => {
  for (const namespace of ['web-one', 'web-two']) {
    kubectl('create', 'namespace', namespace);
    kubectl('label', 'namespace', namespace, 'openstack.k8s.io/enabled=true');
    kubectl('create', 'serviceaccount', 'reader', '-n', namespace);
    const manifest = {
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'Memcached',
      metadata: { name: 'cache', namespace },
      spec: {},
    };
    applyAll(manifest);
  }
  kubectl(
    'create',
    'clusterrole',
    'web-reader',
    '--verb=list',
    '--resource=memcacheds.openstack.k8s.io,keystones.openstack.k8s.io',
  );
  kubectl(
    'create',
    'rolebinding',
    'web-reader',
    '-n',
    'web-one',
    '--clusterrole=web-reader',
    '--serviceaccount=web-one:reader',
  );
  kubectl('create', 'clusterrolebinding', 'web-reader', '--clusterrole=web-reader', '--serviceaccount=web-two:reader');
  kubectl('create', 'role', 'web-events', '-n', 'web-one', '--verb=list', '--resource=events');
  kubectl(
    'create',
    'rolebinding',
    'web-events',
    '-n',
    'web-one',
    '--role=web-events',
    '--serviceaccount=web-one:reader',
  );
  kubectl('create', 'serviceaccount', 'unprivileged', '-n', 'web-one');
  tokens['one'] = kubectl('create', 'token', 'reader', '-n', 'web-one').trim();
  tokens['all'] = kubectl('create', 'token', 'reader', '-n', 'web-two').trim();
  tokens['none'] = kubectl('create', 'token', 'unprivileged', '-n', 'web-one').trim();
  const access = await loadKubeConfig({ clock: systemClock, kubeconfig: testClusterEnv('OPERATOR_KUBECONFIG') });
  client = new HttpKubeClient(access, { fieldManager: MANAGED_BY, clock: systemClock, userAgent: 'web-test' });
  operator = await createOperator({
    client,
    clock: systemClock,
    random: systemRandom,
    kinds,
    settings: defaultOperatorConfig,
    identity: 'web-test',
    ownNamespace: 'openstack-operator',
    log: silentLogger,
  });
  await operator.caches.waitForSync();
  operator.followLeader({});
  server = await startWebServer({
    clock: systemClock,
    port: 0,
    mount: (app) => {
      const { view } = operator;
      ({ close } = mountWebUiAndApi(app, {
        view,
        clock: systemClock,
        authenticate: createClusterAuthenticator({ client, clock: systemClock, view }),
        planner: createPlan,
        logReaderFor: readLogsAsRequestUser(client),
        dryRunFor: dryRunAsRequestUser(client),
        requiresSignIn: true,
        epoch: 'e',
      }));
    },
  });
});

afterAll(async () => {
  close();
  await server.close(0);
  await operator.stop();
  await client.close();
  kubectl('delete', 'namespace', 'web-one', 'web-two', '--wait=false');
  kubectl('delete', 'clusterrolebinding,clusterrole', 'web-reader');
});

async function get(path: string, user?: string) {
  const headers = user === undefined ? {} : { Authorization: `Bearer ${tokens[user] ?? user}` };
  const response = await fetch(server.url + path, { headers, redirect: 'manual' });
  return { status: response.status, text: await response.text() };
}

describe('the web UI on a real API server', () => {
  it('rejects requests without a valid token', async () => {
    expect((await get('/api/v1/resources')).status).toBe(401);
    expect((await get('/api/v1/resources', `${tokens['one']}x`)).status).toBe(401);
    expect((await get('/')).status).toBe(303);
  });

  it.each([
    ['one', ['web-one']],
    ['all', ['web-one', 'web-two']],
    ['none', []],
  ])('shows user %s only the namespaces that it may list: %j', async (user, visibleNamespaces) => {
    const { items } = JSON.parse((await get('/api/v1/resources?q=cache', user)).text) as {
      items: { namespace: string }[];
    };
    // Ignore resources outside the `web-` namespaces. They belong to other test files that share this cluster.
    const testNamespaces = items.map(({ namespace }) => namespace).filter((name) => name.startsWith('web-'));
    expect(testNamespaces).toEqual(visibleNamespaces);
    const { counts } = JSON.parse((await get('/api/v1/statemachines/Memcached', user)).text) as {
      counts: Record<string, number>;
    };
    expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBeGreaterThanOrEqual(
      visibleNamespaces.length,
    );
    for (const namespace of ['web-one', 'web-two']) {
      const expected = (visibleNamespaces as string[]).includes(namespace) ? 200 : 404;
      expect((await get(`/api/v1/resources/Memcached/${namespace}/cache`, user)).status).toBe(expected);
      expect((await get(`/resources/Memcached/${namespace}/cache`, user)).status).toBe(expected);
    }
    const pages = await Promise.all(['/', '/resources', '/dependencies'].map((path) => get(path, user)));
    for (const { text } of pages)
      if (!(visibleNamespaces as string[]).includes('web-two')) expect(text).not.toContain('web-two');
  });

  it('returns the Events that refer to a resource', async () => {
    const uid = kubectl('get', 'memcached', 'cache', '-n', 'web-one', '-o', 'jsonpath={.metadata.uid}');
    const event = {
      apiVersion: 'events.k8s.io/v1',
      kind: 'Event',
      metadata: { name: 'test-event', namespace: 'web-one' },
      eventTime: new Date().toISOString().replace('Z', '000Z'),
      reportingController: 'test-controller',
      reportingInstance: 'one',
      action: 'Test',
      reason: 'TestReason',
      type: 'Warning',
      note: 'test message',
      regarding: {
        apiVersion: 'openstack.k8s.io/v1alpha1',
        kind: 'Memcached',
        name: 'cache',
        namespace: 'web-one',
        uid,
      },
    };
    execFileSync(testClusterEnv('KUBECTL'), ['--kubeconfig', testClusterEnv('KUBECONFIG'), 'create', '-f', '-'], {
      input: JSON.stringify(event),
    });
    const { status, text } = await get('/api/v1/resources/Memcached/web-one/cache/events', 'one');
    expect(status, text).toBe(200);
    expect(JSON.parse(text)).toMatchObject({ items: [{ object: 'Memcached/cache', message: 'test message' }] });
    expect((await get('/api/v1/resources/Memcached/web-one/cache/events', 'none')).status).toBe(404);
    // This user can list Memcached resources in all namespaces, but cannot list Events.
    const hidden = await get('/api/v1/resources/Memcached/web-one/cache/events', 'all');
    expect(JSON.parse(hidden.text)).toEqual({ items: [], hidden: ['Event'] });
  });
});

describe('a CI job with only the roles for plans', () => {
  const account = 'web-one:ci';
  beforeAll(() => {
    kubectl('create', 'serviceaccount', 'ci', '-n', 'web-one');
    for (const [namespace, role] of [
      ['web-one', '--clusterrole=openstack-operator-planner'],
      ['openstack-operator', '--role=openstack-operator-port-forward'],
    ] as const)
      kubectl('create', 'rolebinding', 'web-ci', '-n', namespace, role, `--serviceaccount=${account}`);
  });
  afterAll(() => void kubectl('delete', 'rolebinding', 'web-ci', '-n', 'openstack-operator'));

  function plan(namespace: string, ...flags: string[]) {
    const folder = mkdtempSync(join(tmpdir(), 'plan-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const config = JSON.parse(kubectl('config', 'view', '--minify', '--flatten', '-o', 'json')) as {
      users: [{ user: object }];
    };
    config.users[0].user = { token: kubectl('create', 'token', 'ci', '-n', 'web-one').trim() };
    const kubeconfig = join(folder, 'kubeconfig');
    writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
    const spec = { podLabels: { team: 'a' } };
    const manifest = { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'Memcached', metadata: { name: 'cache' }, spec };
    const args = ['plan', '-n', namespace, '-f', '-', '-o', 'json', ...flags];
    return spawnKubectlPluginWithInput(kubeconfig, args, JSON.stringify(manifest)).exited;
  }
  // The simulated nodes cannot forward a port.
  const remote = () => ['--remote', '--own-token', `--operator-port=${server.port}`];

  it('plans a change through the operator, and changes nothing', async () => {
    const { code, stdout, stderr } = await plan('web-one', ...remote());
    expect({ code, stderr }).toEqual({ code: 1, stderr: '' });
    expect(JSON.parse(stdout)).toMatchObject({
      changes: [{ object: 'Memcached/cache', action: 'update', fields: [{ path: 'spec.podLabels.team', after: 'a' }] }],
    });
    expect(kubectl('get', 'memcached', 'cache', '-n', 'web-one', '-o', 'jsonpath={.metadata.generation}')).toBe('1');
  });

  it('cannot plan in another namespace', async () => {
    expect(await plan('web-two', ...remote())).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('openstack-operator-planner'),
    });
  });

  it.each([
    ['yes', 'openstack-operator', 'list pods'],
    ['yes', 'openstack-operator', 'get pods --subresource=portforward'],
    ['yes', 'openstack-operator', 'create pods --subresource=portforward'],
    ['yes', 'openstack-operator', 'get leases/openstack-operator'],
    ['no', 'openstack-operator', 'get secrets'],
    ['no', 'web-one', 'list secrets'],
    ['no', 'web-one', 'patch memcacheds'],
  ])('gets the answer %s in the namespace %s for: %s', (answer, namespace, request) => {
    const args = ['auth', 'can-i', ...request.split(' '), '-n', namespace, `--as=system:serviceaccount:${account}`];
    const { stdout } = spawnSync(testClusterEnv('KUBECTL'), ['--kubeconfig', testClusterEnv('KUBECONFIG'), ...args]);
    expect(String(stdout).trim()).toBe(answer);
  });
});
