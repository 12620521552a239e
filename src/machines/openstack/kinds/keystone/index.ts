/** Keystone, the Identity service, with its Fernet keys and the bootstrap Job. */

import * as z from 'zod';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { resolvePublicUrl, type ApiEndpointSpec } from '../../clients/api.ts';
import {
  databaseJobMutex,
  describeExistingDatabase,
  getDatabaseInstanceID,
  verifyDatabaseDataID,
} from '../../database/database.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { extraConfigRule } from '../../config/extra-config.ts';
import { optionName } from '../../config/forbidden-options.ts';
import { identityCatalogType, keystoneAdminPasswordRef, keystoneApiPort, keystoneUid } from '../../clients/identity.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../../pods/service-container.ts';
import { optionalTextField, patternStringField, secretNameField } from '../../../resources/field-validation.ts';
import { getRepairInput } from '../../service/catalog.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerMount, ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { generatedSecret, passwordGenerator, secretDigest, userSecret } from '../../../resources/data/secret.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import { caFilePath } from '../../tls/server-tls.ts';
import { accountSecurityFields, accountSecuritySections, hasAccountPolicy } from './account-security.ts';
import {
  credentialKeyDirectory,
  credentialKeys,
  keyRotationFiles,
  keyRotationMountedFiles,
} from './credential-keys.ts';
import { identityChecks } from './identity-check.ts';
import { ldapField } from './ldap-spec.ts';
import { ldapCheck, ldapConfigSections, ldapFiles, ldapMountedFiles, ldapSecrets, withLdapTimeout } from './ldap.ts';
import { withLoginCheck } from './login-check.ts';
import { objectStoreField } from '../../service/object-store-spec.ts';
import { objectStoreCheck, objectStoreFiles, objectStorePolicy } from './object-store.ts';
import { dashboardUrlField, oidcField } from './oidc-spec.ts';
import {
  oidcCheck,
  oidcConfigSections,
  oidcFiles,
  oidcMountedFiles,
  oidcRules,
  oidcSecrets,
  withOidcProxy,
} from './oidc.ts';
import { keystoneRestrictedOptions } from './restricted-options.ts';
import { withLogLevels } from './log-levels.ts';
import { cacheConfigSection } from '../../clients/cache.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { quickStartEnv } from '../../patches/load.ts';
import { patches } from './patches.ts';
import { databaseGuard } from '../../database/first-use.ts';
import { immutableField } from '../../../engine/protected-field.ts';

/**
 * Defaults for the `[token]` section: how long a token is valid, and how long services can still fetch it after it
 * expires.
 */
const defaultTokenLifetimeSeconds = { expiration: 86_400, allow_expired_window: 172_800 };

export const regionField = immutableField(
  'region',
  'region must not be changed, because the Keystone catalog already lists the service endpoints under the current region name. Restore the previous value',
);

const fields = {
  region: patternStringField(
    64,
    /^[A-Za-z0-9]([A-Za-z0-9_. -]*[A-Za-z0-9])?$/,
    'region must contain only letters, digits, spaces, underscores, dots and hyphens, and must start and end with a letter or digit, such as RegionOne',
  )
    .default('RegionOne')
    .describe(
      'OpenStack region in which the service endpoints are registered. Immutable once Keystone has its catalog. Defaults to RegionOne.',
    ),
  adminPasswordSecretName: secretNameField()
    .optional()
    .describe(
      'Name of a Secret that contains the password of the OpenStack admin user in the key `password`. If omitted, the operator generates a password.',
    ),
  fernetKeyRotationInterval: z
    .int()
    .min(1)
    .max(8760)
    .default(24)
    .describe('Interval between rotations of the Fernet token keys, in hours. Defaults to 24.'),
  ...accountSecurityFields,
  ldap: ldapField,
  oidc: oidcField,
  objectStore: objectStoreField,
  dashboardEndpoint: dashboardUrlField
    .optional()
    .describe("Public URL of the control plane's Horizon. It is trusted in addition to `oidc.dashboardURLs`."),
};

type Spec = ServiceSpec<typeof fields>;

const checks = identityChecks<Spec>([ldapCheck, oidcCheck, objectStoreCheck]);

const bootstrapScript = pythonProgram(import.meta.url, 'scripts/bootstrap.py');
const loadPolicyScript = pythonProgram(import.meta.url, 'scripts/load_keystone_policy.py');

/**
 * The Keystone kind. Keystone is the OpenStack Identity service, which authenticates the callers of all other services
 * and hosts the service catalog.
 */
