import { onTestFinished } from 'vitest';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type ObjectRef, type ResourceType } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';
import { encryptKeyFile } from '../../src/tools/sandbox/nodes/backup-behavior.ts';
import { type PodBehavior, passWith } from '../../src/tools/sandbox/nodes/behavior.ts';
import { generateBackupKeyPair } from './backup-keys.ts';
import { createReadyCluster, namespace } from './test-cluster.ts';

const keyPair = generateBackupKeyPair();
const common = { controlPlaneRef: 'c', storage: { claimName: 'backups' } };
export const backupSpec = { ...common, publicKeySecretName: 'keys' };
export const restoreSpec = { ...common, backupID: 'b-1', privateKeySecretName: 'keys' };
const cloudSpec = { release: '2025.2', ovnNetwork: {}, nova: { virtType: 'fake' }, barbican: {} };
const nodes = ['a', 'b', 'c'].map((name) => ({ name }));

/** Creates the Secret with the key pair, and the PVC for backups. */
export async function createBackupObjects(admin: KubeClient): Promise<void> {
  const data = Object.fromEntries(Object.entries(keyPair).map(([key, pem]) => [key, btoa(pem)]));
  await admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'keys' }, data });
  await admin.create(Builtin.PersistentVolumeClaim, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace, name: 'backups' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
}

/** Sets the annotation that lets the restore `name` start. */
export async function confirmRestore(admin: KubeClient, type: ResourceType, ref: ObjectRef): Promise<void> {
  const { uid } = (await admin.get(type, ref)).metadata;
  await admin.mergePatch(type, ref, { metadata: { annotations: { [Annotation.confirmRestore]: uid } } });
}

/** Starts an operator on a Ready control plane named `c`, with the key Secret and the PVC for backups. */
export async function startCloud(spec: object = {}) {
  const cluster = await createReadyCluster([['OpenStackControlPlane', 'c', { ...cloudSpec, ...spec }]], {
    delays: 'realistic',
    nodes,
  });
  const { admin, world, cr, typeOf } = cluster;
  let operator = await cluster.start();
  onTestFinished(cluster.stop);
  await createBackupObjects(admin);
  const controlPlane = () => cr('OpenStackControlPlane', 'c');
  return {
    ...cluster,
    controlPlane,
    /** Creates and confirms a restore. `spec` is merged into `restoreSpec`, unless it has `backupRef`. */
    restore: async (name: string, spec: object = {}) => {
      const { storage: _, backupID: __, ...withoutSource } = restoreSpec;
      await cluster.apply('OpenStackRestore', name, {
        ...('backupRef' in spec ? withoutSource : restoreSpec),
        ...spec,
      });
      await confirmRestore(admin, typeOf('OpenStackRestore'), { namespace, name });
    },
    names: (type: string) => world.api.store.list(typeOf(type)).map(({ metadata }) => metadata.name),
    job: (name: string) => cluster.get(Builtin.Job, name),
    override: (component: string, behavior: PodBehavior) =>
      world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === component, behavior),
    until: cluster.waitFor,
    restartOperator: async (whileStopped: () => Promise<unknown>) => {
      operator.kill();
      await whileStopped();
      operator = await cluster.start();
    },
  };
}

export type Cloud = Awaited<ReturnType<typeof startCloud>>;

export const services = ['keystone', 'glance', 'placement', 'neutron', 'nova', 'barbican'];
/** The contents of the key Secrets in the backup that `checkOutput` describes. */
export const keys = {
  'keystone-credential-keys': { 0: `${'a'.repeat(43)}=`, 7: `${'b'.repeat(43)}=` },
  'barbican-kek': { kek: `${'k'.repeat(43)}=` },
};
/** Returns the behavior of a `check` Pod that finds a backup of these services. */
export const checkOutput = (release = '2025.2', names = services, writer = 'other', fields: object = {}) => {
  const file = encryptKeyFile(keys, keyPair['public.pem']);
  const releases = Object.fromEntries(names.map((name) => [name, release]));
  return passWith({ id: 'b-1', releases, keys: file, createdAt: '2025-12-31T02:00:00.000Z', writer, ...fields });
};
/** Like `checkOutput`, with additional fields of the result. */
export const checkOutputWith = (fields: object) => checkOutput(undefined, undefined, undefined, fields);
export const readKeys = ({ get }: Cloud) =>
  Object.fromEntries(
    Object.keys(keys).map((name) => {
      const entries = Object.entries(get(Builtin.Secret, `c-${name}`)?.data ?? {});
      return [name, Object.fromEntries(entries.map(([key, value]) => [key, atob(value)]))];
    }),
  );

/** Returns the request that a Job passes to `archive.py`. */
export function readRequest({ get }: Pick<Cloud, 'get'>, job: string): Record<string, unknown> {
  const { containers = [], initContainers = [] } = get(Builtin.Job, job)?.spec?.template.spec ?? {};
  const variables = [...containers, ...initContainers].flatMap(({ env }) => env ?? []);
  return JSON.parse(variables.find(({ name }) => name === 'BACKUP')?.value ?? '');
}
