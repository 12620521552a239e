import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { endpointsWithConsoles } from '../../../../../test/support/console-endpoints.ts';
import {
  conditionOf,
  isReady,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { podTemplateImages } from '../../../engine/images.ts';

const controlServices = ['conductor', 'scheduler', 'api', 'metadata', 'novncproxy'];
let cloud: TestCluster;
let operator: { kill(): void };

const nova = () => cloud.cr('Nova', 'c-nova');
const setRelease = (release: string) => cloud.patch('OpenStackControlPlane', 'c', { spec: { nova: { release } } });
const hasRelease = (object: KubeObject | undefined, release: string) =>
  JSON.stringify(recordAt(object, 'spec')).includes(`:${release}-`);
const isUpgraded = (release: string) =>
  isReady(nova()) && hasRelease(cloud.get(Builtin.Job, 'c-nova-online-migrations'), release);

/** Upgrades Nova. Returns `create COMPONENT` and `ready COMPONENT` for each Pod of the new release, in order. */
async function recordUpgrade(release: string): Promise<string[]> {
  const events = new Map<string, string>();
  await setRelease(release);
  await cloud.waitFor(() => {
    for (const pod of cloud.world.api.store.list(Builtin.Pod, namespace)) {
      const { uid, labels = {} } = pod.metadata;
      if (labels[Label.name] !== 'nova' || !hasRelease(pod, release)) continue;
      events.set(`create ${uid}`, `create ${labels[Label.component]}`);
      if (isReady(pod)) events.set(`ready ${uid}`, `ready ${labels[Label.component]}`);
    }
    return isUpgraded(release);
  });
  return [...events.values()];
}

/**
 * Makes the `compute-versions` Job fail, as it does when a compute node is down during an upgrade. Returns a function
 * that removes the fault.
 */
const reportOutdatedCompute = () =>
  cloud.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('c-nova-compute-versions'), {
    exitCode: 1,
    log: 'nova-compute has not started with the new release on: node-3',
  });

beforeEach(async () => {
  const spec = {
    release: '2025.2',
    ovnNetwork: {},
    nova: { virtType: 'fake', computeReplicas: 2 },
    endpoints: endpointsWithConsoles,
  };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', spec]], { delays: 'realistic' });
  operator = await cloud.start();
});
afterEach(() => cloud.stop());

describe('A Nova upgrade', () => {
  it('replaces the APIs only after the conductor and the scheduler are ready', async () => {
    const events = await recordUpgrade('2026.1');
    const before = events.slice(
      0,
      events.findIndex((event) => /api|metadata|novncproxy/.test(event)),
    );
    expect(before).toEqual(expect.arrayContaining(['ready conductor', 'ready scheduler']));
  });

  it('restarts each control service once after the last compute, and then runs the online data migrations', async () => {
    const events = await recordUpgrade('2026.1');
    const afterComputes = events.slice(events.lastIndexOf('ready compute') + 1);
    const restarts = controlServices.flatMap((service) => [`create ${service}`, `ready ${service}`]);
    expect(afterComputes.slice(0, 2)).toEqual(['create compute-versions', 'ready compute-versions']);
    expect(afterComputes.slice(2, -2).toSorted()).toEqual(restarts.toSorted());
    expect(afterComputes.slice(-2)).toEqual(['create online-migrations', 'ready online-migrations']);
  });

  it('shortens the sleep at shutdown only for the conductor, the scheduler and the fake computes of 2026.1', async () => {
    const withoutSleep = () =>
      [Builtin.Deployment, Builtin.StatefulSet]
        .flatMap((type) => cloud.world.api.store.list(type, namespace))
        .filter((workload) => JSON.stringify(workload['spec']).includes('MANAGER_SHUTDOWN_TIMEOUT'))
        .map(({ metadata }) => metadata.name);
    await recordUpgrade('2026.1');
    expect(withoutSleep().toSorted()).toEqual(['c-nova-compute', 'c-nova-conductor', 'c-nova-scheduler']);
    await recordUpgrade('2026.2');
    expect(withoutSleep()).toEqual([]);
  });

  it('names an outdated compute node and does not migrate data until that node is upgraded', async () => {
    const endFault = reportOutdatedCompute();
    await setRelease('2026.1');
    await cloud.waitFor(() => conditionOf(nova(), 'Stalled')?.status === 'True');
    expect(conditionOf(nova(), 'Stalled')).toMatchObject({
      reason: 'JobFailed',
      message: mentioning('Job/c-nova-compute-versions', 'node-3'),
    });
    expect(conditionOf(nova(), 'Available')?.status).toBe('True');
    expect(hasRelease(cloud.get(Builtin.Job, 'c-nova-online-migrations'), '2026.1')).toBe(false);
    endFault();
    await cloud.waitFor(() => isUpgraded('2026.1'));
  });

  it('does not start while the online data migrations of the previous upgrade are pending', async () => {
    const endFault = reportOutdatedCompute();
    await setRelease('2026.1');
    await cloud.waitFor(() => hasRelease(cloud.get(Builtin.Deployment, 'c-nova-api'), '2026.1'));
    await setRelease('2026.2');
    await cloud.waitFor(() => conditionOf(nova(), 'Stalled')?.reason === 'IncompatibleRelease');
    expect(hasRelease(cloud.get(Builtin.Job, 'c-nova-db-sync'), '2026.1')).toBe(true);
    endFault();
    for (const release of ['2026.1', '2026.2']) {
      await setRelease(release);
      await cloud.waitFor(() => isUpgraded(release));
    }
  });
});

it.each([
  { when: 'after the upgrade', isReached: () => isUpgraded('2026.1') },
  {
    when: 'after the first Deployment was updated',
    isReached: () => hasRelease(cloud.get(Builtin.Deployment, 'c-nova-conductor'), '2026.1'),
  },
])('Nova still rejects a rollback $when if its Deployments are deleted', async ({ isReached }) => {
  await setRelease('2026.1');
  await cloud.waitFor(isReached);
  operator.kill();
  await setRelease('2025.2');
  await cloud.admin.mergePatch(cloud.typeOf('Nova'), { namespace, name: 'c-nova' }, { spec: { release: '2025.2' } });
  for (const id of controlServices) await cloud.admin.delete(Builtin.Deployment, { namespace, name: `c-nova-${id}` });
  operator = await cloud.start();
  const conductor = () => cloud.get(Builtin.Deployment, 'c-nova-conductor');
  await cloud.waitFor(() => conditionOf(nova(), 'Stalled')?.reason === 'IncompatibleRelease');
  // The operator can recreate the Deployment from the accepted revision, but never with the old release.
  await cloud.clock.advance(60_000);
  expect(podTemplateImages(conductor()).filter((image) => !image.includes(':2026.1'))).toEqual([]);
  expect(conditionOf(nova(), 'Stalled')?.reason).toBe('IncompatibleRelease');
  await setRelease('2026.1');
  await cloud.waitFor(() => isUpgraded('2026.1'));
});

it('A new Nova does not check compute versions or restart its control services', () => {
  expect(cloud.get(Builtin.Job, 'c-nova-compute-versions')).toBeUndefined();
  const generations = controlServices.map((id) => cloud.get(Builtin.Deployment, `c-nova-${id}`)?.metadata.generation);
  expect(generations).toEqual(controlServices.map(() => 1));
});
