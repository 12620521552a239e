import { asset } from '../../engine/asset.ts';
import { z } from 'zod';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { defineKind } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { applicationCredential } from '../../openstack/credentials/application-credential.ts';
import { withCredentialRotation, credentialSecret } from '../../openstack/credentials/credential.ts';
import {
  checkpointPatchForAcceptedData,
  databaseSqlFiles,
  getServiceDatabase,
  databasePasswordSecrets,
} from '../../openstack/database.ts';
import { configSecret, configSourceDigest } from '../../openstack/config-secret.ts';
import { desiredRelease } from '../../openstack/releases.ts';
import type { SchemaMigrationOptions } from '../../openstack/db-sync.ts';
import { deploymentVolume } from '../../resources/volume.ts';
import { apiEndpointColumn, apiStatusFields, buildApiStatus, ownServiceUrl } from '../../openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from '../../openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../../tls/api-certificate.ts';
import { apiPortsForTlsMode } from '../../tls/api-tls.ts';
import { extraConfigField } from '../../openstack/extra-config.ts';
import { keystoneAuthtokenSection, checkKeystoneExists, servicePasswordSecret } from '../../openstack/identity.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  renderOsloConfig,
} from '../../openstack/oslo-config.ts';
import {
  catalogRegistrationStep,
  serviceCleanUpJobs,
  databaseCreationStep,
  withContractMigration,
  schemaMigrationStep,
} from '../../openstack/steps.ts';
import { ingressNetworkPolicy } from '../../resources/network-policy.ts';
import { restrictedPodSpec, type ContainerMount } from '../../resources/pod-spec.ts';
import { kollaVenvBinary, configFileMounts } from '../../openstack/service-container.ts';
import { serviceResource } from '../../resources/service.ts';
import { uwsgiConfigFiles, uwsgiContainerOptions } from '../../openstack/uwsgi.ts';
import { deploymentResource } from '../../resources/workload.ts';
import {
  databaseServiceRules,
  commonServiceFields,
  commonServiceDependencies,
  storageField,
  storageRules,
  patternStringField,
} from '../../openstack/spec-fields.ts';
import { imageFor } from '../../openstack/images.ts';
import { servicePodDefaults } from '../../openstack/timeouts.ts';

const spec = z.strictObject({
  ...commonServiceFields,
  storageType: z
    .enum(['pvc', 'ceph', 'swift'])
    .default('pvc')
    .describe(
      'Storage backend for images. The only supported value is pvc, which stores the images on one PersistentVolumeClaim and limits Glance to one replica. Defaults to pvc.',
    ),
  storage: storageField,
  cephPoolName: patternStringField(
    64,
    /^[A-Za-z0-9][A-Za-z0-9._-]*$/,
    'cephPoolName must start with a letter or digit and contain only letters, digits, dots, underscores and hyphens, such as images',
  )
    .optional()
    .describe('Name of the Ceph pool for images. Not supported yet, and must not be set.'),
  extraConfig: extraConfigField(['glance-api.conf']),
});

type Spec = z.output<typeof spec>;

const serviceUid = 42415;
const port = 9292;

const image = (scope: RenderContext<Spec>): string => imageFor(scope, 'glance-api');

const catalogEntry: CatalogEntry<Spec> = { type: 'image', name: 'glance', roles: ['service'], url: internalEndpoint };

const glanceStatusScript = asset(import.meta.url, 'scripts/glance_status.py');

/**
 * Returns the command that runs `glance-status`.
 *
 * In Glance 33.0.0 (2026.2), `glance-status` always exits with code 255, because it reads the option `enabled_backends`
 * without importing the module that registers it. All checks run if that module is imported first.
 */
function glanceStatusCommand(release: string): readonly string[] {
  if (release !== '2026.2') return [kollaVenvBinary('glance-status')];
  return [kollaVenvBinary('python3'), '-c', glanceStatusScript];
}

const schemaMigration: SchemaMigrationOptions<Spec> = {
  image,
  statusCommand: (scope) => [...glanceStatusCommand(desiredRelease(scope)), '--config-file', configPath],
  container: (scope, phase) => ({
    user: serviceUid,
    command: [
      kollaVenvBinary('glance-manage'),
      '--config-file',
      configPath,
      ...(phase === undefined ? ['db_sync'] : ['db', phase]),
    ],
    mounts: serviceMounts(scope),
  }),
};

