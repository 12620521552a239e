import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { Behaviour } from '../../src/sandbox/nodes/behaviour.ts';
import { revertedJob } from './may-differ.ts';
import { at, hasCondition } from './truth.ts';
import type { Meddling, Stage, Workload } from './workload.ts';

/**
 * A change that is taken back: at each step that it goes through, and at any moment between. In the end database, Pods
 * and records are as if nobody had touched anything.
 */

const newer = 'quay.io/openstack.kolla/keystone:2026.1-newer';
const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const resources = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];
const credentials = 'credentials';

/** What is changed, and back; `job` is what a change sets off before Pods are replaced. */
interface Change {
  readonly name: string;
  readonly job: string | undefined;
  readonly make: Meddling;
  readonly takeBack: Meddling;
}

const spec =
  (patch: object): Meddling =>
  (stage) =>
    stage.patch('Keystone', 'keystone', { spec: patch });

const password =
  (text: string): Meddling =>
  async (stage) => {
    const data = { password: Buffer.from(text).toString('base64') };
    await stage.person.mergePatch(Builtin.Secret, { namespace: 'cloud', name: credentials }, { data });
  };

const before = 'the-password-before';
const after = 'the-password-after';

const image: Change = { name: 'image', job: 'db-sync', make: spec({ image: newer }), takeBack: spec({ image: null }) };
const secret: Change = { name: 'password', job: 'db-create', make: password(after), takeBack: password(before) };
const debug = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }];
const configuration: Change = {
  name: 'configuration',
  job: undefined,
  make: spec({ extraConfig: debug }),
  takeBack: spec({ extraConfig: [] }),
};
const replicas: Change = {
  name: 'replicas',
  job: undefined,
  make: spec({ replicas: 3 }),
  takeBack: spec({ replicas: 2 }),
};

/** Up, with a password that a person looks after. */
async function given(stage: Stage): Promise<void> {
  const metadata = { name: credentials, namespace: 'cloud' };
  const data = { password: Buffer.from(before).toString('base64') };
  await stage.person.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data });
  await stage.apply('MariaDB', 'mariadb');
  await stage.apply('Memcached', 'memcached');
  await stage.apply('Keystone', 'keystone', { database: { secretName: credentials }, replicas: 2, extraConfig: [] });
  await stage.ready(...resources);
}

/** How far a change has come, and how its Job has to behave for that to be seen. */
interface Moment {
  readonly name: string;
  readonly behaviour?: Behaviour;
  readonly isNow: (sight: Sight) => boolean;
}

/** A change as it goes on. */
interface Sight {
  /** There was one before the change, and it is gone. */
  readonly isOldGone: boolean;
  /** Of the change, not the one before. */
  readonly job: KubeObject | undefined;
  readonly pod: KubeObject | undefined;
  readonly deployment: KubeObject | undefined;
  /** The Pods of the Deployment are to be others than before the change. */
  readonly isRolling: boolean;
}

const phaseOf = ({ pod }: Sight): unknown => at(pod, 'status', 'phase');
const updated = ({ deployment }: Sight): number => Number(at(deployment, 'status', 'updatedReplicas') ?? 0);

const ofJob: readonly Moment[] = [
  { name: 'before its Job is there', isNow: ({ isOldGone }) => isOldGone },
  {
    name: 'while its image cannot be had',
    behaviour: { imageMissing: true },
    isNow: (sight) => phaseOf(sight) === 'Pending' && at(sight.pod, 'status', 'containerStatuses') !== undefined,
  },
  {
    name: 'while its Job runs',
    behaviour: { runMs: 60_000 },
    isNow: (sight) => phaseOf(sight) === 'Running',
  },
  { name: 'as its Pod has ended', isNow: (sight) => phaseOf(sight) === 'Succeeded' },
  { name: 'as its Job is complete', isNow: ({ job }) => hasCondition(job, 'Complete') },
];

const ofPods: readonly Moment[] = [
  { name: 'as Pods begin to be replaced', isNow: ({ isRolling }) => isRolling },
  { name: 'half way', isNow: (sight) => sight.isRolling && updated(sight) >= 1 },
];

const [, unpulled, running] = ofJob as readonly [Moment, Moment, Moment];

