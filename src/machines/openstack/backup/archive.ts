/** The container that runs `archive.py`, and the lists of releases in its output. */

import * as z from 'zod';
import { pythonProgram } from '../../engine/asset.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import type { ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import { mysqlUid } from '../database/database.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import type { BackupStorage } from './spec.ts';
import { httpProxyEnv, type HttpProxy } from '../../resources/network/http-proxy.ts';
import { sharedCABundle } from '../clients/site-cas.ts';
import { defineResult } from '../../resources/pods/result.ts';

export const archiveScript = pythonProgram(import.meta.url, 'scripts/archive.py');

export const workDirectory = '/tmp';
const secretsDirectory = '/etc/backup';
const volumeDirectory = '/backups';

/**
 * Returns the options that all backup and restore containers share. Their Pods use the node selector, tolerations, Pod
 * labels and Pod annotations of the MariaDB resource.
 */
export function baseContainer(mariadb: StoredResource<PodScheduling> | undefined, { resources }: PodScheduling) {
  const { nodeSelector, tolerations, podLabels, podAnnotations } = mariadb?.spec ?? {};
  return { user: mysqlUid, scheduling: { nodeSelector, tolerations, podLabels, podAnnotations, resources } };
}

interface ArchiveOptions {
  readonly keySecretName?: string | undefined;
  /** The size limit of the work directory. Only `upload` and `download` store a dump in it. */
  readonly sizeLimit?: string | undefined;
  readonly proxy: HttpProxy | undefined;
  /** The control plane's Keystone, which has a copy of the CA bundle. */
  readonly keystone: StoredResource | undefined;
}

/** Returns the name, command, environment and mounts of a container that runs `archive.py`. */
export function archiveCommand(
  command: string,
  backup: { readonly controlPlane: string },
  storage: BackupStorage,
  { keySecretName, proxy, keystone, sizeLimit }: ArchiveOptions,
): Omit<ContainerOptions, 'image' | 'user'> {
  const s3Proxy = storage.s3 && proxy;
  return {
    name: command,
    command: [kollaVenvBinary('python3'), archiveScript, command],
    env: {
      BACKUP: JSON.stringify(backup),
      STORAGE: JSON.stringify(storage.s3 ?? { path: volumeDirectory }),
      SECRETS: secretsDirectory,
      WORK: workDirectory,
      ...(s3Proxy && httpProxyEnv(s3Proxy)),
    },
    caBundle: storage.s3 && sharedCABundle(keystone),
    mounts: [
      { path: workDirectory, empty: true, sizeLimit },
      storage.s3 === undefined
        ? { path: volumeDirectory, claim: storage.claimName ?? '' }
        : { path: `${secretsDirectory}/s3`, secret: storage.s3.secretName },
      ...(keySecretName === undefined ? [] : [{ path: `${secretsDirectory}/encryption`, secret: keySecretName }]),
      ...(s3Proxy?.secretName === undefined ? [] : [{ path: `${secretsDirectory}/proxy`, secret: s3Proxy.secretName }]),
    ],
  };
}

const name = z.string().regex(/^[-a-z0-9.]{1,128}$/);
const contentFields = {
  /** Maps the ID of each service in the backup to the OpenStack release of its schema, as in `{ nova: '2026.1' }`. */
  releases: z.record(name, z.string().regex(/^\d{4}\.\d$/)),
  /** The Secrets whose keys cannot decrypt all of their data in the backup. */
  missingKeys: z.array(name).max(64).default([]),
};

export const verificationResult = defineResult({ sizeBytes: z.int(), ...contentFields });

/** The result of the command `check`, which describes the backup to restore. */
export const checkResult = defineResult({
  id: name,
  /** The contents of the services' key Secrets, such as Barbican's KEK, in base64. Only the private key decrypts them. */
  keys: z.string().regex(/^[A-Za-z0-9+/]{344,}={0,2}$/),
  /** A time shortly before the dump. */
  createdAt: z.string().regex(/^[-+:.\dTZ]{20,32}$/),
  /** The UID of the control plane that wrote the backup. */
  writer: name,
  /** The size of the compressed dump, or 0 if it is unknown. */
  dumpBytes: z.int().default(0),
  /** The space that the databases need on a volume, or 0 if it is unknown. */
  dataBytes: z.int().default(0),
  ...contentFields,
});

/** Returns the different releases of a backup, oldest first. */
export const listReleases = (releases: Readonly<Record<string, string>>): string[] =>
  [...new Set(Object.values(releases))].toSorted();

/** Returns true until a restore has failed or has imported its backup. No client may delete that backup before. */
export function isReadingBackup({ status }: StoredResource): boolean {
  const isImported = status?.conditions?.some((each) => each.type === 'Imported' && each.status === 'True');
  return status?.state !== 'Failed' && !isImported;
}
