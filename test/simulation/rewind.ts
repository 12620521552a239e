import { Builtin } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { recreationDiffIds } from './may-differ.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';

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
  await ctx.patch('Keystone', 'keystone', rotationPatch(nonce));
  await ctx.waitFor(`the password is rotated for ${nonce}`, () => {
    const secret = ctx.find(Builtin.Secret, 'keystone-db-password');
    return secret?.metadata.annotations?.[Annotation.rotatedFor] === `db-password=${nonce}`;
  });
  await ctx.advanceTime(60_000);
  await ctx.waitForReady(keystone);
}

interface RestoreCase {
  readonly name: string;
  /** Done, and undone by the copy that is put back; leaves nothing behind that it would not do again. */
  readonly beforeRestore: (ctx: ScenarioContext) => Promise<void>;
  /** Wished for afterwards. */
  readonly afterRestore: (ctx: ScenarioContext) => Promise<void>;
}

const restoreCases: readonly RestoreCase[] = [
  {
    name: 'a change, and another',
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
    name: 'a Job, and the same again',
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
    name: 'a rotation, and another',
    beforeRestore: (ctx) => rotatePassword(ctx, '1'),
    afterRestore: (ctx) => rotatePassword(ctx, '2'),
  },
];

/** etcd is put back to a copy under the operator; what is wished for then comes about as if nothing had been undone. */
export const etcdRestoreWorkloads: readonly SimulationWorkload[] = restoreCases.map(
  ({ name, beforeRestore, afterRestore }) => ({
    name: `keystone undone: ${name}`,
    kinds: services,
    // What was under way for a resource that never was is made for nobody, and collected.
    mayDiffer: { inRandomRuns: recreationDiffIds('Service/undone', 'Deployment/undone') },
    setup: bringUp,
    run: async (ctx) => {
      const restoreEtcd = ctx.snapshotEtcd();
      await beforeRestore(ctx);
      // The time that never was is long: by their numbers its versions are far ahead.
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

/** The same wishes where nothing was undone: what the end has to be like. */
export const etcdRestoreBaselineWorkloads: readonly SimulationWorkload[] = restoreCases.map(
  ({ name, afterRestore }) => ({
    name: `keystone: ${name}`,
    kinds: services,
    setup: bringUp,
    run: afterRestore,
  }),
);
