import { describe, expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
  type ResourceManifest,
} from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { PodBehavior } from '../../../tools/sandbox/nodes/behavior.ts';
import { Label } from '../../engine/annotations.ts';
import { housekeepingConditionType } from './housekeeping.ts';
import { Annotation } from '../operator.ts';

const [minute, hour] = [60_000, 3_600_000];
const hasComponent = (id: string) => (pod: KubeObject) => pod.metadata.labels?.[Label.component] === id;

async function start(resources: readonly ResourceManifest[], kind: string, name: string) {
  const cluster = await createReadyCluster(resources);
  let operator = await cluster.start();
  onTestFinished(cluster.stop);
  const condition = () => conditionOf(cluster.cr(kind, name), housekeepingConditionType);
  const firstRun = (Math.floor(cluster.clock.now() / minute) + 4) * minute;
  return {
    cluster,
    condition,
    firstRun,
    /** An hourly schedule whose next time is `firstRun`. */
    schedule: `${new Date(firstRun).getUTCMinutes()} * * * *`,
    advanceTo: (time: number) => cluster.clock.advance(time - cluster.clock.now()),
    patch: (patch: object) => cluster.admin.mergePatch(cluster.typeOf(kind), { namespace, name }, patch),
    waitFor: async (isMet: () => boolean) =>
      expect(await cluster.clock.advanceUntil(isMet, hour), JSON.stringify(condition())).toBe(true),
    overridePods: (id: string, behavior: PodBehavior) => cluster.world.overridePodBehavior(hasComponent(id), behavior),
    restartOperator: async () => {
      operator.kill();
      operator = await cluster.start();
    },
  };
}

async function startKeystone(spec: object = {}) {
  const stack = keystoneStack.map(([kind, name]) => [kind, name, kind === 'Keystone' ? spec : {}] as const);
  const fixture = await start(stack, 'Keystone', 'keystone');
  await fixture.patch({ spec: { housekeeping: { schedule: fixture.schedule } } });
  return {
    ...fixture,
    keystone: () => fixture.cluster.cr('Keystone', 'keystone'),
    job: (id = 'housekeeping') => fixture.cluster.get(Builtin.Job, `keystone-${id}`),
  };
}

