import { editSpecCommand, type RunbookEntry } from '../../engine/status/runbook-entry.ts';

const ldap = { commands: [editSpecCommand], docsPage: 'configure/ldap.md' };
const oidc = { commands: [editSpecCommand], docsPage: 'configure/oidc.md' };
const objectStore = { commands: [editSpecCommand], docsPage: 'configure/object-storage.md' };

/** Runbook entries for the conditions `LDAPAvailable`, `OIDCAvailable` and `ObjectStoreAvailable`, by reason. */
export const identityRunbook: Readonly<Record<string, RunbookEntry>> = {
  LDAPUnreachable: {
    ...ldap,
    description:
      'Keystone cannot connect to any server of an LDAP domain. Check that the directory is running, that its certificate matches the hostname in the URL, and that `caSecretName` holds its CA. Users of other domains can still sign in.',
  },
  LDAPServerUnreachable: {
    ...ldap,
    description:
      'One server of an LDAP domain is unreachable, and users sign in through another one. The condition stays `True` and names the server. Repair the server, or remove it from `urls`.',
  },
  LDAPBindRejected: {
    ...ldap,
    requiresUserAction: true,
    description:
      'The directory rejects the account with which Keystone searches. Correct `bindDN`, or store the current password in the Secret that the condition message names.',
  },
  LDAPSearchFailed: {
    ...ldap,
    requiresUserAction: true,
    description:
      'A search in the directory fails or finds no user. Check `baseDN`, `objectClass`, `filter` and the attribute names of the domain, and the read permissions of the bind account.',
  },
  OIDCUnreachable: {
    ...oidc,
    description:
      'Keystone cannot connect to the OpenID Connect provider. Check that the provider is running, and that `oidc.caSecretName` holds its CA if that CA is private. Local users can still sign in.',
  },
  OIDCClientRejected: {
    ...oidc,
    requiresUserAction: true,
    description:
      'The provider rejects the client credentials. Correct `oidc.clientID`, or store the current client secret in the Secret that the condition message names.',
  },
  OIDCIssuerInvalid: {
    ...oidc,
    requiresUserAction: true,
    description:
      'The provider publishes no metadata at the issuer URL, or the metadata names another issuer. Set `oidc.issuer` to the exact value of `issuer` in the metadata, including any trailing slash.',
  },
  ObjectStoreRegistrationFailed: {
    ...objectStore,
    description:
      'The Job that adds RGW to the catalog or removes it has failed. The condition message quotes its error. The operator retries the Job, and the other services are not affected.',
  },
  ObjectStoreUnreachable: {
    ...objectStore,
    description:
      'The Pods cannot connect to RGW, or RGW returns a server error. Check the URL, that RGW is running, and that `objectStore.caBundle` holds its CA if that CA is private.',
  },
  ObjectStoreTokenRejected: {
    ...objectStore,
    requiresUserAction: true,
    commands: ['kubectl openstack rgw-config -n $NS'],
    description:
      'RGW rejects valid Keystone tokens. It is not configured for this Keystone, has an outdated password, cannot reach or verify Keystone, or does not accept the role `ceph-rgw-check`. Compare its configuration with the printed settings, and restart it after a change.',
  },
  ObjectStorePathMismatch: {
    ...objectStore,
    requiresUserAction: true,
    description:
      'The server does not serve the Swift API at the path in the catalog. Set `objectStore.accountInURL` to the value of `rgw_swift_account_in_url`. Also check that `rgw_enable_apis` includes `swift`, and that `rgw_swift_url_prefix` has its default value.',
  },
  IdentityMappingFailed: {
    ...ldap,
    requiresUserAction: true,
    description:
      'An entry of an LDAP or OpenID Connect mapping cannot be applied, usually because it names a group, role or domain that does not exist. The other entries are applied. Correct the entry, or create the missing object.',
  },
};
