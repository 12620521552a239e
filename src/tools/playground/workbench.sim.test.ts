import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  createReadyCluster,
  createTestCluster,
  isReady,
  type TestCluster,
} from '../../../test/support/test-cluster.ts';
import { visibleText } from '../../../test/support/messages.ts';
import { startTestWebServer, type TestWebServer } from '../../../test/support/web-server.ts';
import { Builtin } from '../../kube/object.ts';
import { defaultOperatorConfig } from '../../machines/openstack/operator.ts';
import { faultDescriptions } from '../sandbox/faults/fault-spec.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { DEMO_DELAYS } from '../sandbox/nodes/delays.ts';
import { unfinishedPodsOnNode } from '../sandbox/nodes/node-faults.ts';
import { SkippableClock } from '../sandbox/skippable-clock.ts';
import { loopbackAuthenticator } from '../web/access/access.ts';
import { formatManifest } from './manifest.ts';
import { site } from './nodes.ts';
import { listExampleEdits, listFaultScenarios } from './scenarios.ts';
import { createWorkbench } from './workbench.ts';

const sampleSpec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
let cloud: TestCluster;
let pages: TestWebServer;

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', sampleSpec]]);
  const { view } = await cloud.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  const workbench = createWorkbench(cloud.world, new SkippableClock(cloud.clock));
  pages = await startTestWebServer(cloud, view, loopbackAuthenticator, undefined, workbench);
});
afterEach(() => pages.close());

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'cloud')!;
const manifest = (patch?: object): string =>
  formatManifest({ api: cloud.world.api, type: cloud.typeOf('OpenStackControlPlane'), live: controlPlane() }, patch);
const send = (action: string, value = '', headers: Record<string, string> = { Origin: pages.url }) =>
  pages.request(`/workbench/${action}`, {
    method: 'POST',
    headers: { ...headers, 'Content-Type': 'application/json' },
    body: JSON.stringify({ value }),
  });
const post = async (...request: Parameters<typeof send>): Promise<number> => (await send(...request)).status;
const read = async (path: string) => (await pages.request(path)).text;
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 600_000);

it.each([
  ['another origin', { Origin: 'http://example.org' }],
  ['an opaque origin', { Origin: 'null' }],
  ['no origin', {}],
])('rejects an action from %s', async (_, headers) => {
  expect(await post('inject', 'slow', headers)).toBe(403);
  expect(await post('apply', manifest({ heat: {} }), headers)).toBe(403);
  expect([cloud.world.faults.list, controlPlane().metadata.generation]).toEqual([[], 1]);
});

it('does not act on a GET request or on an invalid value', async () => {
  expect((await pages.request('/workbench/inject?value=slow')).status).toBe(404);
  const statuses = ['inject', 'drain', 'skip', 'start'].map((action) => post(action, 'absent'));
  expect(await Promise.all(statuses)).toEqual([422, 422, 400, 404]);
  expect(await post('inject', 'slow:very')).toBe(422);
  expect(cloud.world.faults.list).toEqual([]);
});

describe('manifest', () => {
  it('has no defaults, and changes nothing if it is applied unedited', async () => {
    const before = controlPlane();
    expect(manifest()).toMatch(/namespace: default\nspec:\n {2}ovnNetwork: {}\n {2}nova:\n {4}virtType: fake\n$/);
    expect((await send('apply', manifest())).body).toEqual({ problems: [] });
    expect(controlPlane()).toEqual(before);
  });

  it('is rejected with the position of each error', async () => {
    for (const [text, expected] of [
      [`${manifest()}  availability: high\n  glance:\n    replica: 2\n`, ['replica: 2', 'availability: high']],
      [`${manifest()}  regoin: a\n`, ['regoin: a']],
      [`${manifest()}  release: 2026.2\n`, ['release: 2026.2']],
      [
        `${manifest()}  nodeGroups:\n    - { name: a, roles: [gateway] }\n    - { name: b, roles: [gatway] }\n`,
        ['gatway'],
      ],
      [`${manifest()}  ceph: {}\n`, ['ceph']],
      [`${manifest()}  nova: {}\n`, ['nova: {}']],
      [`${manifest()}  region: *a\n`, ['region: *a']],
      [`${manifest()}---\n${manifest()}`, ['']],
      [manifest().replace('name: cloud', 'name: other'), ['name: other']],
      [manifest().replace('name: cloud', 'name: cloud\n  label: a'), ['label: a']],
      ['', ['']],
    ] as const) {
      const problems = recordsAt((await send('apply', text)).body, 'problems');
      const marked = problems.map(({ from, to }) => text.slice(Number(from), Number(to)));
      expect.soft([...new Set(marked)], JSON.stringify(problems)).toEqual(expected);
    }
    expect(controlPlane().metadata.generation).toBe(1);
  });

  it('accepts each example edit, and removes a field that the next manifest omits', async () => {
    const original = manifest();
    for (const { spec } of listExampleEdits(controlPlane()))
      expect((await send('check', manifest(spec))).body).toEqual({ problems: [] });
    expect(controlPlane().metadata.generation).toBe(1);
    await post('apply', manifest({ heat: {} }));
    expect(controlPlane()).toHaveProperty('spec.heat');
    await post('apply', original);
    expect(controlPlane()).not.toHaveProperty('spec.heat');
  });

  it('is read as kubectl reads it', async () => {
    const text = `${manifest()}  placement:\n    replicas: 3\n    <<: { replicas: 1, podLabels: { rack: e1 } }\n`;
    const original = manifest();
    expect((await send('apply', text)).body).toEqual({ problems: [] });
    expect(controlPlane()).toHaveProperty(
      'spec.placement',
      expect.objectContaining({ replicas: 1, podLabels: { rack: 'e1' } }),
    );
    await post('apply', original);
  });
});

