import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { PodFaultDetails, PodFaultName } from '../../src/tools/sandbox/faults/pod-faults.ts';
import { checkpointFieldDiffIds, jobRunDiffIds, recreationDiffIds, revertedJobDiffIds } from './may-differ.ts';
import { getPath, isConditionTrue } from './invariant-context.ts';
import type { UserAction, ScenarioContext, SimulationWorkload } from './workload.ts';

/**
 * Test scenarios that change a Keystone and then revert the change. The revert happens at a chosen stage of the Job or
 * rollout, or at a random time. At the end, the database, the Pods and the operator's record of completed Jobs must
 * match the original spec.
 */

const newerImage = 'quay.io/openstack.kolla/keystone:2026.1-newer';
const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const resources = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];
const credentialsSecretName = 'credentials';

/** A reversible change to a Keystone. The change triggers the Job with the ID `job`, and then a rollout. */
interface Change {
  readonly name: string;
  readonly job: string | undefined;
  readonly apply: UserAction;
  readonly revert: UserAction;
}

const patchSpec =
  (patch: object): UserAction =>
  (ctx) =>
    ctx.patch('Keystone', 'keystone', { spec: patch });

const setPassword =
  (text: string): UserAction =>
  async (ctx) => {
    const data = { password: Buffer.from(text).toString('base64') };
    await ctx.userClient.mergePatch(Builtin.Secret, { namespace: 'cloud', name: credentialsSecretName }, { data });
  };

const oldPassword = 'the-password-before';
const newPassword = 'the-password-after';

const imageChange: Change = {
  name: 'image',
  job: 'db-sync',
  apply: patchSpec({ image: newerImage }),
  revert: patchSpec({ image: null }),
};
const passwordChange: Change = {
  name: 'password',
  job: 'db-create',
  apply: setPassword(newPassword),
  revert: setPassword(oldPassword),
};
const debug = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }];
const configChange: Change = {
  name: 'configuration',
  job: undefined,
  apply: patchSpec({ extraConfig: debug }),
  revert: patchSpec({ extraConfig: [] }),
};
const replicasChange: Change = {
  name: 'replicas',
  job: undefined,
  apply: patchSpec({ replicas: 3 }),
  revert: patchSpec({ replicas: 2 }),
};

/** Deploys Keystone with a user-provided database password. */
async function bringUp(ctx: ScenarioContext): Promise<void> {
  const metadata = { name: credentialsSecretName, namespace: 'cloud' };
  const data = { password: Buffer.from(oldPassword).toString('base64') };
  await ctx.userClient.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data });
  await ctx.apply('MariaDB', 'mariadb');
  await ctx.apply('Memcached', 'memcached');
  await ctx.apply('Keystone', 'keystone', {
    database: { secretName: credentialsSecretName },
    replicas: 2,
    extraConfig: [],
  });
  await ctx.waitForReady(...resources);
}

/**
 * The stage at which a test reverts a change. `fault` holds the Job's Pod in that stage, so that the test can detect
 * the stage.
 */
interface RevertPoint {
  readonly name: string;
  readonly fault?: readonly [PodFaultName, PodFaultDetails?];
  readonly isReached: (progress: ChangeProgress) => boolean;
}

/** The observed progress of a change. */
interface ChangeProgress {
  /** True if the Job from before the change has been deleted. */
  readonly isOldJobDeleted: boolean;
  /** The Job that the change triggered. */
  readonly job: KubeObject | undefined;
  readonly pod: KubeObject | undefined;
  readonly deployment: KubeObject | undefined;
  /** True if the spec of the Deployment differs from its spec before the change. */
  readonly isRolling: boolean;
}

const phaseOf = ({ pod }: ChangeProgress): unknown => getPath(pod, 'status', 'phase');
const updatedReplicasOf = ({ deployment }: ChangeProgress): number =>
  Number(getPath(deployment, 'status', 'updatedReplicas') ?? 0);

const jobRevertPoints: readonly RevertPoint[] = [
  { name: 'before its Job exists', isReached: ({ isOldJobDeleted }) => isOldJobDeleted },
  {
    name: 'while its image cannot be pulled',
    fault: ['image-missing'],
    isReached: (progress) =>
      phaseOf(progress) === 'Pending' && getPath(progress.pod, 'status', 'containerStatuses') !== undefined,
  },
  {
    name: 'while its Job runs',
    fault: ['pod-slow', { runMs: 60_000 }],
    isReached: (progress) => phaseOf(progress) === 'Running',
  },
  { name: 'after its Pod succeeds', isReached: (progress) => phaseOf(progress) === 'Succeeded' },
  { name: 'after its Job completes', isReached: ({ job }) => isConditionTrue(job, 'Complete') },
];

const rolloutRevertPoints: readonly RevertPoint[] = [
  { name: 'when the rollout starts', isReached: ({ isRolling }) => isRolling },
  {
    name: 'halfway through the rollout',
    isReached: (progress) => progress.isRolling && updatedReplicasOf(progress) >= 1,
  },
];

const [, duringImagePull, duringJobRun] = jobRevertPoints as readonly [RevertPoint, RevertPoint, RevertPoint];

/** An additional failure that a test injects just before or after it reverts a change. */
interface Disruption {
  readonly name: string;
  readonly around: (ctx: ScenarioContext, change: Change, revert: () => Promise<void>) => Promise<void>;
}

