/** The container that runs `archive.py`, and the lists of releases in its output. */

import type { StoredResource } from '../../engine/status/stored-status.ts';
import type { ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import { mysqlUid } from '../database/database.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import type { BackupStorage } from './spec.ts';
import { httpProxyEnv, type HttpProxy } from '../../resources/network/http-proxy.ts';
import { sharedCABundle } from '../clients/site-cas.ts';
import { pythonProgram } from '../../engine/asset.ts';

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
      OUTPUT: '/dev/termination-log',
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

/** Parses `keystone=2026.1,nova=2026.1` into a map from the ID of each service to the release of its schema. */
export function parseReleases(text: string): Readonly<Record<string, string>> {
  return Object.fromEntries(text.split(',').flatMap((entry) => (entry === '' ? [] : [entry.split('=')])));
}

/** Returns the different releases in a map from `parseReleases`, oldest first. */
export const listReleases = (releases: Readonly<Record<string, string>>): string[] =>
  [...new Set(Object.values(releases))].toSorted();

/** Returns true until a restore has failed or has imported its backup. No client may delete that backup before. */
export function isReadingBackup({ status }: StoredResource): boolean {
  const isImported = status?.conditions?.some((each) => each.type === 'Imported' && each.status === 'True');
  return status?.state !== 'Failed' && !isImported;
}
