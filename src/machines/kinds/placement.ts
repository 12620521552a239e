import { z } from 'zod';
import type { FileTemplates } from '../engine/managed-resource.ts';
import { defineKind } from '../engine/kind.ts';
import { type RenderContext } from '../engine/render-context.ts';
import { applicationCredential } from '../openstack/credentials/application-credential.ts';
import { withCredentialRotation, credentialSecret } from '../openstack/credentials/credential.ts';
import {
  checkpointPatchForAcceptedData,
  databaseSqlFiles,
  getServiceDatabase,
  databasePasswordSecrets,
} from '../openstack/database.ts';
import { configSecret } from '../openstack/config-secret.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  ownServiceUrl,
  wsgiApiResources,
} from '../openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from '../openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../tls/api-certificate.ts';
import { extraConfigField } from '../openstack/extra-config.ts';
import { keystoneAuthtokenSection, checkKeystoneExists, servicePasswordSecret } from '../openstack/identity.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  renderOsloConfig,
} from '../openstack/oslo-config.ts';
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

const spec = z.strictObject({ ...commonServiceFields, extraConfig: extraConfigField(['placement.conf']) });

type Spec = z.output<typeof spec>;

const serviceUid = 42482;
const port = 8778;

const image = (scope: RenderContext<Spec>): string => imageFor(scope, 'placement-api');

const catalogEntry: CatalogEntry<Spec> = {
  type: 'placement',
  name: 'placement',
  roles: ['service'],
  url: internalEndpoint,
};

/** The Placement kind. Placement is the OpenStack service that tracks resource provider inventories and allocations. */
export const placement = defineKind(
  {
    kind: 'Placement',
    plural: 'placements',
    description:
      'Placement deploys the OpenStack Placement service, which tracks the inventory and usage of compute resources.',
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
        description: 'The Secrets that contain the passwords and configuration files of the service exist.',
        resources: [
          ingressNetworkPolicy<Spec>(),
          ...databasePasswordSecrets<Spec>(),
          servicePasswordSecret<Spec>(),
          credentialSecret(applicationCredential),
          ...apiCertificateResources('api'),
          configSecret<Spec>({ id: 'config', files: renderConfigFiles, blocker: checkKeystoneExists }),
        ],
      },
      DBCreated: databaseCreationStep<Spec>(),
      DBSynced: schemaMigrationStep<Spec>({
        image,
        statusCommand: () => [kollaVenvBinary('placement-status'), '--config-file', configPath],
        container: (scope) => ({
          user: serviceUid,
          command: [kollaVenvBinary('placement-manage'), '--config-file', configPath, 'db', 'sync'],
          mounts: serviceMounts(scope),
        }),
      }),
      Deployed: {
        description: 'The Placement API is running and ready.',
        dependsOn: ['database', 'cache', 'identity'],
        resources: withCredentialRotation<Spec>(
          [applicationCredential],
          wsgiApiResources<Spec>({
            name: 'placement',
            image,
            user: serviceUid,
            port,
            files: renderConfigFiles,
            mounts: serviceMounts,
            healthPaths: { startupPath: '/' },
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

const configPath = '/etc/placement/placement.conf';

function internalEndpoint(scope: RenderContext<Spec>): string {
  return ownServiceUrl(scope, 'api', port);
}

function serviceMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return configFileMounts(scope, { [configPath]: 'placement.conf' });
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const database = getServiceDatabase(scope);
  return {
    'placement.conf': renderOsloConfig('placement.conf', scope.cr.spec.extraConfig, {
      DEFAULT: { use_stderr: true, state_path: '/tmp' },
      placement_database: databaseConfigSection(database),
      cache: cacheConfigSection(scope),
      keystone_authtoken: keystoneAuthtokenSection(scope, catalogEntry.name, catalogEntry.type),
      ...commonOsloSections,
    }),
    ...uwsgiConfigFiles(scope, {
      module: 'placement.wsgi.api:application',
      port,
      conf: configPath,
      section: 'placement_database',
    }),
    ...catalogJobFiles(scope, catalogEntry),
    ...databaseSqlFiles(database),
  };
}
