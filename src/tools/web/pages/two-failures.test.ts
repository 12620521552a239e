// @module-tag slow
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mentioning, visibleText } from '../../../../test/support/messages.ts';
import { createReadyCluster, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../../../test/support/web-server.ts';
import { listRuns } from '../../../machines/engine/status/run.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import { loopbackAuthenticator } from '../access/access.ts';

// MariaDB has two short outages. An upgrade then stops at the schema migration of Glance, and Keystone starts to crash.

let cloud: TestCluster;
let pages: TestWebServer;
const controlPlane = '/resources/OpenStackControlPlane/default/cloud';
const glanceIncident = /<article[^>]*id="cause-Glance.*?<\/article>/s;
const statusOf = (kind: string, name: string) => readStoredStatus(cloud.cr(kind, name)!)!;
const markupOf = async (path: string, pattern: RegExp) => pattern.exec((await pages.request(path)).text)?.[0] ?? '';
const textOf = async (path: string, pattern: RegExp) => visibleText(await markupOf(path, pattern));

beforeAll(async () => {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
  pages = await startTestWebServer(cloud, (await cloud.start()).view, loopbackAuthenticator);
  const { clock, world } = cloud;
  for (let outage = 0; outage < 2; outage++) {
    world.faults.inject('pod-oom:cloud-mariadb-server');
    await clock.advance(30_000);
    world.faults.clear();
    await clock.advanceUntil(() => statusOf('OpenStackControlPlane', 'cloud').state === 'Ready', 600_000);
    await clock.advance(5_000);
  }
  world.faults.inject('job-fail:cloud-glance-db-sync');
  await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, release: '2026.2' });
  await clock.advanceUntil(() => statusOf('Glance', 'cloud-glance').cause?.reason === 'JobFailed', 600_000);
  await clock.advance(5_000);
  world.faults.inject('pod-crash:cloud-keystone-api');
  await clock.advance(90_000);
});
afterAll(() => pages.close());

it('names both failing services on the page of the control plane', async () => {
  expect(await textOf(controlPlane, /<p class="cause-line">.*?<\/div>/s)).toEqual(
    mentioning('Keystone/cloud-keystone', 'Glance/cloud-glance'),
  );
});

it.each(['/', controlPlane])('names the services that block the upgrade on %s', async (path) => {
  expect(await textOf(path, /<span class="workflow-message".*?<\/span/s)).toEqual(
    mentioning('Keystone/cloud-keystone', 'Glance/cloud-glance'),
  );
});

it('starts an incident at the first failed attempt of a Job', async () => {
  const { machine } = statusOf('Glance', 'cloud-glance');
  expect(machine.attempts?.['db-sync']?.failures).toBeGreaterThan(1);
  const since = /datetime="(.*?)"/.exec(await markupOf('/', glanceIncident))?.[1] ?? '';
  expect(Date.parse(since)).toBeCloseTo(Date.parse(machine.since), -3.5);
});

it('lists a failing service also under the dependency that makes it unavailable', async () => {
  expect(await textOf('/', glanceIncident)).toContain('Job/cloud-glance-db-sync');
  expect(await textOf('/', /<article[^>]*id="cause-Keystone.*?<\/article>/s)).toMatch(/Affects .*cloud-glance/);
});

it('does not draw a service that waits for a dependency as failing', async () => {
  const diagram = await markupOf('/resources/Nova/default/cloud-nova', /id="diagram".*?<\/svg>/s);
  expect(diagram).toMatch(/class="state waiting"\s+data-state="Deployed"/);
  expect(diagram).not.toMatch(/class="[^"]*(failed|actionRequired)/);
});

it('draws an arrow for each dependency of Nova', async () => {
  const nova = await markupOf(controlPlane, /data-service="Nova".*?<\/svg>/s);
  const dependencies = nova.match(/(?<=depends on |waiting for )\w+/g) ?? [];
  expect(dependencies).toEqual(expect.arrayContaining(['MariaDB', 'RabbitMQ']));
  expect(nova.match(/class="edge /g)).toHaveLength(dependencies.length);
});

it('marks a waiting service as unavailable in the resource list', async () => {
  expect(await textOf('/resources', /<tr[^>]*data-key="Nova.*?<\/tr>/s)).toContain('Waiting Unavailable');
});

it('does not blame the current outage on a service that has recovered', async () => {
  const rows = (await markupOf(`${controlPlane}/timeline`, /id="runs".*?<\/table>/s)).split('<tr').map(visibleText);
  const latest = rows.find((row) => row.includes('Outage'));
  expect(latest).toEqual(mentioning('Ongoing', 'Replay', 'Keystone/cloud-keystone'));
  expect(latest).not.toContain('MariaDB');
});

it('lists two consecutive outages separately', async () => {
  expect(await textOf('/resources/MariaDB/default/cloud-mariadb/timeline', /<div class="downtime".*?<\/div>/s)).toMatch(
    /Unavailable 2 times, for \d/,
  );
});

it('replays an outage with the health that each step had, and highlights the transition', async () => {
  const at = listRuns(cloud.cr('OpenStackControlPlane', 'cloud')!).find(({ type }) => type === 'Outage')?.startTime;
  const path = `${controlPlane}/machine?at=${at}`;
  expect(await markupOf(path, /<[^<]*data-state="InfrastructureReady"[^>]*>/)).toMatch(/state (failed|actionRequired)/);
  expect(await markupOf(path, /<[^<]*data-label="Ready&gt;Degraded"[^>]*>/)).toContain('aria-current');
});