/** What goes wrong besides, as it is taken back. */
interface Mishap {
  readonly name: string;
  readonly around: (stage: Stage, change: Change, takeBack: () => Promise<void>) => Promise<void>;
}

const none: Mishap = { name: '', around: (_, __, takeBack) => takeBack() };

const mishaps: readonly Mishap[] = [
  {
    name: ', the operator dead',
    around: async (stage, _, takeBack) => {
      stage.operator.halt();
      await stage.pass(5_000);
      await takeBack();
      await stage.pass(5_000);
      stage.operator.resume();
    },
  },
  {
    name: ', the Job deleted by hand',
    around: async (stage, { job }, takeBack) => {
      await takeBack();
      await stage.remove(Builtin.Job, `keystone-${job}`);
    },
  },
  {
    name: ', the status lost',
    around: async (stage, _, takeBack) => {
      stage.operator.halt();
      const type = stage.typeOf('Keystone');
      const found = stage.find(type, 'keystone');
      if (found !== undefined) await stage.person.replace(type, { ...found, status: {} }, { subresource: 'status' });
      await takeBack();
      stage.operator.resume();
    },
  },
];

function takenBack(change: Change, moment: Moment, mishap = none): Workload {
  return {
    name: `keystone ${change.name} taken back ${moment.name}${mishap.name}`,
    kinds,
    // Whether it runs once more for the old is up to how far it had come when that was seen.
    mayDiffer: { always: change.job === undefined ? [] : revertedJob(`keystone-${change.job}`) },
    isRestless: true,
    before: given,
    story: async (stage) => {
      const old = sightOf(stage, change, undefined);
      const end = moment.behaviour === undefined ? () => {} : stage.behave(change.job ?? '', moment.behaviour);
      await change.make(stage);
      await stage.until(`it is the moment ${moment.name}`, () => moment.isNow(sightOf(stage, change, old)));
      await mishap.around(stage, change, () => change.takeBack(stage));
      await settled(stage);
      end();
      await settled(stage);
    },
  };
}

/** A Secret that changes is no new generation: Ready may be an old word. */
async function settled(stage: Stage): Promise<void> {
  await stage.pass(90_000);
}

function sightOf(stage: Stage, { job: id }: Change, before: Sight | undefined): Sight {
  const found = stage.find(Builtin.Job, `keystone-${id}`);
  const deployment = stage.find(Builtin.Deployment, 'keystone-api');
  const old = before?.job?.metadata.uid;
  const job = found?.metadata.uid === old ? undefined : found;
  const isIts = ({ metadata: { ownerReferences = [] } }: KubeObject): boolean =>
    ownerReferences[0]?.uid === job?.metadata.uid;
  return {
    isOldGone: old !== undefined && found?.metadata.uid !== old,
    job,
    pod: job && stage.list(Builtin.Pod).find(isIts),
    deployment,
    isRolling: before !== undefined && deployment?.metadata.generation !== before.deployment?.metadata.generation,
  };
}

/** Whatever was begun, taken back or not: it ends as it should be. */
const atAnyMoment: Workload = {
  name: 'keystone changes taken back at any moment',
  kinds,
  // Each change of the image or the password that the operator observes runs a Job.
  mayDiffer: { inRandomRuns: ['keystone-db-sync', 'keystone-db-create'].flatMap(revertedJob) },
  isRestless: true,
  meddling: [image, secret, configuration, replicas].flatMap(({ make, takeBack }) => [make, takeBack]),
  before: given,
  story: async (stage) => {
    await stage.pass(120_000);
    for (const { takeBack } of [image, secret, configuration, replicas]) await takeBack(stage);
    await stage.ready('Keystone/keystone');
    await stage.pass(120_000);
  },
};

export const takenBackWorkloads: readonly Workload[] = [
  ...[image, secret].flatMap((change) => [...ofJob, ...ofPods].map((moment) => takenBack(change, moment))),
  ...[configuration, replicas].map((change) => takenBack(change, ofPods[0]!)),
  ...[unpulled, running].flatMap((moment) => mishaps.map((mishap) => takenBack(image, moment, mishap))),
  takenBack(secret, running, mishaps[0]),
  atAnyMoment,
];
