/** The backup and the restore that the workbench starts. */

import { generateKeyPairSync } from 'node:crypto';
import type { KubeClient } from '../../kube/client.ts';
import { apiVersionOf, Builtin, refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { Annotation } from '../../machines/openstack/operator.ts';

/** The name of the Secret with the key pair, and of the PVC. */
const name = 'workbench-backups';

interface Target {
  readonly client: KubeClient;
  readonly type: ResourceType;
  readonly controlPlane: KubeObject;
  /** The current time, in milliseconds since the epoch. */
  readonly now: number;
}

function createOperation({ client, type, controlPlane: { metadata }, now }: Target, prefix: string, spec: object) {
  return client.create(type, {
    apiVersion: apiVersionOf(type),
    kind: type.kind,
    metadata: { namespace: metadata.namespace ?? '', name: `${prefix}-${now.toString(36)}` },
    spec: { controlPlaneRef: metadata.name, ...spec },
  });
}

/** Creates an OpenStackBackup. The first call also creates a key pair and a PVC. */
export async function startBackup(target: Target): Promise<KubeObject> {
  const { client, controlPlane } = target;
  const metadata = { namespace: controlPlane.metadata.namespace ?? '', name };
  const { items } = await client.list(Builtin.Secret, {
    namespace: metadata.namespace,
    fieldSelector: `metadata.name=${name}`,
  });
  if (items.length === 0) {
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const data = {
      'public.pem': btoa(publicKey),
      'private.pem': btoa(privateKey),
      authenticationKey: btoa('simulated'),
    };
    await client.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    await client.create(Builtin.PersistentVolumeClaim, {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata,
      spec,
    });
  }
  return createOperation(target, 'backup', { storage: { claimName: name }, publicKeySecretName: name });
}

/** Returns the newest verified backup that the workbench has created, if there is one. */
export function findNewestBackup(backups: readonly StoredResource<{ publicKeySecretName: string }>[]) {
  return backups
    .filter(({ spec, status }) => spec?.publicKeySecretName === name && status?.state === 'Succeeded')
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name, 'en'))
    .at(-1);
}

/** Creates and confirms an OpenStackRestore. */
export async function startRestore(target: Target, backup: KubeObject): Promise<KubeObject> {
  const restore = await createOperation(target, 'restore', {
    backupRef: backup.metadata.name,
    privateKeySecretName: name,
  });
  const annotations = { [Annotation.confirmRestore]: restore.metadata.uid };
  return target.client.mergePatch(target.type, refOf(restore), { metadata: { annotations } });
}
