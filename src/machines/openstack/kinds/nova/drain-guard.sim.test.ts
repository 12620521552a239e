// @module-tag data-safety
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  checkOutput,
  confirmRestore,
  createBackupObjects,
  restoreSpec,
} from '../../../../../test/support/backup-cloud.ts';
import {
  computeNodeTaint,
  nodeOf,
  startComputeCluster,
  withNovaTolerations,
} from '../../../../../test/support/compute-cluster.ts';
import { type DrainTool, drainTools } from '../../../../../test/support/drain.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { everyNthInGate, isGate } from '../../../../../test/support/tier.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Annotation } from '../../operator.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';
import { passWith } from '../../../../tools/sandbox/nodes/behavior.ts';

const node = { name: 'n1' };
const nodeSelector = { 'kubernetes.io/hostname': 'control' };
const inheritedWildcard = { nodeSelector, tolerations: [{ operator: 'Exists' }], nova: {} };
const isGuard = ({ metadata }: KubeObject) => metadata.name.startsWith('c-nova-drain-guard-n1');

/** Starts a cloud whose node `n1` has an instance that cannot move. */
async function startCloud(spec: object = inheritedWildcard) {
  const cloud = await startComputeCluster(spec);
  onTestFinished(cloud.stop);
  const { api } = cloud.world;
  const setStuckInstances = (count: number) =>
    api.mergePatch(Builtin.Node, node, { metadata: { annotations: { 'sim/stuck-instances': `${count}` } } });
  const guards = () => api.store.list(Builtin.Pod).filter((pod) => isGuard(pod) && nodeOf(pod) === node.name);
  const waitForGuards = () => cloud.waitFor(() => guards().filter(isReady).length === 2);
  await waitForGuards();
  setStuckInstances(1);
  return {
    ...cloud,
    api,
    guards,
    waitForGuards,
    setStuckInstances,
    state: () => recordAt(cloud.cr('Nova', 'c-nova'), 'status', 'machine', 'value')['NodeMaintenance'],
    condition: () => conditionOf(cloud.controlPlane(), 'NodesDrainable'),
    /** Starts a drain. The returned function retries it every 10 seconds, and returns true if it finishes in time. */
    startDrain: (tool?: DrainTool) => {
      const isDrained = cloud.drain(node.name, tool);
      return async (seconds = 60) => {
        for (let elapsed = 0; elapsed < seconds && !isDrained(); elapsed += 10) await cloud.clock.advance(10_000);
        return isDrained();
      };
    },
  };
}

const drainKeys = ['node.kubernetes.io/unschedulable', 'karpenter.sh/disrupted', 'ToBeDeletedByClusterAutoscaler'];

const specs = [
  { title: "a wildcard in the control plane's tolerations", spec: inheritedWildcard },
  {
    title: "a NoSchedule wildcard in Nova's tolerations",
    spec: withNovaTolerations([{ operator: 'Exists', effect: 'NoSchedule' }]),
  },
  {
    title: 'tolerations for the taints of drains',
    spec: withNovaTolerations(['compute', ...drainKeys].map((key) => ({ key, operator: 'Exists' }))),
  },
  {
    title: 'Pod metadata that opts out of drains',
    spec: {
      podLabels: { 'cluster.x-k8s.io/drain': 'skip' },
      podAnnotations: { 'karpenter.sh/do-not-disrupt': 'true' },
    },
  },
];

describe.each(everyNthInGate(specs.length, specs))('with $title', ({ spec }) => {
  it.each(everyNthInGate(2, Object.entries(drainTools)))(
    'a drain by %s finishes only when no instances remain',
    { tags: 'gate' },
    async (_, tool) => {
      const cloud = await startCloud(spec);
      const finishes = cloud.startDrain(tool);
      expect([await finishes(), cloud.condition()?.reason]).toEqual([false, 'DrainBlocked']);
      cloud.setStuckInstances(0);
      expect([await finishes(300), cloud.state()]).toEqual([true, 'Drained']);

      cloud.api.mergePatch(Builtin.Node, node, { spec: { unschedulable: false, taints: [computeNodeTaint] } });
      await cloud.waitForGuards();
      await cloud.waitFor(() => cloud.state() === 'Idle' && isReady(cloud.controlPlane()));
    },
  );
});

