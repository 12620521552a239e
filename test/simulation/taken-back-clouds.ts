import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { Behaviour } from '../../src/sandbox/nodes/behaviour.ts';
import { cloudCasts, everyKind, risen } from './clouds.ts';
import { revertedJob } from './may-differ.ts';
import type { Propagation, Stage, Workload } from './workload.ts';
import { giving, isAtWork, type Cast } from './workloads.ts';

/** Changes of an image that are taken back, of the other kinds and of a block of a control plane; and a cloud left as it is. */

interface Place {
  /** The resource whose Jobs run. */
  readonly of: string;
  readonly kinds: readonly string[];
  readonly before: (stage: Stage) => Promise<void>;
  /** Says that its image is this one, or the one it has by itself. */
  readonly say: (stage: Stage, image: string | null) => Promise<void>;
  readonly image: string;
  readonly ready: string;
}

const unpulled: Behaviour = { imageMissing: true };
const long: Behaviour = { runMs: 60_000 };

function takenBack(name: string, place: Place, job: string, behaviour: Behaviour): Workload {
  const id = `${place.of}-${job}`;
  const isThere = (stage: Stage, old: KubeObject | undefined): boolean => {
    const found = stage.find(Builtin.Job, id);
    return found !== undefined && found.metadata.uid !== old?.metadata.uid;
  };
  return {
    name: `${name} taken back while ${job} ${behaviour === long ? 'runs' : 'cannot be had'}`,
    kinds: place.kinds,
    // Whether the Jobs run again for the old image depends on how far they got with the new image.
    mayDiffer: { always: [id, `${place.of}-db-sync`].flatMap(revertedJob) },
    isRestless: true,
    before: place.before,
    story: async (stage) => {
      const old = stage.find(Builtin.Job, id);
      const end = stage.behave(job, behaviour);
      await place.say(stage, place.image);
      await stage.until(`Job/${id} is there again`, () => isThere(stage, old));
      if (behaviour === long) await stage.until(`Job/${id} runs`, () => isAtWork(stage, id));
      else await stage.pass(20_000);
      await place.say(stage, null);
      await stage.pass(90_000);
      end();
      await stage.pass(90_000);
      await stage.ready(place.ready);
    },
  };
}

function placeOf(cast: Cast, image: string): Place {
  const { kind, name, kinds, spec = {} } = cast;
  return {
    of: name,
    kinds,
    before: async (stage) => {
      await giving(cast)?.(stage);
      await stage.apply(kind, name, spec);
      await stage.ready(`${kind}/${name}`);
    },
    say: (stage, wanted) => stage.patch(kind, name, { spec: { image: wanted } }),
    image,
    ready: `${kind}/${name}`,
  };
}

const castOf = (kind: string): Cast => cloudCasts.find((cast) => cast.kind === kind)!;
const glance = placeOf(castOf('Glance'), 'quay.io/openstack.kolla/glance-api:2026.1-newer');
const nova = placeOf(castOf('Nova'), 'quay.io/openstack.kolla/nova-api:2026.1-newer');

const controlPlane = 'OpenStackControlPlane';
const block: Place = {
  of: 'cloud-keystone',
  kinds: [...everyKind, controlPlane],
  before: risen,
  say: (stage, image) => stage.patch(controlPlane, 'cloud', { spec: { keystone: { image } } }),
  image: 'quay.io/openstack.kolla/keystone:2026.1-newer',
  ready: `${controlPlane}/cloud`,
};

/** The whole cloud stays as it is, and the next control plane of the name has it. */
function left(deletionPolicy: 'Retain' | 'Delete', propagation: Propagation = 'Orphan'): Workload {
  const uids = (stage: Stage): string =>
    [Builtin.Pod, Builtin.Secret, Builtin.PersistentVolumeClaim]
      .flatMap((type) => stage.list(type))
      .map(({ metadata }) => metadata.uid)
      .sort()
      .join();
  return {
    name: `control plane deletion, ${propagation}, ${deletionPolicy}, and back`,
    kinds: block.kinds,
    before: (stage) => risen(stage, { deletionPolicy }),
    story: async (stage) => {
      const before = uids(stage);
      await stage.remove(stage.typeOf(controlPlane), 'cloud', propagation);
      await stage.gone(block.ready);
      await stage.pass(30_000);
      stage.check('nothing of the cloud was touched by the deletion', uids(stage) === before);
      await risen(stage, { deletionPolicy });
      stage.check('all of the cloud was taken back', uids(stage) === before);
    },
  };
}

export const takenBackInClouds: readonly Workload[] = [
  ...[unpulled, long].flatMap((behaviour) => [
    takenBack('glance image', glance, 'db-sync', behaviour),
    takenBack('nova image', nova, 'db-sync', behaviour),
    takenBack('control plane image', block, 'db-sync', behaviour),
  ]),
  takenBack('nova image', nova, 'online-migrations', long),
  left('Retain'),
  left('Delete'),
];
