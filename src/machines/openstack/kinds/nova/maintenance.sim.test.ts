// @module-tag data-safety
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  computeNodeNames,
  nodeOf,
  startComputeCluster,
  templateGeneration,
  type ComputeCluster,
} from '../../../../../test/support/compute-cluster.ts';
import { mentions } from '../../../../../test/support/messages.ts';
import { conditionOf, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { recordAt, recordsAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { readProblems } from '../../../engine/status/problem.ts';
import { passWith } from '../../../../tools/sandbox/nodes/behavior.ts';

let cloud: ComputeCluster;
/** The environment of each maintenance Job Pod that has started. */
let runs: Map<string, Record<string, unknown>>;

const nova = () => cloud.cr('Nova', 'c-nova');
const state = () => recordAt(nova(), 'status', 'machine', 'value')['NodeMaintenance'];
const progress = () => recordsAt(nova(), 'status', 'workflows').find(({ name }) => name === 'NodeMaintenance');
const lastRun = () => [...runs.values()].at(-1);
const isMaintenancePod = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'node-maintenance';
const setCordon = (name: string, unschedulable: boolean) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { spec: { unschedulable } });
const setInstances = (name: string, instances: number, stuck = 0) =>
  cloud.admin.mergePatch(
    Builtin.Node,
    { name },
    { metadata: { annotations: { 'sim/instances': `${instances}`, 'sim/stuck-instances': `${stuck}` } } },
  );
const guardPods = (node: string) =>
  cloud.world.api.store
    .list(Builtin.Pod)
    .filter((pod) => pod.metadata.labels?.[Label.component]?.startsWith('drain-guard') && nodeOf(pod) === node);

function recordRun(pod: KubeObject): void {
  const env = recordsAt(recordsAt(pod, 'spec', 'containers')[0], 'env');
  runs.set(pod.metadata.name, Object.fromEntries(env.map(({ name, value = '' }) => [name, value])));
}

beforeEach(async () => {
  cloud = await startComputeCluster();
  runs = new Map();
  cloud.world.overridePodBehavior((pod) => isMaintenancePod(pod) && Boolean(recordRun(pod)), {});
  await cloud.waitFor(() => computeNodeNames.every((node) => guardPods(node).filter(isReady).length === 2));
});
afterEach(() => cloud.stop());

describe('node maintenance', () => {
  it('disables a cordoned node without moving its instances, and enables it after an uncordon', async () => {
    await setInstances('n1', 2);
    expect([state(), runs.size]).toEqual(['Idle', 0]);
    await setCordon('control', true);
    await setCordon('control', false);
    await setCordon('n1', true);
    await cloud.waitFor(() => state() === 'Cordoned');
    await cloud.clock.advance(3_600_000);
    expect([...runs.values()]).toMatchObject([{ CORDONED: 'n1', DRAINING: '' }]);
    await setCordon('n1', false);
    await cloud.waitFor(() => state() === 'Idle');
    expect([runs.size, lastRun()]).toMatchObject([2, { CORDONED: '' }]);
  });

  it('runs the Job on a cordoned node if all nodes are cordoned, and reports that no instance can move', async () => {
    await setInstances('n1', 2, 2);
    for (const name of ['control', ...computeNodeNames]) await setCordon(name, true);
    await cloud.waitFor(() => state() === 'Cordoned');
    expect(cloud.drain('n1')()).toBe(false);
    await cloud.waitFor(() => state() === 'Blocked');
    expect(conditionOf(nova(), 'NodesDrainable')?.message).toMatch(/Node\/n1.*all compute nodes are cordoned/);
  });

  it('names the Pod of the Job if it cannot be scheduled', async () => {
    const taints = [{ key: 'other', effect: 'NoSchedule' }];
    await cloud.admin.mergePatch(Builtin.Node, { name: 'control' }, { spec: { taints } });
    for (const name of computeNodeNames) await setCordon(name, true);
    await cloud.clock.advance(10_000);
    expect(progress()?.['message']).toMatch(/Pod\/c-nova-node-maintenance-\w+ cannot be scheduled/);
    await cloud.clock.advance(30_000);
    expect(conditionOf(nova(), 'NodesDrainable')).toMatchObject({ status: 'False', reason: 'Unschedulable' });
    expect(readProblems(nova()!)).toContainEqual(
      expect.objectContaining({ reason: 'Unschedulable', severity: 'Warning' }),
    );
  });

  it('holds a drain until the instances have moved, shows the progress, and stays Ready', async () => {
    await setInstances('n1', 3);
    const messages = new Set<unknown>();
    const isDrained = cloud.drain('n1');
    await cloud.waitFor(() => {
      messages.add(progress()?.['message']);
      expect(isReady(cloud.controlPlane())).toBe(true);
      return isDrained();
    });
    expect(lastRun()).toMatchObject({
      DRAINING: 'n1',
      PREVIOUS_HOSTS: JSON.stringify([{ host: 'n1', remaining: 1, total: 3, blocked: [] }]),
    });
    expect(messages).toContain('Draining Node/n1: 2 of 3 instances migrated');
    await cloud.waitFor(() => state() === 'Drained');
    const runCount = runs.size;
    await cloud.clock.advance(3_000_000);
    expect([state(), runs.size]).toEqual(['Drained', runCount + 3]);
    expect(lastRun()).toMatchObject({ DRAINING: '', RECOUNT: 'n1' });

    await setCordon('n1', false);
    await cloud.waitFor(() => state() === 'Idle' && guardPods('n1').filter(isReady).length === 2);
  });

  it('does not stay Drained after a user has enabled the host and started an instance', async () => {
    await cloud.waitFor(cloud.drain('n1'));
    await setInstances('n1', 1, 1);
    await cloud.waitFor(() => state() === 'Blocked');
    await cloud.withOperatorStopped(() => cloud.clock.advance(10_000));
    await cloud.clock.advance(60_000);
    expect([state(), lastRun()?.['DRAINING']]).toEqual(['Blocked', 'n1']);
    await setInstances('n1', 0);
    await cloud.waitFor(() => state() === 'Drained' && conditionOf(nova(), 'NodesDrainable') === undefined);
  });

  it('finishes a drain while the database is not Ready', async () => {
    const isDatabasePod = ({ metadata }: KubeObject) => metadata.name === 'c-mariadb-0';
    cloud.world.overridePodBehavior(isDatabasePod, { neverReady: true });
    await cloud.admin.delete(Builtin.Pod, cloud.world.api.store.list(Builtin.Pod).find(isDatabasePod)!.metadata);
    await cloud.waitFor(() => !isReady(nova()));
    await setInstances('n1', 2);
    await cloud.waitFor(cloud.drain('n1'));
    expect([lastRun()?.['DRAINING'], isReady(nova())]).toEqual(['n1', false]);
  });

  it('does not stay Cordoned during the drain of a dead node', async () => {
    await setInstances('n1', 1, 1);
    cloud.loseNode('n1');
    await cloud.waitFor(() => !guardPods('n1').some(isReady));
    await setCordon('n1', true);
    await cloud.waitFor(() => state() === 'Blocked');
    await setInstances('n1', 0);
    await cloud.waitFor(() => state() === 'Drained');
  });

  it('moves no instance if only the Pods of other services are evicted before a reboot', async () => {
    await setInstances('n1', 2);
    const ignores = ({ metadata }: KubeObject) => metadata.labels?.[Label.name] === 'nova';
    await cloud.waitFor(cloud.drain('n1', { cordons: true, ignores }));
    await cloud.waitFor(() => state() === 'Cordoned');
    await setCordon('n1', false);
    const startNode = cloud.loseNode('n1');
    await cloud.clock.advance(600_000);
    startNode();
    await cloud.waitFor(() => state() === 'Idle' && guardPods('n1').filter(isReady).length === 2);
    expect([...runs.values()].map((run) => run['DRAINING'])).toEqual(['', '']);
  });

  it('keeps the guard of a removed host that still has instances', async () => {
    const isDeregistration = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'deregister-hosts';
    cloud.world.overridePodBehavior(isDeregistration, passWith({ hosts: { n1: 'servers' } }));
    const metadata = { labels: { 'openstack.k8s.io/compute': null } };
    await cloud.admin.mergePatch(Builtin.Node, { name: 'n1' }, { metadata });
    const results = () => recordAt(nova(), 'status', 'machine', 'checkpoint', 'jobOutputs');
    await cloud.waitFor(() => results()['deregister-hosts'] === JSON.stringify({ hosts: { n1: 'servers' } }));
    await cloud.clock.advance(60_000);
    expect(guardPods('n1')).toHaveLength(2);
  });

  it('reports a node whose guard Pod does not start', async () => {
    const [guard] = guardPods('n1');
    expect(recordAt(guard, 'spec')['priorityClassName']).toBe('system-node-critical');
    const release = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('drain-guard-n1'), {
      neverReady: true,
    });
    await cloud.admin.delete(Builtin.Pod, guard!.metadata);
    const condition = () => conditionOf(cloud.controlPlane(), 'NodesDrainable');
    await cloud.waitFor(() => condition()?.reason === 'DrainGuardMissing');
    expect(condition()?.message).toMatch(mentions('Node/n1'));
    release();
    for (const { metadata } of guardPods('n1')) await cloud.admin.delete(Builtin.Pod, metadata);
    await cloud.waitFor(() => condition() === undefined);
  });

  it('names an instance that cannot move, and blocks only the drain of its node', async () => {
    await setInstances('n1', 2, 1);
    await setInstances('n2', 2);
    const [isFirstDrained, isSecondDrained] = [cloud.drain('n1'), cloud.drain('n2')];
    const condition = () => conditionOf(cloud.controlPlane(), 'NodesDrainable');
    await cloud.waitFor(() => !isFirstDrained() && isSecondDrained() && condition() !== undefined);
    const instance = cloud.world.api.get(Builtin.Node, { name: 'n1' }).metadata.uid ?? '';
    expect(condition()).toMatchObject({ status: 'False', reason: 'DrainBlocked' });
    expect(condition()?.message).toMatch(mentions(instance, 'Node/n1'));
    expect([state(), isReady(nova()), isFirstDrained()]).toEqual(['Blocked', true, false]);

    await setInstances('n1', 2);
    await cloud.waitFor(() => isFirstDrained() && condition() === undefined);
  });

  it('holds a drain while the Job fails, and reports the failure', async () => {
    cloud.world.overridePodBehavior(isMaintenancePod, { exitCode: 1, log: 'Nova is unreachable' });
    const isDrained = cloud.drain('n1');
    await cloud.waitFor(() => isDrained() || /attempt 3/.test(conditionOf(nova(), 'NodesDrainable')?.message ?? ''));
    expect([isDrained(), state(), isReady(nova())]).toEqual([false, 'Disabling', true]);
  });

  it('enables a node that is uncordoned before the first Job has finished', async () => {
    const release = cloud.world.overridePodBehavior(isMaintenancePod, { hang: true });
    await setCordon('n1', true);
    await cloud.waitFor(() => cloud.get(Builtin.Job, 'c-nova-node-maintenance') !== undefined);
    await cloud.clock.advance(30_000);
    await setCordon('n1', false);
    release();
    await cloud.waitFor(() => lastRun()?.['CORDONED'] === '' && state() === 'Idle');
  });

  it('does not count a node as drained because a user has scaled its guard to zero', async () => {
    await setInstances('n1', 1, 1);
    await setCordon('n1', true);
    await cloud.waitFor(() => state() === 'Cordoned');
    const guard = cloud.get(Builtin.Deployment, 'c-nova-drain-guard-n1')!;
    await cloud.withOperatorStopped(async () => {
      await cloud.admin.mergePatch(Builtin.Deployment, guard.metadata, { spec: { replicas: 0 } });
      await cloud.clock.advance(30_000);
    });
    await cloud.waitFor(() => state() !== 'Cordoned' && state() !== 'Migrating');
    expect(state()).toBe('Blocked');
  });

  it('does not reuse the result of an earlier drain', async () => {
    await cloud.waitFor(cloud.drain('n1'));
    // A pending Pod of the released guard would start after the uncordon, and then be deleted.
    await cloud.waitFor(() =>
      cloud.world.api.store.list(Builtin.Pod).every(({ metadata }) => !metadata.name.includes('drain-guard-n1')),
    );
    cloud.world.overridePodBehavior(isMaintenancePod, { hang: true });
    await setCordon('n1', false);
    await cloud.waitFor(() => guardPods('n1').filter(isReady).length === 2);
    const isDrained = cloud.drain('n1');
    const end = cloud.clock.now() + 600_000;
    await cloud.waitFor(() => isDrained() || cloud.clock.now() > end);
    expect(isDrained()).toBe(false);
  });
});

