/** Checks that the overview, the resource page, the CLI and the `kubectl get` columns agree in every sandbox fault. */
import { expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../src/tools/cli/run.ts';
import type { Clock } from '../../src/kube/clock.ts';
import { isFault, type Problem } from '../../src/machines/engine/status/problem.ts';
import { kinds } from '../../src/machines/index.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { KubeCredentials } from '../../src/runtime/client/credentials.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { startSimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import type { FaultName } from '../../src/tools/sandbox/faults/fault-spec.ts';
import { cephFaultCodes } from '../../src/tools/sandbox/faults/service-faults.ts';
import { startSandboxHttpServer } from '../../src/tools/sandbox/http/server.ts';
import { loopbackAuthenticator } from '../../src/tools/web/access/access.ts';
import { healthGlyphs, isFailure, type ResourceHealth } from '../../src/tools/diagnosis/health.ts';
import { createCephKeySecrets, testCeph } from '../support/ceph.ts';
import { createTestCli, renewOperatorLease } from '../support/cli.ts';
import { visibleText } from '../support/messages.ts';
import { conditionOf, createReadyCluster, isReady, namespace, type TestCluster } from '../support/test-cluster.ts';
import { startTestWebServer } from '../support/web-server.ts';
import { MANAGED_BY } from '../../src/machines/openstack/operator.ts';

const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
type ApiFault = Extract<FaultName, `api-${string}` | `watch-${string}`>;

interface ClusterFaultCase {
  readonly target: string;
  /** A spec change, for a fault that affects only new Pods or objects. */
  readonly change?: object;
  /** A second fault that keeps the operator from repairing the first. */
  readonly sustainedBy?: string;
  /** A resource that the fault must make unhealthy or keep busy. */
  readonly affects: string;
}

const upgrade = { release: '2026.2' };
const scaleKeystone = { keystone: { replicas: 2 } };
const keystone = 'Keystone/cloud-keystone';
const controlPlane = 'OpenStackControlPlane/cloud';

// The record types make a new sandbox fault a compile error until it has a case here.
const clusterFaults: Readonly<Record<Exclude<FaultName, ApiFault | 'ceph-fail'>, ClusterFaultCase>> = {
  'database-read-only': { target: '', affects: controlPlane },
  'broker-alarm': { target: '', affects: controlPlane },
  'service-errors': { target: 'nova', affects: controlPlane },
  'account-disabled': { target: 'placement', affects: controlPlane },
  'endpoint-deleted': { target: 'keystone', sustainedBy: 'job-hang:cloud-keystone-bootstrap', affects: controlPlane },
  'image-missing': { target: 'cloud-keystone-api', change: scaleKeystone, affects: keystone },
  'pod-crash': { target: 'cloud-keystone-api', affects: keystone },
  'pod-oom': { target: 'cloud-mariadb-server', affects: 'MariaDB/cloud-mariadb' },
  'pod-not-ready': { target: 'cloud-placement-api', affects: 'Placement/cloud-placement' },
  'pod-evicted': { target: 'cloud-glance-api', affects: 'Glance/cloud-glance' },
  'job-fail': { target: 'cloud-keystone-db-sync', change: upgrade, affects: keystone },
  'job-hang': { target: 'cloud-keystone-db-sync', change: upgrade, affects: keystone },
  'node-lost': { target: 'sandbox-node', affects: 'RabbitMQ/cloud-rabbitmq' },
  'volume-lost': { target: 'data-cloud-mariadb-0', affects: 'MariaDB/cloud-mariadb' },
  'quota-exceeded': { target: 'pods', change: scaleKeystone, affects: keystone },
  'webhook-dead': { target: 'pods', change: scaleKeystone, affects: keystone },
  slow: { target: '100000', change: scaleKeystone, affects: keystone },
};

/** Each API fault is combined with a Keystone crash. With `watch-stop`, the operator cannot detect that crash. */
const apiFaults: Readonly<Record<ApiFault, { readonly isCrashDetected: boolean }>> = {
  'api-409': { isCrashDetected: true },
  'api-410': { isCrashDetected: true },
  'api-429': { isCrashDetected: true },
  'api-500': { isCrashDetected: true },
  'api-timeout-before': { isCrashDetected: true },
  'api-timeout-after': { isCrashDetected: true },
  'watch-stop': { isCrashDetected: false },
  'watch-drop': { isCrashDetected: true },
  'watch-repeat': { isCrashDetected: true },
};

it.each(Object.entries(clusterFaults))(
  'all views agree during the fault %s',
  async (name, { target, change, sustainedBy, affects }) => {
    const cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
    const api = await serveApi(cloud);
    const pages = await startTestWebServer(cloud, (await cloud.start()).view, loopbackAuthenticator);
    onTestFinished(() => pages.close());
    cloud.world.faults.inject(`${name}:${target}`);
    if (sustainedBy !== undefined) cloud.world.faults.inject(sustainedBy);
    if (change !== undefined) await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, ...change });
    for (const ms of [5_000, 90_000]) {
      await cloud.clock.advance(ms);
      const healths = await expectAgreement(cloud, cloud.clock, api, pages.url);
      if (ms === 90_000) expect(healths.get(affects)).toMatch(/^(?!done)\w+$/);
    }
  },
);

