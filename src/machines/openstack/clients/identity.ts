import * as z from 'zod';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { generatedSecret, passwordGenerator } from '../../resources/data/secret.ts';
import { apiCAFileOption, catalogCacheKey } from '../tls/api-tls.ts';
import type { TlsSpec } from '../tls/tls-spec.ts';
import { dependencyApiRef, internalApiUrl, type ApiServiceRef } from './api.ts';
import { memcachedAddresses } from './cache.ts';
import { tokenValidationTimeouts } from './timeouts.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { credentialTimestamp } from './credential-timestamp.ts';

/** The catalog type of Keystone, which all other services authenticate with. */
export const identityCatalogType = 'identity';
export const keystoneApiPort = 5000;
/** The UID of the `keystone` user in the Kolla images. */
export const keystoneUid = 42425;

/** The ID of the Keystone database in which the service is registered. */
export const keystoneDataEntry = defineEntry('keystone-data', 'data', z.string());

/** Returns the cluster-internal URL of the given Keystone, such as `http://keystone-api.<ns>.svc:5000`. */
export function keystoneApiUrl(keystone: ApiServiceRef): string {
  return internalApiUrl(keystone, 'api', keystoneApiPort);
}

/** Returns the cluster-internal URL of the Keystone that is the resource's `identity` dependency. */
export function keystoneDependencyUrl<Spec>(scope: RenderContext<Spec>): string {
  return keystoneApiUrl(dependencyApiRef(scope, 'identity'));
}

export interface KeystoneSpec {
  readonly region?: string | undefined;
  readonly adminPasswordSecretName?: string | undefined;
  readonly publicEndpoint?: string | undefined;
}

function keystoneSpec<Spec>(scope: RenderContext<Spec>): KeystoneSpec {
  const { object }: ResolvedDependency<KeystoneSpec> = scope.dependency('identity');
  return object?.spec ?? {};
}

/** Returns the region of the resource's Keystone, or the default `RegionOne` if that Keystone does not exist. */
export function getKeystoneRegion<Spec>(scope: RenderContext<Spec>): string {
  return keystoneSpec(scope).region ?? 'RegionOne';
}

/** Returns the Secret name and key that hold the admin password for the resource's Keystone. */
export function dependencyAdminPasswordRef<Spec>(scope: RenderContext<Spec>): {
  readonly secret: string;
  readonly key: string;
} {
  return keystoneAdminPasswordRef(scope.dependency('identity').name, keystoneSpec(scope));
}

/** Returns the Secret name and key of the admin password, given the name and spec of a Keystone. */
export function keystoneAdminPasswordRef(
  keystone: string,
  { adminPasswordSecretName = `${keystone}-admin-password` }: KeystoneSpec,
): { readonly secret: string; readonly key: string } {
  return { secret: adminPasswordSecretName, key: 'password' };
}

/**
 * Blocks configuration rendering until the Keystone resource exists, because the region comes from Keystone's spec.
 * Returns undefined once Keystone exists.
 */
export function checkKeystoneExists<Spec>(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const keystone = scope.dependency('identity');
  if (keystone.object !== undefined) return undefined;
  const keystoneRef = { kind: keystone.kind, name: keystone.name };
  return {
    unknown: {
      reason: 'DependencyNotReady',
      message: `${keystone.kind}/${keystone.name} does not exist`,
      involvedObject: keystoneRef,
    },
  };
}

/**
 * Returns the Secret `-service-password`. It holds the password of the service's Keystone user and the key that
 * encrypts cached tokens.
 */
export function servicePasswordSecret<Spec>(): ManagedResource<Spec> {
  return generatedSecret<Spec>({
    id: 'service-password',
    keys: { password: passwordGenerator(32), 'cache-key': passwordGenerator(32) },
    rotate: { target: 'service-password', restarts: 'self', keys: ['password'], separateKeys: ['cache-key'] },
  });
}

function servicePasswordRef<Spec>(scope: RenderContext<Spec>, key: string): SecretValueRef {
  return { secret: managedResourceName(scope, 'service-password'), key, encoding: 'ini' };
}

/** The managed resource ID of the Secret that holds the application credential. */
export const applicationCredentialSecretId = 'app-credential';

/** Returns the Keystone name of the service's current application credential. */
export function applicationCredentialName<Spec>(scope: RenderContext<Spec>): string {
  return `openstack-operator-${credentialTimestamp(scope, applicationCredentialSecretId)}`;
}

/**
 * Returns the keystoneauth options with which a service authenticates as its own user. They can be used in any client
 * section of the configuration.
 */
export function keystoneAuthOptions<Spec>(scope: RenderContext<Spec>, user: string): IniSections[string] {
  return {
    auth_type: 'v3applicationcredential',
    auth_url: `${keystoneDependencyUrl(scope)}/v3`,
    username: user,
    user_domain_id: 'default',
    application_credential_name: applicationCredentialName(scope),
    application_credential_secret: [
      { secret: managedResourceName(scope, applicationCredentialSecretId), key: 'password', encoding: 'ini' },
    ],
    ...regionAndTlsOptions(scope),
  };
}

function regionAndTlsOptions<Spec>(scope: RenderContext<Spec>): IniSections[string] {
  return { region_name: getKeystoneRegion(scope), ...apiCAFileOption(scope) };
}

/** Returns the keystoneauth options of a user of the project `service`. `secret` has the key `password`. */
export function keystonePasswordOptions<Spec>(
  scope: RenderContext<Spec>,
  user: string,
  secret: string,
): IniSections[string] {
  return {
    auth_type: 'password',
    auth_url: keystoneDependencyUrl(scope),
    username: user,
    password: [{ secret, key: 'password', encoding: 'ini' }],
    project_name: 'service',
    user_domain_id: 'default',
    project_domain_id: 'default',
    ...regionAndTlsOptions(scope),
  };
}

/** Returns the `[keystone_authtoken]` section, which configures how an API validates the tokens of its callers. */
export function keystoneAuthtokenSection<Spec>(
  scope: RenderContext<Spec>,
  user: string,
  type: string,
): IniSections[string] {
  return {
    ...keystoneAuthOptions(scope, user),
    // The API sends this URL to unauthenticated clients, and never calls it. Heat would call it, unless
    // `[clients_keystone] auth_uri` is set. A change restarts no Pod (see `configSourceDigest`).
    www_authenticate_uri: keystoneSpec(scope).publicEndpoint ?? keystoneDependencyUrl(scope),
    service_type: type,
    // A failover between servers is safe here, because these entries are never invalidated. They only expire.
    memcached_servers: memcachedAddresses(scope).join(','),
    memcache_security_strategy: 'ENCRYPT',
    // Append `catalogCacheKey`, so that a switch between HTTP and HTTPS invalidates the tokens in Memcached, whose
    // cache keys keystonemiddleware derives from this option. Cached tokens survive a restart and contain the old
    // catalog, from which Nova, for example, reads the URL of Glance.
    memcache_secret_key: [servicePasswordRef(scope, 'cache-key'), catalogCacheKey(scope.cr.spec as TlsSpec)],
    service_token_roles_required: true,
    ...tokenValidationTimeouts(scope).authtoken,
  };
}