export const keystone = defineOpenStackService({
  kind: 'Keystone',
  description:
    'Keystone deploys the OpenStack Identity service, which provides authentication and the service catalog.',
  image: 'keystone',
  uid: keystoneUid,
  catalog: { type: identityCatalogType, path: '/v3' },
  fields,
  dataGuards: [databaseGuard('bootstrap', regionField)],
  crd: {
    status: {
      dataID: optionalTextField(
        64,
        'Identifier of the Keystone database. The identifier changes when the database is replaced. The operator then registers the users and endpoints of the other OpenStack services in Keystone again.',
      ),
    },
    rules: oidcRules,
    extraConfigRules: [
      extraConfigRule(
        "!(self.key in ['expiration', 'allow_expired_window'] && self.section.matches('(?i)^token$')) || has(self.value) && self.value.matches('^[0-9]{1,7}$')",
        `${optionName} must have a value that is an integer number of seconds, at most 9999999. The operator uses it to calculate how long to keep Fernet keys`,
      ),
    ],
  },
  api: {
    port: keystoneApiPort,
    wsgi: 'keystone.wsgi.api:application',
    healthPath: '/v3',
    livenessPath: '/healthcheck',
    // Keystone requests more CPU than the other services, because all of them and their Jobs call it.
    cpuRequests: { Single: '200m', HA: '300m' },
    // Keystone is not thread-safe, and must never run with more than one thread per process.
    isSingleThreaded: true,
    workers: { minimum: 4, memoryMiB: 96 },
    preload: (spec) => [
      loadPolicyScript,
      patches['access-rules'],
      patches['keystone-revoke-chain'],
      ...(hasAccountPolicy(spec) ? [patches['keystone-password-exemption']] : []),
      ...(spec.totpEnabled ? [patches['keystone-totp']] : []),
      ...(spec.ldap?.length ? [patches['keystone-ldap-failover']] : []),
    ],
    mountedFiles: ({ cr }) => ({
      ...keyRotationMountedFiles,
      ...ldapMountedFiles(cr.spec),
      ...oidcMountedFiles(cr.spec),
      ...objectStorePolicy.mountedFiles(cr.spec),
    }),
    container: (scope, base) => {
      // Do not mount the CA bundle of the OpenStack APIs. Keystone calls none of them, and its Pods would restart
      // whenever the bundle changes.
      const mounts = withKeyMounts(scope, base).mounts.filter(({ path }) => path !== caFilePath('apis'));
      const api = { ...base, mounts };
      return withOidcProxy(scope, withLdapTimeout(scope.cr.spec, withLoginCheck(scope, api)));
    },
  },
  database: {
    sync: ['keystone-manage', 'db_sync'],
    phases: {
      expand: ['keystone-manage', 'db_sync', '--expand'],
      contract: ['keystone-manage', 'db_sync', '--contract'],
    },
    rollback: 'supported',
    container: (scope, base) => ({
      // Mount the Fernet keys, because `keystone-status` loads the token provider, which exits without them.
      ...withKeyMounts(scope, base),
      command: withRelaxedPythonGc(base.command, [patches['alembic-database-url']]),
    }),
  },
  housekeeping: ({ before }) => {
    const [year, month, day] = before.slice(0, 10).split('-');
    return [['keystone-manage', 'trust_flush', '--date', `${day}-${month}-${year}`]];
  },
  secrets: [
    userSecret<Spec>({
      id: 'admin-secret',
      name: (cr) => cr.adminPasswordSecretName,
      key: 'password',
      field: 'adminPasswordSecretName',
    }),
    generatedSecret<Spec>({
      id: 'admin-password',
      keys: { password: passwordGenerator(32) },
      isUnused: (cr) => cr.adminPasswordSecretName !== undefined,
      findDependentData: describeExistingDatabase,
      rotate: { target: 'admin-password' },
    }),
    generatedSecret<Spec>({
      id: 'fernet-keys',
      keys: (cr) => ({ '0': { generate: 'fernet', keep: requiredFernetKeyCount(cr) } }),
      rotate: { target: 'fernet-keys', everyHours: (cr) => cr.fernetKeyRotationInterval },
    }),
    credentialKeys.secret,
    ...ldapSecrets,
    ...oidcSecrets,
  ],
  config: {
    '/etc/keystone/keystone.conf': (scope) => ({
      token: { provider: 'fernet', ...defaultTokenLifetimeSeconds },
      fernet_tokens: {
        key_repository: '/etc/keystone/fernet-keys',
        max_active_keys: requiredFernetKeyCount(scope.cr.spec),
      },
      credential: { key_repository: credentialKeyDirectory },
      cache: {
        ...cacheConfigSection(scope),
        // A server that was unreachable has missed invalidations, such as those of revoked tokens.
        memcache_pool_flush_on_reconnect: true,
      },
      ...ldapConfigSections(scope.cr.spec),
      ...oidcConfigSections(scope.cr.spec),
      ...withLogLevels(accountSecuritySections(scope.cr.spec)),
    }),
  },
  files: (scope) => ({
    ...keyRotationFiles(scope),
    ...ldapFiles(scope.cr.spec),
    ...oidcFiles(scope),
    ...objectStoreFiles(scope),
    ...objectStorePolicy.files(scope.cr.spec),
    ...checks.files(scope),
  }),
  encryptedValues: { [credentialKeys.secret.id]: 'SELECT encrypted_blob FROM credential' },
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/keystone_checks.py'),
    adminPaths: ['/v3/services', '/v3/endpoints', '/v3/users', '/v3/projects', '/v3/role_assignments'],
  },
  patches,
  restrictedOptions: [keystoneRestrictedOptions],
  stepDescriptions: {
    SecretsReady: 'The Secrets that contain the passwords, the Fernet keys and the configuration exist.',
  },
  steps: (standard, { url, container }) => ({
    ...standard,
    ...credentialKeys.withRotation(standard, container),
    Bootstrapped: {
      actor: 'bootstrap',
      description: 'The admin user, the service project and the catalog endpoints of Keystone exist.',
      completeWhen: 'bootstrap Job succeeded',
      // The Job uses the cache, and would start without a client certificate if Memcached had not issued one yet.
      dependsOn: ['database', 'cache'],
      // Start the bootstrap Job as soon as the database schema exists, in parallel with the API Pods. Both take about
      // as long to load, and the Job calls the API only at the end of its run.
      order: { after: 'DBSynced' },
      resources: checks.after(
        [...standard.SecretsReady.resources, ...standard.Deployed.resources],
        jobResource<Spec>({
          id: 'bootstrap',
          mutex: databaseJobMutex,
          inputs: (scope) => {
            const identity = verifyDatabaseDataID(scope);
            if (typeof identity !== 'string') return identity;
            const isUserProvided = scope.cr.spec.adminPasswordSecretName !== undefined;
            const admin = { ...adminPasswordRef(scope), ...(isUserProvided ? { providedBy: 'user' as const } : {}) };
            return {
              database: identity,
              password: secretDigest(scope, admin) ?? '',
              region: scope.cr.spec.region,
              url: url(scope),
              ...getRepairInput(scope),
              ...(scope.cr.spec.publicEndpoint === undefined ? {} : { public: scope.cr.spec.publicEndpoint }),
            };
          },
          container: (scope) => {
            const base = container(scope, 'bootstrap', ['keystone-manage']);
            return {
              ...base,
              command: [kollaVenvBinary('python3'), bootstrapScript, ...withRelaxedPythonGc(base.command)],
              env: {
                ...quickStartEnv,
                OS_BOOTSTRAP_PASSWORD: adminPasswordRef(scope),
                OS_BOOTSTRAP_REGION_ID: scope.cr.spec.region,
                OS_BOOTSTRAP_INTERNAL_URL: url(scope),
                OS_BOOTSTRAP_PUBLIC_URL: resolvePublicUrl(scope.cr.spec, url(scope)),
                ...apiCABundleEnv(scope),
              },
              mounts: [...base.mounts, ...keyMounts(scope)],
            };
          },
        }),
      ),
    },
  }),
  conditions: checks.conditions,
  status: (scope) => {
    const dataID = getDatabaseInstanceID(scope);
    return dataID === undefined ? {} : { dataID };
  },
  controlPlane: {
    isRequired: true,
    // Run three Pods so that two remain after a node failure. If the failed node also ran Memcached, the services
    // validate every token with Keystone, which is too much load for one Pod.
    haReplicas: 3,
    managedFields: {
      region: ({ cr }) => cr.spec.region,
      dashboardEndpoint: (scope) => {
        if (scope.cr.spec.keystone?.oidc === undefined) return undefined;
        const horizon: StoredResource<ApiEndpointSpec> | undefined = scope.getCustomResource(
          'Horizon',
          managedResourceName(scope, 'horizon'),
        );
        return horizon?.spec?.publicEndpoint;
      },
    },
  },
});