it('all views show the cause of each Ceph fault', async () => {
  const cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
  const api = await serveApi(cloud);
  const pages = await startTestWebServer(cloud, (await cloud.start()).view, loopbackAuthenticator);
  onTestFinished(() => pages.close());
  await createCephKeySecrets(cloud.admin, namespace);
  await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, ceph: testCeph, cinder: {} });
  const cinder = () => cloud.cr('Cinder', 'cloud-cinder');
  for (const cause of Object.keys(cephFaultCodes)) {
    cloud.world.faults.clear();
    expect(await cloud.clock.advanceUntil(() => isReady(cinder())), `Ready before ${cause}`).toBe(true);
    cloud.world.faults.inject(`ceph-fail:${cause}`);
    await cloud.clock.advance(90_000);
    const { reason, message = '' } = conditionOf(cinder(), 'Ready') ?? {};
    expect(reason, cause).toMatch(/^Ceph/);
    await expectAgreement(cloud, cloud.clock, api, pages.url, 11);
    expect(visibleText(await (await fetch(pages.url)).text()), `${cause} on the overview`).toContain(message);
    expect(await captureCli(cloud, cloud.clock, 'why'), `${cause} in the CLI`).toContain(message);
  }
});

// API faults exist only in the HTTP server of the sandbox, so these cases run in real time.
it.each(Object.entries(apiFaults))('all views agree during the fault %s', async (name, { isCrashDetected }) => {
  const ready = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
  const offsetMs = ready.clock.now() - systemClock.now();
  const clock: Clock = { ...systemClock, now: () => systemClock.now() + offsetMs };
  const world = startSimulatedCluster({ clock, random: ready.random });
  world.restore(ready.world.snapshot());
  ready.world.stop();
  const cloud = { ...ready, world, admin: world.client() };
  const api = await serveApi(cloud);
  const client = new HttpKubeClient(
    {
      server: api,
      namespace: undefined,
      proxy: undefined,
      credentials: new KubeCredentials(() => Promise.resolve({ headers: {}, tls: {} }), clock),
    },
    { fieldManager: MANAGED_BY, clock, userAgent: 'openstack-operator/test', timeoutMs: 2_000 },
  );
  const operator = await cloud.start({ client, clock });
  const pages = await startTestWebServer(cloud, operator.view, loopbackAuthenticator);
  onTestFinished(() => {
    operator.kill();
    return pages.close();
  });
  // The views are read sequentially while the cluster changes, so retry until one reading is consistent.
  const isKeystoneReady = async () => (await expectAgreement(cloud, clock, api, pages.url)).get(keystone) === 'done';
  const retry = { timeout: 120_000, interval: 500 };
  await expect.poll(isKeystoneReady, retry).toBe(true);
  world.faults.inject(name.startsWith('api-') && name !== 'api-410' ? `${name}:0.1` : name);
  world.faults.inject('pod-crash:cloud-keystone-api');
  await expect.poll(isKeystoneReady, retry).toBe(!isCrashDetected);
});

async function serveApi({ world }: TestCluster): Promise<string> {
  const server = await startSandboxHttpServer({ world });
  onTestFinished(() => server.close());
  return server.url;
}

async function captureCli({ admin }: TestCluster, clock: Clock, ...args: string[]): Promise<string> {
  await renewOperatorLease(admin, clock);
  let output = '';
  await runCli(
    args,
    createTestCli({ client: admin, clock }, (text) => void (output += text)),
  );
  return output;
}