/** The Glance kind. Glance is the OpenStack Image service, which stores the disk images that instances boot from. */
export const glance = defineKind(
  {
    kind: 'Glance',
    plural: 'glances',
    description: 'Glance deploys the OpenStack Image service, which stores the disk images that instances boot from.',
    spec,
    status: z.object(apiStatusFields),
    columns: [apiEndpointColumn],
    rules: [
      ...databaseServiceRules,
      {
        rule: "self.storageType == 'pvc'",
        message: 'storageType must be pvc, because ceph and swift are not supported yet',
      },
      {
        rule: '!has(self.cephPoolName)',
        message: 'cephPoolName must not be set, because Ceph storage is not supported yet',
      },
      {
        // This limit applies only to `storageType: pvc`, the only supported type. The rule does not mention
        // `storageType`, because the control plane drops every rule that refers to a field that the control plane sets
        // itself.
        rule: '!has(self.replicas) || self.replicas <= 1',
        message: 'replicas must be 0 or 1, because only one Glance Pod can write to the image volume',
      },
      ...storageRules,
    ],
  },
  {
    version: 1,
    podDefaults: servicePodDefaults,
    scaleTarget: 'api',
    api: { port, hasLongTransfers: true },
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
      DBSynced: schemaMigrationStep<Spec>(schemaMigration),
      Deployed: {
        description: 'The Glance API is running and ready, and its image volume is bound.',
        dependsOn: ['database', 'cache', 'identity'],
        resources: withCredentialRotation<Spec>(
          [applicationCredential],
          withContractMigration(schemaMigration, [
            deploymentVolume<Spec>({
              id: 'images',
              component: 'api',
              storage: (cr) => cr.storage,
              contentDescription: 'images',
            }),
            serviceResource<Spec>({
              id: 'api-service',
              suffix: 'api',
              workloadId: 'api',
              ports: ({ cr }) => apiPortsForTlsMode(cr.spec, port),
            }),
            deploymentResource<Spec>({
              id: 'api',
              replicas: (cr) => cr.replicas,
              image,
              // Two Pods cannot mount the image volume at the same time.
              strategy: 'Recreate',
              config: (scope) => configSourceDigest(scope, renderConfigFiles, 'glance-api.conf', 'uwsgi.ini'),
              pod: (scope) => {
                const server = uwsgiContainerOptions(scope, {
                  directory: '/etc/glance',
                  port,
                  healthPaths: { startupPath: '/healthcheck' },
                });
                return restrictedPodSpec(scope, {
                  name: 'glance',
                  image: image(scope),
                  user: serviceUid,
                  ...server,
                  mounts: [
                    ...serviceMounts(scope),
                    ...server.mounts,
                    { path: '/var/lib/glance', claim: managedResourceName(scope, 'images') },
                  ],
                  scheduling: scope.cr.spec,
                });
              },
            }),
          ]),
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

const configPath = '/etc/glance/glance-api.conf';

function internalEndpoint(scope: RenderContext<Spec>): string {
  return ownServiceUrl(scope, 'api', port);
}

function serviceMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return configFileMounts(scope, { [configPath]: 'glance-api.conf' });
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const database = getServiceDatabase(scope);
  return {
    'glance-api.conf': renderOsloConfig('glance-api.conf', scope.cr.spec.extraConfig, {
      DEFAULT: {
        use_stderr: true,
        enabled_backends: 'file:file',
        // The default import methods let users make Glance fetch any URL from inside the cluster (server-side request
        // forgery).
        enabled_import_methods: '[glance-direct]',
      },
      glance_store: { default_backend: 'file' },
      file: { filesystem_store_datadir: '/var/lib/glance/images' },
      os_glance_tasks_store: { filesystem_store_datadir: '/var/lib/glance/tasks_work_dir' },
      os_glance_staging_store: { filesystem_store_datadir: '/var/lib/glance/staging' },
      paste_deploy: { flavor: 'keystone' },
      // Glance tasks start Python subprocesses, and Glance cannot detect the interpreter path when it runs under uWSGI.
      wsgi: { python_interpreter: kollaVenvBinary('python3') },
      database: databaseConfigSection(database),
      cache: cacheConfigSection(scope),
      keystone_authtoken: keystoneAuthtokenSection(scope, catalogEntry.name, catalogEntry.type),
      ...commonOsloSections,
    }),
    ...uwsgiConfigFiles(scope, {
      module: 'glance.wsgi.api:application',
      port,
      conf: configPath,
      handlesLargeTransfers: true,
    }),
    ...catalogJobFiles(scope, catalogEntry),
    ...databaseSqlFiles(database),
  };
}
