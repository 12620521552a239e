import { Builtin } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { recreations } from './may-differ.ts';
import type { Stage, Workload } from './workload.ts';

const services = ['MariaDB', 'Memcached', 'Keystone'];
const keystone = 'Keystone/keystone';
const newer = 'quay.io/openstack.kolla/other:2026.1-newer';
const debug = (value: string): object => ({
  spec: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value }] },
});
const rotated = (nonce: string): object => ({
  metadata: { annotations: { [Annotation.rotate]: `db-password=${nonce}` } },
});

async function bringUp(stage: Stage): Promise<void> {
  for (const kind of services) await stage.apply(kind, kind.toLowerCase());
  await stage.ready('MariaDB/mariadb', 'Memcached/memcached', keystone);
}

async function passwordRotatedFor(stage: Stage, nonce: string): Promise<void> {
  await stage.patch('Keystone', 'keystone', rotated(nonce));
  await stage.until(`the password is rotated for ${nonce}`, () => {
    const secret = stage.find(Builtin.Secret, 'keystone-db-password');
    return secret?.metadata.annotations?.[Annotation.rotatedFor] === `db-password=${nonce}`;
  });
  await stage.pass(60_000);
  await stage.ready(keystone);
}

interface Deed {
  readonly name: string;
  /** Done, and undone by the copy that is put back; leaves nothing behind that it would not do again. */
  readonly undone: (stage: Stage) => Promise<void>;
  /** Wished for afterwards. */
  readonly wished: (stage: Stage) => Promise<void>;
}

const deeds: readonly Deed[] = [
  {
    name: 'a change, and another',
    undone: async (stage) => {
      await stage.patch('Keystone', 'keystone', debug('true'));
      await stage.apply('Memcached', 'undone');
      await stage.ready(keystone, 'Memcached/undone');
    },
    wished: async (stage) => {
      await stage.patch('Keystone', 'keystone', debug('false'));
      await stage.ready(keystone);
    },
  },
  {
    name: 'a Job, and the same again',
    undone: async (stage) => {
      await stage.patch('Keystone', 'keystone', { spec: { image: newer } });
      await stage.ready(keystone);
    },
    wished: async (stage) => {
      await stage.patch('Keystone', 'keystone', { spec: { image: newer } });
      await stage.ready(keystone);
    },
  },
  {
    name: 'a rotation, and another',
    undone: (stage) => passwordRotatedFor(stage, '1'),
    wished: (stage) => passwordRotatedFor(stage, '2'),
  },
];

/** etcd is put back to a copy under the operator; what is wished for then comes about as if nothing had been undone. */
export const rewinds: readonly Workload[] = deeds.map(({ name, undone, wished }) => ({
  name: `keystone undone: ${name}`,
  kinds: services,
  // What was under way for a resource that never was is made for nobody, and collected.
  mayDiffer: { inRandomRuns: recreations('Service/undone', 'Deployment/undone') },
  before: bringUp,
  story: async (stage) => {
    const putBack = stage.copy();
    await undone(stage);
    // The time that never was is long: by their numbers its versions are far ahead.
    for (let change = 0; change < 40; change++) {
      await stage.person.mergePatch(
        Builtin.Namespace,
        { name: 'cloud' },
        { metadata: { annotations: { change: `${change}` } } },
      );
    }
    putBack();
    await stage.pass(5_000);
    await wished(stage);
  },
}));

/** The same wishes where nothing was undone: what the end has to be like. */
export const straight: readonly Workload[] = deeds.map(({ name, wished }) => ({
  name: `keystone: ${name}`,
  kinds: services,
  before: bringUp,
  story: wished,
}));
