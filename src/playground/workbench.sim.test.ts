import { afterEach, beforeEach, expect, it } from 'vitest';
import { createReadyCluster, createTestCluster, isReady, type TestCluster } from '../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../test/support/web-server.ts';
import { DEMO_DELAYS } from '../sandbox/nodes/delays.ts';
import { loopbackAuthenticator } from '../web/access/access.ts';
import { createPlayground } from './playground.ts';
import { listFaultScenarios } from './scenarios.ts';

const sampleSpec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
let cloud: TestCluster;
let pages: TestWebServer;

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', sampleSpec]]);
  const { view } = await cloud.start();
  pages = await startTestWebServer(cloud, view, loopbackAuthenticator, undefined, createPlayground(cloud.world));
});
afterEach(() => pages.close());

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'cloud')!;
const post = async (route: string, headers: Record<string, string> = { Origin: pages.url }): Promise<number> =>
  (await pages.request(`/playground/${route}`, { method: 'POST', headers, redirect: 'manual' })).status;

it.each([
  ['another origin', { Origin: 'http://example.org' }],
  ['an opaque origin', { Origin: 'null' }],
  ['no origin', {}],
])('rejects an action from %s', async (_, headers) => {
  expect(await post('faults/crash-keystone/inject', headers)).toBe(403);
  expect(await post('changes/upgrade', headers)).toBe(403);
  expect([cloud.world.faults.list, controlPlane().metadata.generation]).toEqual([[], 1]);
});

it('does not act on a GET request or on an unknown scenario', async () => {
  expect((await pages.request('/playground/faults/crash-keystone/inject')).status).toBe(404);
  expect(await post('faults/node-lost:sandbox-node/inject')).toBe(404);
  expect(cloud.world.faults.list).toEqual([]);
});

it('offers only faults whose target exists, and clears them individually or all together', async () => {
  const scenarios = listFaultScenarios(controlPlane());
  for (const { id } of scenarios) expect(await post(`faults/${id}/inject`)).toBe(303);
  expect(cloud.world.faults.warnings).toEqual([]);
  await post('faults/crash-keystone/clear');
  expect(cloud.world.faults.list).toEqual(scenarios.slice(1).map(({ fault }) => fault));
  await post('clear-faults');
  expect(cloud.world.faults.list).toEqual([]);
});

it('backs up and restores the cloud, and lists both on the Backups page instead of the overview', async () => {
  const listStates = (kind: string) => cloud.world.api.store.list(cloud.typeOf(kind)).map(isReady);
  expect(await post('restore')).toBe(409);
  expect(await post('backup')).toBe(303);
  expect(await cloud.clock.advanceUntil(() => listStates('OpenStackBackup')[0] === true)).toBe(true);
  expect(await post('restore')).toBe(303);
  expect(await cloud.clock.advanceUntil(() => listStates('OpenStackRestore')[0] === true)).toBe(true);
  const read = async (path: string) => (await pages.request(path)).text;
  expect(await read('/backups')).toMatch(/OpenStackRestore\/default\/restore-.*-undo-.*244\.1 KiB/s);
  expect(await read('/')).toContain('default/cloud is');
  const [restore] = cloud.world.api.store.list(cloud.typeOf('OpenStackRestore'));
  expect((await pages.request(`/resources/OpenStackRestore/default/${restore?.metadata.name}`)).status).toBe(200);
});

/** Starts a change, and checks that it runs the workflow to its end. */
async function runChange(id: string, workflow: string, resource = controlPlane): Promise<void> {
  const isRunning = (): boolean => resource().status?.workflows?.some(({ name }) => name === workflow) === true;
  expect(await post(`changes/${id}`)).toBe(303);
  expect(await cloud.clock.advanceUntil(isRunning, 60_000)).toBe(true);
  expect(await cloud.clock.advanceUntil(() => !isRunning() && isReady(resource()), 600_000)).toBe(true);
}

it('upgrades the control plane', async () => {
  await runChange('upgrade', 'Upgrade');
  expect(await post('changes/upgrade')).toBe(409);
});

it('rotates the CA only while TLS is enabled', async () => {
  await runChange('rotate-ca', 'CARollover');
  await runChange('disable-tls', 'TLSMigration');
  expect(await post('changes/rotate-ca')).toBe(409);
});

it('rotates a password', () =>
  runChange('rotate-password', 'PasswordRotation', () => cloud.cr('Glance', 'cloud-glance')!));

it('makes the sample control plane Ready within 12 simulated seconds, which leaves time for the operator to start', async () => {
  const demo = await createTestCluster({ delays: DEMO_DELAYS });
  await demo.start();
  await demo.apply('OpenStackControlPlane', 'cloud', sampleSpec);
  expect(await demo.clock.advanceUntil(() => isReady(demo.cr('OpenStackControlPlane', 'cloud')), 12_000)).toBe(true);
  demo.world.stop();
});
