import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { ownNamespace } from './fleet.ts';
import { at } from './truth.ts';
import type { Stage, Workload } from './workload.ts';

/**
 * A cloud from a backup: everything of it is gone, and made again from copies without uids, owners, versions, statuses
 * and finished Jobs; then the operator starts. All is taken back as it is; only of the volume a person has to say that
 * it holds the data.
 */

/** In the order in which backup tools make them. */
const restored: readonly ResourceType[] = [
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
const keySecret = 'openstack-operator-digest-key';
const excluded = 'velero.io/exclude-from-backup';

function copyOf({ metadata, ...rest }: KubeObject): KubeObject {
  const { name, namespace, labels, annotations } = metadata;
  const copy = structuredClone(rest) as Record<string, unknown>;
  delete copy['status'];
  const spec = copy['spec'] as Record<string, unknown> | undefined;
  // These are given anew.
  for (const field of ['volumeName', 'clusterIP', 'clusterIPs']) if (spec?.[field] !== 'None') delete spec?.[field];
  return {
    ...copy,
    metadata: { name, ...(namespace && { namespace }), ...(labels && { labels }), ...(annotations && { annotations }) },
  } as KubeObject;
}

interface Backup {
  readonly children: readonly (readonly [ResourceType, KubeObject])[];
  readonly resources: readonly (readonly [ResourceType, KubeObject])[];
}

function backedUp(stage: Stage, isWanted: (object: KubeObject) => boolean): Backup {
  const copies = (type: ResourceType): readonly (readonly [ResourceType, KubeObject])[] =>
    stage
      .list(type)
      .filter(isWanted)
      .map((one) => [type, copyOf(one)] as const);
  return {
    // Every namespace has this one of its own.
    children: restored.flatMap(copies).filter(([, { metadata }]) => metadata.name !== 'kube-root-ca.crt'),
    resources: kinds.flatMap((kind) => copies(stage.typeOf(kind))),
  };
}

/** The namespace with everything in it, as a cluster is lost: nobody cleans up. */
async function lost(stage: Stage): Promise<void> {
  for (const kind of kinds) {
    for (const { metadata } of stage.list(stage.typeOf(kind)))
      await stage.person.mergePatch(stage.typeOf(kind), metadata, { metadata: { finalizers: null } });
  }
  await stage.remove(Builtin.Namespace, 'cloud');
  await stage.until('the namespace is gone', () => stage.find(Builtin.Namespace, 'cloud') === undefined);
}

async function made(stage: Stage, objects: Backup['children']): Promise<void> {
  for (const [type, object] of objects) await stage.person.create(type, object);
}

/** Secrets that no configuration is made from, by name, with what is in them. */
function generated(stage: Stage): string {
  const found = stage.list(Builtin.Secret).filter(({ metadata }) => /-(password|keys)$/.test(metadata.name));
  return JSON.stringify(found.map((one) => [one.metadata.name, one['data']]).sort());
}

const reasonOf = (stage: Stage, resource: string): unknown => {
  const [kind = '', name = ''] = resource.split('/');
  const conditions = at(stage.find(stage.typeOf(kind), name), 'status', 'conditions') ?? [];
  return (conditions as { type: string; status: string; reason: string }[]).find(
    ({ type, status }) => type === 'Stalled' && status === 'True',
  )?.reason;
};

/** Hands all objects over that stand in the way of a resource, and has it ask for them. */
async function adopt(stage: Stage, resource: string): Promise<void> {
  const [kind = '', name = ''] = resource.split('/');
  const isIts = ({ metadata: { labels } }: KubeObject): boolean =>
    labels?.['app.kubernetes.io/name'] === kind.toLowerCase() && labels['app.kubernetes.io/instance'] === name;
  const asked: string[] = [];
  for (const type of restored) {
    for (const { metadata } of stage.list(type).filter(isIts)) {
      const annotations = { 'openstack.k8s.io/allow-adoption-by': resource };
      await stage.person.mergePatch(type, metadata, { metadata: { annotations } });
      asked.push(`${type.kind}/${metadata.name}=${metadata.uid}`);
    }
  }
  const annotations = { 'openstack.k8s.io/adopt': asked.join(',') };
  await stage.patch(kind, name, { metadata: { annotations } });
}

interface Way {
  readonly name: string;
  readonly isWanted: (object: KubeObject) => boolean;
  readonly isKeyLost?: boolean;
}

function restore({ name, isWanted, isKeyLost = false }: Way): Workload {
  return {
    name: `keystone restored ${name}`,
    kinds,
    // The copies ask again for what they have: how often something is applied is not compared.
    isRestless: true,
    before: async (stage) => {
      for (const resource of resources) {
        const [kind = '', instance = ''] = resource.split('/');
        await stage.apply(kind, instance);
      }
      await stage.ready(...resources);
      await stage.pass(5_000);
    },
    story: async (stage) => {
      const secrets = generated(stage);
      const backup = backedUp(stage, isWanted);
      stage.operator.halt();
      await stage.pass(60_000);
      await lost(stage);
      await stage.person.create(Builtin.Namespace, {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: 'cloud' },
      });
      await made(stage, backup.children);
      await made(stage, backup.resources);
      await stage.pass(60_000);
      if (isKeyLost) await stage.person.delete(Builtin.Secret, { namespace: ownNamespace, name: keySecret });
      stage.operator.resume();
      if (isKeyLost) {
        for (const resource of resources) {
          await stage.until(`${resource} says NameConflict`, () => reasonOf(stage, resource) === 'NameConflict');
          await adopt(stage, resource);
        }
      }
      await stage.until('MariaDB says DataReplaced', () => reasonOf(stage, 'MariaDB/mariadb') === 'DataReplaced');
      const uid = stage.find(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.uid;
      const annotations = { 'openstack.k8s.io/accept-data': `${uid}=restored` };
      await stage.patch('MariaDB', 'mariadb', { metadata: { annotations } });
      await stage.ready(...resources);
      stage.check('all passwords and keys are as they were', generated(stage) === secrets);
      stage.check(
        'the schema was seen to, for a copy may be older',
        stage.find(Builtin.Job, 'keystone-db-sync') !== undefined,
      );
    },
  };
}

export const restores: readonly Workload[] = [
  restore({ name: 'with all that ran', isWanted: () => true }),
  // What bears the label can be made again, and backup tools leave it out.
  restore({ name: 'with what is not made again', isWanted: ({ metadata }) => metadata.labels?.[excluded] !== 'true' }),
  restore({ name: 'without the key of the operator', isWanted: () => true, isKeyLost: true }),
];
