import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { operatorNamespace } from './operator-replicas.ts';
import { getPath } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';

/**
 * Test scenarios that delete a namespace and restore it from a backup before the operator starts. The backup has no
 * UIDs, owner references, resourceVersions, statuses or finished Jobs. The operator must re-adopt all objects
 * unchanged. An administrator only has to confirm that the new volume contains the restored data.
 */

/** The resource types in the backup, in the order in which backup tools restore them. */
const restoredTypes: readonly ResourceType[] = [
  Builtin.Secret,
  Builtin.ConfigMap,
  Builtin.PersistentVolumeClaim,
  Builtin.Service,
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
];

const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const resources = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];
const digestKeySecretName = 'openstack-operator-digest-key';
const excludeFromBackupLabel = 'velero.io/exclude-from-backup';

function toBackupObject({ metadata, ...rest }: KubeObject): KubeObject {
  const { name, namespace, labels, annotations } = metadata;
  const copy = structuredClone(rest) as Record<string, unknown>;
  delete copy['status'];
  const spec = copy['spec'] as Record<string, unknown> | undefined;
  // Omits the volume name and the cluster IPs from the backup, because the cluster assigns new ones on restore.
  for (const field of ['volumeName', 'clusterIP', 'clusterIPs']) if (spec?.[field] !== 'None') delete spec?.[field];
  return {
    ...copy,
    metadata: { name, ...(namespace && { namespace }), ...(labels && { labels }), ...(annotations && { annotations }) },
  } as KubeObject;
}

interface Backup {
  readonly managedObjects: readonly (readonly [ResourceType, KubeObject])[];
  readonly resources: readonly (readonly [ResourceType, KubeObject])[];
}

function takeBackup(ctx: ScenarioContext, isIncluded: (object: KubeObject) => boolean): Backup {
  const backUpType = (type: ResourceType): readonly (readonly [ResourceType, KubeObject])[] =>
    ctx
      .list(type)
      .filter(isIncluded)
      .map((object) => [type, toBackupObject(object)] as const);
  return {
    // Backs up all objects except the ConfigMap `kube-root-ca.crt`, which Kubernetes creates in every namespace.
    managedObjects: restoredTypes
      .flatMap(backUpType)
      .filter(([, { metadata }]) => metadata.name !== 'kube-root-ca.crt'),
    resources: kinds.flatMap((kind) => backUpType(ctx.typeOf(kind))),
  };
}

/** Deletes the namespace without running finalizers, which simulates the loss of the cluster. */
async function destroyNamespace(ctx: ScenarioContext): Promise<void> {
  for (const kind of kinds) {
    for (const { metadata } of ctx.list(ctx.typeOf(kind)))
      await ctx.userClient.mergePatch(ctx.typeOf(kind), metadata, { metadata: { finalizers: null } });
  }
  await ctx.remove(Builtin.Namespace, 'cloud');
  await ctx.waitFor('the namespace is deleted', () => ctx.find(Builtin.Namespace, 'cloud') === undefined);
}

async function createAll(ctx: ScenarioContext, objects: Backup['managedObjects']): Promise<void> {
  for (const [type, object] of objects) await ctx.userClient.create(type, object);
}

/** Returns the names and data of the generated password and key Secrets as one string. */
function snapshotGeneratedSecrets(ctx: ScenarioContext): string {
  const found = ctx.list(Builtin.Secret).filter(({ metadata }) => /-(password|keys)$/.test(metadata.name));
  return JSON.stringify(found.map((object) => [object.metadata.name, object['data']]).sort());
}

const stalledReasonOf = (ctx: ScenarioContext, resource: string): unknown => {
  const [kind = '', name = ''] = resource.split('/');
  const conditions = getPath(ctx.find(ctx.typeOf(kind), name), 'status', 'conditions') ?? [];
  return (conditions as { type: string; status: string; reason: string }[]).find(
    ({ type, status }) => type === 'Stalled' && status === 'True',
  )?.reason;
};

