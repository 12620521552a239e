import { z } from 'zod';
import type { FileTemplates } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { type RenderContext } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { withCredentialRotation, credentialSecret } from './parts/access/credential.ts';
import { checkpointPatchForAcceptedData, databaseSqlFiles, getServiceDatabase } from './parts/data/database.ts';
import { databasePasswordSecrets } from './parts/data/secret.ts';
import { configSecret } from './parts/data/config.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  ownServiceUrl,
  wsgiApiResources,
} from './parts/openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from './parts/tls/api-certificate.ts';
import { extraConfigField } from './parts/openstack/extra-config.ts';
import { keystoneAuthtokenSection, checkKeystoneExists, servicePasswordSecret } from './parts/openstack/identity.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  renderOsloConfig,
} from './parts/openstack/oslo.ts';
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
