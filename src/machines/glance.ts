import { z } from 'zod';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { loggedIn, secretFor } from './parts/access/credential.ts';
import { acceptedData, databaseFiles, databaseOf } from './parts/data/database.ts';
import { databaseSecrets } from './parts/data/secret.ts';
import { configFiles, sourceOf } from './parts/data/config.ts';
import { releaseFor } from './parts/data/releases.ts';
import type { Schema } from './parts/data/schema.ts';
import { volume } from './parts/data/volume.ts';
import { apiColumn, apiStatus, apiStatusOf, serviceUrl } from './parts/openstack/api.ts';
import { catalogFiles, otherCatalog, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { portsOf } from './parts/tls/api-tls.ts';
import { extraConfig } from './parts/openstack/extra-config.ts';
import { authtokenSection, missingIdentity, servicePassword } from './parts/openstack/identity.ts';
import { cacheSection, commonSections, databaseSection, osloConfig } from './parts/openstack/oslo.ts';
import { catalogStep, cleanUpFor, databaseStep, onSchema, schemaStep } from './parts/openstack/steps.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { directPod, imageFor, type Mount } from './parts/pods/pod-spec.ts';
import { bin, configMounts } from './parts/pods/program.ts';
import { service } from './parts/pods/service.ts';
import { uwsgiFiles, uwsgiProgram } from './parts/pods/uwsgi.ts';
import { deployment } from './parts/pods/workload.ts';
import { databaseRules, serviceFields, serviceUses, storage, storageRules, text } from './parts/spec.ts';

const spec = z.strictObject({
  ...serviceFields,
  storageType: z
    .enum(['pvc', 'ceph', 'swift'])
    .default('pvc')
    .describe(
      'Storage backend for images. The only supported value is pvc, which stores the images on one PersistentVolumeClaim and limits Glance to one replica. Defaults to pvc.',
    ),
  storage,
  cephPoolName: text(
    64,
    /^[A-Za-z0-9][A-Za-z0-9._-]*$/,
    'cephPoolName must start with a letter or digit and contain only letters, digits, dots, underscores and hyphens, such as images',
  )
    .optional()
    .describe('Name of the Ceph pool for images. Not supported yet, and must not be set.'),
  extraConfig: extraConfig(['glance-api.conf']),
});

type Spec = z.output<typeof spec>;

const user = 42415;
const port = 9292;

const image = (scope: Scope<Spec>): string => imageFor(scope, 'glance-api');

const entry: CatalogEntry<Spec> = { type: 'image', name: 'glance', roles: ['service'], url: endpoint };

/**
 * In Glance 33.0.0 (2026.2), `glance-status` always exits with 255: it reads the option `enabled_backends` without
 * importing the module that registers it. With that module imported, all checks run.
 */
function statusCommand(release: string): readonly string[] {
  if (release !== '2026.2') return [bin('glance-status')];
  return [
    bin('python3'),
    '-c',
    'import sys, glance.common.config, glance.cmd.status as status; sys.exit(status.main())',
  ];
}

const schema: Schema<Spec> = {
  image,
  status: (scope) => [...statusCommand(releaseFor(scope)), '--config-file', conf],
  program: (scope, phase) => ({
    user,
    command: [bin('glance-manage'), '--config-file', conf, ...(phase === undefined ? ['db_sync'] : ['db', phase])],
    mounts: mounts(scope),
  }),
};

/** Glance: the images that servers are made of. */
export const glance = defineKind(
  {
    kind: 'Glance',
    plural: 'glances',
    about: 'Glance deploys the OpenStack Image service, which stores the disk images that instances boot from.',
    spec,
    status: z.object(apiStatus),
    columns: [apiColumn],
    rules: [
      ...databaseRules,
      {
        rule: "self.storageType == 'pvc'",
        message: 'storageType must be pvc, because ceph and swift are not supported yet',
      },
      {
        rule: '!has(self.cephPoolName)',
        message: 'cephPoolName must not be set, because Ceph storage is not supported yet',
      },
      {
        // Of storageType pvc alone, which is all there is: a control plane keeps rules that speak of no field it decides.
        rule: '!has(self.replicas) || self.replicas <= 1',
        message: 'replicas must be 0 or 1, because only one Glance Pod can write to the image volume',
      },
      ...storageRules,
    ],
  },
  {
    version: 1,
    scales: 'api',
    api: { port, transfers: true },
    recordOn: 'db-password',
    uses: serviceUses,
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the passwords and configuration files of the service exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          servicePassword<Spec>(),
          secretFor(applicationCredential),
          ...apiCertificate('api'),
          configFiles<Spec>({ id: 'config', files, unless: missingIdentity }),
        ],
      },
      DBCreated: databaseStep<Spec>(),
      DBSynced: schemaStep<Spec>(schema),
      Deployed: {
        about: 'The Glance API is running and ready, and its image volume is bound.',
        needs: ['database', 'cache', 'identity'],
        apply: loggedIn<Spec>(
          [applicationCredential],
          onSchema(schema, [
            volume<Spec>({ id: 'images', component: 'api', storage: (cr) => cr.storage, keeps: 'images' }),
            service<Spec>({ id: 'api-service', suffix: 'api', to: 'api', ports: ({ cr }) => portsOf(cr.spec, port) }),
            deployment<Spec>({
              id: 'api',
              replicas: (cr) => cr.replicas,
              image,
              // Two Pods cannot have the volume at once.
              strategy: 'Recreate',
              config: (scope) => sourceOf(scope, files, 'glance-api.conf', 'uwsgi.ini'),
              pod: (scope) => {
                const server = uwsgiProgram(scope, { directory: '/etc/glance', port, answers: { up: '/healthcheck' } });
                return directPod(scope, {
                  name: 'glance',
                  image: image(scope),
                  user,
                  ...server,
                  mounts: [
                    ...mounts(scope),
                    ...server.mounts,
                    { at: '/var/lib/glance', claim: childName(scope, 'images') },
                  ],
                  placement: scope.cr.spec,
                });
              },
            }),
          ]),
        ),
      },
      Bootstrapped: catalogStep<Spec>(entry),
    },
    cleanUp: cleanUpFor<Spec>(),
    rebase: [acceptedData, otherCatalog],
    conditions: certificateConditions,
    status: (scope) => apiStatusOf(scope, endpoint(scope)),
  },
);

