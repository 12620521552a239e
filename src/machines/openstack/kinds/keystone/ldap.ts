/** The configuration, the Secrets and the checks of Keystone's LDAP domains. */

import type { FileTemplates, ManagedResource, Report } from '../../../engine/managed-resource.ts';
import type { SecretValueRef } from '../../../engine/secret-template.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { userSecret } from '../../../resources/data/secret.ts';
import { jsonWithSecret, type IdentityCheck } from './identity-check.ts';
import { isEncryptionUndecided, type LdapDomain } from './ldap-spec.ts';
import { iniTemplate, type IniSections } from '../../config/secret-encodings.ts';
import { passwordsUnencrypted } from '../../config/security-risks.ts';
import { withReport } from '../../../resources/refinement.ts';

export interface LdapSpec {
  readonly ldap?: readonly LdapDomain[] | undefined;
}

const domainConfigDirectory = '/etc/keystone/domains';
/** All domains share one CA file, because Keystone sets the CA file once for the whole process. */
const caFile = { key: 'ldap-ca.pem', path: '/etc/keystone/ldap-ca.pem' };
/**
 * Keep the LDAP timeouts short. A waiting request blocks one of the few API processes, which also serve local users.
 */
const timeoutSeconds = { connect: 5, request: 10 };

const listDomains = ({ ldap = [] }: LdapSpec) => ldap;
const configFileName = ({ domain }: LdapDomain): string => `keystone.${domain}.conf`;
const listCASecrets = (spec: LdapSpec) => [...new Set(listDomains(spec).flatMap((each) => each.caSecretName ?? []))];
const usesStartTls = ({ urls, caSecretName }: LdapDomain): boolean =>
  caSecretName !== undefined && urls.every((url) => url.startsWith('ldap:'));

/** Returns undefined for an anonymous bind. */
function bindPasswordRef({ secretName: secret }: LdapDomain, encoding: SecretValueRef['encoding']) {
  return secret === undefined ? undefined : ({ secret, key: 'bindPassword', providedBy: 'user', encoding } as const);
}

/** Declares one user-provided Secret for each LDAP domain. `field` is the field of the domain that names the Secret. */
function secretPerDomain(
  id: string,
  field: 'secretName' | 'caSecretName',
  key: 'bindPassword' | 'ca.crt',
): ManagedResource<LdapSpec> {
  return {
    ...userSecret<LdapSpec>({ id, name: () => undefined, key, field: 'ldap' }),
    instances: ({ cr }) =>
      listDomains(cr.spec).map((domain, index) => {
        const secret = userSecret<LdapSpec>({
          id: `${id}-${index}`,
          name: () => domain[field],
          key,
          field: `ldap[${index}].${field}`,
        });
        const isCAMissing = field === 'caSecretName' && isEncryptionUndecided(domain);
        return isCAMissing ? withReport(secret, () => reportMissingCA(domain)) : secret;
      }),
  };
}

function reportMissingCA({ domain }: LdapDomain): Report {
  const { completed, isTolerated, ...status } = passwordsUnencrypted;
  return {
    ...status,
    impact: { completed, isTolerated, isUnneeded: false },
    message: `Keystone sends the passwords of the LDAP domain ${domain} unencrypted. To use StartTLS, set caSecretName of that domain. To keep clear text, set its allowUnencrypted to true`,
  };
}

/**
 * Returns the domains that a control plane writes to its Keystone. A domain without a choice of encryption is valid only
 * if that Keystone already has it, so a recreated Keystone gets the setting that its predecessor had in effect.
 */
export function inheritLdapDomains({ ldap }: LdapSpec, live: LdapSpec | undefined): LdapSpec {
  const stored = listDomains(live ?? {})
    .filter(isEncryptionUndecided)
    .map(({ domain }) => domain);
  return {
    ldap: ldap?.map((each) =>
      isEncryptionUndecided(each) && !stored.includes(each.domain) ? { ...each, allowUnencrypted: true } : each,
    ),
  };
}

export const ldapSecrets = [
  secretPerDomain('ldap-password', 'secretName', 'bindPassword'),
  secretPerDomain('ldap-ca', 'caSecretName', 'ca.crt'),
];

/** Returns the sections of `keystone.conf` that make Keystone load one configuration file per LDAP domain. */
export function ldapConfigSections(spec: LdapSpec): IniSections {
  if (listDomains(spec).length === 0) return {};
  return { identity: { domain_specific_drivers_enabled: true, domain_config_dir: domainConfigDirectory } };
}

/** Returns the domain files and the CA file, for the `-config` Secret. */
export function ldapFiles(spec: LdapSpec): FileTemplates {
  const domainFiles = listDomains(spec).map((domain) => [configFileName(domain), renderDomainConfig(domain)]);
  return { ...Object.fromEntries(domainFiles), ...caFiles(spec) };
}

function caFiles(spec: LdapSpec): FileTemplates {
  const certificates = listCASecrets(spec).map(
    (secret) => ({ secret, key: 'ca.crt', providedBy: 'user', encoding: 'certificates' }) as const,
  );
  return certificates.length === 0 ? {} : { [caFile.key]: certificates };
}

