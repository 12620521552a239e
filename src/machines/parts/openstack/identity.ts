import type { ManagedResource } from '../../engine/child.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { IniSections, SecretValueRef } from '../../engine/text.ts';
import { credentialTimestamp } from '../access/credential.ts';
import { isLeastPrivilegeEnabled } from '../access/least-privilege.ts';
import type { UndeterminedState } from '../applied.ts';
import { generatedSecret, passwordGenerator } from '../data/secret.ts';
import { tokenValidationTimeouts } from '../time-outs.ts';
import { dependencyApiRef, internalApiUrl, type ApiServiceRef } from './api.ts';
import { apiCAFileOption } from '../tls/api-tls.ts';
import { memcachedAddress } from './oslo.ts';

export const keystoneApiPort = 5000;
/** Kolla's uid of Keystone. */
export const keystoneUid = 42425;

/** `http://keystone-api.<ns>.svc:5000`, of this Keystone. */
export function keystoneApiUrl(keystone: ApiServiceRef): string {
  return internalApiUrl(keystone, 'api', keystoneApiPort);
}

/** Of the Keystone that the resource uses as `identity`. */
export function keystoneDependencyUrl<Spec>(scope: RenderContext<Spec>): string {
  return keystoneApiUrl(dependencyApiRef(scope, 'identity'));
}

interface KeystoneSpec {
  readonly region?: string | undefined;
  readonly adminPasswordSecretName?: string | undefined;
}

function keystoneSpec<Spec>(scope: RenderContext<Spec>): KeystoneSpec {
  return (scope.dependency('identity').object?.['spec'] ?? {}) as KeystoneSpec;
}

/** The region that Keystone has; its own default while there is none. */
export function getKeystoneRegion<Spec>(scope: RenderContext<Spec>): string {
  return keystoneSpec(scope).region ?? 'RegionOne';
}

/** Where the password of the user admin lies. */
export function dependencyAdminPasswordRef<Spec>(scope: RenderContext<Spec>): {
  readonly secret: string;
  readonly key: string;
} {
  return keystoneAdminPasswordRef(scope.dependency('identity').name, keystoneSpec(scope));
}

/** The same of a Keystone by its name and spec. */
export function keystoneAdminPasswordRef(
  keystone: string,
  { adminPasswordSecretName = `${keystone}-admin-password` }: KeystoneSpec,
): { readonly secret: string; readonly key: string } {
  return { secret: adminPasswordSecretName, key: 'password' };
}

/** Why no configuration can be rendered yet: only Keystone's own resource knows its region. */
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

/** Secret `-service-password`: how the service logs in as itself, and the key it encrypts cached tokens with. */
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

/** Of the Secret with the application credential. */
export const applicationCredentialSecretId = 'app-credential';

/** What the present one is called in Keystone. */
export function applicationCredentialName<Spec>(scope: RenderContext<Spec>): string {
  return `openstack-operator-${credentialTimestamp(scope, applicationCredentialSecretId)}`;
}

/** How a service logs in as its own user, in whatever section wants to know. */
export function keystoneAuthOptions<Spec>(scope: RenderContext<Spec>, user: string): IniSections[string] {
  const regionAndTlsOptions = { region_name: getKeystoneRegion(scope), ...apiCAFileOption(scope) };
  if (isLeastPrivilegeEnabled(scope.cr.spec)) {
    return {
      auth_type: 'v3applicationcredential',
      auth_url: `${keystoneDependencyUrl(scope)}/v3`,
      username: user,
      user_domain_id: 'default',
      application_credential_name: applicationCredentialName(scope),
      application_credential_secret: [
        { secret: managedResourceName(scope, applicationCredentialSecretId), key: 'password', encoding: 'ini' },
      ],
      ...regionAndTlsOptions,
    };
  }
  return {
    auth_type: 'password',
    auth_url: keystoneDependencyUrl(scope),
    username: user,
    password: [servicePasswordRef(scope, 'password')],
    project_name: 'service',
    user_domain_id: 'default',
    project_domain_id: 'default',
    ...regionAndTlsOptions,
  };
}

/** `[keystone_authtoken]`: how an API finds out who calls. */
export function keystoneAuthtokenSection<Spec>(
  scope: RenderContext<Spec>,
  user: string,
  type: string,
): IniSections[string] {
  return {
    ...keystoneAuthOptions(scope, user),
    // Of use to none of OpenStack's clients: no API is restarted for another name of Keystone.
    www_authenticate_uri: keystoneDependencyUrl(scope),
    service_type: type,
    memcached_servers: memcachedAddress(scope),
    memcache_security_strategy: 'ENCRYPT',
    memcache_secret_key: [servicePasswordRef(scope, 'cache-key')],
    service_token_roles_required: true,
    ...tokenValidationTimeouts(scope).authtoken,
  };
}
