import type { Child } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Ini, SecretRef } from '../../engine/text.ts';
import { stampOf } from '../access/credential.ts';
import { hasLeastPrivilege } from '../access/least-privilege.ts';
import type { Unknown } from '../applied.ts';
import { generated, password } from '../data/secret.ts';
import { tokenTimeOuts } from '../time-outs.ts';
import { apiOf, urlOf, type ApiOf } from './api.ts';
import { trustOption } from '../tls/api-tls.ts';
import { memcachedServer } from './oslo.ts';

export const identityPort = 5000;
/** Kolla's uid of Keystone. */
export const identityUser = 42425;

/** `http://keystone-api.<ns>.svc:5000`, of this Keystone. */
export function identityUrlOf(keystone: ApiOf): string {
  return urlOf(keystone, 'api', identityPort);
}

/** Of the Keystone that the resource uses as `identity`. */
export function identityUrl<Spec>(scope: Scope<Spec>): string {
  return identityUrlOf(apiOf(scope, 'identity'));
}

interface KeystoneSpec {
  readonly region?: string | undefined;
  readonly adminPasswordSecretName?: string | undefined;
}

function keystoneSpec<Spec>(scope: Scope<Spec>): KeystoneSpec {
  return (scope.peer('identity').object?.['spec'] ?? {}) as KeystoneSpec;
}

/** The region that Keystone has; its own default while there is none. */
export function regionOf<Spec>(scope: Scope<Spec>): string {
  return keystoneSpec(scope).region ?? 'RegionOne';
}

/** Where the password of the user admin lies. */
export function adminPasswordOf<Spec>(scope: Scope<Spec>): { readonly secret: string; readonly key: string } {
  return adminPasswordIn(scope.peer('identity').name, keystoneSpec(scope));
}

/** The same of a Keystone by its name and spec. */
export function adminPasswordIn(
  keystone: string,
  { adminPasswordSecretName = `${keystone}-admin-password` }: KeystoneSpec,
): { readonly secret: string; readonly key: string } {
  return { secret: adminPasswordSecretName, key: 'password' };
}

/** Why no configuration can be rendered yet: only Keystone's own resource knows its region. */
export function missingIdentity<Spec>(scope: Scope<Spec>): Unknown | undefined {
  const peer = scope.peer('identity');
  if (peer.object !== undefined) return undefined;
  const by = { kind: peer.kind, name: peer.name };
  return { unknown: { reason: 'DependencyNotReady', message: `${peer.kind}/${peer.name} does not exist`, by } };
}

/** Secret `-service-password`: how the service logs in as itself, and the key it encrypts cached tokens with. */
export function servicePassword<Spec>(): Child<Spec> {
  return generated<Spec>({
    id: 'service-password',
    keys: { password: password(32), 'cache-key': password(32) },
    rotate: { as: 'service-password', restarts: 'self', keys: ['password'], separateKeys: ['cache-key'] },
  });
}

function secretOf<Spec>(scope: Scope<Spec>, key: string): SecretRef {
  return { secret: childName(scope, 'service-password'), key, as: 'ini' };
}

/** Of the Secret with the application credential. */
export const credentialId = 'app-credential';

/** What the present one is called in Keystone. */
export function credentialName<Spec>(scope: Scope<Spec>): string {
  return `openstack-operator-${stampOf(scope, credentialId)}`;
}

/** How a service logs in as its own user, in whatever section wants to know. */
export function loginSection<Spec>(scope: Scope<Spec>, user: string): Ini[string] {
  const where = { region_name: regionOf(scope), ...trustOption(scope) };
  if (hasLeastPrivilege(scope.cr.spec)) {
    return {
      auth_type: 'v3applicationcredential',
      auth_url: `${identityUrl(scope)}/v3`,
      username: user,
      user_domain_id: 'default',
      application_credential_name: credentialName(scope),
      application_credential_secret: [{ secret: childName(scope, credentialId), key: 'password', as: 'ini' }],
      ...where,
    };
  }
  return {
    auth_type: 'password',
    auth_url: identityUrl(scope),
    username: user,
    password: [secretOf(scope, 'password')],
    project_name: 'service',
    user_domain_id: 'default',
    project_domain_id: 'default',
    ...where,
  };
}

/** `[keystone_authtoken]`: how an API finds out who calls. */
export function authtokenSection<Spec>(scope: Scope<Spec>, user: string, type: string): Ini[string] {
  return {
    ...loginSection(scope, user),
    // Of use to none of OpenStack's clients: no API is restarted for another name of Keystone.
    www_authenticate_uri: identityUrl(scope),
    service_type: type,
    memcached_servers: memcachedServer(scope),
    memcache_security_strategy: 'ENCRYPT',
    memcache_secret_key: [secretOf(scope, 'cache-key')],
    service_token_roles_required: true,
    ...tokenTimeOuts(scope).authtoken,
  };
}
