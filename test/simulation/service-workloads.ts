import { Builtin } from '../../src/kube/object.ts';
import type { CustomResourceStatus } from '../../src/machines/engine/status/stored-status.ts';
import { fieldDiffIds, jobRunDiffIds } from './may-differ.ts';
import { isConditionTrue } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

export const newerImage = 'quay.io/openstack.kolla/other:2026.1-newer';

/**
 * The test data for one kind in the generic lifecycle scenarios: deployment, upgrade, spec change and deletion. It
 * defines how to create and change the resource.
 */
export interface KindFixture {
  readonly kind: string;
  readonly kinds: readonly string[];
  /** Resources that are deployed without faults and are Ready before the scenario starts. */
  readonly prerequisites?: readonly string[];
  /** The resources that the scenario creates, as `Kind/name`. The resource under test is last. */
  readonly resources: readonly string[];
  readonly name: string;
  /** The minimal spec of the resource under test. */
  readonly spec?: object;
  /** The image to upgrade to. Defaults to an image that belongs to no known service. */
  readonly newerImage?: string;
  /** A merge patch that changes a spec field other than the image. */
  readonly change: object;
}

export const serviceFixtures: readonly KindFixture[] = [
  {
    kind: 'Memcached',
    kinds: ['Memcached'],
    resources: ['Memcached/memcached'],
    name: 'memcached',
    change: { spec: { replicas: 0 } },
  },
  {
    kind: 'MariaDB',
    kinds: ['MariaDB'],
    resources: ['MariaDB/mariadb'],
    name: 'mariadb',
    change: { spec: { resources: { limits: { memory: '1Gi' } } } },
  },
  {
    kind: 'Keystone',
    kinds: ['MariaDB', 'Memcached', 'Keystone'],
    resources: ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'],
    name: 'keystone',
    change: { spec: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] } },
  },
];

/** Returns a function that deploys the prerequisites and then the resources of a fixture. */
const bringUp =
  (fixture: KindFixture, spec: object = {}) =>
  async (ctx: ScenarioContext): Promise<void> => {
    await prerequisiteSetupFor(fixture)?.(ctx);
    await deployResources(fixture, spec)(ctx);
  };

/** Returns a setup function that deploys the prerequisites of a fixture, or undefined if it has none. */
export const prerequisiteSetupFor = ({ prerequisites = [] }: KindFixture): SimulationWorkload['setup'] =>
  prerequisites.length === 0 ? undefined : (ctx) => applyAndWait(ctx, prerequisites);

const deployResources =
  ({ resources, kind, name, spec: baseSpec }: KindFixture, spec: object = {}) =>
  (ctx: ScenarioContext): Promise<void> =>
    applyAndWait(ctx, resources, (resource) => ({ ...(resource === `${kind}/${name}` ? baseSpec : {}), ...spec }));

/** Applies the resources, which have the form `Kind/name`, and waits until they are Ready. */
export async function applyAndWait(
  ctx: ScenarioContext,
  resources: readonly string[],
  specOf: (resource: string) => object = () => ({}),
): Promise<void> {
  for (const resource of resources) {
    const [kind = '', name = ''] = resource.split('/');
    await ctx.apply(kind, name, specOf(resource));
  }
  await ctx.waitForReady(...resources);
}

/**
 * Returns the test scenarios that apply to every kind: first deployment, upgrade, spec change, deletion and status
 * loss.
 */
export function buildLifecycleWorkloads(fixture: KindFixture): SimulationWorkload[] {
  const { kind, kinds, name, resources, change, prerequisites = [] } = fixture;
  const setup = prerequisiteSetupFor(fixture);
  const defineWorkload = (title: string, rest: Omit<SimulationWorkload, 'name' | 'kinds'>): SimulationWorkload => ({
    name: `${kind.toLowerCase()} ${title}`,
    kinds,
    ...rest,
  });
  const self = `${kind}/${name}`;
  return [
    defineWorkload('bring-up', { ...(setup === undefined ? {} : { setup }), run: deployResources(fixture) }),
    defineWorkload('upgrade', {
      setup: bringUp(fixture),
      run: async (ctx) => {
        await ctx.patch(kind, name, { spec: { image: fixture.newerImage ?? newerImage } });
        await ctx.waitForReady(self);
      },
    }),
    defineWorkload('change', {
      setup: bringUp(fixture),
      run: async (ctx) => {
        await ctx.patch(kind, name, change);
        await ctx.waitForReady(self);
      },
    }),
    defineWorkload('deletion, Retain', {
      setup: bringUp(fixture),
      run: async (ctx) => {
        await ctx.remove(ctx.typeOf(kind), name);
        await ctx.waitForDeletion(self);
      },
    }),
    defineWorkload('deletion, Delete', {
      setup: bringUp(fixture, { deletionPolicy: 'Delete' }),
      run: async (ctx) => {
        await ctx.remove(ctx.typeOf(kind), name);
        await ctx.waitForDeletion(self);
      },
    }),
    defineWorkload('deletion, namespace', {
      setup: bringUp(fixture, { deletionPolicy: 'Delete' }),
      run: async (ctx) => {
        await ctx.remove(Builtin.Namespace, 'cloud');
        await ctx.waitForDeletion(...prerequisites, ...resources);
        await ctx.waitFor('the namespace is deleted', () => ctx.find(Builtin.Namespace, 'cloud') === undefined);
      },
    }),
    defineWorkload('status lost', {
      setup: bringUp(fixture),
      run: async (ctx) => {
        const found = ctx.find(ctx.typeOf(kind), name);
        if (found !== undefined)
          await ctx.userClient.replace(ctx.typeOf(kind), { ...found, status: {} }, { subresource: 'status' });
        await ctx.waitForReady(self);
      },
    }),
  ];
}

