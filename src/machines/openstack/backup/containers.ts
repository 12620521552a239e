/** The Secrets and containers of the backup and restore Jobs. */

import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { archiveCommand, baseContainer, workDirectory } from '../../openstack/backup/archive.ts';
import { backupImages } from '../../openstack/backup/images.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerMount, ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { userSecret } from '../../resources/data/secret.ts';
import type { WorkSpace } from './storage-size.ts';
import { componentName, getControlPlane, getMariaDB, getStorage, isKeysOnly } from './cloud.ts';
import type { CommonSpec } from '../../openstack/backup/spec.ts';
import { serviceAddress } from '../clients/server-addresses.ts';
import { httpProxyCredentials, httpProxyOf } from '../../resources/network/http-proxy.ts';
import { durationToSeconds } from '../../../kube/time.ts';

type Scope = RenderContext<CommonSpec>;

const getHttpProxy = (scope: Scope) => httpProxyOf(getControlPlane(scope));

/** Declares the user's Secrets with the credentials for S3, and for the control plane's HTTP proxy. */
export function s3Credentials<Spec extends CommonSpec>(): ManagedResource<Spec>[] {
  const keys = Object.entries({ 's3-key-id': 'accessKeyID', 's3-secret': 'secretAccessKey' } as const).map(
    ([id, key]) =>
      userSecret<Spec>({
        id,
        name: (_, scope) => getStorage(scope).s3?.secretName,
        key,
        field: 'storage.s3.secretName',
        hasOptionalCA: key === 'accessKeyID',
      }),
  );
  return [...keys, ...httpProxyCredentials<Spec>((scope) => getStorage(scope).s3 && getHttpProxy(scope))];
}

/** Declares the user-provided Secret with the keys that encrypt and authenticate the backups. */
export function backupKeys<Spec extends { readonly publicKeySecretName: string }>(): ManagedResource<Spec>[] {
  const field = 'publicKeySecretName';
  return Object.entries({ 'public-key': 'public.pem', 'hmac-key': 'authenticationKey' } as const).map(([id, key]) =>
    userSecret<Spec>({ id, name: (spec) => spec[field], key, field }),
  );
}

/**
 * Declares a Job whose deadline is `spec.timeout` instead of the operator's default. Its ten attempts take at
 * least 40 minutes. Kubernetes deletes the finished Job after a week, and the checkpoint keeps its result.
 */
export function jobWithTimeout<Spec extends CommonSpec>(
  options: Parameters<typeof jobResource<Spec>>[0],
): ManagedResource<Spec> {
  const deadlineSeconds = ({ timeout }: Spec) => durationToSeconds(timeout);
  return jobResource({ ...options, deadlineSeconds, maxAttempts: 10, ttlSecondsAfterFinished: 7 * 24 * 3600 });
}

function imagesOf(scope: Scope) {
  const glance = scope.getCustomResource('Glance', componentName(scope, 'glance'));
  return backupImages(scope.settings, getMariaDB(scope), glance);
}

/** Returns a container that runs one command of `archive.py`. */
export function archiveContainer(
  scope: Scope,
  command: 'upload' | 'verify' | 'prune' | 'check' | 'download',
  backup: object,
  keySecretName?: string,
  space?: WorkSpace,
): ContainerOptions {
  const request = {
    controlPlane: scope.cr.spec.controlPlaneRef,
    ...(isKeysOnly(scope) && { keysOnly: true }),
    ...backup,
  };
  return {
    ...baseContainer(getMariaDB(scope), scope.cr.spec),
    ...archiveCommand(command, request, getStorage(scope), {
      keySecretName,
      sizeLimit: space?.sizeLimit,
      proxy: getHttpProxy(scope),
      keystone: scope.getCustomResource('Keystone', componentName(scope, 'keystone')),
    }),
    image: imagesOf(scope).archive,
    ...(space && { requests: space.requests }),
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
  { sizeLimit, requests }: WorkSpace,
  {
    env = {},
    mounts = [],
  }: { readonly env?: Record<string, string>; readonly mounts?: readonly ContainerMount[] } = {},
): ContainerOptions {
  const secret = componentName(scope, 'mariadb', 'config');
  return {
    ...baseContainer(getMariaDB(scope), scope.cr.spec),
    name,
    image: imagesOf(scope).database,
    requests,
    command: ['bash', '-c', script, name, '--defaults-file=/etc/database/admin.cnf', '--ssl-ca=/etc/database/ca.crt'],
    servers: [serviceAddress(scope, componentName(scope, 'mariadb'), 3306)],
    env: { WORK: workDirectory, ...env },
    mounts: [
      { path: workDirectory, empty: true, sizeLimit },
      ...['admin.cnf', 'ca.crt'].map((file) => ({ path: `/etc/database/${file}`, secret, file })),
      ...mounts,
    ],
  };
}
