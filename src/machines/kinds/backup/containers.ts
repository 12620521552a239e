/** The Secrets and containers of the backup and restore Jobs. */

import { asset } from '../../engine/asset.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { mysqlUid } from '../../openstack/database/database.ts';
import { kollaImage } from '../../openstack/pods/images.ts';
import { releaseForNewResources, specRelease } from '../../openstack/upgrade/releases.ts';
import { kollaVenvBinary } from '../../openstack/service/service-container.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerMount, ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import { userSecret } from '../../resources/data/secret.ts';
import { componentName, getMariaDB, getStorage } from './cloud.ts';
import type { BackupStorage, CommonSpec } from './spec.ts';
import { serviceAddress } from '../../openstack/pods/server-addresses.ts';

const archiveScript = asset(import.meta.url, 'scripts/archive.py');

type Scope = RenderContext<CommonSpec>;

const workDirectory = '/tmp';
const secretsDirectory = '/etc/backup';
const volumeDirectory = '/backups';

/** Declares the user's Secret with the S3 credentials. */
export function s3Credentials<Spec extends CommonSpec>(): ManagedResource<Spec>[] {
  return Object.entries({ 's3-key-id': 'accessKeyID', 's3-secret': 'secretAccessKey' } as const).map(([id, key]) =>
    userSecret<Spec>({
      id,
      name: (_, scope) => getStorage(scope).s3?.secretName,
      key,
      field: 'storage.s3.secretName',
    }),
  );
}

/** Declares the user-provided Secret with the RSA public key that encrypts the backups. */
export function publicKeySecret<Spec extends { readonly publicKeySecretName: string }>(): ManagedResource<Spec> {
  const field = 'publicKeySecretName';
  return userSecret<Spec>({ id: 'public-key', name: (spec) => spec[field], key: 'public.pem', field });
}

/**
 * Declares a Job whose deadline is `spec.timeoutMinutes` instead of the operator's default. Its ten attempts take at
 * least 40 minutes.
 */
export function jobWithTimeout<Spec extends CommonSpec>(
  options: Parameters<typeof jobResource<Spec>>[0],
): ManagedResource<Spec> {
  const job = jobResource({ ...options, maxAttempts: 10 });
  const observe = (scope: RenderContext<Spec>) =>
    job.observe({ ...scope, settings: { ...scope.settings, jobDeadlineSeconds: scope.cr.spec.timeoutMinutes * 60 } });
  return { ...job, observe };
}

/**
 * Returns the options that all backup and restore containers share. Their Pods use the node selector, tolerations, Pod
 * labels and Pod annotations of the MariaDB resource.
 */
export function baseContainer(mariadb: StoredResource<PodScheduling> | undefined, { resources }: PodScheduling) {
  const { nodeSelector, tolerations, podLabels, podAnnotations } = mariadb?.spec ?? {};
  return { user: mysqlUid, scheduling: { nodeSelector, tolerations, podLabels, podAnnotations, resources } };
}

function releaseOf(scope: Scope, kind: string): string | undefined {
  return specRelease(scope.getCustomResource(kind, componentName(scope, kind.toLowerCase())));
}

/**
 * Returns a container that runs one command of `archive.py`. It uses Kolla's Glance image, which includes the S3 client
 * boto3. It ignores a custom image in the Glance spec, because that image would get access to the data of all services.
 */
export function archiveContainer(
  scope: Scope,
  command: 'upload' | 'verify' | 'prune' | 'check' | 'download',
  backup: object,
  keySecretName?: string,
): ContainerOptions {
  const release = releaseOf(scope, 'Glance') ?? releaseOf(scope, 'MariaDB') ?? releaseForNewResources(scope);
  const request = { controlPlane: scope.cr.spec.controlPlaneRef, ...backup };
  return {
    ...baseContainer(getMariaDB(scope), scope.cr.spec),
    ...archiveCommand(command, request, getStorage(scope), keySecretName),
    image: kollaImage(scope, 'glance-api', release),
  };
}

/** Returns the name, command, environment and mounts of a container that runs `archive.py`. */
export function archiveCommand(
  command: string,
  backup: { readonly controlPlane: string },
  storage: BackupStorage,
  keySecretName?: string,
): Omit<ContainerOptions, 'image' | 'user'> {
  return {
    name: command,
    command: [kollaVenvBinary('python3'), '-c', archiveScript, command],
    env: {
      BACKUP: JSON.stringify(backup),
      STORAGE: JSON.stringify(storage.s3 ?? { path: volumeDirectory }),
      SECRETS: secretsDirectory,
      WORK: workDirectory,
      OUTPUT: '/dev/termination-log',
    },
    mounts: [
      { path: workDirectory, empty: true },
      storage.s3 === undefined
        ? { path: volumeDirectory, claim: storage.claimName ?? '' }
        : { path: `${secretsDirectory}/s3`, secret: storage.s3.secretName },
      ...(keySecretName === undefined ? [] : [{ path: `${secretsDirectory}/encryption`, secret: keySecretName }]),
    ],
  };
}

/**
 * Returns a container that runs a Bash script in the MariaDB image. The script's arguments are the client options that
 * log in to the database as root.
 */
export function databaseContainer(
  scope: Scope,
  name: string,
  script: string,
  {
    env = {},
    mounts = [],
  }: { readonly env?: Record<string, string>; readonly mounts?: readonly ContainerMount[] } = {},
): ContainerOptions {
  const release = releaseOf(scope, 'MariaDB') ?? releaseForNewResources(scope);
  const secret = componentName(scope, 'mariadb', 'config');
  return {
    ...baseContainer(getMariaDB(scope), scope.cr.spec),
    name,
    image: getMariaDB(scope)?.spec?.image ?? kollaImage(scope, 'mariadb-server', release),
    command: ['bash', '-c', script, name, '--defaults-file=/etc/database/admin.cnf', '--ssl-ca=/etc/database/ca.crt'],
    servers: [serviceAddress(scope, componentName(scope, 'mariadb'), 3306)],
    env: { WORK: workDirectory, ...env },
    mounts: [
      { path: workDirectory, empty: true },
      ...['admin.cnf', 'ca.crt'].map((file) => ({ path: `/etc/database/${file}`, secret, file })),
      ...mounts,
    ],
  };
}
