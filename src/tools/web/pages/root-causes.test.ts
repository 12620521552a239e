// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest';
import { mentioning, visibleText } from '../../../../test/support/messages.ts';
import { createReadyCluster, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../../../test/support/web-server.ts';
import { readProblems } from '../../../machines/engine/status/problem.ts';
import { Annotation } from '../../../machines/openstack/operator.ts';
import { allowAllAuthorizer, type Authorizer } from '../access/access.ts';

const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const controlPlane = '/resources/OpenStackControlPlane/default/cloud';
let cloud: TestCluster;
let pages: TestWebServer;
let authorizer: Authorizer;

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
  authorizer = allowAllAuthorizer;
  pages = await startTestWebServer(cloud, (await cloud.start()).view, () => Promise.resolve(authorizer));
});
afterEach(() => pages.close());

const read = async (path: string): Promise<string> => (await pages.request(path)).text;
const listCards = async (path: string): Promise<string[]> =>
  ((await read(path)).match(/<article class="card cause.*?<\/article>/gs) ?? []).map(visibleText);
const annotate = (kind: string, name: string, annotations: object) =>
  cloud.admin.mergePatch(cloud.typeOf(kind), { namespace: 'default', name }, { metadata: { annotations } });

async function inject(fault: string): Promise<void> {
  cloud.world.faults.inject(fault);
  await cloud.clock.advance(120_000);
}

it('shows a read-only database and a later crash as two causes', async () => {
  await inject('database-read-only');
  await inject('pod-crash:cloud-glance-api');
  for (const path of ['/', `${controlPlane}/summary`])
    expect((await listCards(path)).toSorted(), path).toEqual([
      mentioning('Glance/cloud-glance', 'CrashLoopBackOff', 'logs pod/cloud-glance-api'),
      mentioning('MariaDB/cloud-mariadb', 'DatabaseReadOnly', 'statefulset/cloud-mariadb'),
    ]);
  const overview = await read('/');
  expect(visibleText(overview)).toEqual(mentioning('is unavailable, with 2 problems', 'Problems 2 open'));
  expect(overview).not.toMatch(/resource-chip done"\s+href="\/resources\/(MariaDB|Glance)\//);
  const listTones = (page: string, pattern: RegExp) =>
    Array.from(page.matchAll(pattern), ([, tone, kind]) => `${kind} ${tone}`)
      .filter((each) => !each.startsWith('OpenStack'))
      .sort();
  const inTopology = listTones(await read(controlPlane), /class="state (\w+)[^>]*data-service="(\w+)"/g);
  expect(inTopology).toHaveLength(9);
  expect(listTones(overview, /resource-chip (\w+)"\s+href="\/resources\/(\w+)/g)).toEqual(inTopology);
  expect(await listCards('/resources/MariaDB/default/cloud-mariadb/summary')).toEqual([mentioning('DatabaseReadOnly')]);
  expect(visibleText(await read('/resources/Glance/default/cloud-glance/resources'))).toContain('Deployment Failing');
  expect((await pages.request('/api/v1/root-causes')).body['items']).toHaveLength(2);
});

it('shows no problem of a resource that the user may not list', async () => {
  await inject('database-read-only');
  await inject('pod-crash:cloud-glance-api');
  authorizer = { ...allowAllAuthorizer, canView: (kind) => kind !== 'Glance' };
  const { body } = await pages.request(`/api/v1${controlPlane}`);
  expect(cloud.cr('OpenStackControlPlane', 'cloud')?.status?.problems).toContainEqual(
    expect.objectContaining({ reason: 'CrashLoopBackOff' }),
  );
  expect(body['problems']).not.toContainEqual(expect.objectContaining({ reason: 'CrashLoopBackOff' }));
  expect(await read('/api/v1/root-causes')).not.toContain('logs pod/cloud-glance-api');
  authorizer = { ...allowAllAuthorizer, canView: (kind) => kind === 'MariaDB' };
  expect([await listCards('/'), (await pages.request('/api/v1/root-causes')).body]).toEqual([[], { items: [] }]);
});

it('shows a service that is scaled to zero as the cause of an unavailable cloud', async () => {
  await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, keystone: { replicas: 0 } });
  await cloud.clock.advance(180_000);
  expect(await listCards('/')).toEqual([mentioning('Keystone/cloud-keystone', 'Stopped', 'Unavailable Keystone')]);
  const overview = visibleText(await read('/'));
  expect(overview).toEqual(mentioning('is unavailable, with 1 problem', 'Problems 1 open'));
  expect(overview).not.toContain('checks pass');
});

it('names the last change only for the problem that it can have caused', async () => {
  await inject('database-read-only');
  await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, placement: { image: 'placement:missing' } });
  await cloud.clock.advance(120_000);
  const blaming = (await listCards('/')).filter((card) => card.includes('Last change'));
  expect(blaming).toEqual([mentioning('Placement/cloud-placement', 'spec.placement.image')]);
});

it('shows the crash of a paused service with its command', async () => {
  await annotate('Keystone', 'cloud-keystone', { [Annotation.paused]: 'true' });
  await inject('pod-crash:cloud-keystone-api');
  expect(await listCards('/')).toEqual([
    mentioning('CrashLoopBackOff', 'logs pod/cloud-keystone-api'),
    mentioning('Paused'),
  ]);
});

it('shows an expired backup as a warning on every page', async () => {
  const backedUpAt = new Date(cloud.clock.now() - 72 * 3_600_000).toISOString();
  await annotate('MariaDB', 'cloud-mariadb', { [Annotation.backedUpAt]: backedUpAt });
  await cloud.clock.advance(10_000);
  for (const path of ['/', '/backups', `${controlPlane}/summary`])
    expect(await listCards(path), path).toEqual([mentioning('BackupExpired')]);
  expect(visibleText(await read('/'))).toContain('is available, with 1 warning');
  expect(await read(`${controlPlane}/machine`)).toContain('Ready, with warnings: BackupExpired');
});

it('shows an expired backup in the row of each schedule of that control plane', async () => {
  const schedule = { storage: { claimName: 'backups' }, publicKeySecretName: 'keys', schedule: '0 3 * * *' };
  for (const name of ['cloud', 'other'])
    await cloud.apply('OpenStackBackupSchedule', name, { ...schedule, controlPlaneRef: name });
  const backedUpAt = new Date(cloud.clock.now() - 72 * 3_600_000).toISOString();
  await annotate('MariaDB', 'cloud-mariadb', { [Annotation.backedUpAt]: backedUpAt });
  await cloud.clock.advance(10_000);
  const { message } = readProblems(cloud.cr('MariaDB', 'cloud-mariadb')!).find(
    ({ reason }) => reason === 'BackupExpired',
  )!;
  const rows = ((await read('/backups')).match(/<tr.*?<\/tr>/gs) ?? []).map(visibleText);
  const warned = rows.filter((row) => row.replaceAll(' ', '').includes(message.replaceAll(' ', '')));
  expect(warned).toEqual([mentioning('OpenStackBackupSchedule/cloud')]);
  expect(rows).toContainEqual(mentioning('OpenStackBackupSchedule/other'));
});