/**
 * Requests that the custom resource `resource` (`Kind/name`) adopt every object with matching labels. Marks each object
 * as adoptable and adds it to the resource's `adopt` annotation.
 */
async function adopt(ctx: ScenarioContext, resource: string): Promise<void> {
  const [kind = '', name = ''] = resource.split('/');
  const belongsToResource = ({ metadata: { labels } }: KubeObject): boolean =>
    labels?.['app.kubernetes.io/name'] === kind.toLowerCase() && labels['app.kubernetes.io/instance'] === name;
  const adoptions: string[] = [];
  for (const type of restoredTypes) {
    for (const { metadata } of ctx.list(type).filter(belongsToResource)) {
      const annotations = { 'openstack.k8s.io/allow-adoption-by': resource };
      await ctx.userClient.mergePatch(type, metadata, { metadata: { annotations } });
      adoptions.push(`${type.kind}/${metadata.name}=${metadata.uid}`);
    }
  }
  const annotations = { 'openstack.k8s.io/adopt': adoptions.join(',') };
  await ctx.patch(kind, name, { metadata: { annotations } });
}

interface RestoreVariant {
  readonly name: string;
  readonly isIncluded: (object: KubeObject) => boolean;
  readonly isKeyLost?: boolean;
}

function restoreWorkload({ name, isIncluded, isKeyLost = false }: RestoreVariant): SimulationWorkload {
  return {
    name: `keystone restored ${name}`,
    kinds,
    // Generations are not compared between runs, because the operator reapplies the restored objects a varying number
    // of times.
    ignoreGenerations: true,
    setup: async (ctx) => {
      for (const resource of resources) {
        const [kind = '', instance = ''] = resource.split('/');
        await ctx.apply(kind, instance);
      }
      await ctx.waitForReady(...resources);
      await ctx.advanceTime(5_000);
    },
    run: async (ctx) => {
      const secrets = snapshotGeneratedSecrets(ctx);
      const backup = takeBackup(ctx, isIncluded);
      ctx.operator.stop();
      await ctx.advanceTime(60_000);
      await destroyNamespace(ctx);
      await ctx.userClient.create(Builtin.Namespace, {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: 'cloud' },
      });
      await createAll(ctx, backup.managedObjects);
      await createAll(ctx, backup.resources);
      await ctx.advanceTime(60_000);
      if (isKeyLost)
        await ctx.userClient.delete(Builtin.Secret, { namespace: operatorNamespace, name: digestKeySecretName });
      ctx.operator.start();
      if (isKeyLost) {
        for (const resource of resources) {
          await ctx.waitFor(
            `${resource} reports NameConflict`,
            () => stalledReasonOf(ctx, resource) === 'NameConflict',
          );
          await adopt(ctx, resource);
        }
      }
      await ctx.waitFor(
        'MariaDB reports DataReplaced',
        () => stalledReasonOf(ctx, 'MariaDB/mariadb') === 'DataReplaced',
      );
      const uid = ctx.find(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.uid;
      const annotations = { 'openstack.k8s.io/accept-data': `${uid}=restored` };
      await ctx.patch('MariaDB', 'mariadb', { metadata: { annotations } });
      await ctx.waitForReady(...resources);
      ctx.check('all passwords and keys are unchanged', snapshotGeneratedSecrets(ctx) === secrets);
      ctx.check(
        'db-sync ran, because the backup can have an older schema',
        ctx.find(Builtin.Job, 'keystone-db-sync') !== undefined,
      );
    },
  };
}

export const backupRestoreWorkloads: readonly SimulationWorkload[] = [
  restoreWorkload({ name: 'with all objects', isIncluded: () => true }),
  // Restores a partial backup. Like real backup tools, the test skips objects with the exclude-from-backup label. The
  // operator must recreate them.
  restoreWorkload({
    name: 'without excluded objects',
    isIncluded: ({ metadata }) => metadata.labels?.[excludeFromBackupLabel] !== 'true',
  }),
  restoreWorkload({ name: 'without the digest key', isIncluded: () => true, isKeyLost: true }),
];
