// @module-tag slow
import { expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  withClientOverrides,
  type ResourceManifest,
} from '../../../test/support/test-cluster.ts';
import type { KubeClient } from '../../kube/client.ts';
import { hostnameLabel } from '../../kube/node-fit.ts';
import { Builtin, PersistentVolume } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { Annotation, defaultOperatorConfig, MANAGED_BY } from '../../machines/openstack/operator.ts';
import { readClusterCopy } from '../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../tools/plan/plan.ts';

const cordon = { unschedulable: true };
const podLabels = { team: 'a' };
const database: ResourceManifest = ['MariaDB', 'db'];
const galera: ResourceManifest = ['MariaDB', 'db', { galeraEnabled: true, replicas: 3 }];

/** Starts a Ready resource. With `hasLocalVolumes`, each volume is bound to the first node of its Pod. */
async function start(manifest: ResourceManifest, nodeNames: readonly string[], hasLocalVolumes = false) {
  const [kind, name] = manifest;
  const cluster = await createReadyCluster([manifest], { nodes: nodeNames.map((node) => ({ name: node })) });
  const { admin, clock, cr, get, world } = cluster;
  onTestFinished(cluster.stop);
  const nodeOf = (pod: string) => get(Builtin.Pod, pod)?.spec?.nodeName ?? '';
  const volumeNodes = new Map(
    world.api.store
      .list(Builtin.PersistentVolumeClaim)
      .map(({ metadata }) => [`pvc-${metadata.uid}`, nodeOf(metadata.name.replace('data-', ''))]),
  );
  const buildVolume = (volume: string) => {
    const matchExpressions = [{ key: hostnameLabel, operator: 'In', values: [volumeNodes.get(volume)] }];
    const spec = { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } };
    return { apiVersion: 'v1', kind: PersistentVolume.kind, metadata: { name: volume }, spec };
  };
  const withVolumes = (client: KubeClient) => {
    const getVolume: typeof client.get = (type, ref, options) =>
      hasLocalVolumes && type.kind === PersistentVolume.kind
        ? Promise.resolve(buildVolume(ref.name) as never)
        : client.get(type, ref, options);
    return withClientOverrides(client, { get: getVolume });
  };
  const startOperator = () => cluster.start({ client: withVolumes(world.client({ manager: MANAGED_BY })) });
  const operator = await startOperator();
  const stopped: string[] = [];
  world.api.store.subscribe(Builtin.Pod, ({ type, object: { metadata } }) => {
    if (type === 'DELETED' && metadata.ownerReferences?.[0]?.kind === 'StatefulSet') stopped.push(metadata.name);
  });
  const resource = () => cr(kind, name)!;
  return {
    ...cluster,
    nodeOf,
    stopped,
    edit: (change: object, metadata = {}) => cluster.patch(kind, name, { metadata, spec: change }),
    patchNode: (node: string, change: object) => admin.mergePatch(Builtin.Node, { name: node }, { spec: change }),
    passDays: async (days: number) => {
      operator.kill();
      await clock.advance(days * 86_400_000);
      await startOperator();
    },
    plan: async (change: object) => {
      const options = { namespace, operatorNamespace: 'operator', settings: defaultOperatorConfig, time: clock.now() };
      const copy = await readClusterCopy(withVolumes(admin), kinds, options);
      const object = { apiVersion: resource().apiVersion, kind, metadata: { namespace, name }, spec: change };
      return await createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
    },
    expectWaitFor: async (node: string, stoppedPods: readonly string[] = []) => {
      await clock.advance(180_000);
      expect([stopped, conditionOf(resource(), 'Available')?.status]).toEqual([stoppedPods, 'True']);
      const { reason, message } = conditionOf(resource(), 'Ready') ?? {};
      expect([reason, message]).toEqual(['WaitingForNode', expect.stringContaining(`Node/${node}`)]);
      expect(message).not.toContain('revert');
    },
    untilReplaced: (pod = 'db-0') => cluster.waitFor(() => stopped.includes(pod) && isReady(resource()), 900_000),
  };
}

it.each([
  cordon,
  { taints: [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }] },
  { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] },
])('keeps the only database Pod while its node has %j, and then applies the edit', async (nodeSpec) => {
  const { patchNode, edit, expectWaitFor, untilReplaced } = await start(database, ['a']);
  await patchNode('a', nodeSpec);
  await edit({ podLabels });
  await expectWaitFor('a');
  await patchNode('a', { unschedulable: null, taints: null });
  await untilReplaced();
});

