import { z } from 'zod';
import type { FileTemplates } from '../engine/managed-resource.ts';
import { defineKind } from '../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../engine/render-context.ts';
import { applicationCredential } from '../openstack/credentials/application-credential.ts';
import { withCredentialRotation, credentialSecret } from '../openstack/credentials/credential.ts';
import {
  checkpointPatchForAcceptedData,
  databaseSqlFiles,
  describeExistingDatabase,
  getServiceDatabase,
  databasePasswordSecrets,
} from '../openstack/database.ts';
import { generatedSecret } from '../resources/secret.ts';
import { configSecret } from '../openstack/config-secret.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  resolvePublicUrl,
  ownServiceUrl,
  wsgiApiResources,
} from '../openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from '../openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../tls/api-certificate.ts';
import { extraConfigField } from '../openstack/extra-config.ts';
import { keystoneAuthtokenSection, checkKeystoneExists, servicePasswordSecret } from '../openstack/identity.ts';
import { commonOsloSections, databaseConfigSection, renderOsloConfig } from '../openstack/oslo-config.ts';
import {
  catalogRegistrationStep,
  serviceCleanUpJobs,
  databaseCreationStep,
  schemaMigrationStep,
} from '../openstack/steps.ts';
import { ingressNetworkPolicy } from '../resources/network-policy.ts';
import type { ContainerMount } from '../resources/pod-spec.ts';
import { kollaVenvBinary, configFileMounts } from '../openstack/service-container.ts';
import { uwsgiConfigFiles } from '../openstack/uwsgi.ts';
import { databaseServiceRules, commonServiceFields, commonServiceDependencies } from '../openstack/spec-fields.ts';
import { imageFor } from '../openstack/images.ts';
import { servicePodDefaults } from '../openstack/timeouts.ts';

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
    podDefaults: servicePodDefaults,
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
            keys: { kek: { generate: 'key', bytes: 32 } },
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
