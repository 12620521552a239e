import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { jobRuns, recreations } from './may-differ.ts';
import type { Propagation, Stage, Workload } from './workload.ts';
import type { Cast } from './workloads.ts';

/** Every kind of deletion with either policy; then the same resource again, which finds what was left. */

const kept: readonly ResourceType[] = [Builtin.Secret, Builtin.PersistentVolumeClaim];
const running: readonly ResourceType[] = [Builtin.Deployment, Builtin.StatefulSet, Builtin.Service];

/** Name → uid, and the text of a Secret that no configuration is made from. */
function dataOf(stage: Stage): ReadonlyMap<string, string> {
  const isData = ({ metadata }: KubeObject): boolean => (metadata.ownerReferences ?? []).length === 0;
  const found = kept.flatMap((type) => stage.list(type)).filter(isData);
  return new Map(
    found.map((one) => [`${one.kind}/${one.metadata.name}`, `${one.metadata.uid} ${JSON.stringify(one['data'])}`]),
  );
}

function uidsOf(stage: Stage): ReadonlyMap<string, string> {
  const found = [...running, Builtin.Pod].flatMap((type) => stage.list(type));
  return new Map(
    found
      .filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'Job')
      .map((one) => [`${one.kind}/${one.metadata.name}`, one.metadata.uid ?? '']),
  );
}

function same(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): boolean {
  return [...before].every(([name, value]) => after.get(name) === value);
}

/** Jobs of one of the kinds that were made since. */
const jobsOf = (stage: Stage): string =>
  stage
    .list(Builtin.Job)
    .map(({ metadata: { name, uid } }) => `${name} ${uid}`)
    .sort()
    .join();

/** Entries for `mayDiffer` for the objects that a foreground deletion removes, by kind. */
const ownedObjects: Readonly<Record<string, readonly string[]>> = {
  Memcached: recreations('Deployment/memcached', 'Service/memcached'),
  MariaDB: recreations('StatefulSet/mariadb', 'Service/mariadb', 'Secret/mariadb-config'),
  Keystone: [
    ...recreations('Deployment/keystone-api', 'Service/keystone-api', 'Secret/keystone-config'),
    // This Job runs only if the garbage collector finishes before the operator reaches its clean-up step.
    ...jobRuns('keystone-db-drop'),
  ],
};

interface Way {
  readonly propagation: Propagation;
  readonly deletionPolicy: 'Retain' | 'Delete';
  /** The operator sees it only when all that the garbage collector does is done. */
  readonly isUnseen?: boolean;
}

export function deletedAndBack(cast: Cast, { propagation, deletionPolicy, isUnseen = false }: Way): Workload {
  const { kind, kinds, name, resources, spec: own } = cast;
  const self = `${kind}/${name}`;
  const isOrphan = propagation === 'Orphan';
  return {
    name: `${kind.toLowerCase()} deletion, ${propagation}, ${deletionPolicy}, and back${isUnseen ? ', the operator dead' : ''}`,
    kinds,
    // What the garbage collector takes is made again until the operator has heard why it goes.
    mayDiffer: { inRandomRuns: propagation === 'Foreground' ? (ownedObjects[kind] ?? []) : [] },
    before: async (stage) => {
      for (const resource of resources) {
        const [kindOf = '', nameOf = ''] = resource.split('/');
        await stage.apply(kindOf, nameOf, resource === self ? { ...own, deletionPolicy } : {});
      }
      await stage.ready(...resources);
    },
    story: async (stage) => {
      const [data, uids, jobs] = [dataOf(stage), uidsOf(stage), jobsOf(stage)];
      if (isUnseen) stage.operator.halt();
      await stage.remove(stage.typeOf(kind), name, propagation);
      if (isUnseen) {
        await stage.pass(10_000);
        stage.operator.resume();
      }
      await stage.gone(self);
      await stage.pass(10_000);
      if (isOrphan || deletionPolicy === 'Retain')
        stage.check(`all data of ${self} is there after its deletion`, same(data, dataOf(stage)));
      if (isOrphan) stage.check(`nothing of ${self} was stopped by its deletion`, same(uids, uidsOf(stage)));
      await stage.apply(kind, name, { ...own, deletionPolicy });
      await stage.ready(self);
      if (isOrphan || deletionPolicy === 'Retain')
        stage.check(`all data of ${self} was taken back`, same(data, dataOf(stage)));
      if (!isOrphan) return;
      stage.check(`what ran of ${self} was taken back`, same(uids, uidsOf(stage)));
      stage.check(`no Job of ${self} ran again`, jobsOf(stage) === jobs);
    },
  };
}

const ways: readonly Way[] = [
  { propagation: 'Background', deletionPolicy: 'Retain' },
  { propagation: 'Background', deletionPolicy: 'Delete' },
  { propagation: 'Foreground', deletionPolicy: 'Retain' },
  { propagation: 'Foreground', deletionPolicy: 'Delete' },
  { propagation: 'Orphan', deletionPolicy: 'Retain' },
  { propagation: 'Orphan', deletionPolicy: 'Delete' },
  { propagation: 'Orphan', deletionPolicy: 'Retain', isUnseen: true },
  { propagation: 'Orphan', deletionPolicy: 'Delete', isUnseen: true },
];

export function everyDeletion(casts: readonly Cast[]): readonly Workload[] {
  return casts.flatMap((cast) => ways.map((way) => deletedAndBack(cast, way)));
}
