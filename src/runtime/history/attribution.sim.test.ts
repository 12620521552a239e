import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  type TestCluster,
} from '../../../test/support/test-cluster.ts';
import {
  buildActivityTimeline,
  describeEntry,
  listChangedChildren,
  listPeriods,
} from '../../tools/diagnosis/history/activity.ts';
import type { KubeClient } from '../../kube/client.ts';
import { Builtin } from '../../kube/object.ts';
import { listRevisions } from '../../machines/engine/status/run.ts';
import { kinds } from '../../machines/index.ts';
import { MANAGED_BY } from '../../machines/openstack/operator.ts';
import { buildWaterfall } from '../../tools/web/waterfall.ts';

let cloud: TestCluster;
const controlPlane = () => cloud.cr('OpenStackControlPlane', 'cloud')!;
const listResources = () => kinds.flatMap(({ type }) => cloud.world.api.store.list(type));
const edit = (spec: object) => cloud.patch('OpenStackControlPlane', 'cloud', { spec });

/** Returns the rows that `work` has added to the history, oldest first. */
async function record(work: () => Promise<unknown>) {
  const { length } = buildActivityTimeline(listResources());
  await work();
  await cloud.clock.advance(1000);
  const isIdle = () => isReady(controlPlane()) && controlPlane().status?.run?.endTime !== undefined;
  expect(await cloud.clock.advanceUntil(isIdle, 1_200_000)).toBe(true);
  return buildActivityTimeline(listResources()).reverse().slice(length);
}

beforeAll(async () => {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, heat: { deletionPolicy: 'Delete' } };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]], { delays: 'realistic' });
  await cloud.start();
  await cloud.clock.advance(60_000);
});
afterAll(() => cloud.world.stop());

it('lists the deployment of a control plane as one row', () => {
  expect(buildActivityTimeline(listResources()).map(({ kind }) => kind)).toEqual(['OpenStackControlPlane']);
});

it('keeps one outage through two edits, and blames neither of them', async () => {
  const rows = await record(async () => {
    cloud.world.faults.inject('pod-crash:cloud-keystone-api');
    for (const spec of [{ placement: { replicas: 2 } }, { keystone: { podLabels: { team: 'a' } } }]) {
      await cloud.clock.advance(90_000);
      await edit(spec);
    }
    await cloud.clock.advance(90_000);
    cloud.world.faults.clear();
  });
  expect(
    rows.map((row) => [row.kind, row.type, row.outcome, listChangedChildren(row).map(({ kind }) => kind)]),
  ).toEqual([
    ['Keystone', 'Outage', 'Recovered', []],
    ['OpenStackControlPlane', 'Change', 'Completed', ['Placement']],
    ['OpenStackControlPlane', 'Change', 'Completed', ['Keystone']],
  ]);
  const [outage, ...changes] = rows;
  expect(Date.parse(outage?.endTime ?? '') - Date.parse(outage?.startTime ?? '')).toBeGreaterThan(270_000);
  expect(outage?.affected).toEqual(
    expect.arrayContaining(['Placement/cloud-placement', 'OpenStackControlPlane/cloud']),
  );
  expect([outage?.parent, ...changes.map(listPeriods)]).toEqual([undefined, [], []]);

  const [owner, ...members] = [controlPlane(), cloud.cr('Glance', 'cloud-glance')!].map((cr) => ({
    cr,
    kind: kinds.find(({ type }) => type.kind === cr.kind)!,
  }));
  expect(buildWaterfall(owner!, members, outage!, cloud.clock.now()).groups[1]?.spans[0]?.waitsFor).toBe('Keystone');
});

it('gives a queued update and its downtime to the edit that requested it, and not to a later edit', async () => {
  const isDown = () => conditionOf(controlPlane(), 'Available')?.status === 'False';
  const rows = await record(async () => {
    await edit({ glance: { podLabels: { team: 'b' } }, nova: { podLabels: { team: 'b' } } });
    expect(await cloud.clock.advanceUntil(isDown, 60_000)).toBe(true);
    expect(controlPlane().status?.['services']).toContainEqual(
      expect.objectContaining({ kind: 'Nova', change: 'Queued' }),
    );
    await edit({ placement: { podLabels: { team: 'c' } } });
  });
  expect(rows.map((row) => listChangedChildren(row).map(({ kind }) => kind))).toEqual([
    ['Glance', 'Nova'],
    ['Placement'],
  ]);
  expect(rows.map((row) => listPeriods(row).length > 0)).toEqual([true, false]);
});