it('lists every fault, offers shortcuts whose target exists, and clears them individually or all together', async () => {
  const page = await read('/workbench');
  expect(Object.keys(faultDescriptions).filter((name) => !new RegExp(`>\\s*${name}\\s*</option`).test(page))).toEqual(
    [],
  );
  const faults = listFaultScenarios(controlPlane()).map(({ fault }) => fault);
  for (const fault of faults) expect(await post('inject', fault)).toBe(200);
  expect(cloud.world.faults.warnings).toEqual([]);
  await post('clear', faults[0]);
  expect(cloud.world.faults.list).toEqual(faults.slice(1));
  await post('clear');
  expect(cloud.world.faults.list).toEqual([]);
});

it('deploys the site, and drains a hypervisor only after its instances have moved', async () => {
  const { api } = cloud.world;
  const nova = () => api.find(cloud.typeOf('Nova'), { ...site, name: 'site-nova' });
  const listGuards = () =>
    unfinishedPodsOnNode(api, 'compute-1').filter(({ metadata }) => metadata.name.includes('drain-guard'));
  expect([await post('deploy-site'), await post('deploy-site')]).toEqual([200, 200]);
  await waitFor(() => isReady(api.find(cloud.typeOf('OpenStackControlPlane'), site)));
  await waitFor(() => listGuards().filter(isReady).length === 2);
  await post('drain', 'compute-1');
  await waitFor(() => JSON.stringify(recordsAt(nova(), 'status', 'workflows')).includes('3 of 4'));
  expect(listGuards()).toHaveLength(1);
  expect(await read('/workbench?cloud=site/site')).toMatch(/>Nova\/site-nova<.*id="node-compute-1" data-changing/s);
  await waitFor(() => listGuards().length === 0);
  await post('uncordon', 'compute-1');
  expect(recordAt(api.get(Builtin.Node, { name: 'compute-1' }), 'spec')).not.toHaveProperty('unschedulable');
  expect(await read('/workbench?cloud=default/cloud')).not.toContain('id="node-compute-1"');
});

it('moves the instances of a lost hypervisor once the visitor has confirmed that it is off', async () => {
  const readNodes = async () =>
    visibleText(/<ul class="nodes".*?<\/ul>/s.exec(await read('/workbench?cloud=site/site'))?.[0] ?? '');
  const nova = () => cloud.world.api.find(cloud.typeOf('Nova'), { ...site, name: 'site-nova' });
  const waitForState = (state: string) =>
    waitFor(() => recordAt(nova(), 'status', 'machine', 'value')['InstanceRecovery'] === state);
  await post('deploy-site');
  await waitFor(() => isReady(cloud.world.api.find(cloud.typeOf('OpenStackControlPlane'), site)));
  await post('inject', 'node-lost:compute-1');
  await cloud.clock.advance(120_000);
  expect(await readNodes()).toMatch(/compute-1 Lost 4 instances Confirm off/);
  await post('confirm-off', 'compute-1');
  await waitForState('Recovered');
  expect(await readNodes()).toMatch(/compute-1 Out of service 0 instances Remove taint.* 6 instances.* 6 instances/);
  await post('clear');
  await post('return-to-service', 'compute-1');
  await waitForState('Idle');
});

it('names one lost hypervisor as a warning, and the loss of all as an outage', async () => {
  const lose = async (...nodes: string[]): Promise<string> => {
    for (const node of nodes) await post('inject', `node-lost:${node}`);
    await cloud.clock.advance(120_000);
    return readStatus('/workbench?cloud=site/site');
  };
  await post('deploy-site');
  await waitFor(() => isReady(cloud.world.api.find(cloud.typeOf('OpenStackControlPlane'), site)));
  expect(await lose('compute-1')).toMatch(/^site\/site is available, with \d warnings? .*Node\/compute-1 Warning /);
  expect(await lose('compute-2', 'compute-3')).toMatch(/^site\/site is unavailable, with 3 problems.*Compute nodes/);
});

