import { Builtin, type ResourceType } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { faultCatalog } from '../faults/catalog.ts';
import { existenceDiffIds, revertCounterDiffIds } from './may-differ.ts';
import { getPath, isConditionTrue } from './invariant-context.ts';
import type { UserAction, ScenarioContext, SimulationWorkload } from './workload.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

/**
 * Test scenarios in which users delete and edit the operator's objects at random times. The edits start during the
 * first deployment.
 */

const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const namespace = 'cloud';
const deployments = ['keystone-api', 'memcached'];
const jobs = ['db-create', 'db-sync', 'bootstrap'];
const generatedSecrets = [
  'mariadb-root-password',
  'keystone-db-password',
  'keystone-admin-password',
  'keystone-fernet-keys',
  'keystone-credential-keys',
];

const deletedObjects: readonly (readonly [ResourceType, string])[] = [
  ...deployments.flatMap((name) => [[Builtin.Deployment, name] as const, [Builtin.Service, name] as const]),
  [Builtin.StatefulSet, 'mariadb'],
  [Builtin.Secret, 'keystone-config'],
];

function edit(type: ResourceType, name: string, patch: object): UserAction {
  return async (ctx) => {
    await ctx.userClient.mergePatch(type, { namespace, name }, patch);
  };
}

async function deleteObject(ctx: ScenarioContext, type: ResourceType, name: string): Promise<void> {
  const object = ctx.find(type, name);
  if (object !== undefined) await faultCatalog['object-deleted'].inject(ctx.userClient, { type, object });
}

/** Deletes the Jobs that the operator has recorded as succeeded. The operator must not run them again. */
async function deleteRecordedJobs(ctx: ScenarioContext): Promise<void> {
  const checkpoint = ctx.find(Builtin.Secret, 'keystone-db-password')?.metadata.annotations?.[Annotation.record];
  for (const id of jobs) {
    const isRecorded = getPath(JSON.parse(checkpoint ?? '{}'), 'jobs', id) !== undefined;
    if (isRecorded && isConditionTrue(ctx.find(Builtin.Job, `keystone-${id}`), 'Complete'))
      await deleteObject(ctx, Builtin.Job, `keystone-${id}`);
  }
}

async function deleteEveryStatus(ctx: ScenarioContext): Promise<void> {
  for (const kind of kinds) {
    const type = ctx.typeOf(kind);
    for (const object of ctx.list(type)) await faultCatalog['status-lost'].inject(ctx.userClient, { type, object });
  }
}

const userActions: readonly UserAction[] = [
  ...deletedObjects.map(
    ([type, name]): UserAction =>
      (ctx) =>
        deleteObject(ctx, type, name),
  ),
  ...deployments.flatMap((name) => [
    edit(Builtin.Deployment, name, { spec: { replicas: 7 } }),
    edit(Builtin.Deployment, name, { metadata: { ownerReferences: [] } }),
    edit(Builtin.Service, name, { metadata: { labels: { [Label.managedBy]: null } } }),
  ]),
  edit(Builtin.Secret, 'mariadb-config', { data: { 'my.cnf': 'eA==' } }),
  ...generatedSecrets.map((name) => edit(Builtin.Secret, name, { metadata: { labels: null } })),
  deleteRecordedJobs,
  deleteEveryStatus,
  (ctx) => ctx.patch('Keystone', 'keystone', { metadata: { finalizers: null } }),
];

function bringUpInOrder(order: readonly string[]): SimulationWorkload {
  return {
    name: `bring-up with drift, in the order ${order.join(', ')}`,
    kinds,
    userActions,
    hasDrift: true,
    ignoreGenerations: true,
    mayDiffer: {
      inRandomRuns: [
        // Allows extra creations of the objects that the user deleted, because the operator recreates them.
        ...deletedObjects.map(([type, name]) => `created ${type.kind}/${namespace}/${name}`),
        // Allows the Jobs to be missing at the end. If a user deletes a finished Job, the operator does not recreate
        // it.
        ...jobs.flatMap((id) => [...existenceDiffIds(`Job/keystone-${id}`), `deleted a Pod of Job/keystone-${id}`]),
        ...revertCounterDiffIds(
          ...deployments.flatMap((name) => [`Deployment/${name}`, `Service/${name}`]),
          'Secret/mariadb-config',
        ),
      ],
    },
    run: async (ctx) => {
      for (const kind of order) await ctx.apply(kind, kind.toLowerCase());
      // Waits until all random user edits are done. The last one happens within 80 seconds.
      await ctx.advanceTime(90_000);
      await ctx.waitForReady(...kinds.map((kind) => `${kind}/${kind.toLowerCase()}`));
    },
  };
}

export const driftWorkloads: readonly SimulationWorkload[] = kinds.flatMap((first) => {
  const rest = kinds.filter((kind) => kind !== first);
  return [bringUpInOrder([first, ...rest]), bringUpInOrder([first, ...rest.toReversed()])];
});
