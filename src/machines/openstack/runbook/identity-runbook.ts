import { editSpecCommand, type RunbookEntry } from '../../engine/status/runbook-entry.ts';

const ldap = { commands: [editSpecCommand], docsPage: 'configure/ldap.md' };
const oidc = { commands: [editSpecCommand], docsPage: 'configure/oidc.md' };

/** Runbook entries for the conditions `LDAPAvailable` and `OIDCAvailable`, by reason. */
export const identityRunbook: Readonly<Record<string, RunbookEntry>> = {
  LDAPUnreachable: {
    ...ldap,
    description:
      'Keystone cannot connect to any server of an LDAP domain. Check that the directory is running, that its certificate matches the hostname in the URL, and that `caSecretRef` holds its CA. Users of other domains can still sign in.',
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
      'Keystone cannot connect to the OpenID Connect provider. Check that the provider is running, and that `oidc.caSecretRef` holds its CA if that CA is private. Local users can still sign in.',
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
  IdentityMappingFailed: {
    ...ldap,
    requiresUserAction: true,
    description:
      'An entry of an LDAP or OpenID Connect mapping cannot be applied, usually because it names a group, role or domain that does not exist. The other entries are applied. Correct the entry, or create the missing object.',
  },
};
