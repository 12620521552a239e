import { z } from 'zod';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { availability } from './parts/availability.ts';
import {
  acceptedData,
  contentOf,
  databaseFiles,
  databaseMade,
  databaseOf,
  dropJob,
  onDatabase,
  trustedIdentity,
} from './parts/data/database.ts';
import type { Schema } from './parts/data/schema.ts';
import { databaseSecrets, generated, given, password, secretDigest } from './parts/data/secret.ts';
import { configFiles } from './parts/data/config.ts';
import { apiColumn, apiStatus, apiStatusOf, publicUrl, serviceUrl, wsgiApi } from './parts/openstack/api.ts';
import { bootstrapScript } from './parts/openstack/bootstrap.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { trustVariable } from './parts/tls/api-tls.ts';
import { extraConfig, settingRule } from './parts/openstack/extra-config.ts';
import { adminPasswordIn, identityPort, identityUser } from './parts/openstack/identity.ts';
import { cacheSection, commonSections, databaseSection, osloConfig } from './parts/openstack/oslo.ts';
import { databaseStep, onSchema, schemaStep } from './parts/openstack/steps.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { job } from './parts/pods/job.ts';
import { imageFor, type Mount } from './parts/pods/pod-spec.ts';
import { bin, configMounts } from './parts/pods/program.ts';
import { uwsgiFiles } from './parts/pods/uwsgi.ts';
import {
  database,
  databaseRules,
  deletionPolicy,
  networkPolicy,
  image as imageField,
  objectName,
  placement,
  publicEndpoint,
  ref,
  release,
  replicas,
  serviceUses,
  text,
  tls,
} from './parts/spec.ts';

/** `[token]`: seconds that a token is good for, and how much longer services may still fetch it. */
const lifetime = { expiration: 86_400, allow_expired_window: 172_800 };

export const regionRule = {
  rule: 'self.region == oldSelf.region',
  message:
    'region must not be changed, because the endpoints in the Keystone catalog are registered in it. Restore the previous value',
};

const spec = z.strictObject({
  replicas: replicas(),
  image: imageField,
  release,
  ...placement,
  mariadbRef: ref('MariaDB', 'mariadb'),
  memcachedRef: ref('Memcached', 'memcached'),
  publicEndpoint,
  tls,
  availability,
  database,
  region: text(
    64,
    /^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$/,
    'region must contain only letters, digits, underscores, dots and hyphens, and must start and end with a letter or digit, such as RegionOne',
  )
    .default('RegionOne')
    .describe('OpenStack region in which the service endpoints are registered. Immutable. Defaults to RegionOne.'),
  adminPasswordSecretName: objectName('a Secret in this namespace')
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
  extraConfig: extraConfig(
    ['keystone.conf'],
    settingRule(
      "!(self.key in ['expiration', 'allow_expired_window'] && self.section.matches('(?i)^token$')) || !has(self.value) || self.value.matches('^[0-9]{1,7}$')",
      'must be an integer number of seconds, at most 9999999, because it determines how long Fernet keys are retained',
    ),
  ),
  networkPolicy,
  deletionPolicy,
});

type Spec = z.output<typeof spec>;

const user = identityUser;
const port = identityPort;

const image = (scope: Scope<Spec>): string => imageFor(scope, 'keystone');

const schema: Schema<Spec> = {
  image,
  status: () => [bin('keystone-status'), '--config-file', conf],
  program: (scope, phase) => ({
    user,
    command: [bin('keystone-manage'), '--config-file', conf, 'db_sync', ...(phase === undefined ? [] : [`--${phase}`])],
    // `keystone-status` loads the token provider, which exits without its keys.
    mounts: [...mounts(scope), ...keyMounts(scope)],
  }),
};

