// @module-tag gate
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  createTestCluster,
  isReady,
  keystoneStack,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { clusterFaults } from '../../../tools/sandbox/faults/cluster-faults.ts';
import { Label } from '../../engine/annotations.ts';
import { isFault, readProblems } from '../../engine/status/problem.ts';

const minutes = 60_000;
const isComponent = (name: string) => (pod: KubeObject) => pod.metadata.labels?.[Label.component] === name;
const debug = { spec: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] } };

async function start(creation: Promise<TestCluster>) {
  const cluster = await creation;
  onTestFinished(cluster.stop);
  await cluster.start();
  const resource = (kind: string) => cluster.cr(kind, kind.toLowerCase())!;
  const problemsOf = (kind: string) => readProblems(resource(kind));
  const listRootFaults = (kind: string) => problemsOf(kind).filter((each) => isFault(each) && each.cause === undefined);
  /** Advances the time until the condition is true, and returns the reasons of all root faults and stalls on the way. */
  const listFaultsUntil = async (condition: () => boolean) => {
    const reasons = new Set<string | undefined>();
    await cluster.waitFor(() => {
      for (const [kind] of keystoneStack.filter(([each, name]) => cluster.cr(each, name))) {
        for (const { reason } of listRootFaults(kind)) reasons.add(reason);
        const stalled = conditionOf(resource(kind), 'Stalled');
        if (stalled?.status === 'True') reasons.add(stalled.reason);
      }
      return condition();
    }, 120 * minutes);
    return [...reasons];
  };
  return {
    ...cluster,
    problemsOf,
    listRootFaults,
    listFaultsUntil,
    ready: (kind: string) => conditionOf(resource(kind), 'Ready'),
    isStalled: (kind: string) => conditionOf(resource(kind), 'Stalled')?.status === 'True',
    areReady: () => keystoneStack.every(([kind]) => isReady(resource(kind))),
  };
}

describe('a slow image pull', () => {
  it('is named, and is no fault during the first deployment', async () => {
    const { world, apply, listFaultsUntil, ready, areReady } = await start(createTestCluster());
    world.overridePodBehavior(isComponent('server'), { pullMs: 40 * minutes });
    world.overridePodBehavior(isComponent('db-sync'), { pullMs: 15 * minutes, runMs: minutes });
    for (const [kind, name] of keystoneStack) await apply(kind, name);
    const reasons = new Set<string | undefined>();
    const messages = new Set<string | undefined>();
    const faults = await listFaultsUntil(() => {
      for (const { reason, message } of [ready('MariaDB') ?? {}, ready('Keystone') ?? {}]) {
        reasons.add(reason);
        if (reason === 'PullingImage') messages.add(message?.replace(/.* to pull the image \S+\/([\w-]+):.*/, '$1'));
      }
      return areReady();
    });
    expect([faults, [...messages], reasons.has('JobSlow')]).toEqual([[], ['mariadb-server', 'keystone'], false]);
  });

  it('suspends the deadline of a rollout, which then starts again', async () => {
    const { world, clock, patch, listFaultsUntil, ready } = await start(createReadyCluster(keystoneStack));
    const isNewPod = (pod: KubeObject) =>
      isComponent('api')(pod) && Date.parse(pod.metadata.creationTimestamp ?? '') >= changedAt - 1000;
    await clock.advance(minutes);
    const changedAt = clock.now();
    world.overridePodBehavior(isNewPod, { pullMs: 15 * minutes, neverReady: true });
    await patch('Keystone', 'keystone', debug);
    expect(await listFaultsUntil(() => clock.now() > changedAt + 14 * minutes)).toEqual([]);
    expect(ready('Keystone')?.reason).toBe('PullingImage');
    const end = changedAt + 24 * minutes;
    clock.after(end - clock.now(), () => {});
    expect(await listFaultsUntil(() => clock.now() >= end)).toEqual([]);
    await clock.advance(2 * minutes);
    expect(ready('Keystone')?.reason).toBe('ProgressDeadlineExceeded');
  });

  it('is not stalled by one error at its end', async () => {
    const { world, clock, apply, listFaultsUntil, ready } = await start(createTestCluster());
    world.overridePodBehavior(isComponent('server'), { pullMs: 15 * minutes });
    const repair = world.overridePodBehavior(isComponent('server'), { pullMs: 15 * minutes, imageMissing: true });
    clock.after(16 * minutes, repair);
    await apply('MariaDB', 'mariadb');
    expect(await listFaultsUntil(() => ready('MariaDB')?.status === 'True')).toEqual([]);
  });

  it('is stalled if the error lasts', async () => {
    const { world, clock, apply, ready, isStalled } = await start(createTestCluster());
    world.overridePodBehavior(isComponent('server'), { pullMs: 15 * minutes, imageMissing: true });
    await apply('MariaDB', 'mariadb');
    await clock.advance(21 * minutes);
    expect([ready('MariaDB')?.reason, isStalled('MariaDB')]).toEqual(['ImagePullBackOff', true]);
  });
});

