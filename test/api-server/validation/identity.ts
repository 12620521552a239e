/** The test cases for Keystone's LDAP domains and its OpenID Connect provider. */
import { ldapOptionNames } from '../../../src/machines/openstack/kinds/keystone/ldap-spec.ts';
import {
  celRuleMatching,
  enumFieldCases,
  integerFieldCases,
  invalidValueCase,
  objectFieldCases,
  stringFieldCases,
  withInvalidCases,
  type FieldValidationCases,
  durationFieldCases,
} from './field-cases.ts';
import { itemOf, listCases, notABoolean, objectListCases, rejectedByRule, required, strings } from './node-groups.ts';
import { sharedFieldCases } from './shared-fields.ts';
import { objectCases } from './storage.ts';

const secret = 'identity';
const secretNameCases = (path: string) => strings(path, 253, ['', 'My']);
const stringListCases = (path: string, maxItems: number, item: string, maxLength: number, invalid: string[]) => [
  ...listCases(path, maxItems, () => item),
  ...stringFieldCases(itemOf(path), maxLength, invalid, {}).invalid,
];
const notEmpty = (path: string) => invalidValueCase(path, [], 'at least 1 items');

const notOneLine = ['', 'a ', 'a\nb'];
const domainCases = [
  ...strings('domain', 64, ['Corp', '../a']),
  ...['default', 'federated'].map((name) => invalidValueCase('domain', name, celRuleMatching('self in'))),
];
const grant = { project: 'research', projectDomain: 'Default', roles: ['reader'] };
const grantCases = [
  ...required('project'),
  ...strings('project', 64, notOneLine),
  ...strings('projectDomain', 64, ['']),
  ...stringListCases('roles', 8, 'member', 64, ['']),
  notEmpty('roles'),
];

const search = { baseDN: 'ou=Some People,dc=example,dc=org' };
const searchFields = { ...search, objectClass: 'top', filter: '(!(a=b))', idAttribute: 'cn', nameAttribute: 'cn' };
const searchCases = (attribute: string) => [
  ...required('baseDN'),
  ...strings('baseDN', 255, ['example.org', 'dc=example,', 'dc=a\nb']),
  ...strings('filter', 1024, ['memberOf=cn=a', '(a=b)\n']),
  ...['objectClass', 'idAttribute', 'nameAttribute', attribute].flatMap((name) => strings(name, 64, ['uid,cn'])),
];

const directory = (index: number) => ({
  domain: `corp-${index}`,
  urls: ['ldap://ldap.example.org'],
  allowUnencrypted: true,
  bindDN: 'keystone@example.org',
  secretName: secret,
  users: search,
  groups: search,
});
const option = (index: number) => ({ key: ldapOptionNames[index], value: '1' });
const groupEntry = () => ({ group: 'Domain Users', ...grant });
const completeDirectory = {
  ...directory(0),
  urls: ['ldaps://a.example.org', 'ldaps://192.0.2.1:3269'],
  caSecretName: secret,
  allowUnencrypted: false,
  users: { ...searchFields, mailAttribute: 'mail', disabled: { attribute: 'userAccountControl', mask: 2 } },
  options: [{ key: 'page_size', value: '100' }],
  groups: { ...searchFields, memberAttribute: 'memberUid', membership: 'ID' },
  mapping: [groupEntry()],
};

const ldapCases: FieldValidationCases = {
  invalid: [
    ...objectListCases('ldap', 8, directory, [
      ...required('domain', 'urls', 'users', 'groups'),
      rejectedByRule({ bindDN: null }, 'has(self.bindDN)'),
      ...domainCases,
      ...stringListCases('urls', 4, 'ldap://a', 255, ['ldap.example.org', 'ldap://a/dc=b', 'ldap://a,ldap://b']),
      notEmpty('urls'),
      rejectedByRule(
        { urls: ['ldap://a', 'ldaps://b'], caSecretName: secret, allowUnencrypted: null },
        "u.matches('^ldaps:')",
      ),
      rejectedByRule({ urls: ['ldaps://a'] }, 'has(self.caSecretName) ||'),
      notABoolean('allowUnencrypted'),
      ...[{ allowUnencrypted: null }, { allowUnencrypted: false }, { caSecretName: secret }].map((fields) =>
        rejectedByRule(fields, 'has(self.allowUnencrypted)'),
      ),
      ...strings('bindDN', 255, notOneLine),
      ...['secretName', 'caSecretName'].flatMap(secretNameCases),
      ...objectCases('users', search, [
        ...searchCases('mailAttribute'),
        ...objectCases('disabled', { attribute: 'nsAccountLock' }, [
          ...required('attribute'),
          ...strings('attribute', 64, ['a,b']),
          ...integerFieldCases('mask', 65_535, 1).invalid,
        ]),
      ]),
      ...objectListCases('options', 16, option, [
        ...required('key', 'value'),
        ...enumFieldCases('key', ldapOptionNames).invalid,
        ...strings('value', 255, notOneLine),
      ]),
      invalidValueCase('options', [option(0), option(0)], 'Duplicate value', { field: 'spec.options[1]' }),
      ...objectCases('groups', search, [
        ...searchCases('memberAttribute'),
        ...enumFieldCases('membership', ['DN', 'ID', 'NestedDN']).invalid,
      ]),
      ...objectListCases('mapping', 64, groupEntry, [
        ...required('group'),
        ...strings('group', 255, ['']),
        ...grantCases,
      ]),
    ]),
    invalidValueCase('ldap', [directory(0), directory(0)], 'Duplicate value', { field: 'spec.ldap[1]' }),
  ],
  typical: [completeDirectory],
  boundary: [...Array(8).keys()].map(directory),
};

