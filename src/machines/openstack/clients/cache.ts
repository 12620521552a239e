/** The connection from an OpenStack service to the Memcached that is its `cache` dependency (ADR 16). */

import * as z from 'zod';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import type { ContainerMount } from '../../resources/pods/pod-spec.ts';
import { getCachedSecret } from '../tls/candidate-certificate.ts';
import { CertificateSecretID } from '../tls/certificate-secrets.ts';
import { specFields } from '../config/availability.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { tokenValidationTimeouts } from './timeouts.ts';
import { usesIPv6 } from '../../resources/network/ip-family.ts';
import { withReport } from '../../resources/refinement.ts';
import { libraryPatches } from '../patches/library-patches.ts';
import { encodeModules, siteModuleEnv } from '../patches/load.ts';

type Scope = RenderContext<unknown>;

/** The servers of a Memcached. Each one shares a certificate with its clients. */
export const cacheServers = {
  services: { port: 11212, certificate: CertificateSecretID.server },
  keystone: { port: 11213, certificate: CertificateSecretID.keystoneCache },
} as const;

const serverFor = ({ kind }: Scope) => cacheServers[kind === 'Keystone' ? 'keystone' : 'services'];

/** `memcache_tls.py` reads from this directory. */
const certificateDirectory = '/etc/memcached-client';

function certificateRef(scope: Scope, key: string): SecretValueRef {
  const { kind, name } = scope.dependency('cache');
  const secret = managedResourceName({ name }, serverFor(scope).certificate);
  return { secret, key, owner: `${kind}/${name}`, encoding: 'pem' };
}

/**
 * Returns true once the client certificate exists, and also after its Secret is lost. Until then, the configuration
 * omits the certificate, so that a service can prepare its database without a Memcached.
 */
const hasCacheCertificate = cachedPerContext((scope: Scope): boolean => {
  const { object } = scope.dependency('cache');
  if (getCachedSecret(scope, managedResourceName(scope, 'config'))?.digests['memcached-tls.crt'] !== undefined)
    return true;
  return object !== undefined && secretDigest(scope, certificateRef(scope, 'tls.crt')) !== undefined;
});

/** Returns the DNS name of each server of a Memcached. The first one has the name of the resource, even if stopped. */
export function memcachedHosts(name: string, namespace: string, replicas: number): string[] {
  return Array.from(
    { length: Math.max(replicas, 1) },
    (_, index) => `${managedResourceName({ name }, memcachedSuffix(index))}.${namespace}.svc`,
  );
}

/** Returns the name suffix of the Deployment and the Service of one server. */
export const memcachedSuffix = (index: number): string => (index === 0 ? '' : `server-${index}`);

/** The last result of `countServers`, if it is more than 1. */
const serverCountEntry = defineEntry('cache-servers', 'resource', z.int());

/**
 * Returns the number of Memcached servers that the service uses. A service adds no server while its switch to high
 * availability is pending, because all services would then restart at the same time.
 */
function countServers(scope: Scope): number {
  const replicas = Number(specFields(scope.dependency('cache').object)['replicas'] ?? 1);
  const { spec }: StoredResource<{ availability: string }> = scope.cr;
  const isWaiting = spec?.availability === 'Single' && getControllerRef(scope.cr) !== undefined;
  return isWaiting ? Math.min(replicas, serverCountEntry.read(scope.checkpoint) ?? 1) : replicas;
}

/** Makes the `-config` Secret of a service save the number of its Memcached servers. */
export function recordCacheServers<Spec>(config: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(config, (scope) => {
    const count = countServers(scope);
    return { checkpointPatch: { entries: serverCountEntry.write(count > 1 ? count : undefined) } };
  });
}

/**
 * Returns the addresses of the Memcached servers that the service may use. All clients get the same order, because it
 * determines which server stores a key.
 */
export function memcachedAddresses(scope: Scope): [string, ...string[]] {
  const [first, ...others] = memcachedHosts(scope.dependency('cache').name, scope.namespace, countServers(scope));
  const { port } = serverFor(scope);
  // Without this prefix, python-memcached resolves only IPv4 addresses, and treats the failure as a cache miss.
  const toAddress = (host = '') => (usesIPv6(scope) ? `inet6:[${host}]:${port}` : `${host}:${port}`);
  return [toAddress(first), ...others.map((host) => toAddress(host))];
}

/**
 * Returns the `[cache]` section, which points to the first server of the resource's `cache` dependency. A service
 * invalidates these entries by writing. With a second server, a client that fails over would read entries that were
 * invalidated on the other one, such as a revoked token (ADR 16).
 */
export function cacheConfigSection<Spec>(scope: RenderContext<Spec>): IniSections[string] {
  return {
    enabled: true,
    backend: 'oslo_cache.memcache_pool',
    memcache_servers: memcachedAddresses(scope)[0],
    ...tokenValidationTimeouts(scope).cache,
  };
}

/** Returns the client certificate, as files for the `-config` Secret. */
export function cacheClientFiles(scope: Scope): FileTemplates {
  if (!hasCacheCertificate(scope)) return {};
  const pemFiles = ['ca.crt', 'tls.crt', 'tls.key'].map((key) => [`memcached-${key}`, [certificateRef(scope, key)]]);
  return Object.fromEntries(pemFiles);
}

const env = { ...siteModuleEnv, CACHE_CLIENT_PATCHES: encodeModules([libraryPatches['memcached-tls']]) };

/** Returns the mounts of `cacheClientFiles`, and the patch that uses them. A container without them gets only cache misses. */
export function cacheClientMounts(scope: Scope): ContainerMount[] {
  const secret = managedResourceName(scope, 'config');
  return Object.keys(cacheClientFiles(scope)).map((file) => ({
    path: `${certificateDirectory}/${file}`,
    secret,
    file,
    env,
  }));
}

/** Returns the mounts without those of `cacheClientMounts`. */
export function omitCacheClientMounts(mounts: readonly ContainerMount[]): ContainerMount[] {
  return mounts.filter(({ path }) => !path.startsWith(`${certificateDirectory}/`));
}
