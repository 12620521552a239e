/** The field `spec.ldap` of Keystone. */

import * as z from 'zod';
import {
  celValidations,
  patternStringField,
  secretNameField,
  singleLineField,
} from '../../../resources/field-validation.ts';
import { domainNameField, grantFields } from './external-identity-spec.ts';

const distinguishedNameField = (name: string) =>
  patternStringField(
    255,
    /^[A-Za-z][A-Za-z0-9-]*=[^\x00-\x1f]*[^\x00-\x20,]$/,
    `${name} must be a distinguished name, such as ou=people,dc=example,dc=org`,
  );

const ldapNameField = patternStringField(
  64,
  /^[A-Za-z][A-Za-z0-9-]*$/,
  'an attribute or object class must be one LDAP name, such as uid or inetOrgPerson',
);

/** Returns the schema of an attribute name or an object class. */
function schemaNameField(description: string, defaultName: string) {
  return ldapNameField.default(defaultName).describe(`${description} Defaults to ${defaultName}.`);
}

/** Returns the fields that locate the users or the groups. */
function searchFields(objectClass: string, attribute: string) {
  return {
    baseDN: distinguishedNameField('baseDN').describe('Entry whose subtree is searched.'),
    objectClass: schemaNameField('Object class of the entries.', objectClass),
    filter: patternStringField(
      1024,
      /^\([^\x00-\x1f]+\)$/,
      'filter must be an LDAP filter in parentheses, such as (memberOf=cn=cloud,dc=example,dc=org)',
    )
      .optional()
      .describe('Additional LDAP filter that the entries must match.'),
    idAttribute: schemaNameField(
      'Attribute from which Keystone derives the ID. Changing it changes all IDs.',
      attribute,
    ),
    nameAttribute: schemaNameField('Attribute that holds the name.', attribute),
  };
}

/**
 * The options of Keystone's `[ldap]` section that have no field. The list omits the options that weaken TLS, and
 * `debug_level`, which can log passwords.
 */
export const ldapOptionNames = `alias_dereferencing auth_pool_connection_lifetime auth_pool_size chase_referrals
  connection_timeout group_additional_attribute_mapping group_attribute_ignore group_desc_attribute page_size
  pool_connection_lifetime pool_connection_timeout pool_retry_delay pool_retry_max pool_size query_scope randomize_urls
  use_auth_pool use_pool user_additional_attribute_mapping user_attribute_ignore user_default_project_id_attribute
  user_description_attribute user_enabled_attribute user_enabled_default user_enabled_emulation
  user_enabled_emulation_dn user_enabled_emulation_use_group_config user_enabled_invert user_enabled_mask
  user_pass_attribute`.split(/\s+/);

const ldapDomain = z
  .strictObject({
    domain: domainNameField.describe('Keystone domain of the users and groups. The operator creates it.'),
    urls: z
      .array(
        patternStringField(
          255,
          /^ldaps?:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?$/,
          'each URL must have the form ldaps://HOST or ldap://HOST, with an optional port and without a path',
        ),
      )
      .min(1)
      .max(4)
      .describe('URLs of the directory servers, in order of preference.'),
    caSecretName: secretNameField()
      .optional()
      .describe(
        "Name of a Secret that contains the servers' CA in the key `ca.crt`. With ldap:// URLs, it enables StartTLS. Required unless allowUnencrypted is true.",
      ),
    allowUnencrypted: z
      .boolean()
      .optional()
      .describe('Whether Keystone sends passwords to ldap:// URLs without StartTLS. Defaults to false.'),
    bindDN: singleLineField('bindDN', 255)
      .optional()
      .describe('Account with which Keystone searches the directory. If omitted, Keystone binds anonymously.'),
    secretName: secretNameField()
      .optional()
      .describe('Name of a Secret that contains the password of the bindDN account in the key `bindPassword`.'),
    users: z
      .strictObject({
        ...searchFields('inetOrgPerson', 'uid'),
        mailAttribute: schemaNameField('Attribute that holds the email address.', 'mail'),
        disabled: z
          .strictObject({
            attribute: ldapNameField.describe('Name of the attribute, such as nsAccountLock or userAccountControl.'),
            mask: z
              .int()
              .min(1)
              .max(65_535)
              .optional()
              .describe(
                'Bits of a numeric attribute that mark the account as disabled, such as 2 for userAccountControl. If omitted, the value TRUE marks it.',
              ),
          })
          .optional()
          .describe('Attribute that marks an account as disabled. An account without the attribute is enabled.'),
      })
      .describe('Location and attributes of the users.'),
    groups: z
      .strictObject({
        ...searchFields('groupOfNames', 'cn'),
        memberAttribute: schemaNameField('Attribute that lists the members.', 'member'),
        membership: z
          .enum(['DN', 'ID', 'NestedDN'])
          .default('DN')
          .describe(
            'How members are listed. Use ID for posixGroup, and NestedDN for nested groups in Active Directory. Defaults to DN.',
          ),
      })
      .describe('Location and attributes of the groups.'),
    options: z
      .array(
        z.strictObject({
          key: z.enum(ldapOptionNames).describe('Name of the option.'),
          value: singleLineField('value', 255).describe('Value of the option.'),
        }),
      )
      .max(16)
      .optional()
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['key'] })
      .describe("Further options of Keystone's `[ldap]` section for this domain. They override the generated options."),
    mapping: z
      .array(z.strictObject({ group: singleLineField('group', 255).describe('Name of the group.'), ...grantFields }))
      .max(64)
      .optional()
      .describe('Roles that the members of directory groups get in projects. Removing an entry revokes its roles.'),
  })
  .meta(
    celValidations(
      {
        rule: 'has(self.bindDN) == has(self.secretName)',
        message: 'bindDN and secretName must be set together. Omit both for an anonymous bind',
      },
      {
        rule: "self.urls.all(u, u.matches('^ldaps:')) || self.urls.all(u, u.matches('^ldap:'))",
        message: 'urls must all use the same scheme, either ldaps or ldap',
      },
      {
        rule: "has(self.caSecretName) || self.urls.all(u, u.matches('^ldap:'))",
        message: 'caSecretName must be set for ldaps URLs, because Keystone has no default CA for LDAP',
      },
      {
        rule: 'has(self.caSecretName) != (has(self.allowUnencrypted) && self.allowUnencrypted)',
        message: 'either caSecretName must be set, or allowUnencrypted must be true to send passwords in clear text',
      },
    ),
  );

export const ldapField = z
  .array(ldapDomain)
  .max(8)
  .optional()
  .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['domain'] })
  .describe(
    'Read-only Keystone domains whose users are in an LDAP directory. The LDAPAvailable condition reports whether the directories respond and the mappings are applied.',
  );

export type LdapDomain = z.output<typeof ldapDomain>;

/**
 * Returns true if a domain has no CA, and does not allow clear text either. The API server rejects such a domain, except
 * while it is stored unchanged (validation ratcheting).
 */
export function isEncryptionUndecided({ caSecretName, allowUnencrypted }: LdapDomain): boolean {
  return caSecretName === undefined && allowUnencrypted !== true;
}
