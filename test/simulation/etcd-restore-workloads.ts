import { Builtin } from '../../src/kube/object.ts';
import { getPath } from './invariant-context.ts';
import { recreationDiffIds } from './may-differ.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

const services = ['MariaDB', 'Memcached', 'Keystone'];
const keystone = 'Keystone/keystone';
const newerImage = 'quay.io/openstack.kolla/other:2026.1-newer';
const debugConfigPatch = (value: string): object => ({
  spec: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value }] },
});
const rotationPatch = (nonce: string): object => ({
  metadata: { annotations: { [Annotation.rotate]: `db-password=${nonce}` } },
});

async function bringUp(ctx: ScenarioContext): Promise<void> {
  for (const kind of services) await ctx.apply(kind, kind.toLowerCase());
  await ctx.waitForReady('MariaDB/mariadb', 'Memcached/memcached', keystone);
}

async function rotatePassword(ctx: ScenarioContext, nonce: string): Promise<void> {
  const findJob = () => ctx.find(Builtin.Job, 'keystone-db-create');
  const previousJobUid = findJob()?.metadata.uid;
  await ctx.patch('Keystone', 'keystone', rotationPatch(nonce));
  await ctx.waitFor(`the password is rotated for ${nonce}`, () => {
    const secret = ctx.find(Builtin.Secret, 'keystone-db-password');
    return secret?.metadata.annotations?.[Annotation.rotatedFor] === `db-password=${nonce}`;
  });
  // Keystone can still report Ready from before the rotation, if a fault delays the operator.
  await ctx.waitFor(`the database accepts the password for ${nonce}`, () => {
    const job = findJob();
    return job?.metadata.uid !== previousJobUid && getPath(job, 'status', 'succeeded') === 1;
  });
  await ctx.advanceTime(60_000);
  await ctx.waitForReady(keystone);
}

interface RestoreCase {
  readonly name: string;
  /**
   * Makes changes between the etcd snapshot and the restore, which discards them. `afterRestore` must cause all of
   * their side effects too, because the reference run calls only `afterRestore`.
   */
  readonly beforeRestore: (ctx: ScenarioContext) => Promise<void>;
  /** Makes the changes that follow the restore. */
  readonly afterRestore: (ctx: ScenarioContext) => Promise<void>;
}

const restoreCases: readonly RestoreCase[] = [
  {
    name: 'a configuration change, then a different one',
    beforeRestore: async (ctx) => {
      await ctx.patch('Keystone', 'keystone', debugConfigPatch('true'));
      await ctx.apply('Memcached', 'undone');
      await ctx.waitForReady(keystone, 'Memcached/undone');
    },
    afterRestore: async (ctx) => {
      await ctx.patch('Keystone', 'keystone', debugConfigPatch('false'));
      await ctx.waitForReady(keystone);
    },
  },
  {
    name: 'an upgrade, then the same upgrade',
    beforeRestore: async (ctx) => {
      await ctx.patch('Keystone', 'keystone', { spec: { image: newerImage } });
      await ctx.waitForReady(keystone);
    },
    afterRestore: async (ctx) => {
      await ctx.patch('Keystone', 'keystone', { spec: { image: newerImage } });
      await ctx.waitForReady(keystone);
    },
  },
  {
    name: 'a rotation, then a second rotation',
    beforeRestore: (ctx) => rotatePassword(ctx, '1'),
    afterRestore: (ctx) => rotatePassword(ctx, '2'),
  },
];

/**
 * Test scenarios that restore etcd from a snapshot while the operator runs. Changes made after the restore must have
 * their normal effect.
 */
export const etcdRestoreWorkloads: readonly SimulationWorkload[] = restoreCases.map(
  ({ name, beforeRestore, afterRestore }) => ({
    name: `keystone etcd restore: ${name}`,
    kinds: services,
    // The Service and Deployment named `undone` may be created and deleted extra times. The restore removes their
    // owner, but requests in flight can create them afterwards. The garbage collector then deletes them.
    mayDiffer: { inRandomRuns: recreationDiffIds('Service/undone', 'Deployment/undone') },
    setup: bringUp,
    run: async (ctx) => {
      const restoreEtcd = ctx.snapshotEtcd();
      await beforeRestore(ctx);
      // Raises the resourceVersion far above the snapshot's, so that the restore causes a large decrease.
      for (let change = 0; change < 40; change++) {
        await ctx.userClient.mergePatch(
          Builtin.Namespace,
          { name: 'cloud' },
          { metadata: { annotations: { change: `${change}` } } },
        );
      }
      restoreEtcd();
      await ctx.advanceTime(5_000);
      await afterRestore(ctx);
    },
  }),
);

/**
 * The reference runs for the etcd restore scenarios. They skip the restore and the discarded changes. Each restore
 * scenario must reach the same final state as its reference run.
 */
export const etcdRestoreBaselineWorkloads: readonly SimulationWorkload[] = restoreCases.map(
  ({ name, afterRestore }) => ({
    name: `keystone: ${name}`,
    kinds: services,
    setup: bringUp,
    run: afterRestore,
  }),
);
