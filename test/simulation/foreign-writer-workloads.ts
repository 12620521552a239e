import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { revertCounterDiffIds } from './may-differ.ts';
import type { UserAction, ScenarioContext, SimulationWorkload } from './workload.ts';
import { applyAndWait } from './service-workloads.ts';

/**
 * Test scenarios in which a third party writes to the operator's objects. The writer is a user, another controller or a
 * second operator.
 */

const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const resources = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];

const editedObjects: readonly (readonly [ResourceType, string])[] = [
  [Builtin.Secret, 'keystone-db-password'],
  [Builtin.Secret, 'keystone-fernet-keys'],
  [Builtin.Secret, 'keystone-config'],
  [Builtin.Secret, 'mariadb-root-password'],
  [Builtin.PersistentVolumeClaim, 'data-mariadb-0'],
  [Builtin.StatefulSet, 'mariadb'],
  [Builtin.Deployment, 'keystone-api'],
  [Builtin.Service, 'keystone-api'],
  [Builtin.Deployment, 'memcached'],
];

/**
 * Patches that each remove one kind of ownership marker: labels, owner references or annotations. No patch removes all
 * three, because the operator would then permanently lose a Secret or PVC.
 */
const markerRemovals: readonly ((object: KubeObject) => object)[] = [
  () => ({ metadata: { labels: null } }),
  ({ metadata }) =>
    metadata.annotations?.['openstack.k8s.io/signature'] === undefined ? {} : { metadata: { ownerReferences: null } },
  // Removes the annotations from objects with an owner reference, and the labels from all other objects. An owner
  // reference is enough to prove ownership.
  ({ metadata }) => ({
    metadata: (metadata.ownerReferences ?? []).length === 0 ? { labels: null } : { annotations: null },
  }),
];

const patchAction = (type: ResourceType, name: string, patchOf: (object: KubeObject) => object): UserAction => {
  return async (ctx) => {
    const found = ctx.find(type, name);
    if (found !== undefined) await ctx.userClient.mergePatch(type, { namespace: 'cloud', name }, patchOf(found));
  };
};

const bringUp = (ctx: ScenarioContext) => applyAndWait(ctx, resources);

const foreignWriters: SimulationWorkload = {
  name: 'keystone upgrade among foreign writers',
  kinds,
  mayDiffer: { inRandomRuns: revertCounterDiffIds(...editedObjects.map(([type, name]) => `${type.kind}/${name}`)) },
  ignoreGenerations: true,
  userActions: [
    ...editedObjects.flatMap(([type, name]) => markerRemovals.map((removal) => patchAction(type, name, removal))),
    patchAction(Builtin.Deployment, 'keystone-api', () => ({ spec: { replicas: 4 } })),
    patchAction(Builtin.Secret, 'keystone-config', () => ({ data: { 'keystone.conf': 'eA==' } })),
  ],
  setup: bringUp,
  run: async (ctx) => {
    await ctx.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1-newer' } });
    await ctx.advanceTime(90_000);
    await ctx.waitForReady(...resources);
  },
};

/** Returns the names and resourceVersions of the relevant objects as one string. */
function snapshotVersions(ctx: ScenarioContext): string {
  const types = [...kinds.map((kind) => ctx.typeOf(kind)), ...editedObjects.map(([type]) => type)];
  const found = [...new Set(types)].flatMap((type) => ctx.list(type));
  return found.map(({ kind, metadata: { name, resourceVersion } }) => `${kind}/${name} ${resourceVersion}`).join('\n');
}

const secondOperator: SimulationWorkload = {
  name: 'keystone and another operator',
  kinds,
  setup: bringUp,
  run: async (ctx) => {
    const before = snapshotVersions(ctx);
    const installation = ctx.operator.startSecondOperator();
    const isSame = (): boolean => snapshotVersions(ctx) === before;
    for (let second = 0; second < 60 && isSame(); second++) await ctx.advanceTime(1_000);
    const isUnchanged = isSame();
    ctx.check('the second operator changes no object', isUnchanged);
    // Stops the second operator if it changed an object, because the two operators would revert each other's changes
    // forever.
    if (!isUnchanged) installation.stop();
    await ctx.patch('Keystone', 'keystone', { spec: { replicas: 2 } });
    await ctx.waitForReady(...resources);
  },
};

export const foreignWriterWorkloads: readonly SimulationWorkload[] = [foreignWriters, secondOperator];