describe.skipIf(isGate)('a drain', () => {
  it('waits while the operator is down', async () => {
    const cloud = await startCloud();
    await cloud.withOperatorStopped(async () => expect(await cloud.startDrain()()).toBe(false));
    await cloud.waitFor(() => cloud.state() === 'Blocked');
  });

  it('waits while the Pod template of the guards changes', async () => {
    const cloud = await startCloud();
    const finishes = cloud.startDrain();
    await cloud.change({ nova: { podLabels: { team: 'compute' } } });
    expect([await finishes(180), cloud.condition()?.reason]).toEqual([false, 'DrainBlocked']);
  });

  it('waits while a restore has stopped the services', async () => {
    const cloud = await startCloud({});
    await createBackupObjects(cloud.admin);
    cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('r-import'), { hang: true });
    const release = String(cloud.controlPlane()?.status?.['release']);
    const check = checkOutput(release, ['keystone', 'nova']);
    cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('r-check'), check);
    await cloud.apply('OpenStackRestore', 'r', restoreSpec);
    await confirmRestore(cloud.admin, cloud.typeOf('OpenStackRestore'), { namespace, name: 'r' });
    await cloud.waitFor(() => cloud.get(Builtin.Job, 'r-import') !== undefined);
    expect(await cloud.startDrain()()).toBe(false);
  });

  it('waits while the audit reports an instance that Nova does not list', async () => {
    const cloud = await startCloud({});
    cloud.setStuckInstances(0);
    const isAudit = ({ metadata }: KubeObject) => metadata.name.startsWith('c-nova-audit');
    const repair = cloud.world.overridePodBehavior(
      isAudit,
      passWith({ differences: [{ difference: 'orphaned', type: 'instance', count: 1, dangerous: true }] }),
    );
    const annotations = { [Annotation.audit]: '1' };
    await cloud.admin.mergePatch(cloud.typeOf('Nova'), { namespace, name: 'c-nova' }, { metadata: { annotations } });
    await cloud.waitFor(() => conditionOf(cloud.controlPlane(), 'DataConsistent')?.status === 'False');
    const drain = cloud.startDrain();
    expect(await drain()).toBe(false);
    expect(cloud.condition()).toMatchObject({ reason: 'DrainBlocked', message: mentioning('audit') });
    repair();
    // Skip the hundreds of maintenance Jobs that run until the operator repeats the audit.
    await cloud.withOperatorStopped(() => cloud.clock.advance(1_080_000));
    expect(await drain(120)).toBe(true);
  });

  it('by a tool with an unknown taint waits, and the condition names the taint', async () => {
    const cloud = await startCloud();
    expect(await cloud.startDrain({ taint: 'example.com/retire' })(180)).toBe(false);
    expect(cloud.condition()).toMatchObject({
      reason: 'DrainGuardMissing',
      message: mentioning('Node/n1', 'example.com/retire'),
    });
  });

  it('starts the migrations although both guard Pods are unready', async () => {
    const cloud = await startCloud({});
    cloud.world.overridePodBehavior(isGuard, { neverReady: true });
    for (const { metadata } of cloud.guards()) cloud.api.delete(Builtin.Pod, metadata);
    await cloud.waitFor(() => cloud.condition()?.reason === 'DrainGuardMissing');
    expect([await cloud.startDrain()(), cloud.condition()?.reason]).toEqual([false, 'DrainBlocked']);
  });

  it('is reported as unguarded if the guard Pods of a cordoned node were deleted', async () => {
    const cloud = await startCloud({});
    cloud.api.mergePatch(Builtin.Node, node, { spec: { unschedulable: true } });
    for (const { metadata } of cloud.guards()) cloud.api.delete(Builtin.Pod, metadata);
    await cloud.waitFor(() => cloud.state() === 'Blocked' && cloud.condition()?.reason === 'DrainGuardMissing');
  });
});

it.skipIf(isGate)('moves no instances when the descheduler evicts guard Pods from a schedulable node', async () => {
  const cloud = await startCloud();
  expect(await cloud.startDrain({ relists: true })()).toBe(false);
  await cloud.waitForGuards();
  expect(cloud.get(Builtin.Job, 'c-nova-node-maintenance')).toBeUndefined();
});

it.skipIf(isGate)('replaces both guard Pods on a node with a new taint that a wildcard tolerates', async () => {
  const cloud = await startCloud();
  cloud.api.mergePatch(Builtin.Node, node, { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } });
  const old = cloud.guards();
  for (const { metadata } of old) cloud.api.delete(Builtin.Pod, metadata);
  await cloud.waitFor(() => old.every(({ metadata }) => cloud.api.find(Builtin.Pod, metadata) === undefined));
  await cloud.waitForGuards();
});
