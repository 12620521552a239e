import { Builtin, type ResourceType } from '../../src/kube/object.ts';
import { Annotation, Label } from '../../src/machines/engine/annotations.ts';
import { existence, revertCounters } from './may-differ.ts';
import { at, hasCondition } from './truth.ts';
import type { Meddling, Stage, Workload } from './workload.ts';

/** Users delete and edit managed objects at random times, starting during the first bring-up. */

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

const deleted: readonly (readonly [ResourceType, string])[] = [
  ...deployments.flatMap((name) => [[Builtin.Deployment, name] as const, [Builtin.Service, name] as const]),
  [Builtin.StatefulSet, 'mariadb'],
  [Builtin.Secret, 'keystone-config'],
];

function edit(type: ResourceType, name: string, patch: object): Meddling {
  return async (stage) => void (await stage.person.mergePatch(type, { namespace, name }, patch));
}

/** Deletes the Jobs whose success is in the checkpoint. The operator must not run them again. */
async function deleteRecordedJobs(stage: Stage): Promise<void> {
  const checkpoint = stage.find(Builtin.Secret, 'keystone-db-password')?.metadata.annotations?.[Annotation.record];
  for (const id of jobs) {
    const isRecorded = at(JSON.parse(checkpoint ?? '{}'), 'jobs', id) !== undefined;
    if (isRecorded && hasCondition(stage.find(Builtin.Job, `keystone-${id}`), 'Complete'))
      await stage.remove(Builtin.Job, `keystone-${id}`);
  }
}

async function deleteEveryStatus(stage: Stage): Promise<void> {
  for (const kind of kinds) {
    const type = stage.typeOf(kind);
    for (const resource of stage.list(type))
      await stage.person.replace(type, { ...resource, status: {} }, { subresource: 'status' });
  }
}

const meddling: readonly Meddling[] = [
  ...deleted.map(
    ([type, name]): Meddling =>
      (stage) =>
        stage.remove(type, name),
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
  (stage) => stage.patch('Keystone', 'keystone', { metadata: { finalizers: null } }),
];

function bringUpInOrder(order: readonly string[]): Workload {
  return {
    name: `bring-up with drift, in the order ${order.join(', ')}`,
    kinds,
    meddling,
    hasDrift: true,
    isRestless: true,
    mayDiffer: {
      inRandomRuns: [
        // The operator recreates the objects that the user deleted.
        ...deleted.map(([type, name]) => `created ${type.kind}/${namespace}/${name}`),
        // It does not recreate finished Jobs.
        ...jobs.flatMap((id) => [...existence(`Job/keystone-${id}`), `deleted a Pod of Job/keystone-${id}`]),
        ...revertCounters(
          ...deployments.flatMap((name) => [`Deployment/${name}`, `Service/${name}`]),
          'Secret/mariadb-config',
        ),
      ],
    },
    story: async (stage) => {
      for (const kind of order) await stage.apply(kind, kind.toLowerCase());
      // The last edit happens within 80 seconds.
      await stage.pass(90_000);
      await stage.ready(...kinds.map((kind) => `${kind}/${kind.toLowerCase()}`));
    },
  };
}

export const driftWorkloads: readonly Workload[] = kinds.flatMap((first) => {
  const rest = kinds.filter((kind) => kind !== first);
  return [bringUpInOrder([first, ...rest]), bringUpInOrder([first, ...rest.toReversed()])];
});