/** Keystone: identity and the catalog. Every other service asks it who calls. */
export const keystone = defineKind(
  {
    kind: 'Keystone',
    plural: 'keystones',
    about: 'Keystone deploys the OpenStack Identity service, which provides authentication and the service catalog.',
    spec,
    status: z.object({
      ...apiStatus,
      dataID: z
        .string()
        .max(64)
        .optional()
        .describe(
          'Identifier that changes when the Keystone database is replaced. After a change, the other OpenStack services register their users and endpoints again.',
        ),
    }),
    columns: [apiColumn],
    rules: [...databaseRules, regionRule],
  },
  {
    version: 1,
    scales: 'api',
    api: { port },
    recordOn: 'db-password',
    uses: { database: serviceUses.database, cache: serviceUses.cache },
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the passwords, the Fernet keys and the configuration exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          given<Spec>({
            id: 'admin-secret',
            name: (cr) => cr.adminPasswordSecretName,
            key: 'password',
            field: 'adminPasswordSecretName',
          }),
          generated<Spec>({
            id: 'admin-password',
            keys: { password: password(32) },
            unless: (cr) => cr.adminPasswordSecretName !== undefined,
            irreplaceable: databaseMade,
            rotate: { as: 'admin-password' },
          }),
          generated<Spec>({
            id: 'fernet-keys',
            keys: (cr) => ({ '0': { make: 'fernet', keep: keysToKeep(cr) } }),
            rotate: { as: 'fernet-keys', everyHours: (cr) => cr.fernetKeyRotationInterval },
          }),
          generated<Spec>({
            id: 'credential-keys',
            keys: { '0': { make: 'fernet', keep: 3 } },
            irreplaceable: databaseMade,
            seals: true,
          }),
          ...apiCertificate('api'),
          configFiles<Spec>({ id: 'config', files }),
        ],
      },
      DBCreated: databaseStep<Spec>(),
      DBSynced: schemaStep<Spec>(schema),
      Deployed: {
        about: 'The Keystone API is running and ready.',
        needs: ['database', 'cache'],
        apply: onSchema(
          schema,
          wsgiApi<Spec>({
            name: 'keystone',
            image,
            user,
            port,
            files,
            mounts,
            more: keyMounts,
            answers: { up: '/v3', alive: '/healthcheck' },
          }),
        ),
      },
      Bootstrapped: {
        about: 'The admin user, the service project and the catalog endpoints of Keystone exist.',
        needs: ['database'],
        // It loads for as long as the API does, and asks that at its end alone.
        when: { after: 'DBSynced' },
        apply: [
          job<Spec>({
            id: 'bootstrap',
            alone: onDatabase,
            key: (scope) => {
              const identity = trustedIdentity(scope);
              if (typeof identity !== 'string') return identity;
              const isGiven = scope.cr.spec.adminPasswordSecretName !== undefined;
              const admin = { ...adminPassword(scope), ...(isGiven ? { whose: 'user' as const } : {}) };
              return {
                database: identity,
                password: secretDigest(scope, admin) ?? '',
                region: scope.cr.spec.region,
                url: endpoint(scope),
                ...(scope.cr.spec.publicEndpoint === undefined ? {} : { public: scope.cr.spec.publicEndpoint }),
              };
            },
            program: (scope) => ({
              name: 'bootstrap',
              image: image(scope),
              user,
              command: [bin('python3'), '/etc/keystone/bootstrap.py'],
              env: {
                OS_BOOTSTRAP_PASSWORD: adminPassword(scope),
                OS_BOOTSTRAP_REGION_ID: scope.cr.spec.region,
                OS_BOOTSTRAP_INTERNAL_URL: endpoint(scope),
                OS_BOOTSTRAP_PUBLIC_URL: publicUrl(scope.cr.spec, endpoint(scope)),
                ...trustVariable(scope),
              },
              mounts: [
                ...mounts(scope),
                { at: '/etc/keystone/bootstrap.py', secret: childName(scope, 'config'), file: 'bootstrap.py' },
                ...keyMounts(scope),
              ],
            }),
          }),
        ],
      },
    },
    cleanUp: [dropJob<Spec>()],
    rebase: [acceptedData],
    conditions: certificateConditions,
    status: (scope) => {
      const dataID = contentOf(scope);
      return { ...apiStatusOf(scope, endpoint(scope)), ...(dataID === undefined ? {} : { dataID }) };
    },
  },
);

const conf = '/etc/keystone/keystone.conf';

function endpoint(scope: Scope<Spec>): string {
  return `${serviceUrl(scope, 'api', port)}/v3`;
}

function adminPassword(scope: Scope<Spec>): { readonly secret: string; readonly key: string } {
  return adminPasswordIn(scope.name, scope.cr.spec);
}

function mounts(scope: Scope<Spec>): Mount[] {
  return configMounts(scope, { [conf]: 'keystone.conf' });
}

function keyMounts(scope: Scope<Spec>): Mount[] {
  return [
    { at: '/etc/keystone/fernet-keys', secret: childName(scope, 'fernet-keys') },
    { at: '/etc/keystone/credential-keys', secret: childName(scope, 'credential-keys') },
  ];
}

function files(scope: Scope<Spec>): Files {
  const database = databaseOf(scope);
  const { extraConfig: extra } = scope.cr.spec;
  return {
    'keystone.conf': osloConfig('keystone.conf', extra, {
      DEFAULT: { use_stderr: true },
      database: databaseSection(database),
      token: { provider: 'fernet', ...lifetime },
      fernet_tokens: { key_repository: '/etc/keystone/fernet-keys', max_active_keys: keysToKeep(scope.cr.spec) },
      credential: { key_repository: '/etc/keystone/credential-keys' },
      cache: cacheSection(scope),
      ...commonSections,
    }),
    ...uwsgiFiles(scope, { module: 'keystone.wsgi.api:application', port, conf }),
    'bootstrap.py': [bootstrapScript],
    ...databaseFiles(database),
  };
}

/** Enough keys that no token outlives the key that opens it: one for each rotation of its life, and two besides. */
export function keysToKeep(spec: Pick<Spec, 'extraConfig' | 'fernetKeyRotationInterval'>): number {
  const inToken = spec.extraConfig.filter(({ section }) => section.toLowerCase() === 'token');
  const seconds = Object.entries(lifetime).map(([name, standard]) => {
    const set = inToken.filter(({ key }) => key === name).map(({ value = 0 }) => Number(value));
    // Never less than the standard: tokens of the time before it was set are still about.
    return Math.max(standard, ...set);
  });
  const whole = seconds.reduce((sum, each) => sum + each);
  return Math.ceil(whole / (spec.fernetKeyRotationInterval * 3600)) + 2;
}
