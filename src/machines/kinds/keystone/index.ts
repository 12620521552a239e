import { z } from 'zod';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { asset } from '../../engine/asset.ts';
import { defineKind } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { availabilityField } from '../../openstack/availability.ts';
import {
  checkpointPatchForAcceptedData,
  getDatabaseInstanceID,
  databaseSqlFiles,
  describeExistingDatabase,
  getServiceDatabase,
  databaseDropJob,
  databaseJobMutex,
  verifyDatabaseDataID,
  databasePasswordSecrets,
} from '../../openstack/database.ts';
import type { SchemaMigrationOptions } from '../../openstack/db-sync.ts';
import { generatedSecret, userSecret, passwordGenerator, secretDigest } from '../../resources/secret.ts';
import { configSecret } from '../../openstack/config-secret.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  resolvePublicUrl,
  ownServiceUrl,
  wsgiApiResources,
} from '../../openstack/api.ts';
import { withKeystoneClient } from '../../openstack/keystone-client-script.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../../tls/api-certificate.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import { extraConfigField, extraConfigRule } from '../../openstack/extra-config.ts';
import { keystoneAdminPasswordRef, keystoneApiPort, keystoneUid } from '../../openstack/identity.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  renderOsloConfig,
} from '../../openstack/oslo-config.ts';
import { databaseCreationStep, withContractMigration, schemaMigrationStep } from '../../openstack/steps.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../../resources/network-policy.ts';
import { jobResource } from '../../resources/job.ts';
import type { ContainerMount } from '../../resources/pod-spec.ts';
import { kollaVenvBinary, withRelaxedPythonGc, configFileMounts } from '../../openstack/service-container.ts';
import { uwsgiConfigFiles } from '../../openstack/uwsgi.ts';
import {
  databaseCredentialsField,
  databaseServiceRules,
  deletionPolicyField,
  imageField,
  objectNameField,
  schedulingFields,
  publicEndpointField,
  dependencyRefField,
  releaseField,
  replicasField,
  commonServiceDependencies,
  patternStringField,
  apiTlsField,
} from '../../openstack/spec-fields.ts';
import { imageFor } from '../../openstack/images.ts';
import { servicePodDefaults } from '../../openstack/timeouts.ts';

/**
 * Defaults for the `[token]` section: how long a token is valid, and how long services can still fetch it after it
 * expires.
 */
const defaultTokenLifetimeSeconds = { expiration: 86_400, allow_expired_window: 172_800 };

/** CEL validation rule that rejects a change of `spec.region`. */
export const immutableRegionRule = {
  rule: 'self.region == oldSelf.region',
  message:
    'region must not be changed, because the endpoints in the Keystone catalog are registered in it. Restore the previous value',
};