describe('housekeeping', () => {
  it('runs once for each scheduled time, and leaves nothing behind when it is disabled', async () => {
    const { cluster, condition, job, keystone, firstRun, advanceTo, patch, restartOperator } = await startKeystone();
    await advanceTo(firstRun - minute);
    expect(job()).toBeUndefined();
    expect(condition()).toMatchObject({ status: 'Unknown', reason: 'NotRun' });

    await advanceTo(firstRun + 5 * minute);
    expect(condition()).toMatchObject({ status: 'True' });
    await cluster.admin.delete(
      Builtin.Job,
      { namespace, name: 'keystone-housekeeping' },
      { propagationPolicy: 'Background' },
    );
    await restartOperator();
    await advanceTo(firstRun + hour - minute);
    expect(job()).toBeUndefined();
    await advanceTo(firstRun + hour + 5 * minute);
    expect(job()?.status?.succeeded).toBe(1);

    await patch({ spec: { housekeeping: { enabled: false } } });
    await cluster.clock.advance(minute);
    expect([job(), condition()]).toEqual([undefined, undefined]);
    expect(JSON.stringify(keystone()?.status?.machine?.checkpoint)).not.toContain('housekeeping');
  });

  it('reports a failure until a retry succeeds, and the service stays Ready', async () => {
    const { condition, keystone, firstRun, advanceTo, waitFor, overridePods } = await startKeystone();
    await advanceTo(firstRun - minute);
    const ready = conditionOf(keystone(), 'Ready');
    const repair = overridePods('housekeeping', { exitCode: 1, log: 'Deadlock found' });
    await waitFor(() => condition()?.status === 'False');
    expect(condition()).toMatchObject({
      reason: 'HousekeepingFailed',
      message: expect.stringContaining('Deadlock found'),
    });
    await waitFor(() => {
      expect(condition()?.status).toBe('False');
      return keystone()?.status?.machine?.attempts?.['housekeeping']?.failures === 4;
    });
    expect(conditionOf(keystone(), 'Stalled')?.status).toBe('False');
    repair();
    await waitFor(() => condition()?.status === 'True');
    expect(conditionOf(keystone(), 'Ready')).toEqual(ready);
  });

  it('postpones a run while the service is paused', async () => {
    const { cluster, condition, job, firstRun, advanceTo, patch, waitFor } = await startKeystone();
    await cluster.clock.advance(minute);
    await patch({ metadata: { annotations: { [Annotation.paused]: 'true' } } });
    await advanceTo(firstRun + 5 * minute);
    expect([job()?.metadata.name, condition()?.reason]).toEqual([undefined, 'Waiting']);
    await patch({ metadata: { annotations: { [Annotation.paused]: null } } });
    await waitFor(() => condition()?.status === 'True');
  });

  it('runs while a change of MariaDB is held', async () => {
    const { cluster, condition, firstRun, advanceTo } = await startKeystone();
    cluster.world.overridePodBehavior(hasComponent('image-check'), { imageMissing: true });
    await cluster.apply('MariaDB', 'mariadb', { image: 'quay.io/openstack.kolla/mariadb-server:missing' });
    await advanceTo(firstRun + 5 * minute);
    expect(conditionOf(cluster.cr('MariaDB', 'mariadb'), 'Ready')?.reason).toBe('ChangeHeld');
    expect(condition()).toMatchObject({ status: 'True' });
  });

  it('postpones a run until the Pods of an upgrade are replaced', async () => {
    const { condition, job, firstRun, advanceTo, patch, waitFor, overridePods } = await startKeystone({
      release: '2025.1',
    });
    await advanceTo(firstRun - minute);
    overridePods('db-sync', { runMs: 3 * minute });
    overridePods('api', { pullMs: 4 * minute });
    await patch({ spec: { release: '2025.2' } });
    await advanceTo(firstRun + 4 * minute);
    expect(job('db-sync')?.status?.succeeded).toBe(1);
    expect([job()?.metadata.name, condition()?.reason]).toEqual([undefined, 'Waiting']);
    await waitFor(() => condition()?.status === 'True');
  });

  it.each([
    ['waits for a running Job', { runMs: 10 * minute }, true],
    ['cancels a Job that has not started', { imageMissing: true }, false],
  ])('a migration %s', async (_, behavior, keepsJob) => {
    const { cluster, job, keystone, firstRun, advanceTo, patch, waitFor, overridePods } = await startKeystone({
      release: '2025.1',
    });
    const firstMigration = job('db-sync')?.metadata.uid;
    const isMigrating = () => job('db-sync') !== undefined && job('db-sync')?.metadata.uid !== firstMigration;
    overridePods('housekeeping', behavior);
    await advanceTo(firstRun + minute);
    expect(job()).toBeDefined();
    await patch({ spec: { release: '2025.2' } });
    await waitFor(isMigrating);
    expect(job() !== undefined).toBe(keepsJob);
    expect(cluster.clock.now() >= firstRun + 10 * minute).toBe(keepsJob);
    await waitFor(() => isReady(keystone()));
  });

  it('stops when the data of MariaDB is replaced, and runs again after the data is confirmed', async () => {
    const { cluster, condition, job, firstRun, advanceTo, waitFor, overridePods } = await startKeystone();
    const repair = overridePods('housekeeping', { hang: true });
    await advanceTo(firstRun + minute);
    expect(job()).toBeDefined();
    await cluster.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-mariadb-0' });
    await cluster.admin.delete(Builtin.Pod, { namespace, name: 'mariadb-0' });
    await cluster.clock.advance(20 * minute);
    expect(conditionOf(cluster.cr('MariaDB', 'mariadb'), 'Stalled')?.reason).toBe('DataReplaced');
    expect([job()?.metadata.name, condition()?.reason]).toEqual([undefined, 'Waiting']);

    repair();
    const volume = cluster.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.uid;
    const metadata = { annotations: { [Annotation.acceptData]: `${volume}=restored` } };
    const firstMigration = job('db-sync')?.metadata.uid;
    await cluster.admin.mergePatch(cluster.typeOf('MariaDB'), { namespace, name: 'mariadb' }, { metadata });
    await waitFor(() => job() !== undefined);
    expect(job('db-sync')?.metadata.uid).not.toBe(firstMigration);
    await waitFor(() => condition()?.status === 'True');
  });

  it('is set once on the control plane, and a service overrides single settings', async () => {
    const kind = 'OpenStackControlPlane';
    const fixture = await start([[kind, 'cloud', { ovnNetwork: {} }]], kind, 'cloud');
    const { cluster, condition, firstRun, schedule, advanceTo, patch } = fixture;
    const job = (service: string) => cluster.get(Builtin.Job, `cloud-${service}-housekeeping`);
    const isNovaPod = (pod: KubeObject) => pod.metadata.name.startsWith('cloud-nova-housekeeping');
    cluster.world.overridePodBehavior(isNovaPod, { exitCode: 1 });
    await patch({
      spec: {
        housekeeping: { schedule, retention: '2160h' },
        glance: { housekeeping: { enabled: false } },
        nova: { housekeeping: { retention: '8760h' } },
      },
    });
    await advanceTo(firstRun + 5 * minute);

    expect([job('keystone')?.status?.succeeded, job('glance')]).toEqual([1, undefined]);
    const command = job('nova')?.spec?.template.spec?.containers[0]?.command?.at(-1);
    expect(command).toContain(new Date(firstRun - 365 * 24 * hour).toISOString().slice(0, 19));
    const apiPods = cluster.world.api
      .list(Builtin.Pod, { namespace })
      .items.filter(({ metadata }) => /^cloud-nova-(api|metadata)-/.test(metadata.name));
    const hosts = apiPods.map(
      (pod) => /"OS_DEFAULT__HOST","value":("[^"]+")/.exec(JSON.stringify(pod))?.[1] ?? 'unset',
    );
    expect(hosts.filter((host) => command?.includes(host))).toEqual(['"cloud-nova-api"', '"cloud-nova-metadata"']);
    expect(condition()).toMatchObject({ status: 'False', message: expect.stringContaining('cloud-nova-housekeeping') });
    expect(isReady(cluster.cr(kind, 'cloud'))).toBe(true);
  });
});