const claimEntry = () => ({ claim: 'https://example.org/groups', value: '/physics', ...grant });
const provider = {
  issuer: 'https://sso.example.org/realms/main',
  clientID: 'keystone',
  secretName: secret,
  mapping: [claimEntry()],
};
const invalidDashboards = ['horizon.example.org', 'https://horizon.example.org/'];

const oidcCases: FieldValidationCases = {
  invalid: [
    ...objectCases('oidc', provider, [
      ...required('issuer', 'clientID', 'secretName', 'mapping'),
      ...strings('issuer', 255, ['http://a', 'https://a/.well-known/openid-configuration', 'https://a/${HOME}']),
      ...strings('clientID', 255, ['', 'a b', 'a"']),
      ...['secretName', 'caSecretName'].flatMap(secretNameCases),
      ...strings('displayName', 64, notOneLine),
      ...domainCases,
      ...stringListCases('scopes', 16, 'groups', 128, ['profile email']),
      ...strings('usernameClaim', 128, ['', 'a b']),
      notEmpty('mapping'),
      ...objectListCases('mapping', 256, claimEntry, [
        ...required('value'),
        ...strings('claim', 128, ['']),
        ...strings('value', 255, [...notOneLine, 'a;b']),
        ...grantCases,
      ]),
      ...stringListCases('dashboardURLs', 8, 'https://a', 255, invalidDashboards),
    ]),
    rejectedByRule({ ldap: [directory(0)], oidc: { ...provider, domain: 'corp-0' } }, 'self.oidc.domain'),
  ],
  typical: {
    ...provider,
    caSecretName: secret,
    displayName: 'Example SSO',
    domain: 'example.org',
    scopes: ['profile', 'groups'],
    usernameClaim: 'email',
    dashboardURLs: ['https://dashboard.example.org:8443/horizon'],
  },
  boundary: { ...provider, issuer: 'https://192.0.2.1:8443/', mapping: Array.from({ length: 256 }, claimEntry) },
};

const booleanCases = (path: string) => ({ invalid: [notABoolean(path)], typical: true, boundary: false });

export const keystoneIdentityCases = {
  passwordPolicy: objectFieldCases('passwordPolicy', {
    minLength: integerFieldCases('passwordPolicy.minLength', 64, 1),
    requireMixedCharacters: booleanCases('passwordPolicy.requireMixedCharacters'),
    maxAge: durationFieldCases('passwordPolicy.maxAge', '24h', '87600h', '24h'),
    history: integerFieldCases('passwordPolicy.history', 24, 1),
    changeOnFirstUse: booleanCases('passwordPolicy.changeOnFirstUse'),
  }),
  lockoutPolicy: objectFieldCases('lockoutPolicy', {
    failedAttempts: integerFieldCases('lockoutPolicy.failedAttempts', 100, 1),
    duration: durationFieldCases('lockoutPolicy.duration', '1m', '8760h'),
    maxInactivity: durationFieldCases('lockoutPolicy.maxInactivity', '24h', '87600h', '24h'),
  }),
  totpEnabled: booleanCases('totpEnabled'),
  auditEvents: enumFieldCases('auditEvents', ['Changes', 'All']),
  publicEndpoint: { invalid: [], ...sharedFieldCases['publicEndpoint'], typical: 'https://keystone.example.org' },
  ldap: ldapCases,
  oidc: oidcCases,
  // The control plane sets this field and `publicEndpoint`, so the rules on them are tested here.
  dashboardEndpoint: withInvalidCases(
    stringFieldCases('dashboardEndpoint', 255, invalidDashboards, {
      typical: 'https://horizon.example.org',
      boundary: `http://${'a'.repeat(248)}`,
    }),
    rejectedByRule({ dashboardEndpoint: 'https://a' }, 'self.dashboardEndpoint'),
    rejectedByRule({ oidc: provider, publicEndpoint: 'https://a/identity' }, 'self.publicEndpoint.matches'),
  ),
};