const spec = z.strictObject({
  replicas: replicasField(),
  image: imageField,
  release: releaseField,
  ...schedulingFields,
  mariadbRef: dependencyRefField('MariaDB', 'mariadb'),
  memcachedRef: dependencyRefField('Memcached', 'memcached'),
  publicEndpoint: publicEndpointField,
  tls: apiTlsField,
  availability: availabilityField,
  database: databaseCredentialsField,
  region: patternStringField(
    64,
    /^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$/,
    'region must contain only letters, digits, underscores, dots and hyphens, and must start and end with a letter or digit, such as RegionOne',
  )
    .default('RegionOne')
    .describe('OpenStack region in which the service endpoints are registered. Immutable. Defaults to RegionOne.'),
  adminPasswordSecretName: objectNameField('a Secret in this namespace')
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
  extraConfig: extraConfigField(
    ['keystone.conf'],
    extraConfigRule(
      "!(self.key in ['expiration', 'allow_expired_window'] && self.section.matches('(?i)^token$')) || !has(self.value) || self.value.matches('^[0-9]{1,7}$')",
      'must be an integer number of seconds, at most 9999999, because it determines how long Fernet keys are retained',
    ),
  ),
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;

const serviceUid = keystoneUid;
const port = keystoneApiPort;

const image = (scope: RenderContext<Spec>): string => imageFor(scope, 'keystone');

const schemaMigration: SchemaMigrationOptions<Spec> = {
  image,
  statusCommand: () => [kollaVenvBinary('keystone-status'), '--config-file', configPath],
  container: (scope, phase) => ({
    user: serviceUid,
    command: [
      kollaVenvBinary('keystone-manage'),
      '--config-file',
      configPath,
      'db_sync',
      ...(phase === undefined ? [] : [`--${phase}`]),
    ],
    // `keystone-status` loads the token provider, which exits if the Fernet keys are missing.
    mounts: [...serviceMounts(scope), ...keyMounts(scope)],
  }),
};

/**
 * The Keystone kind. Keystone is the OpenStack Identity service, which authenticates the callers of all other services
 * and hosts the service catalog.
 */
export const keystone = defineKind(
  {
    kind: 'Keystone',
    plural: 'keystones',
    description:
      'Keystone deploys the OpenStack Identity service, which provides authentication and the service catalog.',
    spec,
    status: z.object({
      ...apiStatusFields,
      dataID: z
        .string()
        .max(64)
        .optional()
        .describe(
          'Identifier that changes when the Keystone database is replaced. After a change, the other OpenStack services register their users and endpoints again.',
        ),
    }),
    columns: [apiEndpointColumn],
    rules: [...databaseServiceRules, immutableRegionRule],
  },
  {
    version: 1,
    podDefaults: servicePodDefaults,
    scaleTarget: 'api',
    api: { port },
    checkpointSecret: 'db-password',
    dependencies: { database: commonServiceDependencies.database, cache: commonServiceDependencies.cache },
    steps: {
      SecretsReady: {
        description: 'The Secrets that contain the passwords, the Fernet keys and the configuration exist.',
        resources: [
          ingressNetworkPolicy<Spec>(),
          ...databasePasswordSecrets<Spec>(),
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
          generatedSecret<Spec>({
            id: 'credential-keys',
            keys: { '0': { generate: 'fernet', keep: 3 } },
            findDependentData: describeExistingDatabase,
            encryptsData: true,
          }),
          ...apiCertificateResources('api'),
          configSecret<Spec>({ id: 'config', files: renderConfigFiles }),
        ],
      },
      DBCreated: databaseCreationStep<Spec>(),
      DBSynced: schemaMigrationStep<Spec>(schemaMigration),
      Deployed: {
        description: 'The Keystone API is running and ready.',
        dependsOn: ['database', 'cache'],
        resources: withContractMigration(
          schemaMigration,
          wsgiApiResources<Spec>({
            name: 'keystone',
            image,
            user: serviceUid,
            port,
            files: renderConfigFiles,
            mounts: serviceMounts,
            extraMounts: keyMounts,
            healthPaths: { startupPath: '/v3', livenessPath: '/healthcheck' },
          }),
        ),
      },
      Bootstrapped: {
        description: 'The admin user, the service project and the catalog endpoints of Keystone exist.',
        dependsOn: ['database'],
        // The Job starts in parallel with the API. Both take about as long to load, and the Job calls the API only in
        // its last stage.
        order: { after: 'DBSynced' },
        resources: [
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
                url: internalEndpoint(scope),
                ...(scope.cr.spec.publicEndpoint === undefined ? {} : { public: scope.cr.spec.publicEndpoint }),
              };
            },
            container: (scope) => ({
              name: 'bootstrap',
              image: image(scope),
              user: serviceUid,
              command: [
                kollaVenvBinary('python3'),
                '/etc/keystone/bootstrap.py',
                ...withRelaxedPythonGc([kollaVenvBinary('keystone-manage'), '--config-file', configPath]),
              ],
              env: {
                OS_BOOTSTRAP_PASSWORD: adminPasswordRef(scope),
                OS_BOOTSTRAP_REGION_ID: scope.cr.spec.region,
                OS_BOOTSTRAP_INTERNAL_URL: internalEndpoint(scope),
                OS_BOOTSTRAP_PUBLIC_URL: resolvePublicUrl(scope.cr.spec, internalEndpoint(scope)),
                ...apiCABundleEnv(scope),
              },
              mounts: [
                ...serviceMounts(scope),
                {
                  path: '/etc/keystone/bootstrap.py',
                  secret: managedResourceName(scope, 'config'),
                  file: 'bootstrap.py',
                },
                ...keyMounts(scope),
              ],
            }),
          }),
        ],
      },
    },
    cleanUp: [databaseDropJob<Spec>()],
    onDataReplaced: [checkpointPatchForAcceptedData],
    conditions: certificateExpiryConditions,
    status: (scope) => {
      const dataID = getDatabaseInstanceID(scope);
      return { ...buildApiStatus(scope, internalEndpoint(scope)), ...(dataID === undefined ? {} : { dataID }) };
    },
  },
);

const bootstrapScript = withKeystoneClient(asset(import.meta.url, 'scripts/bootstrap.py'));
const configPath = '/etc/keystone/keystone.conf';

function internalEndpoint(scope: RenderContext<Spec>): string {
  return `${ownServiceUrl(scope, 'api', port)}/v3`;
}

function adminPasswordRef(scope: RenderContext<Spec>): { readonly secret: string; readonly key: string } {
  return keystoneAdminPasswordRef(scope.name, scope.cr.spec);
}

function serviceMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return configFileMounts(scope, { [configPath]: 'keystone.conf' });
}

function keyMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return [
    { path: '/etc/keystone/fernet-keys', secret: managedResourceName(scope, 'fernet-keys') },
    { path: '/etc/keystone/credential-keys', secret: managedResourceName(scope, 'credential-keys') },
  ];
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const database = getServiceDatabase(scope);
  const { extraConfig: extra } = scope.cr.spec;
  return {
    'keystone.conf': renderOsloConfig('keystone.conf', extra, {
      DEFAULT: { use_stderr: true },
      database: databaseConfigSection(database),
      token: { provider: 'fernet', ...defaultTokenLifetimeSeconds },
      fernet_tokens: {
        key_repository: '/etc/keystone/fernet-keys',
        max_active_keys: requiredFernetKeyCount(scope.cr.spec),
      },
      credential: { key_repository: '/etc/keystone/credential-keys' },
      cache: cacheConfigSection(scope),
      ...commonOsloSections,
    }),
    ...uwsgiConfigFiles(scope, { module: 'keystone.wsgi.api:application', port, conf: configPath }),
    'bootstrap.py': [bootstrapScript],
    ...databaseSqlFiles(database),
  };
}

/**
 * Returns how many Fernet keys Keystone must keep so that every token can be decrypted for its whole lifetime: one key
 * for each rotation within that lifetime, plus two.
 */
export function requiredFernetKeyCount(spec: Pick<Spec, 'extraConfig' | 'fernetKeyRotationInterval'>): number {
  const tokenOptions = spec.extraConfig.filter(({ section }) => section.toLowerCase() === 'token');
  const seconds = Object.entries(defaultTokenLifetimeSeconds).map(([name, defaultSeconds]) => {
    const overrides = tokenOptions.filter(({ key }) => key === name).map(({ value = 0 }) => Number(value));
    // Never go below the default, because tokens that were issued before the lifetime was shortened can still be in
    // use.
    return Math.max(defaultSeconds, ...overrides);
  });
  const totalSeconds = seconds.reduce((sum, value) => sum + value);
  return Math.ceil(totalSeconds / (spec.fernetKeyRotationInterval * 3600)) + 2;
}