const [memcached, , keystone] = serviceFixtures as [KindFixture, KindFixture, KindFixture];

const specialWorkloads: readonly SimulationWorkload[] = [
  {
    name: 'memcached name conflict',
    kinds: memcached.kinds,
    setup: async (ctx) => {
      const metadata = { name: 'memcached', namespace: 'cloud' };
      const spec = { ports: [{ port: 80 }], selector: { app: 'other' } };
      await ctx.userClient.create(Builtin.Service, { apiVersion: 'v1', kind: 'Service', metadata, spec });
    },
    run: async (ctx) => {
      await ctx.apply('Memcached', 'memcached');
      await ctx.advanceTime(30_000);
      await ctx.remove(Builtin.Service, 'memcached');
      await ctx.waitForReady('Memcached/memcached');
    },
  },
  {
    // The db-sync Job fails twice and logs the database password, which the operator must not leak.
    name: 'keystone failing Job',
    // The number of db-sync attempts may differ from the fault-free run. The operator keeps the failure count in the
    // status, so a lost status write loses a count.
    mayDiffer: {
      inRandomRuns: [
        ...jobRunDiffIds('keystone-db-sync'),
        ...fieldDiffIds('Job/keystone-db-sync', `metadata.annotations.${Annotation.attempt}`),
      ],
    },
    kinds: keystone.kinds,
    run: async (ctx) => {
      for (const resource of keystone.resources) {
        const [kind = '', name = ''] = resource.split('/');
        await ctx.apply(kind, name);
      }
      await ctx.waitFor(
        'the password Secret exists',
        () => ctx.find(Builtin.Secret, 'keystone-db-password') !== undefined,
      );
      const data = ctx.find(Builtin.Secret, 'keystone-db-password')?.['data'] as { password: string } | undefined;
      const password = Buffer.from(data?.password ?? '', 'base64').toString();
      const restorePods = ctx.injectPodFault('db-sync', 'job-fail', {
        log: `denied: keystone identified by ${password}`,
      });
      await ctx.waitFor('the Job failed for the second time', () => {
        const job = ctx.find(Builtin.Job, 'keystone-db-sync');
        return job?.metadata.annotations?.[Annotation.attempt] === '2' && isConditionTrue(job, 'Failed');
      });
      restorePods();
      await ctx.waitForReady(...keystone.resources);
    },
  },
  {
    name: 'keystone deletion, everything at once',
    kinds: keystone.kinds,
    setup: bringUp(keystone, { deletionPolicy: 'Delete' }),
    run: async (ctx) => {
      for (const resource of keystone.resources) {
        const [kind = '', name = ''] = resource.split('/');
        await ctx.remove(ctx.typeOf(kind), name);
      }
      await ctx.waitForDeletion(...keystone.resources);
    },
  },
  {
    name: 'keystone rotation',
    kinds: keystone.kinds,
    setup: bringUp(keystone),
    run: async (ctx) => {
      await ctx.patch('Keystone', 'keystone', {
        metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } },
      });
      await ctx.waitFor('the password is set', () => {
        const secret = ctx.find(Builtin.Secret, 'keystone-db-password');
        return secret?.metadata.annotations?.[Annotation.rotatedFor] !== undefined;
      });
      await ctx.advanceTime(60_000);
      await ctx.waitForReady('Keystone/keystone');
    },
  },
  { name: 'keystone outage', kinds: keystone.kinds, setup: bringUp(keystone), run: runOutage },
];

/** Keeps the Keystone API unready for ten minutes. That gives the operator time to restart every stalled watch. */
async function runOutage(ctx: ScenarioContext): Promise<void> {
  const status = () =>
    (ctx.find(ctx.typeOf('Keystone'), 'keystone')?.['status'] ?? {}) as Partial<CustomResourceStatus>;
  const restorePods = ctx.injectPodFault('api', 'pod-not-ready');
  await ctx.advanceTime(500_000);
  const available = status().conditions?.find(({ type }) => type === 'Available');
  ctx.check('Keystone is not Available while no API Pod is ready', available?.status === 'False');
  ctx.check('Keystone is Degraded while no API Pod is ready', status().state === 'Degraded');
  // An edit during the outage must not split it or take its downtime.
  await ctx.patch('Keystone', 'keystone', { spec: { deletionPolicy: 'Delete' } });
  await ctx.advanceTime(100_000);
  restorePods();
  await ctx.waitFor('Keystone is Ready again', () => status().state === 'Ready');
  const last = status().incident;
  const durationMs = Date.parse(last?.endTime ?? '') - Date.parse(last?.startTime ?? '');
  ctx.check('the status records the start and end of the outage', durationMs > 400_000 && durationMs < 800_000);
}

/** Returns true if the Job has a ready Pod. */
export function isJobRunning(ctx: ScenarioContext, job: string): boolean {
  return ((ctx.find(Builtin.Job, job)?.['status'] ?? {}) as { active?: number; ready?: number }).ready === 1;
}

export const serviceWorkloads: readonly SimulationWorkload[] = [
  ...serviceFixtures.flatMap(buildLifecycleWorkloads),
  ...specialWorkloads,
];