/** Compares all views of the resources of the control plane. Returns the health of each, keyed by `Kind/name`. */
async function expectAgreement(
  cloud: TestCluster,
  clock: Clock,
  api: string,
  ui: string,
  resourceCount = 10,
): Promise<Map<string, string>> {
  const overview = await (await fetch(ui)).text();
  const cliOutput = await captureCli(cloud, clock, 'status', '-o', 'wide');
  const healths = new Map<string, string>();
  const causes = await listRootCauses(ui);
  const faults = causes.map(({ problem }) => problem).filter(isFault);
  const found = faults.map(({ subject }) => `${subject.kind}/${subject.name}`);
  const cards = /id="problems-by-root-cause".*?<\/section>/s.exec(overview)?.[0].match(/<article/g) ?? [];
  expect(visibleText(overview), 'the count of the cards').toContain(`Problems ${cards.length} open`);
  if (/<h1>[^<]* is unavailable/.test(overview)) expect(cards, 'the cards of an outage').not.toEqual([]);
  for (const problem of faults)
    expect(visibleText(overview), `${problem.id} on the overview`).toContain(problem.reason);
  for (const { kind, cells } of await readPrinterColumns(api)) {
    const id = `${kind}/${cells['Name']}`;
    const path = `/resources/${kind}/default/${cells['Name']}`;
    const page = await (await fetch(`${ui}${path}/yaml`)).text();
    const [, tone = '', badge = ''] = /id="health"\s*>\s*<span class="pill (\w+)"(.*?)<\/span/s.exec(page) ?? [];
    const label = visibleText(`<${badge}`);
    const health = tone === 'warned' ? 'done' : tone;
    const isFoundByOwner = kind !== 'OpenStackControlPlane' && found.includes(id);
    healths.set(id, health);

    const onOverview =
      kind === 'OpenStackControlPlane'
        ? /class="chips badges".*?<span class="pill (\w+)"\s*><svg/s
        : new RegExp(`class="resource-chip (\\w+)"\\s+href="${path}"`);
    expect(onOverview.exec(overview)?.[1], `${id} on the overview`).toBe(tone);

    const state = visibleText(/id="state"[^>]*>(.*?)<\/span/s.exec(page)?.[1] ?? '');
    const cliLine = cliOutput.split('\n').find((line) => line.includes(` ${id} `) && line.indexOf(id) === 2);
    expect(cliLine?.replaceAll(/ +/g, ' '), `${id} in the CLI`).toContain(
      `${healthGlyphs[health as ResourceHealth]} ${id} ${state}`,
    );

    const message = visibleText(/id="message"[^>]*>(.*?)<\/p>/s.exec(page)?.[1] ?? '');
    const isPlanned = ['Upgrading', 'Progressing'].includes(cells['State'] ?? '');
    expect(state.split(' ')[0], `${id} STATE`).toBe(cells['State']);
    // A problem that the monitor finds in a component is only in the status of the control plane.
    if (isFoundByOwner) {
      expect(['failed', 'actionRequired'], `${id} with a fault`).toContain(health);
      continue;
    }
    expect(health === 'done', `${id} READY`).toBe(cells['Ready'] === 'True' && !isPlanned);
    if (isPlanned) expect([health, label], `${id} planned change`).toEqual(['active', cells['State']]);
    if (cells['State'] === 'Degraded')
      expect(['failed', 'waiting', 'actionRequired'], `${id} Degraded`).toContain(health);
    expect(/i-unplug/.test(page), `${id} AVAILABLE`).toBe(
      cells['Available'] === 'False' &&
        (isPlanned || isFailure(health as ResourceHealth) || ['Ready', 'Degraded'].includes(cells['State'] ?? '')),
    );
    if (cells['Waiting-For']) expect(message, `${id} WAITING-FOR`).toBe(cells['Waiting-For']);
  }
  expect(healths.size).toBe(resourceCount);
  return healths;
}

async function listRootCauses(ui: string): Promise<{ problem: Problem }[]> {
  return ((await (await fetch(`${ui}/api/v1/root-causes`)).json()) as { items: { problem: Problem }[] }).items;
}

/** Requests the tables that `kubectl get` prints. The API server fills them from the printer columns of the CRDs. */
async function readPrinterColumns(api: string) {
  const tables = kinds.map(async ({ type: { group, version, plural, kind } }) => {
    const response = await fetch(`${api}/apis/${group}/${version}/namespaces/default/${plural}`, {
      headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
    });
    const { columnDefinitions, rows } = (await response.json()) as {
      columnDefinitions: { name: string }[];
      rows: { cells: (string | null)[] }[];
    };
    return rows.map(({ cells }) => ({
      kind,
      cells: Object.fromEntries(columnDefinitions.map(({ name }, index) => [name, cells[index]])),
    }));
  });
  return (await Promise.all(tables)).flat();
}