it('lists the removal of the public endpoints as one row', async () => {
  const ingress = { waitForAddress: false, waitForCertificate: false };
  await record(() => edit({ endpoints: { public: { domains: ['example.org'], ingress } } }));
  const rows = await record(() => edit({ endpoints: null }));
  expect(cloud.world.api.store.list(Builtin.Ingress)).toEqual([]);
  expect(rows).toMatchObject([
    { type: 'Change', outcome: 'Completed', changes: [{ fields: [{ path: 'spec.endpoints', action: 'removed' }] }] },
  ]);
  const children = rows.flatMap(listChangedChildren);
  expect(children.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['Keystone', 'Glance', 'Nova']));
  expect(children.filter(({ type }) => type !== 'Change')).toEqual([]);
});

it('lists a removed service with its deleted data, and keeps the spec that had it', async () => {
  const { generation } = controlPlane().metadata;
  const patch = {
    metadata: { annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{}' } },
    spec: { heat: null },
  };
  const client = cloud.world.client({ manager: 'kubectl-client-side-apply' });
  await cloud.clock.advance(60_000);
  const apply = (body: object) =>
    client.mergePatch(cloud.typeOf('OpenStackControlPlane'), { namespace, name: 'cloud' }, body);
  const getApproval = () => controlPlane().status?.machine?.revision?.approval?.value;
  const rows = await record(async () => {
    await apply(patch);
    expect(await cloud.clock.advanceUntil(() => getApproval() !== undefined, 60_000)).toBe(true);
    await apply({ metadata: { annotations: { 'openstack.k8s.io/approve-change': getApproval() } } });
  });
  expect(rows.map(describeEntry)).toEqual([
    [
      mentioning('kubectl-client-side-apply', 'spec.heat (removed)'),
      mentioning('approve-change'),
      mentioning('data of Heat/cloud-heat'),
    ],
  ]);
  expect(cloud.cr('Heat', 'cloud-heat')).toBeUndefined();
  expect(listRevisions(controlPlane()).find((each) => each.generation === generation)?.spec).toHaveProperty('heat');
});

it('names an edit of a Secret without its value', async () => {
  const setSecret = (stringData: object) =>
    cloud.admin.apply(Builtin.Secret, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace, name: 'admin' },
      stringData,
    });
  await record(async () => {
    await setSecret({ password: 'first-value' });
    await edit({ keystone: { adminPasswordSecretName: 'admin' } });
  });
  const rows = await record(() => setSecret({ password: 'second-value' }));
  expect(rows.map((row) => describeEntry(row)[0])).toEqual([mentioning('Secret/admin')]);
  expect(JSON.stringify(rows)).not.toMatch(/-value/);
});

it('lists a crash once if the monitor reports it before its service does', async () => {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  const { world, clock, cr, start } = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]], {
    monitorChecksPods: true,
  });
  onTestFinished(() => world.stop());
  const client = world.client({ manager: MANAGED_BY });
  const delay = Promise.withResolvers<void>();
  let isDelayed = false;
  const replace: KubeClient['replace'] = async (type, ...rest) => {
    if (isDelayed && type.kind === 'Glance') await delay.promise;
    return client.replace(type, ...rest);
  };
  await start({ client: { ...client, replace } });
  world.faults.inject('database-read-only');
  await clock.advance(120_000);
  isDelayed = true;
  world.faults.inject('pod-crash:cloud-glance-api');
  const listCauses = () =>
    cr('OpenStackControlPlane', 'cloud')?.status?.incident?.disruptions.map(({ cause }) => cause.reason);
  expect(await clock.advanceUntil(() => listCauses()?.includes('CheckFailed') === true, 120_000)).toBe(true);
  delay.resolve();
  await clock.advance(60_000);
  expect(listCauses()).toEqual(['DatabaseReadOnly', 'CrashLoopBackOff']);
});
