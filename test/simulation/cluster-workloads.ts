import { Builtin } from '../../src/kube/object.ts';
import { clusteredSpecByKind } from '../support/clustered-specs.ts';
import { componentKindNames, deployControlPlane } from './control-plane-workloads.ts';
import { isPodServing } from './invariants/members.ts';
import { fieldDiffIds } from './may-differ.ts';
import { getPath, maxObservationDelayMs } from './invariant-context.ts';
import type { UserAction, ScenarioContext, SimulationWorkload } from './workload.ts';
import { buildLifecycleWorkloads, newerImage, type KindFixture } from './service-workloads.ts';

/**
 * Test scenarios for Galera, RabbitMQ and Raft clusters that tolerate the loss of one replica. They form the `clusters`
 * simulation campaign.
 */

interface ClusterFixture extends KindFixture {
  /** The name of the StatefulSet whose Pods the test scenarios inspect. */
  readonly statefulSet: string;
  /** Returns the spec of a cluster with the given number of members. */
  readonly specForSize: (members: number) => object;
  /** The spec field that configures the volume size. */
  readonly storageField: string;
  /**
   * The fields that may differ from the fault-free run in the `scale-up reverted` scenario. That scenario scales down
   * as soon as a second Pod exists.
   */
  readonly mayGrowBeforeRollback: readonly string[];
}

function defineCluster(kind: string, name: string, rest: Partial<ClusterFixture> = {}): ClusterFixture {
  const specForSize = clusteredSpecByKind[kind]!;
  const change = { spec: { resources: { limits: { memory: '1Gi' } } } };
  const fixture = { kind, name, kinds: [kind], resources: [`${kind}/${name}`], spec: specForSize(3), change };
  return { ...fixture, specForSize, statefulSet: name, storageField: 'storage', mayGrowBeforeRollback: [], ...rest };
}

const clusters: readonly ClusterFixture[] = [
  defineCluster('MariaDB', 'mariadb'),
  defineCluster('RabbitMQ', 'rabbitmq'),
  defineCluster('OVNNetwork', 'ovn', {
    statefulSet: 'ovn-nb-db',
    storageField: 'dbStorage',
    // The operator may or may not have recorded the second and third southbound volumes before the revert. The
    // southbound database scales independently of the northbound one.
    mayGrowBeforeRollback: fieldDiffIds(
      'OVNNetwork/ovn',
      'status.machine.checkpoint.volumes.sb-db-data-1',
      'status.machine.checkpoint.volumes.sb-db-data-2',
    ),
    newerImage: 'quay.io/openstack.kolla/ovn-nb-db-server:2026.1-newer',
  }),
];

/**
 * The simulated cluster has one node for each of the three replicas. Its realistic delays keep a restarted Pod from
 * becoming ready immediately.
 */
const world: SimulationWorkload['world'] = { nodes: ['a', 'b', 'c'].map((name) => ({ name })), delays: 'realistic' };

/** Returns three simulated user actions. Each deletes one Pod of the cluster's StatefulSet. */
const podDeletions = ({ statefulSet }: ClusterFixture): UserAction[] =>
  [0, 1, 2].map((ordinal) => (ctx) => ctx.remove(Builtin.Pod, `${statefulSet}-${ordinal}`));

