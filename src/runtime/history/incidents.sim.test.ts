import { afterAll, beforeAll, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import { conditionOf, createReadyCluster, isReady, type TestCluster } from '../../../test/support/test-cluster.ts';
import { Builtin } from '../../kube/object.ts';
import { isFault, readProblems } from '../../machines/engine/status/problem.ts';
import { kinds } from '../../machines/index.ts';
import { Annotation } from '../../machines/openstack/operator.ts';
import {
  buildActivityTimeline,
  describeEntry,
  describeType,
  isOutage,
  listPeriods,
  type TimelineEntry,
} from '../../tools/diagnosis/history/activity.ts';
import { sumDowntime } from '../../tools/diagnosis/history/disruptions.ts';
import { findSuspectedChange } from '../../tools/diagnosis/history/suspect.ts';

let cloud: TestCluster;
const controlPlane = () => cloud.cr('OpenStackControlPlane', 'cloud')!;
const listResources = () => kinds.flatMap(({ type }) => cloud.world.api.store.list(type));
const edit = (spec: object) => cloud.patch('OpenStackControlPlane', 'cloud', { spec });
const advance = (seconds: number) => cloud.clock.advance(seconds * 1000);
const available = () => conditionOf(controlPlane(), 'Available');
const listFaults = () => readProblems(controlPlane()).filter((problem) => isFault(problem) && !problem.cause);
const listSuspects = () => listFaults().map((fault) => findSuspectedChange(controlPlane(), fault, listResources()));
const downtimeOf = (row: TimelineEntry | undefined) => row && sumDowntime(listPeriods(row), cloud.clock.now()) / 1000;
const summarize = (row: TimelineEntry) => `${row.kind} ${describeType(row)} ${row.outcome}`;
const listWarnings = () => cloud.world.api.store.list(Builtin.Event).filter((event) => event['type'] === 'Warning');

/** Runs `work`, clears the faults, and returns the new rows of the history, oldest first. */
async function record(work: () => Promise<unknown>) {
  const { length } = buildActivityTimeline(listResources());
  await work();
  cloud.world.faults.clear();
  await advance(1);
  const isIdle = ({ status } = controlPlane()) =>
    isReady(controlPlane()) && [status?.run, status?.incident].every((run) => !run || run.endTime !== undefined);
  expect(await cloud.clock.advanceUntil(isIdle, 1_200_000)).toBe(true);
  await advance(15);
  return buildActivityTimeline(listResources()).reverse().slice(length);
}

beforeAll(async () => {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]], { delays: 'realistic' });
  await cloud.start();
  await cloud.waitFor(() => conditionOf(controlPlane(), 'ChecksPassing')?.status === 'True');
});
afterAll(() => cloud.world.stop());

it('records a read-only database right after the deployment as one outage, and blames no later edit', async () => {
  const rows = await record(async () => {
    cloud.world.faults.inject('database-read-only');
    await advance(130);
    await edit({ placement: { replicas: 2 } });
    await advance(40);
    expect(listSuspects()).toEqual([undefined]);
    expect([listFaults()[0]?.since, controlPlane().status?.incident?.startTime]).toEqual(
      Array(2).fill(available()?.lastTransitionTime),
    );
  });
  expect(rows.map(summarize)).toEqual([
    'OpenStackControlPlane Outage Recovered',
    'OpenStackControlPlane Change Completed',
  ]);
  const [outage, change] = rows;
  expect([outage?.parent, outage?.endTime, downtimeOf(change)]).toEqual([
    undefined,
    available()?.lastTransitionTime,
    0,
  ]);
  expect(downtimeOf(outage)).toBeGreaterThan(110);
  expect(cloud.world.api.store.list(Builtin.Event).map((event) => event['note'])).toContainEqual(
    mentioning(`from ${outage?.startTime} to ${outage?.endTime}`),
  );
});

it('does not blame the rollout of another component for a read-only database', async () => {
  const rows = await record(async () => {
    const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.labels?.['team'] === 'a', {
      neverReady: true,
    });
    await edit({ placement: { podLabels: { team: 'a' } } });
    await advance(10);
    cloud.world.faults.inject('database-read-only');
    await advance(180);
    expect(listSuspects()).toEqual([undefined]);
    repair();
  });
  expect(rows.map((row) => [row.type, row.parent, downtimeOf(row) !== 0])).toEqual([
    ['Change', undefined, false],
    ['Outage', undefined, true],
  ]);
});