describe('a reboot of the node', () => {
  const node = { kind: 'Node', name: 'sandbox-node' };

  it('is the only cause until the Pods are ready, and does not explain a later failure', async () => {
    const { world, clock, listRootFaults, listFaultsUntil, areReady, ready } = await start(
      createReadyCluster(keystoneStack),
    );
    clusterFaults['node-reboot'].inject(world, node.name);
    await clock.advance(10_000);
    for (const [kind] of keystoneStack) {
      const roots = listRootFaults(kind);
      expect(roots).toMatchObject([{ reason: 'NodeRestarted', subject: node }]);
    }
    expect(await listFaultsUntil(areReady)).toEqual(['NodeRestarted']);
    await clock.advance(minutes);
    world.overridePodBehavior(isComponent('api'), { neverReady: true });
    await clock.advance(10_000);
    expect(ready('Keystone')?.reason).toBe('Degraded');
  });

  it.each([
    [{ crash: true }, 2, 'CrashLoopBackOff'],
    [{ neverReady: true }, 11, 'Degraded'],
  ])('does not hide a Pod with the behavior %j after %i minutes', async (behavior, delay, reason) => {
    const { world, clock, problemsOf } = await start(createReadyCluster(keystoneStack));
    clusterFaults['node-reboot'].inject(world, node.name);
    world.overridePodBehavior(isComponent('api'), behavior);
    await clock.advance(delay * minutes);
    const faults = problemsOf('Keystone').filter(isFault);
    expect(faults.map((fault) => [fault.reason, fault.cause])).toEqual([[reason, undefined]]);
  });

  it('is named by a Job that it interrupts', async () => {
    const { world, clock, apply, ready } = await start(createTestCluster());
    world.overridePodBehavior(isComponent('db-sync'), { hang: true });
    for (const [kind, name] of keystoneStack) await apply(kind, name);
    await clock.advance(minutes);
    clusterFaults['node-reboot'].inject(world, node.name);
    await clock.advance(5000);
    expect(ready('Keystone')?.message).toMatch(/Pod\/keystone-db-sync-\w+ .*Node\/sandbox-node restarted/);
  });
});

it.each([
  ['before the eviction of its Pod', 10_000],
  ['just after the eviction', 310_000],
  ['long after the eviction', 20 * minutes],
])('names a lost node %s', async (_, delayMs) => {
  const { world, clock, listRootFaults } = await start(createReadyCluster(keystoneStack));
  const [node] = world.api.store.list(Builtin.Node);
  const subject = { kind: 'Node', name: node?.metadata.name };
  clusterFaults['node-lost'].inject(world, subject.name ?? '');
  await clock.advance(delayMs);
  for (const [kind] of keystoneStack) {
    const roots = listRootFaults(kind);
    expect(roots).toMatchObject([{ reason: 'NodeUnreachable', subject }]);
  }
});