function adminPasswordRef(scope: RenderContext<Spec>): { readonly secret: string; readonly key: string } {
  return keystoneAdminPasswordRef(scope.name, scope.cr.spec);
}

function withKeyMounts(scope: RenderContext<Spec>, { mounts }: ContainerOptions) {
  return { mounts: [...mounts, ...keyMounts(scope)] };
}

function keyMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return [
    { path: '/etc/keystone/fernet-keys', secret: managedResourceName(scope, 'fernet-keys') },
    { path: credentialKeyDirectory, secret: managedResourceName(scope, 'credential-keys') },
  ];
}

/**
 * Returns how many Fernet keys Keystone must keep to decrypt a token for its whole lifetime. The count is the number of
 * rotations in that lifetime, plus two.
 */
export function requiredFernetKeyCount(spec: Pick<Spec, 'extraConfig' | 'fernetKeyRotationInterval'>): number {
  const tokenOptions = spec.extraConfig.filter(({ section }) => section.toLowerCase() === 'token');
  const seconds = Object.entries(defaultTokenLifetimeSeconds).map(([name, defaultSeconds]) => {
    const overrides = tokenOptions.filter(({ key }) => key === name).map(({ value = 0 }) => Number(value));
    // Use at least the default token lifetime. If a user shortens the lifetime, older tokens can still be in use.
    return Math.max(defaultSeconds, ...overrides);
  });
  const totalSeconds = seconds.reduce((sum, value) => sum + value);
  return Math.ceil(totalSeconds / (spec.fernetKeyRotationInterval * 3600)) + 2;
}
