import { afterEach, describe, expect, it } from 'vitest';
import { listOutages } from '../../test/support/runs.ts';
import { conditionOf, isReady, createTestCluster, type TestCluster } from '../../test/support/test-cluster.ts';
import { Builtin, type KubeObject, refOf } from '../kube/object.ts';
import type { TransitionRecord } from '../machines/engine/status/stored-status.ts';
import { kinds } from '../machines/index.ts';
import type { PodBehavior } from '../tools/sandbox/nodes/behavior.ts';
import { Annotation } from '../machines/openstack/operator.ts';

let cloud: TestCluster;
afterEach(() => cloud.world.stop());

const transitions: string[] = [];
const onTransition = (_: KubeObject, { from, to }: TransitionRecord): void => void transitions.push(`${from} → ${to}`);
const memcached = () => cloud.cr('Memcached', 'memcached');
const status = () => ({ state: memcached()?.status?.state, outages: listOutages(memcached()) });
const injectPodFault = (behaviour: PodBehavior) =>
  cloud.world.overridePodBehavior((pod) => pod.metadata.labels?.['app.kubernetes.io/name'] === 'memcached', behaviour);

async function startReadyMemcached() {
  cloud = await createTestCluster({ kinds: kinds.filter(({ declaration }) => declaration.kind === 'Memcached') });
  const operator = await cloud.start({ onTransition });
  await cloud.apply('Memcached', 'memcached');
  expect(await cloud.clock.advanceUntil(() => isReady(memcached()))).toBe(true);
  await cloud.clock.advance(60_000);
  transitions.length = 0;
  return operator;
}

describe('a resource that was Ready', () => {
  it('is Degraded while it is unavailable, and records the outage', async () => {
    await startReadyMemcached();
    const clearFault = injectPodFault({ neverReady: true });
    await cloud.clock.advance(5_000);
    expect([status().state, conditionOf(memcached(), 'Available')?.status]).toEqual(['Degraded', 'False']);
    expect([status().outages, transitions]).toEqual([[], []]);
    await cloud.clock.advance(115_000);
    expect(transitions).toEqual(['Ready → Degraded']);
    clearFault();
    expect(await cloud.clock.advanceUntil(() => isReady(memcached()))).toBe(true);
    expect(status()).toMatchObject({ state: 'Ready', outages: [{ kind: 'Pod', reason: 'Degraded' }] });
    const { startTime, endTime = '' } = status().outages[0]!;
    expect((Date.parse(endTime) - Date.parse(startTime)) / 1000).toBeCloseTo(120, 0);
    expect(transitions).toEqual(['Ready → Degraded', 'Degraded → Ready']);
    const events = (await cloud.admin.list(Builtin.Event, { namespace: 'default' })).items;
    const degradedEvents = events.filter(({ note }) => String(note).includes('Degraded'));
    expect(degradedEvents.map(({ type }) => type)).toEqual(['Warning', 'Normal']);
  });

  it('does not report an outage that lasts only a few seconds', async () => {
    await startReadyMemcached();
    const clearFault = injectPodFault({ neverReady: true });
    await cloud.clock.advance(5_000);
    clearFault();
    expect(await cloud.clock.advanceUntil(() => isReady(memcached()))).toBe(true);
    await cloud.clock.advance(60_000);
    expect([status().outages, transitions]).toEqual([[], []]);
  });

  it('records an outage that started and ended while no operator was running', async () => {
    const operator = await startReadyMemcached();
    operator.kill();
    const clearFault = injectPodFault({ exitCode: 1, runMs: 1 });
    await cloud.clock.advance(300_000);
    clearFault();
    await cloud.clock.advance(600_000);
    await cloud.start({ onTransition });
    expect(await cloud.clock.advanceUntil(() => status().outages.length > 0)).toBe(true);
    expect(status().outages).toMatchObject([{ reason: 'Unobserved', kind: 'Deployment', name: 'memcached' }]);
    expect(isReady(memcached())).toBe(true);
  });
});

it('ends an outage when the Pod recovered, if no operator was running at that time', async () => {
  const operator = await startReadyMemcached();
  const clearFault = injectPodFault({ neverReady: true });
  await cloud.clock.advance(60_000);
  operator.kill();
  clearFault();
  await cloud.clock.advance(600_000);
  await cloud.start();
  expect(await cloud.clock.advanceUntil(() => isReady(memcached()))).toBe(true);
  const { startTime, endTime = '' } = status().outages[0]!;
  expect(Date.parse(endTime) - Date.parse(startTime)).toBeCloseTo(60_000, -4);
});

it('makes a Deployment retry a rejected Pod every minute, and stops once the Pod is created', async () => {
  await startReadyMemcached();
  cloud.world.faults.inject('quota-exceeded');
  const [pod] = (await cloud.admin.list(Builtin.Pod, { namespace: 'default' })).items;
  await cloud.admin.delete(Builtin.Pod, refOf(pod!));
  const annotationValues = new Set<string | undefined>();
  const recordAnnotation = (): void => {
    const live = cloud.get(Builtin.Deployment, 'memcached');
    annotationValues.add(live?.metadata.annotations?.[Annotation.askedAgain]);
  };
  for (let minute = 0; minute < 10; minute += 1) {
    await cloud.clock.advance(60_000);
    recordAnnotation();
  }
  expect(annotationValues.size).toBeGreaterThan(5);
  expect(conditionOf(memcached(), 'Ready')?.message).toContain('exceeded quota');
  cloud.world.faults.clear('quota-exceeded');
  expect(await cloud.clock.advanceUntil(() => isReady(memcached()), 90_000)).toBe(true);
  await cloud.clock.advance(60_000);
  const version = cloud.get(Builtin.Deployment, 'memcached')?.metadata.resourceVersion;
  await cloud.clock.advance(1_800_000);
  expect(cloud.get(Builtin.Deployment, 'memcached')?.metadata.resourceVersion).toBe(version);
});

it('records a Repaired Event after recreating a deleted Deployment', async () => {
  await startReadyMemcached();
  await cloud.admin.delete(Builtin.Deployment, { namespace: 'default', name: 'memcached' });
  await cloud.clock.advance(60_000);
  expect(isReady(memcached())).toBe(true);
  const events = (await cloud.admin.list(Builtin.Event, { namespace: 'default' })).items;
  const repairs = events.filter(({ reason }) => reason === 'Repaired').map(({ note }) => note);
  expect(repairs).toEqual([expect.stringContaining('Deployment/memcached')]);
  expect(memcached()?.status).toMatchObject({ run: { type: 'Deployment' }, incident: { message: repairs[0] } });
});
