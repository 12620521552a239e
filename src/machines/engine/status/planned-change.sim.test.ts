import { afterEach, beforeEach, expect, it } from 'vitest';
import { conditionOf, createReadyCluster, isReady, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { summarizeResource } from '../../../tools/diagnosis/summary.ts';
import type { StoredResource } from './stored-status.ts';
import { kinds } from '../../index.ts';

const specOf = (release: string, keystone: object = {}) => ({
  release,
  keystone,
  ovnNetwork: {},
  nova: { virtType: 'fake' },
});
let cloud: TestCluster;
let operator: { kill(): void };
/** Every version of a custom resource that was stored after the first deployment. */
let versions: StoredResource[];

const resource = (kind: string): StoredResource | undefined =>
  cloud.cr(kind, kind === 'OpenStackControlPlane' ? 'c' : `c-${kind.toLowerCase()}`);
const statusOf = (kind: string) => resource(kind)?.status ?? {};
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_800_000);
const waitForState = (kind: string, state: string) => waitFor(() => statusOf(kind).state === state);
const apply = (spec: object) => cloud.apply('OpenStackControlPlane', 'c', spec);
const statesOf = (kind?: string) =>
  new Set(versions.flatMap((cr) => (kind === undefined || cr.kind === kind ? (cr.status?.state ?? []) : [])));
const events = (): readonly Record<string, unknown>[] => cloud.world.api.store.list(Builtin.Event);
const warnings = () => events().filter((event) => event['type'] === 'Warning' && event['action'] === 'Transition');
const summaryOf = (name: string) => {
  const [kind, cr] = [kinds.find(({ type }) => type.kind === name), resource(name)];
  return kind && cr && summarizeResource(kind, cr);
};

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', specOf('2025.1')]], { delays: 'realistic' });
  operator = await cloud.start();
  versions = [];
  for (const { type } of kinds) cloud.world.api.store.subscribe(type, ({ object }) => void versions.push(object));
});

afterEach(() => cloud.stop());

it('reports a release upgrade as Upgrading, with a step count that never decreases', async () => {
  await apply(specOf('2025.2'));
  await waitForState('Nova', 'Upgrading');
  expect(conditionOf(resource('Nova'), 'Progressing')).toMatchObject({ status: 'True', reason: 'Upgrading' });
  expect(summaryOf('Nova')).toMatchObject({ health: 'active', activity: 'Upgrading', step: statusOf('Nova').step });
  expect(statusOf('OpenStackControlPlane')).toMatchObject({ state: 'Upgrading', phase: 'Ready' });
  await waitForState('OpenStackControlPlane', 'Ready');

  expect([...statesOf()].toSorted()).toEqual(['Progressing', 'Ready', 'Upgrading']);
  const periods = versions.flatMap(({ status }) => status?.incident?.disruptions ?? []);
  expect(periods).not.toEqual([]);
  expect(periods.filter(({ isPlanned, origin }) => isPlanned !== true || origin === undefined)).toEqual([]);
  expect(events().some((event) => event['reason'] === 'Upgrading' && event['type'] === 'Normal')).toBe(true);
  expect(warnings()).toEqual([]);
  const steps = versions
    .filter(({ kind, status }) => kind === 'Nova' && status?.state === 'Upgrading')
    .map(({ status }) => Number.parseInt(status?.step ?? '', 10));
  expect(new Set(steps).size).toBeGreaterThan(2);
  expect(steps).toEqual(steps.toSorted((a, b) => a - b));
  expect(JSON.stringify(versions.map(({ status }) => status?.['services']))).toContain('"state":"Upgrading"');
});

it('reports a failed migration as Degraded, and holds back the rollout until a retry succeeds', async () => {
  const image = () => JSON.stringify(cloud.get(Builtin.Deployment, 'c-keystone-api')?.spec?.template);
  const before = image();
  cloud.world.faults.inject('job-fail:c-keystone-db-sync');
  await apply(specOf('2025.2'));
  await waitFor(() => (statusOf('Keystone').machine?.attempts?.['db-sync']?.failures ?? 0) >= 3);
  expect(conditionOf(resource('Keystone'), 'Degraded')).toMatchObject({ status: 'True', reason: 'JobFailed' });
  expect(statusOf('Keystone').workflows).toMatchObject([{ name: 'Upgrade', category: 'planned' }]);
  expect(statusOf('OpenStackControlPlane').state).toBe('Degraded');
  expect(statusOf('Keystone').run?.transitions.filter(({ to }) => to === 'Degraded')).toHaveLength(1);
  expect(warnings().map((event) => event['reason'])).toContain('JobFailed');
  expect(image()).toBe(before);
  await waitFor(() => {
    expect(conditionOf(resource('Keystone'), 'Stalled')?.status).toBe('True');
    return statusOf('Keystone').machine?.attempts?.['db-sync']?.failures === 4;
  });

  cloud.world.faults.clear();
  await waitForState('OpenStackControlPlane', 'Ready');
  expect([...statesOf()].toSorted()).toEqual(['Degraded', 'Progressing', 'Ready', 'Upgrading']);
});

it('reports the same state after every status is lost during an upgrade', async () => {
  cloud.world.faults.inject('job-hang:c-glance-db-sync');
  await apply(specOf('2025.2'));
  await waitForState('Glance', 'Upgrading');
  await cloud.clock.advance(60_000);
  const report = () =>
    ['OpenStackControlPlane', 'Glance', 'Nova'].map(statusOf).map(({ state, step, phase }) => [state, step, phase]);
  const before = report();
  operator.kill();
  for (const kind of ['OpenStackControlPlane', 'Glance', 'Nova']) {
    const cr = resource(kind);
    if (cr !== undefined)
      await cloud.admin.replace(cloud.typeOf(kind), { ...cr, status: {} }, { subresource: 'status' });
  }
  operator = await cloud.start();
  await cloud.clock.advance(60_000);
  expect(report()).toEqual(before);
});

it('reports a scale-up as Progressing until its Pods have been unready for 10 minutes', async () => {
  const uids = new Set(cloud.world.api.store.list(Builtin.Pod).map(({ metadata }) => metadata.uid));
  const recover = cloud.world.overridePodBehavior(({ metadata }) => !uids.has(metadata.uid), { neverReady: true });
  await apply(specOf('2025.1', { replicas: 2 }));
  await cloud.clock.advance(540_000);
  expect(statusOf('Keystone')).toMatchObject({ state: 'Progressing', step: '4/5' });
  expect(statesOf().has('Degraded')).toBe(false);
  await waitForState('Keystone', 'Degraded');
  expect(summaryOf('Keystone')?.health).toBe('failed');
  recover();
  await waitFor(() => isReady(resource('OpenStackControlPlane')));
});

it('reports scaling by an autoscaler as Progressing, and only existing Pods in status.replicas', async () => {
  const scale = (replicas: number) =>
    cloud.admin.mergePatch(cloud.typeOf('Keystone'), resource('Keystone')!.metadata, { spec: { replicas } });
  for (const replicas of [3, 1, 4, 2]) {
    await scale(replicas);
    await waitFor(() => statusOf('Keystone')['replicas'] === replicas);
  }
  await waitForState('OpenStackControlPlane', 'Ready');
  expect([...statesOf()].toSorted()).toEqual(['Progressing', 'Ready']);

  cloud.world.faults.inject('quota-exceeded:pods');
  await scale(5);
  await waitForState('Keystone', 'Degraded');
  expect(statusOf('Keystone')['replicas']).toBe(2);
});
