import { z } from 'zod';
import type { FileTemplates } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { managedResourceName, type RenderContext } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { withCredentialRotation, credentialSecret } from './parts/access/credential.ts';
import {
  checkpointPatchForAcceptedData,
  databaseSqlFiles,
  describeExistingDatabase,
  getServiceDatabase,
} from './parts/data/database.ts';
import { databasePasswordSecrets, generatedSecret } from './parts/data/secret.ts';
import { configSecret } from './parts/data/config.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  resolvePublicUrl,
  ownServiceUrl,
  wsgiApiResources,
} from './parts/openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from './parts/tls/api-certificate.ts';
import { extraConfigField } from './parts/openstack/extra-config.ts';
import { keystoneAuthtokenSection, checkKeystoneExists, servicePasswordSecret } from './parts/openstack/identity.ts';
import { commonOsloSections, databaseConfigSection, renderOsloConfig } from './parts/openstack/oslo.ts';
import {
  catalogRegistrationStep,
  serviceCleanUpJobs,
  databaseCreationStep,
  schemaMigrationStep,
} from './parts/openstack/steps.ts';
import { ingressNetworkPolicy } from './parts/pods/network-policy.ts';
import { imageFor, type ContainerMount } from './parts/pods/pod-spec.ts';
import { kollaVenvBinary, configFileMounts } from './parts/pods/program.ts';
import { uwsgiConfigFiles } from './parts/pods/uwsgi.ts';
import { databaseServiceRules, commonServiceFields, commonServiceDependencies } from './parts/spec.ts';

const spec = z.strictObject({ ...commonServiceFields, extraConfig: extraConfigField(['barbican.conf']) });

type Spec = z.output<typeof spec>;

const serviceUid = 42403;
const port = 9311;

const image = (scope: RenderContext<Spec>): string => imageFor(scope, 'barbican-api');

const catalogEntry: CatalogEntry<Spec> = {
  type: 'key-manager',
  name: 'barbican',
  roles: ['service'],
  url: internalEndpoint,
};

/**
 * The Barbican kind. Barbican is the OpenStack Key Manager service, which stores users' secrets encrypted in its
 * database.
 */
export const barbican = defineKind(
  {
    kind: 'Barbican',
    plural: 'barbicans',
    description:
      'Barbican deploys the OpenStack Key Manager service, which stores keys, passwords and certificates for users.',
    spec,
    status: z.object(apiStatusFields),
    columns: [apiEndpointColumn],
    rules: databaseServiceRules,
  },
  {
    version: 1,
    scaleTarget: 'api',
    api: { port },
    checkpointSecret: 'db-password',
    dependencies: commonServiceDependencies,
    steps: {
      SecretsReady: {
        description:
          'The Secrets that contain the passwords, the key encryption key (KEK) and the configuration exist.',
        resources: [
          ingressNetworkPolicy<Spec>(),
          ...databasePasswordSecrets<Spec>(),
          servicePasswordSecret<Spec>(),
          credentialSecret(applicationCredential),
          generatedSecret<Spec>({
            id: 'kek',
            keys: { kek: { make: 'key', bytes: 32 } },
            findDependentData: describeExistingDatabase,
            encryptsData: true,
          }),
          ...apiCertificateResources('api'),
          configSecret<Spec>({ id: 'config', files: renderConfigFiles, blocker: checkKeystoneExists }),
        ],
      },
      DBCreated: databaseCreationStep<Spec>(),
      DBSynced: schemaMigrationStep<Spec>({
        image,
        statusCommand: () => [kollaVenvBinary('barbican-status'), '--config-file', configPath],
        container: (scope) => ({
          user: serviceUid,
          command: [kollaVenvBinary('barbican-manage'), '--config-file', configPath, 'db', 'upgrade'],
          mounts: serviceMounts(scope),
        }),
      }),
      Deployed: {
        description: 'The Barbican API is running and ready.',
        dependsOn: ['database', 'cache', 'identity'],
        resources: withCredentialRotation<Spec>(
          [applicationCredential],
          wsgiApiResources<Spec>({
            name: 'barbican',
            image,
            user: serviceUid,
            port,
            files: renderConfigFiles,
            mounts: serviceMounts,
            healthPaths: { startupPath: '/healthcheck' },
          }),
        ),
      },
      Bootstrapped: catalogRegistrationStep<Spec>(catalogEntry),
    },
    cleanUp: serviceCleanUpJobs<Spec>(),
    onDataReplaced: [checkpointPatchForAcceptedData, onKeystoneDataReplaced],
    conditions: certificateExpiryConditions,
    status: (scope) => buildApiStatus(scope, internalEndpoint(scope)),
  },
);

const configPath = '/etc/barbican/barbican.conf';

function internalEndpoint(scope: RenderContext<Spec>): string {
  return ownServiceUrl(scope, 'api', port);
}

function serviceMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return configFileMounts(scope, { [configPath]: 'barbican.conf' });
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const database = getServiceDatabase(scope);
  return {
    'barbican.conf': renderOsloConfig('barbican.conf', scope.cr.spec.extraConfig, {
      DEFAULT: { use_stderr: true, host_href: resolvePublicUrl(scope.cr.spec, internalEndpoint(scope)) },
      database: databaseConfigSection(database),
      keystone_authtoken: keystoneAuthtokenSection(scope, catalogEntry.name, catalogEntry.type),
      queue: { enable: false },
      // Without an explicit key encryption key (KEK), Barbican uses a default key that is published in its source code.
      simple_crypto_plugin: { kek: [{ secret: managedResourceName(scope, 'kek'), key: 'kek', encoding: 'ini' }] },
      ...commonOsloSections,
    }),
    ...uwsgiConfigFiles(scope, { module: 'barbican.api.app:get_api_wsgi_script()', port, conf: configPath }),
    ...catalogJobFiles(scope, catalogEntry),
    ...databaseSqlFiles(database),
  };
}