it('names two overlapping causes once each, and counts their downtime once', async () => {
  const rows = await record(async () => {
    cloud.world.faults.inject('database-read-only');
    await advance(180);
    cloud.world.faults.inject('pod-crash:cloud-glance-api');
    await advance(180);
  });
  expect(rows.map((row) => [summarize(row), describeEntry(row).filter((line) => !line.startsWith('Also'))])).toEqual([
    ['OpenStackControlPlane Outage Recovered', [mentioning('read-only')]],
    ['Glance Outage Recovered', [mentioning('cloud-glance-api')]],
  ]);
  const { startTime, endTime = '', disruptions } = rows[0]!;
  expect(disruptions.filter((period) => !period.available)).toHaveLength(2);
  expect(downtimeOf(rows[0])).toBe((Date.parse(endTime) - Date.parse(startTime)) / 1000);
});

it('records a crash of a paused service, with the same times in each view', async () => {
  const keystone = () => cloud.cr('Keystone', 'cloud-keystone')!;
  const pause = (value: string | null) =>
    cloud.patch('Keystone', 'cloud-keystone', { metadata: { annotations: { [Annotation.paused]: value } } });
  const rows = await record(async () => {
    await pause('true');
    await advance(5);
    cloud.world.faults.inject('pod-crash:cloud-keystone-api');
    await advance(120);
    const { incident } = keystone().status ?? {};
    const times = [readProblems(keystone())[0]?.since, conditionOf(keystone(), 'Available')?.lastTransitionTime];
    expect([...times, available()?.lastTransitionTime]).toEqual(Array(3).fill(incident?.startTime));
    await pause(null);
  });
  expect(rows.map(summarize)).toEqual(['Keystone Pause Completed', 'Keystone Outage Recovered']);
  expect([rows[1]?.parent, rows[1]?.endTime]).toEqual([
    undefined,
    conditionOf(keystone(), 'Available')?.lastTransitionTime,
  ]);
});

it('gives the outage of a scale to zero to that edit, without a Warning', async () => {
  const warnings = listWarnings();
  const rows = await record(async () => {
    await edit({ keystone: { replicas: 0 } });
    await advance(300);
    expect(controlPlane().status?.incident).toMatchObject({ outcome: 'InProgress' });
    await edit({ keystone: { replicas: 1 } });
  });
  expect(rows.map((row) => [summarize(row), isOutage(row)])).toEqual([
    ['OpenStackControlPlane Change Completed', false],
    ['Keystone Outage Recovered', true],
    ['OpenStackControlPlane Change Completed', false],
  ]);
  expect(downtimeOf(rows[0])).toBeGreaterThanOrEqual(299);
  expect([rows[1]?.parent?.id, ...rows.slice(1).map(downtimeOf)]).toEqual([rows[0]?.id, downtimeOf(rows[0]), 0]);
  expect(listWarnings()).toEqual(warnings);
});

it('names the edit whose Pods crash, and calls it a degradation while the old Pods serve', async () => {
  const rows = await record(async () => {
    const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.labels?.['team'] === 'b', {
      crash: true,
      neverReady: true,
    });
    await edit({ placement: { podLabels: { team: 'b' } } });
    await advance(120);
    expect(listSuspects()).toMatchObject([{ resource: 'OpenStackControlPlane/cloud', manager: 'kubectl' }]);
    repair();
  });
  expect(rows.map((row) => [summarize(row), row.parent?.id])).toEqual([
    ['OpenStackControlPlane Change Completed', undefined],
    ['Placement Degradation Recovered', rows[0]?.id],
  ]);
});

it('does not name a finished edit for a later crash', async () => {
  await record(async () => {
    cloud.world.faults.inject('pod-crash:cloud-placement-api');
    await advance(60);
    expect(listSuspects()).toEqual([undefined]);
  });
});

it('keeps the start of a crash, and blames no edit, while the failed service is being updated', async () => {
  await record(async () => {
    cloud.world.faults.inject('pod-oom:cloud-neutron-server');
    await advance(50);
    const starts = listFaults().map(({ since }) => since);
    expect(starts).toHaveLength(1);
    await edit({ neutron: { replicas: 2 } });
    await advance(60);
    expect([listFaults().map(({ since }) => since), listSuspects()]).toEqual([starts, [undefined]]);
  });
});

it('names a read-only database in its own row if it follows a crash', async () => {
  const rows = await record(async () => {
    cloud.world.faults.inject('pod-crash:cloud-glance-api');
    await advance(30);
    cloud.world.faults.inject('database-read-only');
    await advance(180);
  });
  expect(rows.map(({ message }) => message).filter((message) => message.includes('read-only'))).toHaveLength(1);
});

it('ends an outage as Unknown if the monitor that found it is disabled', async () => {
  const rows = await record(async () => {
    cloud.world.faults.inject('database-read-only');
    await advance(180);
    await edit({ monitor: { enabled: false } });
    await advance(60);
  });
  expect(rows.map(summarize)).toEqual([
    'OpenStackControlPlane Outage Unknown',
    'OpenStackControlPlane Change Completed',
  ]);
});
