import { Builtin } from '../../src/kube/object.ts';
import { clusterOf } from '../support/clusters.ts';
import { everyKind, risen } from './clouds.ts';
import { answers } from './invariants/members.ts';
import { fields } from './may-differ.ts';
import { knownMs } from './truth.ts';
import type { Meddling, Stage, Workload } from './workload.ts';
import { common, newer, type Cast } from './workloads.ts';

/** Clusters, of which any one member may be lost: `--members`. */

interface Cluster extends Cast {
  /** The StatefulSet whose members are looked at. */
  readonly set: string;
  /** What makes a cluster of so many. */
  readonly of: (members: number) => object;
  /** The field that asks for larger volumes. */
  readonly storage: string;
  /** Entries for `mayDiffer` when scaling up is reverted as soon as `set` has a second member. */
  readonly mayGrowBeforeRollback: readonly string[];
}

function cluster(kind: string, name: string, rest: Partial<Cluster> = {}): Cluster {
  const of = clusterOf[kind]!;
  const change = { spec: { resources: { limits: { memory: '1Gi' } } } };
  const cast = { kind, name, kinds: [kind], resources: [`${kind}/${name}`], spec: of(3), change };
  return { ...cast, of, set: name, storage: 'storage', mayGrowBeforeRollback: [], ...rest };
}

const clusters: readonly Cluster[] = [
  cluster('MariaDB', 'mariadb'),
  cluster('RabbitMQ', 'rabbitmq'),
  cluster('OVNNetwork', 'ovn', {
    set: 'ovn-nb-db',
    storage: 'dbStorage',
    // The southbound database scales independently, so its additional volumes may not have been recorded yet.
    mayGrowBeforeRollback: fields(
      'OVNNetwork/ovn',
      'status.machine.checkpoint.volumes.sb-db-data-1',
      'status.machine.checkpoint.volumes.sb-db-data-2',
    ),
    newer: 'quay.io/openstack.kolla/ovn-nb-db-server:2026.1-newer',
  }),
];

/** Each member on a node of its own, and none that is back within a moment. */
const world: Workload['world'] = { nodes: ['a', 'b', 'c'].map((name) => ({ name })), delays: 'real-looking' };

/** One that dies, at any moment. */
const losses = ({ set }: Cluster): Meddling[] =>
  [0, 1, 2].map((ordinal) => (stage) => stage.remove(Builtin.Pod, `${set}-${ordinal}`));

function storiesOf(one: Cluster): Workload[] {
  const { kind, name, kinds, set, of, newer: image = newer } = one;
  const self = `${kind}/${name}`;
  const write = (stage: Stage, spec: object): Promise<void> => stage.patch(kind, name, { spec });
  /** The first one answers nobody, and that is known. */
  const lost = async (stage: Stage): Promise<() => void> => {
    const end = stage.behave(`${set}-0`, { neverReady: true });
    await stage.pass(knownMs);
    return end;
  };
  const tell = (what: string, first: object, story: Workload['story']): Workload => ({
    name: `${kind.toLowerCase()} ${what}`,
    kinds,
    before: async (stage) => {
      await stage.apply(kind, name, first);
      await stage.ready(self);
      await stage.pass(knownMs);
    },
    story: async (stage) => {
      await story(stage);
      await stage.ready(self);
    },
  });
  return [
    tell('growth', {}, (stage) => write(stage, of(3))),
    tell('shrinking', of(3), (stage) => write(stage, of(1))),
    {
      ...tell('growth taken back', {}, async (stage) => {
        await write(stage, of(3));
        await stage.until('there is another member', () => stage.find(Builtin.Pod, `${set}-1`) !== undefined);
        await write(stage, of(1));
      }),
      isRestless: true,
      mayDiffer: { always: one.mayGrowBeforeRollback },
    },
    tell('shrinking while one is away', of(3), async (stage) => {
      const end = await lost(stage);
      await write(stage, of(1));
      await stage.pass(120_000);
      end();
    }),
    tell('larger volumes', of(3), (stage) => write(stage, { [one.storage]: { size: '20Gi' } })),
    tell('volume lost', of(3), async (stage) => {
      const claim = () => stage.find(Builtin.PersistentVolumeClaim, `data-${set}-1`)?.metadata.uid;
      const before = claim();
      await stage.remove(Builtin.PersistentVolumeClaim, `data-${set}-1`);
      await stage.remove(Builtin.Pod, `${set}-1`);
      await stage.until('there is another', () => ![undefined, before].includes(claim()));
    }),
    tell('set lost', of(3), async (stage) => {
      const before = stage.find(Builtin.StatefulSet, set)?.metadata.uid;
      await stage.remove(Builtin.StatefulSet, set);
      await stage.until('there is another', () => {
        const now = stage.find(Builtin.StatefulSet, set)?.metadata.uid;
        return now !== undefined && now !== before;
      });
    }),
    tell('upgrade while one is away', of(3), async (stage) => {
      const end = await lost(stage);
      await write(stage, { image });
      await stage.pass(120_000);
      end();
    }),
    tell('upgrade whose first deletion is late', of(3), async (stage) => {
      const pod = (ordinal: number) => stage.find(Builtin.Pod, `${set}-${ordinal}`);
      const first = pod(0)?.metadata.uid;
      const late = stage.operator.delay(
        ({ verb, name: of }) => verb === 'delete' && of === `${set}-0` && !answers(pod(0)),
      );
      const end = await lost(stage);
      await write(stage, { image });
      await stage.until('the first is to be replaced', () => late.count() > 0 || pod(0)?.metadata.uid !== first);
      end();
      await stage.until('it answers', () => answers(pod(0)));
      const isOver = (): boolean => late.count() === 0 || pod(0)?.metadata.uid !== first;
      await stage.until('it is the turn of another', () => !answers(pod(1)) || !answers(pod(2)) || isOver());
      late.arrive();
    }),
  ];
}

const controlPlane = 'OpenStackControlPlane';
const whole = { kinds: [...everyKind, controlPlane], world };

export const members: readonly Workload[] = [
  ...clusters.flatMap((one) =>
    [...common(one), ...storiesOf(one)].map((workload) => ({ ...workload, world, meddling: losses(one) })),
  ),
  { ...whole, name: 'control plane HA from the start', story: (stage) => risen(stage, { availability: 'HA' }) },
  {
    ...whole,
    name: 'control plane HA from now on',
    before: risen,
    story: async (stage) => {
      await stage.patch(controlPlane, 'cloud', { spec: { availability: 'HA' } });
      await stage.ready(`${controlPlane}/cloud`);
    },
  },
];