function workloadsFor(cluster: ClusterFixture): SimulationWorkload[] {
  const { kind, name, kinds, statefulSet, specForSize, newerImage: image = newerImage } = cluster;
  const self = `${kind}/${name}`;
  const patchSpec = (ctx: ScenarioContext, spec: object): Promise<void> => ctx.patch(kind, name, { spec });
  /**
   * Makes Pod 0 of the cluster unready. Then waits until the operator must have observed the change, even with injected
   * faults. Returns a function that lets the Pod recover.
   */
  const breakFirstMember = async (ctx: ScenarioContext): Promise<() => void> => {
    const restorePods = ctx.injectPodFault(`${statefulSet}-0`, 'pod-not-ready');
    await ctx.advanceTime(maxObservationDelayMs);
    return restorePods;
  };
  const defineWorkload = (title: string, initialSpec: object, run: SimulationWorkload['run']): SimulationWorkload => ({
    name: `${kind.toLowerCase()} ${title}`,
    kinds,
    setup: async (ctx) => {
      await ctx.apply(kind, name, initialSpec);
      await ctx.waitForReady(self);
      await ctx.advanceTime(maxObservationDelayMs);
    },
    run: async (ctx) => {
      await run(ctx);
      await ctx.waitForReady(self);
    },
  });
  return [
    defineWorkload('scale-up', {}, (ctx) => patchSpec(ctx, specForSize(3))),
    defineWorkload('scale-down', specForSize(3), (ctx) => patchSpec(ctx, specForSize(1))),
    {
      ...defineWorkload('scale-up reverted', {}, async (ctx) => {
        await patchSpec(ctx, specForSize(3));
        await ctx.waitFor('a second member exists', () => ctx.find(Builtin.Pod, `${statefulSet}-1`) !== undefined);
        await patchSpec(ctx, specForSize(1));
      }),
      ignoreGenerations: true,
      mayDiffer: { always: cluster.mayGrowBeforeRollback },
    },
    defineWorkload('scale-down with an unavailable member', specForSize(3), async (ctx) => {
      const restorePods = await breakFirstMember(ctx);
      await patchSpec(ctx, specForSize(1));
      await ctx.advanceTime(120_000);
      restorePods();
    }),
    defineWorkload('volume expansion', specForSize(3), (ctx) =>
      patchSpec(ctx, { [cluster.storageField]: { size: '20Gi' } }),
    ),
    defineWorkload('volume lost', specForSize(3), async (ctx) => {
      const claim = () => ctx.find(Builtin.PersistentVolumeClaim, `data-${statefulSet}-1`)?.metadata.uid;
      const before = claim();
      await ctx.remove(Builtin.PersistentVolumeClaim, `data-${statefulSet}-1`);
      await ctx.remove(Builtin.Pod, `${statefulSet}-1`);
      await ctx.waitFor('the PVC is recreated', () => ![undefined, before].includes(claim()));
    }),
    defineWorkload('StatefulSet deleted', specForSize(3), async (ctx) => {
      const before = ctx.find(Builtin.StatefulSet, statefulSet)?.metadata.uid;
      await ctx.remove(Builtin.StatefulSet, statefulSet);
      await ctx.waitFor('the StatefulSet is recreated', () => {
        const currentUid = ctx.find(Builtin.StatefulSet, statefulSet)?.metadata.uid;
        return currentUid !== undefined && currentUid !== before;
      });
    }),
    defineWorkload('upgrade with an unavailable member', specForSize(3), async (ctx) => {
      const restorePods = await breakFirstMember(ctx);
      await patchSpec(ctx, { image });
      await ctx.advanceTime(120_000);
      restorePods();
    }),
    defineWorkload('upgrade whose first deletion is late', specForSize(3), async (ctx) => {
      const pod = (ordinal: number) => ctx.find(Builtin.Pod, `${statefulSet}-${ordinal}`);
      const oldUid = pod(0)?.metadata.uid;
      const delayed = ctx.operator.delayRequests(
        ({ verb, name: podName }) => verb === 'delete' && podName === `${statefulSet}-0` && !isPodServing(pod(0)),
      );
      const restorePods = await breakFirstMember(ctx);
      await patchSpec(ctx, { image });
      await ctx.waitFor(
        'the operator requests the deletion of the first Pod',
        () => delayed.count() > 0 || pod(0)?.metadata.uid !== oldUid,
      );
      restorePods();
      await ctx.waitFor('the first Pod is ready', () => isPodServing(pod(0)));
      const isRaceOver = (): boolean => delayed.count() === 0 || pod(0)?.metadata.uid !== oldUid;
      await ctx.waitFor(
        'the rollout reaches another Pod',
        () => !isPodServing(pod(1)) || !isPodServing(pod(2)) || isRaceOver(),
      );
      delayed.deliver();
    }),
    defineWorkload('scale-up with a restart while the StatefulSet is recreated', {}, async (ctx) => {
      const live = () => ctx.find(Builtin.StatefulSet, statefulSet);
      const isDeleted = () => live() === undefined || live()?.metadata.deletionTimestamp !== undefined;
      // Block the member count, and every write after the deletion. These requests are never delivered.
      let isBlocking = true;
      ctx.operator.delayRequests(
        ({ verb, name, type }) =>
          isBlocking &&
          type !== Builtin.Lease &&
          ['create', 'apply', 'replace'].includes(verb) &&
          (name === `${statefulSet}-members` || isDeleted()),
      );
      await patchSpec(ctx, specForSize(3));
      await ctx.advanceTime(maxObservationDelayMs);
      ctx.operator.stop();
      isBlocking = false;
      ctx.operator.start();
    }),
    defineWorkload('scale-down whose first updates are late', specForSize(3), async (ctx) => {
      const members = `${statefulSet}-members`;
      const notYetDelayed = new Set<string | undefined>([statefulSet, members]);
      const delayed = ctx.operator.delayRequests(
        (request) => request.verb === 'apply' && notYetDelayed.delete(request.name),
      );
      const live = () => ctx.find(Builtin.StatefulSet, statefulSet);
      const readSize = () => JSON.stringify([live()?.metadata.generation, ctx.find(Builtin.Secret, members)?.['data']]);
      await patchSpec(ctx, specForSize(1));
      await ctx.waitFor('one member is left', () => getPath(live(), 'spec', 'replicas') === 1);
      await ctx.waitForReady(self);
      await ctx.advanceTime(maxObservationDelayMs);
      const size = readSize();
      delayed.deliver();
      await ctx.advanceTime(5_000);
      ctx.check('the late updates did not resize the cluster', readSize() === size);
    }),
  ];
}

const controlPlane = 'OpenStackControlPlane';
const controlPlaneOptions = { kinds: [...componentKindNames, controlPlane], world };

export const clusterWorkloads: readonly SimulationWorkload[] = [
  ...clusters.flatMap((cluster) =>
    [...buildLifecycleWorkloads(cluster), ...workloadsFor(cluster)].map((workload) => ({
      ...workload,
      world,
      userActions: podDeletions(cluster),
    })),
  ),
  {
    ...controlPlaneOptions,
    name: 'control plane HA from the start',
    run: (ctx) => deployControlPlane(ctx, { availability: 'HA' }),
  },
  {
    ...controlPlaneOptions,
    name: 'control plane switch to HA',
    setup: deployControlPlane,
    run: async (ctx) => {
      await ctx.patch(controlPlane, 'cloud', { spec: { availability: 'HA' } });
      await ctx.waitForReady(`${controlPlane}/cloud`);
    },
  },
];