/** Maps the mount path of each LDAP configuration file and of the CA file to its key in the `-config` Secret. */
export function ldapMountedFiles(spec: LdapSpec): Record<string, string> {
  const domainFiles = listDomains(spec).map(configFileName);
  return {
    ...Object.fromEntries(domainFiles.map((file) => [`${domainConfigDirectory}/${file}`, file])),
    ...(listCASecrets(spec).length > 0 && { [caFile.path]: caFile.key }),
  };
}

function renderDomainConfig(domain: LdapDomain) {
  const { urls, bindDN = '', caSecretName, users, groups, options = [] } = domain;
  const password = bindPasswordRef(domain, 'ini');
  const searchOptions = (prefix: string, search: typeof users | typeof groups) => ({
    [`${prefix}_tree_dn`]: search.baseDN,
    [`${prefix}_objectclass`]: search.objectClass,
    ...(search.filter !== undefined && { [`${prefix}_filter`]: search.filter }),
    [`${prefix}_id_attribute`]: search.idAttribute,
    [`${prefix}_name_attribute`]: search.nameAttribute,
  });
  return iniTemplate({
    identity: { driver: 'ldap' },
    ldap: {
      // OpenLDAP compares the hostname with the certificate as it is written.
      url: urls.map((url) => (caSecretName === undefined ? url : url.replace(/\.(?=:|$)/, ''))).join(','),
      use_tls: usesStartTls(domain),
      ...(caSecretName && { tls_cacertfile: caFile.path }),
      ...(password && { user: bindDN, password: [password] }),
      query_scope: 'sub',
      // Enable paging, because Active Directory otherwise returns at most 1,000 entries. Do not follow its referrals,
      // which need other credentials.
      page_size: 500,
      chase_referrals: false,
      // Disable connection pooling. With paging, the pool keeps using broken connections for ten minutes after the LDAP
      // server restarts.
      use_pool: false,
      use_auth_pool: false,
      connection_timeout: timeoutSeconds.connect,
      ...searchOptions('user', users),
      user_mail_attribute: users.mailAttribute,
      ...(users.disabled && disabledAccountOptions(users.disabled)),
      ...searchOptions('group', groups),
      group_member_attribute: groups.memberAttribute,
      group_members_are_ids: groups.membership === 'ID',
      group_ad_nesting: groups.membership === 'NestedDN',
      ...Object.fromEntries(options.map(({ key, value }) => [key, value])),
    },
  });
}

/** Keystone also applies the mask and the inversion to the default, which is for accounts without the attribute. */
function disabledAccountOptions({ attribute, mask }: NonNullable<LdapDomain['users']['disabled']>) {
  return {
    user_enabled_attribute: attribute,
    user_enabled_mask: mask ?? 0,
    user_enabled_invert: mask === undefined,
    user_enabled_default: mask === undefined ? 'false' : '0',
  };
}

/** Sets the LDAP request timeout through libldap's environment variable, because Keystone has no option for it. */
export function withLdapTimeout(spec: LdapSpec, api: ContainerOptions): ContainerOptions {
  if (listDomains(spec).length === 0) return api;
  return { ...api, env: { ...api.env, LDAPTIMEOUT: String(timeoutSeconds.request) } };
}

/** The check behind the `LDAPAvailable` condition. */
export const ldapCheck: IdentityCheck<LdapSpec> = {
  type: 'ldap',
  conditionType: 'LDAPAvailable',
  availableMessage: 'The LDAP directories respond, and their mappings are applied',
  sources: (spec) =>
    listDomains(spec).map((domain) => {
      const { caSecretName, secretName: _, allowUnencrypted: __, ...settings } = domain;
      const tls = { caFile: caSecretName && caFile.path, startTLS: usesStartTls(domain) };
      return jsonWithSecret({ ...settings, ...tls }, bindPasswordRef(domain, 'json'));
    }),
  caFile: { ...caFile, render: caFiles },
  describeProblem: (spec, cause, index) => {
    const { domain, urls = [], bindDN = 'an anonymous client', secretName } = listDomains(spec)[index] ?? {};
    const field = `spec.ldap[${index}]`;
    const passwordSource = secretName ? `Secret/${secretName}` : `${field}.secretName`;
    return {
      unreachable: {
        reason: 'LDAPUnreachable',
        message: `Users of the domain ${domain} cannot sign in, because Keystone cannot connect to ${urls.join(' or ')}. Check the directory, ${field}.urls and ${field}.caSecretName`,
      },
      rejected: {
        reason: 'LDAPBindRejected',
        message: `Users of the domain ${domain} cannot sign in, because the directory rejects the bind as ${bindDN}. Check ${field}.bindDN and ${passwordSource}`,
      },
      misconfigured: {
        reason: 'LDAPSearchFailed',
        message: `Keystone cannot find the users or groups of the domain ${domain}. Check ${field}.users, ${field}.groups and the read permissions of ${bindDN}`,
      },
      mappingFailed: {
        reason: 'IdentityMappingFailed',
        message: `The mapping of the domain ${domain} is not fully applied. Check ${field}.mapping`,
      },
      degraded: {
        reason: 'LDAPServerUnreachable',
        message: `A server of the domain ${domain} is unreachable, so users sign in through another one. Repair the server, or remove it from ${field}.urls`,
      },
    }[cause];
  },
};
