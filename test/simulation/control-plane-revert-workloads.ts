import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { cloudFixtures, componentKindNames, deployControlPlane } from './control-plane-workloads.ts';
import { revertedJobDiffIds } from './may-differ.ts';
import type { DeletionPropagation, ScenarioContext, SimulationWorkload } from './workload.ts';
import { prerequisiteSetupFor, isJobRunning, type KindFixture } from './service-workloads.ts';

/**
 * Test scenarios for reverted image changes of Glance, Nova and control planes. Other scenarios in this file delete a
 * control plane with orphan propagation.
 */

interface ImageTarget {
  /** The name of the resource whose Jobs run. */
  readonly resourceName: string;
  readonly kinds: readonly string[];
  readonly setup: (ctx: ScenarioContext) => Promise<void>;
  /** Sets the image in the spec. Null restores the default image. */
  readonly setImage: (ctx: ScenarioContext, image: string | null) => Promise<void>;
  readonly image: string;
  readonly readyResource: string;
}

const jobFaults = ['image-missing', 'pod-slow'] as const;

function revertWorkload(
  name: string,
  target: ImageTarget,
  job: string,
  fault: (typeof jobFaults)[number],
): SimulationWorkload {
  const isSlow = fault === 'pod-slow';
  const id = `${target.resourceName}-${job}`;
  const hasNewJob = (ctx: ScenarioContext, old: KubeObject | undefined): boolean => {
    const found = ctx.find(Builtin.Job, id);
    return found !== undefined && found.metadata.uid !== old?.metadata.uid;
  };
  return {
    name: `${name} reverted while ${job} ${isSlow ? 'runs' : 'cannot pull its image'}`,
    kinds: target.kinds,
    // The number of Job runs may differ from the fault-free run. The revert can interrupt a Job at any stage, and that
    // stage determines whether the Job reruns.
    mayDiffer: { always: [id, `${target.resourceName}-db-sync`].flatMap(revertedJobDiffIds) },
    ignoreGenerations: true,
    setup: target.setup,
    run: async (ctx) => {
      const old = ctx.find(Builtin.Job, id);
      const restorePods = ctx.injectPodFault(job, fault, isSlow ? { runMs: 60_000 } : {});
      await target.setImage(ctx, target.image);
      await ctx.waitFor(`Job/${id} is recreated`, () => hasNewJob(ctx, old));
      if (isSlow) await ctx.waitFor(`Job/${id} runs`, () => isJobRunning(ctx, id));
      else await ctx.advanceTime(20_000);
      await target.setImage(ctx, null);
      await ctx.advanceTime(90_000);
      restorePods();
      await ctx.advanceTime(90_000);
      await ctx.waitForReady(target.readyResource);
    },
  };
}

function imageTargetOf(fixture: KindFixture, image: string): ImageTarget {
  const { kind, name, kinds, spec = {} } = fixture;
  return {
    resourceName: name,
    kinds,
    setup: async (ctx) => {
      await prerequisiteSetupFor(fixture)?.(ctx);
      await ctx.apply(kind, name, spec);
      await ctx.waitForReady(`${kind}/${name}`);
    },
    setImage: (ctx, desiredImage) => ctx.patch(kind, name, { spec: { image: desiredImage } }),
    image,
    readyResource: `${kind}/${name}`,
  };
}

const fixtureOf = (kind: string): KindFixture => cloudFixtures.find((fixture) => fixture.kind === kind)!;
const glance = imageTargetOf(fixtureOf('Glance'), 'quay.io/openstack.kolla/glance-api:2026.1-newer');
const nova = imageTargetOf(fixtureOf('Nova'), 'quay.io/openstack.kolla/nova-api:2026.1-newer');

const controlPlane = 'OpenStackControlPlane';
const controlPlaneKeystone: ImageTarget = {
  resourceName: 'cloud-keystone',
  kinds: [...componentKindNames, controlPlane],
  setup: deployControlPlane,
  setImage: (ctx, image) => ctx.patch(controlPlane, 'cloud', { spec: { keystone: { image } } }),
  image: 'quay.io/openstack.kolla/keystone:2026.1-newer',
  readyResource: `${controlPlane}/cloud`,
};

/**
 * Returns a test scenario that deletes a control plane but leaves its objects orphaned. A new control plane with the
 * same name must re-adopt them.
 */
function orphanDeletionWorkload(
  deletionPolicy: 'Retain' | 'Delete',
  propagation: DeletionPropagation = 'Orphan',
): SimulationWorkload {
  const uids = (ctx: ScenarioContext): string =>
    [Builtin.Pod, Builtin.Secret, Builtin.PersistentVolumeClaim]
      .flatMap((type) => ctx.list(type))
      .map(({ metadata }) => metadata.uid)
      .sort()
      .join();
  return {
    name: `control plane deletion, ${propagation}, ${deletionPolicy}, then recreation`,
    kinds: controlPlaneKeystone.kinds,
    setup: (ctx) => deployControlPlane(ctx, { deletionPolicy }),
    run: async (ctx) => {
      const before = uids(ctx);
      await ctx.remove(ctx.typeOf(controlPlane), 'cloud', propagation);
      await ctx.waitForDeletion(controlPlaneKeystone.readyResource);
      await ctx.advanceTime(30_000);
      ctx.check('the deletion removed no Pod, Secret or PVC', uids(ctx) === before);
      await deployControlPlane(ctx, { deletionPolicy });
      ctx.check('all objects were re-adopted', uids(ctx) === before);
    },
  };
}

export const cloudRevertWorkloads: readonly SimulationWorkload[] = [
  ...jobFaults.flatMap((fault) => [
    revertWorkload('glance image', glance, 'db-sync', fault),
    revertWorkload('nova image', nova, 'db-sync', fault),
    revertWorkload('control plane image', controlPlaneKeystone, 'db-sync', fault),
  ]),
  revertWorkload('nova image', nova, 'online-migrations', 'pod-slow'),
  orphanDeletionWorkload('Retain'),
  orphanDeletionWorkload('Delete'),
];