const conf = '/etc/glance/glance-api.conf';

function endpoint(scope: Scope<Spec>): string {
  return serviceUrl(scope, 'api', port);
}

function mounts(scope: Scope<Spec>): Mount[] {
  return configMounts(scope, { [conf]: 'glance-api.conf' });
}

function files(scope: Scope<Spec>): Files {
  const database = databaseOf(scope);
  return {
    'glance-api.conf': osloConfig('glance-api.conf', scope.cr.spec.extraConfig, {
      DEFAULT: {
        use_stderr: true,
        enabled_backends: 'file:file',
        // By its default users have Glance fetch any URL, from where it stands: inside the cluster.
        enabled_import_methods: '[glance-direct]',
      },
      glance_store: { default_backend: 'file' },
      file: { filesystem_store_datadir: '/var/lib/glance/images' },
      os_glance_tasks_store: { filesystem_store_datadir: '/var/lib/glance/tasks_work_dir' },
      os_glance_staging_store: { filesystem_store_datadir: '/var/lib/glance/staging' },
      paste_deploy: { flavor: 'keystone' },
      // Under uwsgi it does not find out by itself, and its tasks begin programs of Python.
      wsgi: { python_interpreter: bin('python3') },
      database: databaseSection(database),
      cache: cacheSection(scope),
      keystone_authtoken: authtokenSection(scope, entry.name, entry.type),
      ...commonSections,
    }),
    ...uwsgiFiles(scope, { module: 'glance.wsgi.api:application', port, conf, transfers: true }),
    ...catalogFiles(scope, entry),
    ...databaseFiles(database),
  };
}