describe('the libvirt Pods', () => {
  const debug = { extraConfig: [{ file: 'nova.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] };
  const generationOf = (name: string) => templateGeneration(cloud.get(Builtin.DaemonSet, name));

  it.each([
    { name: 'a configuration change', change: () => cloud.change({ nova: debug }) },
    { name: 'a credential rotation', change: () => cloud.rotate('Nova', 'c-nova', 'node-user') },
    { name: 'the TLS migration', change: () => cloud.change({ tls: { enabled: false } }) },
  ])('are not restarted by $name', async ({ change }) => {
    const [compute, libvirt] = ['c-nova-compute', 'c-nova-libvirt'].map(generationOf);
    await change();
    await cloud.waitFor(() => generationOf('c-nova-compute') !== compute && isReady(cloud.controlPlane()));
    expect([libvirt, generationOf('c-nova-libvirt')]).toEqual(['1', '1']);
  });

  it('are not restarted by a rotation of the migration keys, which keeps the previous keys', async () => {
    const keys = () => recordAt(cloud.get(Builtin.Secret, 'c-nova-migration-keys'), 'data');
    const before = keys();
    await cloud.rotate('Nova', 'c-nova', 'migration-keys');
    await cloud.waitFor(() => '2' in keys() && isReady(nova()));
    expect(keys()).toMatchObject({ '1': before['1'], '2': before['0'] });
    expect(generationOf('c-nova-libvirt')).toBe('1');
  });
});
