import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { jobRunDiffIds, recreationDiffIds } from './may-differ.ts';
import type { DeletionPropagation, ScenarioContext, SimulationWorkload } from './workload.ts';
import type { KindFixture } from './service-workloads.ts';

/** Test scenarios that delete a resource with each propagation policy and `deletionPolicy`, and then recreate it. */

const dataTypes: readonly ResourceType[] = [Builtin.Secret, Builtin.PersistentVolumeClaim];
const runtimeTypes: readonly ResourceType[] = [Builtin.Deployment, Builtin.StatefulSet, Builtin.Service];

/**
 * Returns the UID and data of each Secret and PVC, keyed by `Kind/name`. Objects with an owner reference are skipped.
 */
function snapshotData(ctx: ScenarioContext): ReadonlyMap<string, string> {
  const isData = ({ metadata }: KubeObject): boolean => (metadata.ownerReferences ?? []).length === 0;
  const found = dataTypes.flatMap((type) => ctx.list(type)).filter(isData);
  return new Map(
    found.map((object) => [
      `${object.kind}/${object.metadata.name}`,
      `${object.metadata.uid} ${JSON.stringify(object['data'])}`,
    ]),
  );
}

function snapshotUids(ctx: ScenarioContext): ReadonlyMap<string, string> {
  const found = [...runtimeTypes, Builtin.Pod].flatMap((type) => ctx.list(type));
  return new Map(
    found
      .filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'Job')
      .map((object) => [`${object.kind}/${object.metadata.name}`, object.metadata.uid ?? '']),
  );
}

function isUnchanged(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): boolean {
  return [...before].every(([name, value]) => after.get(name) === value);
}

/** Returns the names and UIDs of all Jobs as one string, which changes if a Job is created or deleted. */
const snapshotJobs = (ctx: ScenarioContext): string =>
  ctx
    .list(Builtin.Job)
    .map(({ metadata: { name, uid } }) => `${name} ${uid}`)
    .sort()
    .join();

/**
 * The objects that a foreground deletion removes, by the kind of their owner. Their creation and deletion counts may
 * differ from the fault-free run.
 */
const ownedObjects: Readonly<Record<string, readonly string[]>> = {
  Memcached: recreationDiffIds('Deployment/memcached', 'Service/memcached'),
  MariaDB: recreationDiffIds('StatefulSet/mariadb', 'Service/mariadb', 'Secret/mariadb-config'),
  Keystone: [
    ...recreationDiffIds('Deployment/keystone-api', 'Service/keystone-api', 'Secret/keystone-config'),
    // The db-drop Job may or may not run. It runs only if the garbage collector finishes before the operator starts to
    // clean up the database.
    ...jobRunDiffIds('keystone-db-drop'),
  ],
};

interface DeletionVariant {
  readonly propagation: DeletionPropagation;
  readonly deletionPolicy: 'Retain' | 'Delete';
  /** If true, the operator is stopped until the garbage collector has finished. */
  readonly isOperatorStopped?: boolean;
}

export function deleteAndRecreateWorkload(
  fixture: KindFixture,
  { propagation, deletionPolicy, isOperatorStopped = false }: DeletionVariant,
): SimulationWorkload {
  const { kind, kinds, name, resources, spec: baseSpec } = fixture;
  const self = `${kind}/${name}`;
  const isOrphan = propagation === 'Orphan';
  return {
    name: `${kind.toLowerCase()} deletion, ${propagation}, ${deletionPolicy}, then recreation${isOperatorStopped ? ', with the operator stopped' : ''}`,
    kinds,
    // A foreground deletion may create and delete the owned objects extra times. The garbage collector deletes them.
    // The operator recreates them until it observes the owner's deletion.
    mayDiffer: { inRandomRuns: propagation === 'Foreground' ? (ownedObjects[kind] ?? []) : [] },
    setup: async (ctx) => {
      for (const resource of resources) {
        const [resourceKind = '', resourceName = ''] = resource.split('/');
        await ctx.apply(resourceKind, resourceName, resource === self ? { ...baseSpec, deletionPolicy } : {});
      }
      await ctx.waitForReady(...resources);
    },
    run: async (ctx) => {
      const [data, uids, jobs] = [snapshotData(ctx), snapshotUids(ctx), snapshotJobs(ctx)];
      if (isOperatorStopped) ctx.operator.stop();
      await ctx.remove(ctx.typeOf(kind), name, propagation);
      if (isOperatorStopped) {
        await ctx.advanceTime(10_000);
        ctx.operator.start();
      }
      await ctx.waitForDeletion(self);
      await ctx.advanceTime(10_000);
      if (isOrphan || deletionPolicy === 'Retain')
        ctx.check(`all data of ${self} still exists after its deletion`, isUnchanged(data, snapshotData(ctx)));
      if (isOrphan)
        ctx.check(`no workload of ${self} was stopped by its deletion`, isUnchanged(uids, snapshotUids(ctx)));
      await ctx.apply(kind, name, { ...baseSpec, deletionPolicy });
      await ctx.waitForReady(self);
      if (!isOrphan && deletionPolicy === 'Delete') return;
      ctx.check(`all data of ${self} was re-adopted`, isUnchanged(data, snapshotData(ctx)));
      ctx.check(`no Job of ${self} ran again`, snapshotJobs(ctx) === (isOrphan ? jobs : ''));
      if (!isOrphan) return;
      ctx.check(`each workload of ${self} was re-adopted`, isUnchanged(uids, snapshotUids(ctx)));
      const owners = runtimeTypes
        .flatMap((type) => ctx.list(type))
        .map(({ metadata }) => metadata.ownerReferences?.[0]);
      ctx.check(
        'each workload has an existing owner',
        owners.every((owner) => owner && ctx.find(ctx.typeOf(owner.kind), owner.name)?.metadata.uid === owner.uid),
      );
    },
  };
}

const variants: readonly DeletionVariant[] = [
  { propagation: 'Background', deletionPolicy: 'Retain' },
  { propagation: 'Background', deletionPolicy: 'Delete' },
  { propagation: 'Foreground', deletionPolicy: 'Retain' },
  { propagation: 'Foreground', deletionPolicy: 'Delete' },
  { propagation: 'Orphan', deletionPolicy: 'Retain' },
  { propagation: 'Orphan', deletionPolicy: 'Delete' },
  { propagation: 'Orphan', deletionPolicy: 'Retain', isOperatorStopped: true },
  { propagation: 'Orphan', deletionPolicy: 'Delete', isOperatorStopped: true },
];

export function buildDeletionWorkloads(fixtures: readonly KindFixture[]): readonly SimulationWorkload[] {
  return fixtures.flatMap((fixture) => variants.map((variant) => deleteAndRecreateWorkload(fixture, variant)));
}