it('backs up and restores the cloud, and lists both on the Backups page instead of the overview', async () => {
  const listStates = (kind: string) => cloud.world.api.store.list(cloud.typeOf(kind)).map(isReady);
  expect(await post('start', 'restore')).toBe(409);
  expect(await post('start', 'backup')).toBe(200);
  await waitFor(() => listStates('OpenStackBackup')[0] === true);
  expect(await post('start', 'restore')).toBe(200);
  await waitFor(() => cloud.world.api.store.list(cloud.typeOf('OpenStackBackup')).length === 2);
  expect(await read('/workbench')).toContain('>OpenStackRestore/restore-');
  await waitFor(() => listStates('OpenStackRestore')[0] === true);
  expect(await read('/backups')).toMatch(/OpenStackRestore\/default\/restore-.*-undo-.*244\.1 KiB/s);
  expect(await read('/')).toContain('default/cloud is');
  const [restore] = cloud.world.api.store.list(cloud.typeOf('OpenStackRestore'));
  expect((await pages.request(`/resources/OpenStackRestore/default/${restore?.metadata.name}`)).status).toBe(200);
});

const readStatus = async (path = '/workbench'): Promise<string> =>
  visibleText(/<h2 id="headline".*?<\/section>/s.exec(await read(path))?.[0] ?? '');
const readFollowed = async (): Promise<string | undefined> =>
  /<h2>\s*<a class="ref"[^>]*>(\w+)/.exec(await read('/workbench'))?.[1];

it('shows the pending restart only after a crash fault is cleared', async () => {
  await post('inject', 'pod-crash:cloud-keystone-api');
  await cloud.clock.advance(200_000);
  expect(await readStatus()).toMatch(
    /^default\/cloud is unavailable, with 1 problem Keystone\/cloud-keystone .*Unavailable Keystone/,
  );
  expect([await readFollowed(), await read('/workbench')]).toEqual([
    'Keystone',
    expect.not.stringContaining('data-until'),
  ]);
  await post('clear');
  const restartAt = /class="restart".*?datetime="(.*?)"/s.exec(await read('/workbench'))?.[1] ?? '';
  expect(Date.parse(restartAt)).toBeGreaterThan(cloud.clock.now());
  await cloud.clock.advance(Date.parse(restartAt) - cloud.clock.now() + 60_000);
  expect(await readStatus()).toMatch(/^default\/cloud is available Control plane/);
});

it('follows a failed operation only until the next activity, and deletes it on request', async () => {
  const listBackups = () => cloud.world.api.store.list(cloud.typeOf('OpenStackBackup'));
  await post('inject', 'job-fail:upload');
  await post('start', 'backup');
  await waitFor(() => recordAt(listBackups()[0], 'status', 'cause')['reason'] === 'JobFailed');
  expect(await readFollowed()).toBe('OpenStackBackup');
  await cloud.clock.advance(5_000);
  await runWorkflow('start', 'rotate-ca', 'CARollover');
  const id = `OpenStackBackup/${listBackups()[0]?.metadata.name}`;
  expect([await readFollowed(), await readStatus()]).toEqual(['OpenStackControlPlane', expect.stringContaining(id)]);
  expect([await post('dismiss', 'Keystone/cloud-keystone'), await post('dismiss', id)]).toEqual([400, 200]);
  await waitFor(() => listBackups().length === 0);
});

/** Sends an action, and checks that it runs the workflow to its end. */
async function runWorkflow(action: string, value: string, workflow: string, resource = controlPlane): Promise<void> {
  const isRunning = (): boolean => resource().status?.workflows?.some(({ name }) => name === workflow) === true;
  expect(await post(action, value)).toBe(200);
  expect(await cloud.clock.advanceUntil(isRunning, 60_000)).toBe(true);
  await waitFor(() => !isRunning() && isReady(resource()));
}

const findExample = (title: string) => listExampleEdits(controlPlane()).find((edit) => edit.title.startsWith(title));

it.each([
  ['start', 'backup'],
  ['approve', ''],
])('upgrades the control plane only after the action %s %s', async (action, value) => {
  cloud.stopBackups();
  expect(await post('approve')).toBe(409);
  expect(await post('apply', manifest(findExample('Upgrade')?.spec))).toBe(200);
  await waitFor(() => controlPlane().status?.cause?.reason === 'BackupRequired');
  const choice = /id="backup-choice".*?<\/div>/s;
  expect(choice.exec(await read('/workbench'))?.[0]).toContain(`data-action="${action}" value="${value}"`);
  await runWorkflow(action, value, 'Upgrade');
  expect([controlPlane().status?.['release'], findExample('Upgrade')]).toEqual(['2026.2', undefined]);
  expect(await read('/workbench')).not.toMatch(choice);
});

it('rotates the CA only while TLS is enabled', async () => {
  await runWorkflow('start', 'rotate-ca', 'CARollover');
  await runWorkflow('apply', manifest(findExample('Disable TLS')?.spec), 'TLSMigration');
  expect(await post('start', 'rotate-ca')).toBe(409);
});

it('rotates a password', () =>
  runWorkflow('start', 'rotate-password', 'PasswordRotation', () => cloud.cr('Glance', 'cloud-glance')!));

it('makes the sample control plane Ready within 12 simulated seconds, which leaves time for the operator to start', async () => {
  const demo = await createTestCluster({ delays: DEMO_DELAYS });
  await demo.start();
  await demo.apply('OpenStackControlPlane', 'cloud', sampleSpec);
  expect(await demo.clock.advanceUntil(() => isReady(demo.cr('OpenStackControlPlane', 'cloud')), 12_000)).toBe(true);
  demo.world.stop();
});