it('does not move the database to a node that is not ready', async () => {
  const { admin, world, clock, nodeOf, edit, expectWaitFor, untilReplaced } = await start(database, ['a', 'b']);
  const other = nodeOf('db-0') === 'a' ? 'b' : 'a';
  world.faults.inject(`node-lost:${other}`);
  await admin.mergePatch(Builtin.Node, { name: other }, { metadata: { labels: { role: 'db' } } });
  await clock.advance(60_000);
  await edit({ nodeSelector: { role: 'db' } });
  await expectWaitFor(other);
  world.faults.clear(`node-lost:${other}`);
  await untilReplaced();
});

it('moves the database from a cordoned node to another one', async () => {
  const { patchNode, nodeOf, edit, untilReplaced } = await start(database, ['a', 'b']);
  await patchNode(nodeOf('db-0'), cordon);
  await edit({ podLabels });
  await untilReplaced();
});

it('waits for the cordoned node of a local volume, as the plan predicts', async () => {
  const { patchNode, nodeOf, plan, edit, expectWaitFor } = await start(database, ['a', 'b'], true);
  await patchNode(nodeOf('db-0'), cordon);
  expect(await plan({ podLabels })).toMatchObject({ result: 'Held', holds: [{ reason: 'WaitingForNode' }] });
  await edit({ podLabels });
  await expectWaitFor(nodeOf('db-0'));
});

it('waits with the restart for a renewed CA', async () => {
  const { patchNode, passDays, expectWaitFor, untilReplaced } = await start(database, ['a']);
  await patchNode('a', cordon);
  await passDays(2500);
  await expectWaitFor('a');
  await patchNode('a', { unschedulable: null });
  await untilReplaced();
});

it('restarts the database if the scheduling check is skipped', async () => {
  const { patchNode, edit, stopped, waitFor } = await start(database, ['a']);
  await patchNode('a', cordon);
  await edit({ podLabels }, { annotations: { [Annotation.skipChecks]: 'scheduling' } });
  await waitFor(() => stopped.includes('db-0'), 60_000);
});

it('applies a waiting edit once the database is down', async () => {
  const { admin, patchNode, edit, expectWaitFor, get, waitFor } = await start(database, ['a']);
  await patchNode('a', cordon);
  await edit({ podLabels });
  await expectWaitFor('a');
  await admin.delete(Builtin.Pod, { namespace, name: 'db-0' });
  await waitFor(() => get(Builtin.Pod, 'db-0')?.metadata.labels?.['team'] === 'a', 300_000);
});

it('starts no rollout of a cluster whose member has no other node', async () => {
  const { patchNode, nodeOf, edit, expectWaitFor } = await start(galera, ['a', 'b', 'c']);
  await patchNode(nodeOf('db-1'), cordon);
  await edit({ podLabels });
  await expectWaitFor(nodeOf('db-1'));
});

it('keeps a cluster member whose node is cordoned during the rollout', async () => {
  const { patchNode, nodeOf, edit, stopped, waitFor, expectWaitFor, untilReplaced } = await start(galera, [
    'a',
    'b',
    'c',
  ]);
  await edit({ podLabels });
  await waitFor(() => stopped.includes('db-2'));
  await patchNode(nodeOf('db-1'), cordon);
  await expectWaitFor(nodeOf('db-1'), ['db-2']);
  await patchNode(nodeOf('db-1'), { unschedulable: null });
  await untilReplaced();
});

it.each([
  ['db-2', 'db-1', galera],
  ['ovn-sb-db-0', 'ovn-nb-db-0', ['OVNNetwork', 'ovn'] as const],
])('repairs %s while %s waits for its cordoned node', async (broken, working, manifest) => {
  const { world, clock, get, patchNode, nodeOf, edit, expectWaitFor } = await start(manifest, ['a', 'b', 'c'], true);
  world.overridePodBehavior((pod) => pod.metadata.name === broken && !pod.metadata.labels?.['team'], { crash: true });
  await clock.advance(60_000);
  expect([isReady(get(Builtin.Pod, broken)), nodeOf(working) === nodeOf(broken)]).toEqual([false, false]);
  await patchNode(nodeOf(working), cordon);
  await edit({ podLabels });
  await expectWaitFor(nodeOf(working), [broken]);
  expect(isReady(get(Builtin.Pod, broken))).toBe(true);
});