const noDisruption: Disruption = { name: '', around: (_, __, revert) => revert() };

const disruptions: readonly Disruption[] = [
  {
    name: ', with the operator stopped',
    around: async (ctx, _, revert) => {
      ctx.operator.stop();
      await ctx.advanceTime(5_000);
      await revert();
      await ctx.advanceTime(5_000);
      ctx.operator.start();
    },
  },
  {
    name: ', with the Job deleted manually',
    around: async (ctx, { job }, revert) => {
      await revert();
      await ctx.remove(Builtin.Job, `keystone-${job}`);
    },
  },
  {
    name: ', with the status lost',
    around: async (ctx, _, revert) => {
      ctx.operator.stop();
      const type = ctx.typeOf('Keystone');
      const found = ctx.find(type, 'keystone');
      if (found !== undefined) await ctx.userClient.replace(type, { ...found, status: {} }, { subresource: 'status' });
      await revert();
      ctx.operator.start();
    },
  },
];

function revertWorkload(change: Change, point: RevertPoint, disruption = noDisruption): SimulationWorkload {
  return {
    name: `keystone ${change.name} reverted ${point.name}${disruption.name}`,
    kinds,
    // The number of Job runs may differ from the fault-free run. The operator can observe the revert at any stage of
    // the change. That stage determines whether the Job reruns.
    mayDiffer: {
      always: change.job === undefined ? [] : revertedJobDiffIds(`keystone-${change.job}`),
      // A request that timed out can create the check again after its retry has finished. The operator must delete it.
      afterLateWrite: change === imageChange ? jobRunDiffIds('keystone-image-check') : [],
    },
    ignoreGenerations: true,
    setup: bringUp,
    run: async (ctx) => {
      const old = observeProgress(ctx, change, undefined);
      const restorePods = point.fault === undefined ? () => {} : ctx.injectPodFault(change.job ?? '', ...point.fault);
      await change.apply(ctx);
      await ctx.waitFor(`the change reaches the revert point ${point.name}`, () =>
        point.isReached(observeProgress(ctx, change, old)),
      );
      await disruption.around(ctx, change, () => change.revert(ctx));
      await waitForConvergence(ctx);
      restorePods();
      await waitForConvergence(ctx);
    },
  };
}

/**
 * Gives the operator 90 s of virtual time to converge. Waiting for Ready is not enough: a Secret change does not
 * increase the generation, so a stale Ready condition appears current.
 */
async function waitForConvergence(ctx: ScenarioContext): Promise<void> {
  await ctx.advanceTime(90_000);
}

function observeProgress(
  ctx: ScenarioContext,
  { job: id }: Change,
  initial: ChangeProgress | undefined,
): ChangeProgress {
  const found = ctx.find(Builtin.Job, `keystone-${id}`);
  const deployment = ctx.find(Builtin.Deployment, 'keystone-api');
  const old = initial?.job?.metadata.uid;
  const job = found?.metadata.uid === old ? undefined : found;
  const belongsToJob = ({ metadata: { ownerReferences = [] } }: KubeObject): boolean =>
    ownerReferences[0]?.uid === job?.metadata.uid;
  return {
    isOldJobDeleted: old !== undefined && found?.metadata.uid !== old,
    job,
    pod: job && ctx.list(Builtin.Pod).find(belongsToJob),
    deployment,
    isRolling: initial !== undefined && deployment?.metadata.generation !== initial.deployment?.metadata.generation,
  };
}

/** Applies and reverts changes at random times, and reverts all of them at the end. */
const randomRevertWorkload: SimulationWorkload = {
  name: 'keystone changes reverted at random times',
  kinds,
  // The number of db-sync, db-create and config-check runs may vary. A change runs a Job only if the operator
  // observes the change before the revert.
  mayDiffer: {
    inRandomRuns: [
      ...['keystone-db-sync', 'keystone-db-create'].flatMap(revertedJobDiffIds),
      ...jobRunDiffIds('keystone-config-check'),
      ...recreationDiffIds('Secret/keystone-extra-config'),
      ...checkpointFieldDiffIds('Keystone', 'keystone', 'jobs.config-check'),
    ],
  },
  ignoreGenerations: true,
  userActions: [imageChange, passwordChange, configChange, replicasChange].flatMap(({ apply, revert }) => [
    apply,
    revert,
  ]),
  setup: bringUp,
  run: async (ctx) => {
    await ctx.advanceTime(120_000);
    for (const { revert } of [imageChange, passwordChange, configChange, replicasChange]) await revert(ctx);
    await ctx.waitForReady('Keystone/keystone');
    await ctx.advanceTime(120_000);
  },
};

export const revertedChangeWorkloads: readonly SimulationWorkload[] = [
  ...[imageChange, passwordChange].flatMap((change) =>
    [...jobRevertPoints, ...rolloutRevertPoints].map((point) => revertWorkload(change, point)),
  ),
  ...[configChange, replicasChange].map((change) => revertWorkload(change, rolloutRevertPoints[0]!)),
  ...[duringImagePull, duringJobRun].flatMap((point) =>
    disruptions.map((disruption) => revertWorkload(imageChange, point, disruption)),
  ),
  revertWorkload(passwordChange, duringJobRun, disruptions[0]),
  randomRevertWorkload,
];
